package migrate

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
	"vermilion/internal/tools/topology"
)

// client routes commands to a standalone server or to the masters of a cluster. It retries after transient errors, lost
// connections and failovers. It is not safe for concurrent use.
type client struct {
	endpoint *Endpoint
	// name of the connections (CLIENT SETNAME), by which a later run finds and kills them; "" for none
	name         string
	retryTimeout time.Duration // how long to retry without progress
	logf         func(format string, args ...any)

	// verify, if not nil, is called after a connection is lost. It returns an error if the target has lost data or
	// another process has taken over.
	verify        func() error
	failOnRestart bool // fail if a server was restarted or replaced, because it may have lost keys

	// These are nil unless the client writes to the target.
	hold  *hold
	waits *waits

	conns        map[string]*remote.Conn
	slots        []string          // the address of each slot's master; nil outside a cluster
	host         string            // the server's address outside a cluster
	capabilities                   // the features that all servers support
	runIDs       map[string]string // the run_id of each server, by address; it changes when the server restarts
	histories    map[string]string // see checkHistory
	groups       map[string]string // the Raft group of each server, by address
}

// retryAfter is the delay between attempts.
const retryAfter = 200 * time.Millisecond

// errRestarted means that a target server may have lost keys that were already written.
var errRestarted = errors.New("a target server was restarted or replaced")

// errFull means that the target has reached maxmemory.
var errFull = errors.New("the target is out of memory; raise its maxmemory, or copy fewer keys")

// request is a group of commands for one slot that are sent and retried together.
type request struct {
	slot int
	text []byte // the commands, in RESP
	n    int    // number of commands

	// marker is non-nil if the request must not run twice. The request is then a transaction that sets the marker key.
	// After a lost connection, the client reads that key to find out whether the request has run.
	marker *marker

	replies      []resp.Value // all replies if keepReplies is set; otherwise only those that contain an error
	replyIndexes []int        // for each stored reply, the index of its command
	keepReplies  bool

	mayHaveRun bool   // the request was sent, but it is unknown whether it ran
	repeated   bool   // it was sent again after that
	host       string // the server to send it to; "" for the slot's owner
	asking     bool   // the server is importing the slot, so send ASKING first
}

// add appends a command to the request.
func (r *request) add(args ...string) {
	r.text = resp.AppendCommand(r.text, args...)
	r.n++
}

// marker is a key and a unique value that a transaction sets to record that it has run.
type marker struct{ key, value string }

func newClient(
	endpoint *Endpoint, name string, retryTimeout time.Duration, logf func(string, ...any),
) (*client, error) {
	c := &client{endpoint: endpoint, name: name, retryTimeout: retryTimeout, logf: logf,
		conns: map[string]*remote.Conn{}, runIDs: map[string]string{}, histories: map[string]string{},
		groups: map[string]string{}}
	err := c.connect()
	logged := false
	for began := time.Now(); err != nil && time.Since(began) < retryTimeout; err = c.connect() {
		mayPass := endpoint.IsGroup() // an election may be in progress
		if reply, answered := errors.AsType[remote.ReplyError](err); answered {
			mayPass = isTransient(reply)
		}
		if !mayPass {
			break
		}
		if !logged {
			logf("waiting: %v", err)
			logged = true
		}
		time.Sleep(retryAfter)
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

// connect finds all masters and connects to them.
func (c *client) connect() error {
	if err := c.refreshTopology(); err != nil {
		return err
	}
	for _, host := range c.masters() {
		if _, err := c.conn(host, 0); err != nil {
			return err
		}
	}
	return nil
}

// refreshTopology fetches the slot map, or resolves the server's address outside a cluster.
func (c *client) refreshTopology() error {
	ranges, err := c.endpoint.SlotMap()
	if err != nil {
		return err
	}
	if ranges == nil {
		host, err := c.endpoint.FindMaster()
		if err == nil {
			c.host = host
		}
		return err
	}
	c.slots = make([]string, crc.Slots)
	for _, r := range ranges {
		for slot := r.First; slot <= r.Last; slot++ {
			c.slots[slot] = r.Host
		}
	}
	return nil
}

// isCluster reports whether the client is connected to a cluster.
func (c *client) isCluster() bool { return c.slots != nil }

// slot returns the hash slot of key, or 0 outside a cluster.
func (c *client) slot(key []byte) int {
	if c.slots == nil {
		return 0
	}
	return crc.Slot(key)
}

// masters returns the addresses of all masters.
func (c *client) masters() []string {
	if c.slots == nil {
		return []string{c.host}
	}
	all := map[string]bool{}
	for _, host := range c.slots {
		if host != "" {
			all[host] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

func (c *client) close() {
	for _, conn := range c.conns {
		conn.Close()
	}
	clear(c.conns)
}

// conn returns a connection to host with database db selected.
func (c *client) conn(host string, db int) (*remote.Conn, error) {
	cn := c.conns[host]
	if cn == nil {
		var err error
		if cn, err = c.endpoint.DialData(host); err != nil {
			return nil, err
		}
		if err = c.initConn(host, cn); err != nil {
			cn.Close()
			return nil, err
		}
		c.conns[host] = cn
	}
	return cn, cn.Select(db)
}

// initConn names a new connection, and records the server's run_id and capabilities.
func (c *client) initConn(host string, cn *remote.Conn) error {
	if c.name != "" {
		err := takeOverName(cn, c.name)
		var rejection remote.ReplyError
		switch {
		case errors.As(err, &rejection):
			c.logf("cannot close the connections of earlier runs on %s; after a crash, wait a few seconds before "+
				"restarting (%v)", host, err)
			c.name = ""
		case err != nil:
			return err
		}
	}
	info, err := cn.Info("server")
	if err != nil {
		return err
	}
	if err := c.checkHistory(host, cn, info["run_id"]); err != nil {
		return err
	}
	c.runIDs[host] = info["run_id"]
	features, err := capabilitiesOf(cn, info)
	if err != nil {
		return err
	}
	if c.rdbVersion != 0 {
		features = features.intersect(c.capabilities)
	}
	c.capabilities = features
	return c.join(host, cn)
}

// checkHistory returns errRestarted if failOnRestart is set and the server may lack writes that it or its predecessor
// has acknowledged. That is the case if its run_id has changed. A Raft group keeps all writes through restarts and
// elections, unless it is founded or recovered again, which changes its replication ID.
func (c *client) checkHistory(host string, cn *remote.Conn, runID string) error {
	raft, err := cn.RaftInfo()
	if err != nil {
		return err
	}
	owner, history := host, runID
	isDurable := raft["raft_cluster"] != ""
	if isDurable && !c.isCluster() { // transactions and checkpoints would have to be divided by slots
		return fmt.Errorf("%s: %w", host, topology.ErrDurableCluster)
	}
	if raft["raft_group"] != "" {
		c.groups[host] = raft["raft_group"]
		if !raft.ServesAsLeader() {
			return fmt.Errorf("%s is not the leader of its Raft group", host)
		}
		// A group with cluster-enabled would refuse transactions across slots. If this fails, they report the reason.
		_, _ = cn.Do("CLIENT", "CAPA", "standalone")
		replication, err := cn.Info("replication")
		if err != nil {
			return err
		}
		owner, history = raft["raft_group"], replication["master_replid"]
	}
	previous, isKnown := c.histories[owner]
	isNewShard := isDurable && !isKnown // it has received its slots with all their keys
	if c.failOnRestart && previous != history && !isNewShard {
		return fmt.Errorf("%w: %s", errRestarted, host)
	}
	c.histories[owner] = history
	return nil
}

// nameOf returns the name of a master for messages: that of its Raft group, or else its address.
func (c *client) nameOf(host string) string { return cmp.Or(c.groups[host], host) }

// historyToken returns a token that changes when a master may have lost writes; see checkHistory. It is as of the
// latest connections to the masters.
func (c *client) historyToken() string {
	histories := slices.Sorted(maps.Values(c.histories))
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(histories, " "))))
}

// processes identifies the processes of all masters, as of the latest connections to them.
func (c *client) processes() (runIDs []string) {
	for _, host := range c.masters() {
		runIDs = append(runIDs, c.runIDs[host])
	}
	return runIDs
}

// takeOverName kills the connections whose client name is the given name, optionally followed by "/" and a suffix. It
// then assigns the name to c. This fences off earlier runs of the tool. Otherwise, the server could still execute
// commands left in an old connection after this run has read the checkpoint, and this run would apply those changes a
// second time.
func takeOverName(c *remote.Conn, name string) error {
	v, err := c.Do("CLIENT", "LIST")
	if err != nil {
		return err
	}
	for line := range strings.Lines(v.Str) {
		id, fields, _ := strings.Cut(strings.TrimPrefix(line, "id="), " ")
		if !strings.Contains(fields, " name="+name+" ") && !strings.Contains(fields, " name="+name+"/") {
			continue
		}
		if _, err := c.Do("CLIENT", "KILL", "ID", id); err != nil &&
			!strings.Contains(err.Error(), "No such client") {
			return err
		}
	}
	_, err = c.Do("CLIENT", "SETNAME", name)
	return err
}

// dropConn closes the connection to host, whose state is unknown after an error.
func (c *client) dropConn(host string) {
	if conn := c.conns[host]; conn != nil {
		conn.Close()
		delete(c.conns, host)
	}
}

// do runs requests in database db, retrying as needed. It returns when all have run, or on an error that retrying does
// not fix. An error reply that affects only one request is not returned, but stored in that request's replies.
func (c *client) do(db int, reqs ...*request) error {
	progress, logged := time.Now(), false
	defer c.waits.end(c)
	for {
		c.waits.record(c, progress)
		remaining, cause := c.try(db, reqs)
		if len(remaining) == 0 {
			return nil
		}
		if len(remaining) < len(reqs) {
			progress = time.Now()
		}
		reqs = remaining
		var reply remote.ReplyError
		answered := errors.As(cause, &reply)
		redirected := answered && reply.HasCode("MOVED", "ASK")
		switch {
		case errors.Is(cause, errRestarted) || errors.Is(cause, errImportEnded) ||
			errors.Is(cause, topology.ErrDurableCluster) ||
			(answered && !isTransient(reply) && !(reply.HasCode("READONLY") && c.endpoint.FailsOver())):
			return cause
		case reply.HasCode("OOM") && (c.hold.targetIsInUse() || time.Since(progress) > c.retryTimeout):
			return fmt.Errorf("%w: %w", errFull, cause)
		case time.Since(progress) > c.retryTimeout:
			return fmt.Errorf("gave up after %v: %w", c.retryTimeout, cause)
		case !redirected:
			if !logged {
				c.logf("waiting: %v", cause)
				logged = true
			}
			time.Sleep(retryAfter)
		case reply.HasCode("MOVED"):
			time.Sleep(retryAfter / 20) // give all nodes a moment to learn the slot's new owner
		}
		failedOver := !reply.HasCode("ASK") && c.reroute(reqs)
		mayHaveRun := slices.ContainsFunc(reqs, func(req *request) bool { return req.mayHaveRun })
		if c.verify != nil && (failedOver || mayHaveRun) {
			if err := c.verify(); err != nil {
				return err
			}
		}
	}
}

// reroute refreshes the topology before requests are retried. Outside a cluster, it directs them to the current master,
// and reports whether that has changed.
func (c *client) reroute(reqs []*request) (failedOver bool) {
	old := c.host
	if c.refreshTopology() != nil { // the old topology stays
		return false
	}
	if c.isCluster() {
		if c.endpoint.IsGroup() {
			c.followLeaders(reqs)
		}
		return false
	}
	for _, req := range reqs {
		req.host = ""
	}
	if c.host == old {
		return false
	}
	c.dropConn(old)
	return true
}

// followLeaders directs the requests for a given node of a durable cluster to the current leader of its shard.
func (c *client) followLeaders(reqs []*request) {
	for _, master := range c.masters() {
		if c.groups[master] == "" {
			_, _ = c.conn(master, 0) // learns its group; after a failure, the next attempt does
		}
		for _, req := range reqs {
			if group := c.groups[req.host]; group != "" && group == c.groups[master] {
				req.host = master
			}
		}
	}
}

// isTransient reports whether a retry may succeed, either later or on another node.
func isTransient(e remote.ReplyError) bool {
	return e.HasCode("MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "BUSY", "MASTERDOWN", "OOM", "MISCONF",
		"NOREPLICAS")
}

// isFatal reports whether the error will recur for every command until an operator removes the cause.
func isFatal(e remote.ReplyError) bool { return e.HasCode("READONLY", "NOAUTH", "NOPERM", "WRONGPASS") }

// try makes one attempt to run the requests. It returns those that must be retried, and the cause.
func (c *client) try(db int, reqs []*request) (remaining []*request, cause error) {
	var hosts []string
	queues := map[string][]*request{}
	for _, req := range reqs {
		host := c.host
		if c.slots != nil {
			host = c.slots[req.slot]
		}
		if req.host != "" {
			host = req.host
		}
		if queues[host] == nil {
			hosts = append(hosts, host)
		}
		queues[host] = append(queues[host], req)
	}
	fail := func(host string, reqs []*request, err error) {
		remaining, cause = append(remaining, reqs...), err
		c.dropConn(host)
	}
	for _, host := range hosts {
		sent, err := c.send(host, db, queues[host])
		if err != nil {
			fail(host, queues[host], err)
		}
		queues[host] = sent
	}
	for _, host := range hosts {
		for i, req := range queues[host] {
			err := receive(c.conns[host], req)
			var reply remote.ReplyError
			if err != nil && !errors.As(err, &reply) {
				for _, req := range queues[host][i:] {
					req.mayHaveRun = true
				}
				fail(host, queues[host][i:], err)
				break
			}
			if err != nil {
				remaining, cause = append(remaining, req), err
				if req.asking {
					req.asking, req.host = false, ""
				}
				if reply.HasCode("ASK") {
					req.asking, req.host = true, string(reply)[strings.LastIndexByte(string(reply), ' ')+1:]
				}
			}
		}
	}
	return remaining, cause
}

// send writes requests to host, skipping those that have already run, and returns the ones it sent.
func (c *client) send(host string, db int, reqs []*request) (sent []*request, err error) {
	cn, err := c.conn(host, db)
	if err != nil {
		return nil, err
	}
	sent = make([]*request, 0, len(reqs))
	for _, req := range reqs {
		if req.mayHaveRun && req.marker != nil {
			v, err := cn.Do("GET", req.marker.key)
			if err != nil {
				return nil, err
			}
			if v.Str == req.marker.value {
				continue
			}
		}
		sent = append(sent, req)
	}
	for _, req := range sent {
		req.replies, req.replyIndexes = req.replies[:0], req.replyIndexes[:0]
		req.repeated = req.repeated || req.mayHaveRun
		req.mayHaveRun = false
		if req.asking {
			cn.Send("ASKING")
		}
		cn.Out = append(cn.Out, req.text...)
	}
	if err := cn.Flush(); err != nil {
		for _, req := range sent {
			req.mayHaveRun = true
		}
		return nil, err
	}
	return sent, nil
}

// receive reads the replies to a request. It returns a remote.ReplyError if the request must be retried.
func receive(c *remote.Conn, req *request) error {
	if req.asking {
		if _, err := c.Reply(); err != nil {
			return err
		}
	}
	var retryErr error
	for i := range req.n {
		v, err := c.Reply()
		if err != nil {
			return err
		}
		if v.IsError() {
			text := v.Str
			if _, cause, ok := strings.Cut(text, "EXECABORT Transaction discarded because of: "); ok {
				text = cause
			}
			if e := remote.ReplyError(text); retryErr == nil && (isTransient(e) || isFatal(e)) {
				retryErr = e
			}
		}
		if _, failed := findError(v); failed || req.keepReplies {
			req.replies, req.replyIndexes = append(req.replies, v), append(req.replyIndexes, i)
		}
	}
	return retryErr
}

// findError returns the first error in a reply, at any depth. Commands such as TS.MADD have a result for each item,
// and EXEC puts those into a further array.
func findError(v resp.Value) (text string, found bool) {
	if v.IsError() {
		return v.Str, true
	}
	for _, e := range v.Elems {
		if text, found := findError(e); found {
			return text, true
		}
	}
	return "", false
}
