package differential

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// Indexes of the two servers: ours is Vermilion, and real is the reference server.
const (
	ours = iota
	real
	sides
)

var sideNames = [sides]string{ours: "ours", real: "real"}

// Dialer opens connections to a server.
type Dialer interface {
	Dial() (*oracle.Client, error)
}

// Side is one of the two servers of a Harness.
type Side interface {
	Dialer
	// Restart resets the server's data, configuration and statistics.
	Restart() error
	// Dead reports whether the server has exited unexpectedly.
	Dead() bool
}

// Harness runs the same steps on a pair of servers.
type Harness struct {
	sides   [sides]Side
	group   *groupSide // sides[ours] if that is a Raft group, and otherwise nil
	proto   int        // RESP version: 2 or 3
	conns   map[string]*[sides]*oracle.Client
	tainted bool // a step had effects that FLUSHALL does not undo
	broken  bool // a server is unresponsive; no steps can run until Reset

	stalled time.Duration // the total time of the slow replies since Reset
}

// replyTimeout is how long a reply may take before the server is considered hung.
const replyTimeout = time.Minute

// baseArgs are passed to both servers. They disable string compression in DUMP payloads, because two correct
// compressors can produce different output.
var baseArgs = []string{"--rdbcompression", "no"}

// process implements Side with a server process.
type process struct {
	t   testing.TB
	bin oracle.Binary
	*oracle.Server
	crashReported bool   // a crash was already reported; further crashes are not
	nodes         []byte // initial nodes.conf; nil outside cluster mode
	appendOnly    bool   // AOF is enabled
	aofOffset     int    // number of AOF bytes already compared
}

// Restart starts a new server process. If the previous process had crashed, Restart marks the test as failed but
// continues, so that the steps that caused the crash can be shrunk.
func (p *process) Restart() error {
	if p.Server != nil {
		if err := p.Abort(); err != nil && !p.crashReported {
			p.crashReported = true
			p.t.Error(err)
		}
	}
	dir, args := p.t.TempDir(), baseArgs
	if p.nodes != nil {
		bus, err := oracletest.FreePort()
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, "nodes.conf"), p.nodes, 0o600); err != nil {
			return err
		}
		args = append(slices.Clone(args), "--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(bus),
			"--cluster-announce-bus-port", "1",
			// The other nodes in nodes.conf never respond.
			"--cluster-node-timeout", "3600000", "--cluster-require-full-coverage", "no")
	}
	if p.appendOnly {
		args = append(slices.Clone(args), "--appendonly", "yes", "--appendfsync", "no")
	}
	s, err := oracle.Launch(p.bin, dir, oracle.Options{Args: args})
	p.Server, p.aofOffset = s, 0
	if err == nil && p.nodes != nil {
		err = p.awaitClusterOK()
	}
	return err
}

// awaitClusterOK waits until the node serves its slots, which takes two seconds after startup.
func (p *process) awaitClusterOK() error {
	c, err := p.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	for end := time.Now().Add(replyTimeout); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if r, err := c.Do("CLUSTER", "INFO"); err != nil || strings.Contains(r.String(), "cluster_state:ok") {
			return err
		}
	}
	return errors.New("the node does not serve its slots")
}

// Dead reports whether the server fails to answer a PING. Checking the process would be unreliable, because connections
// close before the process's exit is visible.
func (p *process) Dead() bool {
	c, err := p.Dial()
	if err != nil {
		return true
	}
	defer c.Close()
	_, err = c.Do("PING")
	return err != nil
}

// defaultReference returns the reference server for tests that do not choose one.
func defaultReference(t testing.TB) oracle.Binary {
	t.Helper()
	return oracle.Newer(t, oracletest.Redis8)
}

// NewHarness starts both servers and stops them at the end of the test.
func NewHarness(t testing.TB, proto int) *Harness {
	t.Helper()
	return newProcesses(t, proto, oracle.Ours(t), defaultReference(t), nil, false)
}

// NewScriptHarness is like NewHarness, but starts the servers as the script specifies. For a cluster script, both
// servers act as the same node of the same cluster, whose other nodes are unreachable.
func NewScriptHarness(t testing.TB, proto int, script Script) *Harness {
	t.Helper()
	real := oracle.Newer(t, script.Real)
	return newProcesses(t, proto, oracle.Ours(t), real, script.nodes(t), script.Logs)
}

// nodes returns the nodes.conf for a cluster script, and nil for any other script.
func (s *Script) nodes(t testing.TB) []byte {
	t.Helper()
	if !s.Cluster {
		return nil
	}
	nodes, err := os.ReadFile("testdata/cluster/nodes.conf")
	if err != nil {
		t.Fatal(err)
	}
	return nodes
}

func newProcesses(t testing.TB, proto int, ourServer, realServer oracle.Binary, nodes []byte, logs bool) *Harness {
	t.Helper()
	if grouptest.Requested() {
		if nodes != nil {
			t.Skip("a node of a Raft group cannot be a cluster node")
		}
		return newGroupHarness(t, proto, ourServer, realServer)
	}
	h := newHarness([sides]Side{
		ours: startProcess(t, ourServer, nodes, logs), real: startProcess(t, realServer, nodes, logs),
	}, proto)
	t.Cleanup(h.closeConns)
	return h
}

// startProcess starts a server and stops it at the end of the test.
func startProcess(t testing.TB, bin oracle.Binary, nodes []byte, logs bool) *process {
	t.Helper()
	p := &process{t: t, bin: bin, nodes: nodes, appendOnly: logs}
	if err := p.Restart(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if p.Server == nil {
			return // the restart failed
		}
		if err := p.Stop(); err != nil && !p.crashReported {
			t.Error(err)
		}
	})
	return p
}

func newHarness(both [sides]Side, proto int) *Harness {
	return &Harness{sides: both, proto: proto, conns: map[string]*[sides]*oracle.Client{}}
}

// taints lists the commands whose effects FLUSHALL does not undo. Each map value lists the affected subcommands; an
// empty value means the whole command.
var taints = map[string]string{
	"acl":    "setuser deluser setrole delrole load log",
	"client": "pause unpause no-evict", "cluster": "", "config": "set resetstat",
	"debug": "", "function": "load delete flush restore", "latency": "reset", "replicaof": "",
	"script":   "load flush debug",
	"shutdown": "", "slaveof": "", "slowlog": "reset", "save": "", "bgsave": "", "bgrewriteaof": "", "eval": "",
}

func taint(argv []string) bool {
	if len(argv) > 1 && argv[0] == "DEBUG" && argv[1] == "SLEEP" {
		return false
	}
	subs, ok := taints[strings.ToLower(argv[0])]
	return ok && (subs == "" || (len(argv) > 1 && slices.Contains(strings.Fields(subs), strings.ToLower(argv[1]))))
}

// Reset returns both servers to their initial state.
func (h *Harness) Reset() error {
	h.stalled = 0
	h.closeConns()
	if h.tainted || h.broken {
		h.tainted, h.broken = false, false
		for _, side := range h.sides {
			if err := side.Restart(); err != nil {
				return err
			}
		}
		return nil
	}
	return h.flush()
}

func (h *Harness) flush() error {
	h.closeConns()
	for _, side := range h.sides {
		c, err := side.Dial()
		if err != nil {
			return err
		}
		r, err := c.Do("FLUSHALL")
		c.Close()
		if err != nil || r.IsError() {
			return fmt.Errorf("FLUSHALL: %s, %v", r, err)
		}
	}
	return nil
}

func (h *Harness) closeConns() {
	for name, pair := range h.conns {
		for _, c := range pair {
			c.Close()
		}
		delete(h.conns, name)
	}
}

// conn returns the named pair of connections, and opens it on first use.
func (h *Harness) conn(name string) (*[sides]*oracle.Client, error) {
	if pair := h.conns[name]; pair != nil {
		return pair, nil
	}
	var pair [sides]*oracle.Client
	for i, side := range h.sides {
		c, err := side.Dial()
		if err == nil {
			c.Timeout = replyTimeout
			pair[i] = c
			if h.proto == 3 {
				_, err = c.Do("HELLO", "3")
			}
		}
		if err != nil {
			for _, c := range pair[:i] {
				c.Close()
			}
			return nil, err
		}
	}
	h.conns[name] = &pair
	return &pair, nil
}

// Difference describes one mismatch between the two servers.
type Difference struct {
	Steps []Step // steps that reproduce the mismatch; unless State is set, it is in the last step's replies
	State bool   // the replies match, but the stored data differs afterward
	Flaky bool   // replaying the steps did not reproduce the mismatch
	Ours  string
	Real  string
}

// Play runs the steps and returns the differences in the replies. An error indicates a failure of the harness, never a
// wrong reply.
func (h *Harness) Play(steps []Step) ([]Difference, error) {
	if h.group != nil {
		return h.playInGroup(steps)
	}
	return h.play(steps)
}

func (h *Harness) play(steps []Step) ([]Difference, error) {
	var found []Difference
	for i, s := range steps {
		replies, err := h.step(s)
		if err != nil {
			return found, fmt.Errorf("line %d: %s: %w", s.Line, s, err)
		}
		if !h.same(s, replies[ours], replies[real]) {
			found = append(found, Difference{
				Steps: slices.Clone(steps[:i+1]), Ours: replies[ours].String(), Real: replies[real].String(),
			})
		}
		if h.broken {
			break
		}
	}
	return found, nil
}

// step performs one step on both servers.
func (h *Harness) step(s Step) (replies [sides]oracle.Reply, err error) {
	if h.skips(s) {
		return replies, nil
	}
	switch s.Action {
	case Flush:
		return replies, h.flush()
	case Raw:
		return h.raw(s)
	case Logged:
		return h.logged()
	}
	h.tainted = h.tainted || (s.Action != ReadReply && taint(s.Argv) && !h.keepsGroup(s.Argv))
	pair, err := h.conn(s.Conn)
	if err != nil {
		return replies, err
	}
	switch s.Action {
	case WaitExpired:
		for i, c := range pair {
			if err := waitExpired(c, s.Argv[0]); err != nil {
				return replies, fmt.Errorf("%s: %w", sideNames[i], err)
			}
		}
		return replies, nil
	case Blocks:
		for i, c := range pair {
			if err := block(h.sides[i], c, s.Argv); err != nil {
				return replies, fmt.Errorf("%s: %w", sideNames[i], err)
			}
		}
		return replies, nil
	case NoReply:
		for _, c := range pair {
			if err := c.Send(s.Argv...); err != nil {
				return replies, err
			}
		}
		return replies, nil
	}
	began := time.Now()
	replies = h.roundTrip(s, pair)
	if took := time.Since(began); took > slowReply {
		h.stalled += took
	}
	return replies, nil
}

const slowReply = 200 * time.Millisecond

// reportsExpiry matches the commands that return a TTL or an expiry time. Its group matches if the unit is
// milliseconds.
var reportsExpiry = regexp.MustCompile(`(?i)^[hs]?(p?)(?:ttl|expiretime)$`)

// same is like Step.Same, but allows for the time by which slow replies may have put one server behind the other.
func (h *Harness) same(s Step, a, b oracle.Reply) bool {
	if s.Near != 0 && len(s.Argv) != 0 {
		if match := reportsExpiry.FindStringSubmatch(s.Argv[0]); match != nil && match[1] != "" {
			s.Near += h.stalled.Milliseconds()
		} else if match != nil {
			s.Near += int64(math.Ceil(h.stalled.Seconds()))
		}
	}
	return s.Same(a, b)
}

// roundTrip sends a step's command to both servers and then reads the replies. If one server closes the connection,
// that counts as its reply, and the harness closes the connection to the other server too.
func (h *Harness) roundTrip(s Step, pair *[sides]*oracle.Client) (replies [sides]oracle.Reply) {
	var errs [sides]error
	if s.Action == Scan {
		for i, c := range pair {
			replies[i], errs[i] = scanAll(c, s.Argv)
		}
	} else {
		for i, c := range pair {
			if s.Action != ReadReply {
				errs[i] = c.Send(s.Argv...)
			}
		}
		for i, c := range pair {
			// Even if the send failed, a reply written before the server closed the connection may still be readable.
			if r, err := c.Read(); err != nil {
				errs[i] = err
			} else {
				replies[i], errs[i] = r, nil
			}
		}
	}
	for i, err := range errs {
		if err != nil {
			replies[i] = h.dropFailed(s.Conn, err)
		}
	}
	return replies
}

// dropFailed closes both connections of a pair after either has failed, and returns a placeholder reply that describes
// the failure.
func (h *Harness) dropFailed(conn string, err error) oracle.Reply {
	text := "(connection closed)"
	if errors.Is(err, os.ErrDeadlineExceeded) {
		text = "(no reply)"
		h.broken = true
	} else if !isDisconnect(err) {
		text = "(broken reply: " + err.Error() + ")"
	}
	if pair := h.conns[conn]; pair != nil {
		delete(h.conns, conn)
		for _, c := range pair {
			c.Close()
		}
	}
	for _, side := range h.sides {
		h.broken = h.broken || side.Dead()
	}
	return oracle.Reply{Type: '?', Raw: []byte(text), Text: []byte(text)}
}

func isDisconnect(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		strings.Contains(err.Error(), "connection reset") ||
		strings.Contains(err.Error(), "broken pipe")
}

// raw sends the step's bytes on a new connection to each server and collects all output.
func (h *Harness) raw(s Step) (replies [sides]oracle.Reply, err error) {
	for i, side := range h.sides {
		c, err := side.Dial()
		if err != nil {
			return replies, err
		}
		var got bytes.Buffer
		if err := c.Write([]byte(strings.Join(s.Argv, ""))); err == nil || isDisconnect(err) {
			if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
				_ = half.CloseWrite() // the server may have closed the connection
			}
			c.Conn.SetReadDeadline(time.Now().Add(5 * time.Second))
			if _, err := io.Copy(&got, c.Conn); err != nil && !isDisconnect(err) {
				got.WriteString("(" + err.Error() + ")")
			}
		}
		c.Close()
		replies[i] = oracle.Reply{Type: '$', Raw: got.Bytes(), Text: got.Bytes()}
	}
	return replies, nil
}

// timestampPattern matches Unix times in milliseconds that are within a few decades of the present.
var timestampPattern = regexp.MustCompile(`^[12]\d{12}$`)

// logged returns the commands appended to each AOF since the last call, one per line. Timestamps are replaced by a
// placeholder so that they compare equal.
func (h *Harness) logged() (replies [sides]oracle.Reply, err error) {
	for i, side := range h.sides {
		p := side.(*process)
		files, err := filepath.Glob(filepath.Join(p.Dir, "appendonlydir", "*.incr.aof"))
		if err != nil || len(files) != 1 {
			return replies, fmt.Errorf("append-only files of %s: %q, %v", sideNames[i], files, err)
		}
		data, err := os.ReadFile(files[0])
		if err != nil {
			return replies, err
		}
		var lines []byte
		for r := bufio.NewReader(bytes.NewReader(data[p.aofOffset:])); ; {
			command, err := oracle.ReadReply(r)
			if err != nil {
				break
			}
			for _, word := range command.Elems {
				text := timestampPattern.ReplaceAllString(string(word.Text), "(now)")
				lines = append(append(lines, Quote(text)...), ' ')
			}
			lines[len(lines)-1] = '\n'
		}
		p.aofOffset = len(data)
		replies[i] = oracle.Reply{Type: '$', Raw: fmt.Appendf(nil, "$%d\r\n%s\r\n", len(lines), lines), Text: lines}
	}
	return replies, nil
}

// waitExpired polls until the key no longer exists. EXISTS deletes a key whose TTL has elapsed.
func waitExpired(c *oracle.Client, key string) error {
	for limit := time.Now().Add(replyTimeout); time.Now().Before(limit); {
		r, err := c.Do("EXISTS", key)
		if err != nil {
			return err
		}
		if n, ok := r.Int(); ok && n == 0 {
			return nil
		}
	}
	return fmt.Errorf("key %s does not expire", key)
}

// block sends a command and waits until CLIENT LIST shows the client as blocked. The connection must have no pending
// replies.
func block(side Dialer, c *oracle.Client, argv []string) error {
	id, err := c.Do("CLIENT", "ID")
	if err != nil {
		return err
	}
	if err := c.Send(argv...); err != nil {
		return err
	}
	admin, err := side.Dial()
	if err != nil {
		return err
	}
	defer admin.Close()
	for limit := time.Now().Add(replyTimeout); time.Now().Before(limit); {
		r, err := admin.Do("CLIENT", "LIST", "ID", string(id.Text))
		if err != nil {
			return err
		}
		_, flags, _ := strings.Cut(string(r.Text), " flags=")
		flags, _, _ = strings.Cut(flags, " ")
		if strings.Contains(flags, "b") {
			return nil
		}
	}
	return fmt.Errorf("%q does not block", argv)
}

// scanAll iterates a cursor to the end. It returns a single reply with the sorted, deduplicated elements, or the first
// error.
func scanAll(c *oracle.Client, argv []string) (oracle.Reply, error) {
	at := 2
	if strings.EqualFold(argv[0], "scan") {
		at = 1
	}
	if at >= len(argv) {
		return c.Do(argv...)
	}
	argv = slices.Clone(argv)
	paired := !strings.EqualFold(argv[0], "scan") && !strings.EqualFold(argv[0], "sscan")
	seen := map[string]bool{}
	const maxIterations = 100_000
	for range maxIterations {
		r, err := c.Do(argv...)
		if err != nil || r.IsError() {
			return r, err
		}
		if len(r.Elems) != 2 {
			return r, nil
		}
		for _, e := range elements(r.Elems[1], paired) {
			seen[e] = true
		}
		argv[at] = string(r.Elems[0].Text)
		if argv[at] == "0" {
			break
		}
	}
	var all []string
	for e := range seen {
		all = append(all, e)
	}
	slices.Sort(all)
	raw := fmt.Sprintf("cursor ends: %v; seen: %q", argv[at] == "0", all)
	return oracle.Reply{Type: '$', Raw: []byte(raw), Text: []byte(raw)}, nil
}
