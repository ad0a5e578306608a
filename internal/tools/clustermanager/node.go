package clustermanager

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/clustermanager/plan"
	"vermilion/internal/tools/remote"
)

// nodeError is an error reply from a node, or a failure to get a reply.
type nodeError struct {
	addr, text string
	isReply    bool // text is the node's error reply
}

func (e *nodeError) Error() string {
	if e.isReply {
		return fmt.Sprintf("Node %s replied with error:\n%s", e.addr, e.text)
	}
	return fmt.Sprintf("[ERR] Node %s does not answer: %s", e.addr, e.text)
}

// errorReply returns the text of err if it is an error reply from a node, and "" otherwise.
func errorReply(err error) string {
	if e, ok := err.(*nodeError); ok && e.isReply { //nolint:errorlint // a wrapped error is more than a reply
		return e.text
	}
	return ""
}

// isUnknownSubcommand reports whether err is an "unknown subcommand" error reply.
func isUnknownSubcommand(err error) bool {
	return strings.Contains(strings.ToLower(errorReply(err)), "unknown subcommand")
}

// errorText returns the text of a *nodeError without the node's address.
//
//nolint:errorlint // callers pass the error of a request as it is
func errorText(err error) string { return err.(*nodeError).text }

// do sends a command to a node and returns the reply, or a *nodeError.
func (m *Manager) do(n *plan.Node, args ...string) (resp.Value, error) {
	m.conns[n].Send(args...)
	return m.reply(n)
}

// reply returns the next reply of a node.
func (m *Manager) reply(n *plan.Node) (resp.Value, error) {
	v, err := m.conns[n].Reply()
	switch {
	case err != nil:
		return v, &nodeError{addr: n.Addr(), text: err.Error()}
	case v.IsError():
		return v, &nodeError{addr: n.Addr(), text: v.Str, isReply: true}
	}
	return v, nil
}

// doAll sends a command to several nodes concurrently and returns the first error.
func (m *Manager) doAll(nodes []*plan.Node, args ...string) (firstErr error) {
	for _, n := range nodes {
		m.conns[n].Send(args...)
		_ = m.conns[n].Flush() // a write error is reported by Reply
	}
	for _, n := range nodes {
		if _, err := m.reply(n); firstErr == nil {
			firstErr = err
		}
	}
	return firstErr
}

// view returns n's view of the cluster, from CLUSTER NODES.
func (m *Manager) view(n *plan.Node) (nodes []*plan.Node, myself *plan.Node, err error) {
	v, err := m.do(n, "CLUSTER", "NODES")
	if err != nil {
		return nil, nil, err
	}
	if nodes, myself, err = plan.Parse(v.Str); err != nil {
		return nil, nil, stderrf("Error: %s", err)
	}
	return nodes, myself, nil
}

// connect connects and authenticates to a server. The returned node has only its address set. It is nil only if the
// server has not accepted the connection.
func (m *Manager) connect(
	dial func(string, int) (Conn, error), host string, port int, user, pass string,
) (*plan.Node, error) {
	n := &plan.Node{Host: host, Port: port}
	c, err := dial(host, port)
	if err != nil {
		return nil, stderrf("Could not connect to Redis at %s: %s", n.Addr(), err)
	}
	m.conns[n] = c
	if user != "" || pass != "" {
		_, err = m.do(n, remote.AuthCommand(user != "", user, pass)...)
	}
	return n, err
}

// openNode connects to a cluster node and returns the node and its view of the cluster.
func (m *Manager) openNode(host string, port int) (n *plan.Node, view []*plan.Node, err error) {
	dialed, err := m.connect(m.Dial, host, port, m.User, m.Pass)
	if err != nil {
		return nil, nil, err
	}
	return m.identify(dialed)
}

// identify returns the cluster node behind a connection that connect has opened, and the node's view of the cluster.
func (m *Manager) identify(dialed *plan.Node) (n *plan.Node, view []*plan.Node, err error) {
	enabled, err := m.isClusterNode(dialed)
	switch {
	case errorReply(err) != "":
		return nil, nil, failf("[ERR] Node %s %s", dialed.Addr(), errorReply(err))
	case err != nil:
		return nil, nil, err
	case !enabled:
		notEnabled := failf("[ERR] Node %s is not configured as a cluster node.", dialed.Addr())
		return nil, nil, m.explainRefusal(dialed, notEnabled)
	}
	if view, n, err = m.view(dialed); err != nil {
		return nil, nil, err
	}
	m.conns[n] = m.conns[dialed]
	delete(m.conns, dialed)
	// Keep using the address that was dialed, and save the host that n announces, which other nodes need in order to
	// reach n.
	n.AnnouncedHost = n.Host
	n.Host = dialed.Host
	n.Port = dialed.Port
	return n, view, nil
}

func (m *Manager) isClusterNode(n *plan.Node) (bool, error) {
	v, err := m.do(n, "INFO", "cluster")
	info := remote.ParseInfo(v.Str)
	m.durable = info.IsDurableCluster()
	return info["cluster_enabled"] == "1", err
}

// load connects to the node whose address is in args, and then to all other nodes of its cluster.
func (m *Manager) load(args []string) error {
	host, port, err := parseAddress(args)
	if err != nil {
		return err
	}
	return m.loadFrom(host, port)
}

// loadFrom connects to the given node and to all other nodes of its cluster, and sets m.nodes.
func (m *Manager) loadFrom(host string, port int) error {
	first, view, err := m.openNode(host, port)
	if err != nil {
		return err
	}
	m.nodes = []*plan.Node{first}
	m.unreachable = nil
	m.replicas = nil
	m.topology = make(topology)
	m.recordAnswer(first, first)
	durable := m.durable // an address in the view may lead to another kind of server by now
	for _, listed := range view {
		if listed == first {
			continue
		}
		if n := m.openPeer(listed); n != nil {
			m.nodes = append(m.nodes, n)
		} else if !listed.IsReplica() {
			m.unreachable = append(m.unreachable, listed)
		}
	}
	m.durable = durable
	for _, n := range m.nodes {
		if n.IsReplica() && plan.ByID(m.nodes, n.Master) == nil {
			m.logf(plan.Warning, "*** WARNING: %s claims to be slave of unknown node ID %s.\n", n.Addr(), n.Master)
		}
	}
	return nil
}

// openPeer connects to a node listed in another node's view. It returns nil if the node is unreachable or is flagged as
// failed in that view.
func (m *Manager) openPeer(listed *plan.Node) *plan.Node {
	if listed.Host == "" || listed.Port == 0 {
		return nil
	}
	dialed, err := m.connect(m.Dial, listed.Host, listed.Port, m.User, m.Pass)
	var n *plan.Node
	if err == nil {
		n, _, err = m.identify(dialed)
	}
	if err != nil {
		m.printError(err)
		if dialed != nil && listed.IsReplica() { // it is running, but may be loading its data or running a script
			m.replicas = append(m.replicas, listed)
		}
		return nil
	}
	m.recordAnswer(n, listed)
	if listed.HasFlag("noaddr") || listed.HasFlag("fail") {
		return nil
	}
	return n
}

// recordAnswer records what node n says about itself. listed is the same node in the first node's view.
func (m *Manager) recordAnswer(n, listed *plan.Node) {
	m.topology.add(n)
	if n.IsReplica() || listed.IsReplica() {
		m.replicas = append(m.replicas, n)
	}
}

// setSlot sends CLUSTER SETSLOT to n. state is IMPORTING, MIGRATING or NODE, and peer is the node whose ID follows the
// state in the command.
func (m *Manager) setSlot(n *plan.Node, slot int, state string, peer *plan.Node) error {
	_, err := m.do(n, "CLUSTER", "SETSLOT", strconv.Itoa(slot), state, peer.ID)
	return err
}

// hasDatabase reports whether a node has database db, and if so leaves it selected. If an ACL forbids SELECT, it
// returns an error instead of false. Otherwise a slot migration would skip that database and leave its keys behind.
func (m *Manager) hasDatabase(n *plan.Node, db int) (bool, error) {
	_, err := m.do(n, "SELECT", strconv.Itoa(db))
	switch text := errorReply(err); {
	case strings.HasPrefix(text, "ERR "): // db is out of range, or the cluster supports only database 0
		return false, nil
	case strings.HasPrefix(text, "NOPERM "):
		return false, fmt.Errorf("%w\n*** A slot may have keys in several databases. "+
			"Give the user the right to SELECT all of them", err)
	}
	return err == nil, err
}

// isMultiDB reports whether a node has more than one database, which is rare in clusters. It leaves database 0
// selected.
func (m *Manager) isMultiDB(n *plan.Node) (multiDB bool, err error) {
	if multiDB, err = m.hasDatabase(n, 1); multiDB {
		_, err = m.do(n, "SELECT", "0")
	}
	return multiDB, err
}

// eachDatabase calls fn once per database, with that database selected on all given nodes. It visits the databases of
// nodes[0], and fails if another node has fewer. multiDB is the result of isMultiDB for nodes[0].
func (m *Manager) eachDatabase(nodes []*plan.Node, multiDB bool, fn func(db int) error) error {
	err := fn(0)
	if !multiDB || err != nil {
		return err
	}
	for db := 1; err == nil; db++ {
		var more bool
		if more, err = m.hasDatabase(nodes[0], db); !more {
			break
		}
		if err = m.doAll(nodes[1:], "SELECT", strconv.Itoa(db)); err == nil {
			err = fn(db)
		}
	}
	return cmp.Or(err, m.doAll(nodes, "SELECT", "0"))
}

// inDatabase calls fn with database db selected on the nodes, and then selects database 0 again.
func (m *Manager) inDatabase(nodes []*plan.Node, db int, fn func() error) error {
	if db == 0 {
		return fn()
	}
	err := m.doAll(nodes, "SELECT", strconv.Itoa(db))
	if err == nil {
		err = fn()
	}
	return cmp.Or(err, m.doAll(nodes, "SELECT", "0"))
}

// countKeys returns how many keys each master has in each of the slots, in all databases.
func (m *Manager) countKeys(slots ...int) (map[int][]plan.Holder, error) {
	holders := make(map[int][]plan.Holder, len(slots))
	for _, n := range plan.Masters(m.nodes) {
		counts, err := m.countKeysOn(n, slots)
		if err != nil {
			return nil, err
		}
		for i, slot := range slots {
			holders[slot] = append(holders[slot], plan.Holder{Node: n, Keys: counts[i]})
		}
	}
	return holders, nil
}

// countKeysOn returns how many keys a node has in each of the slots, in all of its databases.
func (m *Manager) countKeysOn(n *plan.Node, slots []int) ([]int, error) {
	multiDB, err := m.isMultiDB(n)
	if err != nil {
		return nil, err
	}
	counts := make([]int, len(slots))
	return counts, m.eachDatabase([]*plan.Node{n}, multiDB, func(int) (firstErr error) {
		for _, slot := range slots {
			m.conns[n].Send("CLUSTER", "COUNTKEYSINSLOT", strconv.Itoa(slot))
		}
		for i := range slots {
			v, err := m.reply(n)
			firstErr = cmp.Or(firstErr, err)
			counts[i] += int(v.Int)
		}
		return firstErr
	})
}

// announcedHost returns the host at which other nodes reach n.
func announcedHost(n *plan.Node) string { return cmp.Or(n.AnnouncedHost, n.Host) }

// field looks up name in a map reply, or in an array of alternating names and values.
func field(v resp.Value, name string) (value resp.Value, found bool) {
	for i := 0; i+1 < len(v.Elems); i += 2 {
		if v.Elems[i].Str == name {
			return v.Elems[i+1], true
		}
	}
	return resp.Value{}, false
}

// stringsOf returns the elements of an array of strings.
func stringsOf(v resp.Value) []string {
	list := make([]string, 0, len(v.Elems))
	for _, e := range v.Elems {
		list = append(list, e.Str)
	}
	return list
}
