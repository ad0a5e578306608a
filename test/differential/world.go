package differential

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// The two sides, as indexes.
const (
	ours = iota
	real
	sides
)

var sideNames = [sides]string{ours: "ours", real: "real"}

// Dialer is a server that connections can be opened to.
type Dialer interface {
	Dial() (*oracle.Client, error)
}

// Side is one of the two servers of a World.
type Side interface {
	Dialer
	// Restart makes the server as new: its data, parameters and statistics.
	Restart() error
	// Dead says that the server has ended by itself.
	Dead() bool
}

// World is a pair of servers that the same steps are played to.
type World struct {
	sides   [sides]Side
	proto   int // 2 or 3
	conns   map[string]*[sides]*oracle.Client
	tainted bool // steps were played whose effects FLUSHALL does not undo
	broken  bool // a server does not answer; no more steps until Reset
}

// replyTimeout is how long a reply may take before the server counts as stuck.
const replyTimeout = time.Minute

// baseArgs are the options of both servers. Compression of strings in DUMP
// payloads is off, because two compressors may differ and still both be right.
var baseArgs = []string{"--rdbcompression", "no"}

// process is the Side of a server process.
type process struct {
	t   testing.TB
	bin oracle.Binary
	*oracle.Server
	mourned bool   // its death was reported: one report is enough
	nodes   []byte // the nodes.conf that it starts with; nil: it is in no cluster
	logs    bool   // it has an append-only file
	seen    int    // how much of that file was compared
}

// Restart reports the death of the server before as a failure of the test, and
// goes on with a new one, so that the way to that death can be shrunk.
func (p *process) Restart() error {
	if p.Server != nil {
		if err := p.Abort(); err != nil && !p.mourned {
			p.mourned = true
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
		args = append(slices.Clone(args), "--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(bus), "--cluster-announce-bus-port", "1",
			// The other nodes of the file never answer.
			"--cluster-node-timeout", "3600000", "--cluster-require-full-coverage", "no")
	}
	if p.logs {
		args = append(slices.Clone(args), "--appendonly", "yes", "--appendfsync", "no")
	}
	s, err := oracle.Launch(p.bin, dir, oracle.Options{Args: args})
	p.Server, p.seen = s, 0
	if err == nil && p.nodes != nil {
		err = p.joined()
	}
	return err
}

// joined waits until a node serves its slots: two seconds after its start.
func (p *process) joined() error {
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

// Dead asks the server, because the end of a process shows later than the end
// of its connections.
func (p *process) Dead() bool {
	c, err := p.Dial()
	if err != nil {
		return true
	}
	defer c.Close()
	_, err = c.Do("PING")
	return err != nil
}

// judge is the real server that ours is compared with where a test doesn't say another one.
func judge(t testing.TB) oracle.Binary {
	t.Helper()
	return oracle.Newer(t, oracletest.Redis8)
}

// NewWorld starts both servers for the length of a test.
func NewWorld(t testing.TB, proto int) *World {
	t.Helper()
	return newProcesses(t, proto, oracle.Ours(t), judge(t), nil, false)
}

// NewWorldOf is NewWorld with the servers that a script wants. The servers of a cluster script are the same node of the
// same cluster, whose other nodes don't answer.
func NewWorldOf(t testing.TB, proto int, script Script) *World {
	t.Helper()
	real := oracle.Newer(t, script.Real)
	return newProcesses(t, proto, oracle.Ours(t), real, script.nodes(t), script.Logs)
}

// nodes is the file of the cluster in which the script's servers are, or nil.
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

func newProcesses(t testing.TB, proto int, ourServer, realServer oracle.Binary, nodes []byte, logs bool) *World {
	t.Helper()
	var both [sides]Side
	for i, bin := range [sides]oracle.Binary{ours: ourServer, real: realServer} {
		p := &process{t: t, bin: bin, nodes: nodes, logs: logs}
		if err := p.Restart(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if p.Server == nil {
				return // it could not be started again
			}
			if err := p.Stop(); err != nil && !p.mourned {
				t.Error(err)
			}
		})
		both[i] = p
	}
	w := newWorld(both, proto)
	t.Cleanup(w.hangUp)
	return w
}

func newWorld(both [sides]Side, proto int) *World {
	return &World{sides: both, proto: proto, conns: map[string]*[sides]*oracle.Client{}}
}

// taints are the commands whose effects FLUSHALL does not undo: whole ones, or
// some of their subcommands.
var taints = map[string]string{
	"acl":    "setuser deluser setrole delrole load log",
	"client": "pause unpause no-evict", "cluster": "", "config": "set resetstat",
	"debug": "", "function": "load delete flush restore", "latency": "reset", "replicaof": "", "script": "load flush debug",
	"shutdown": "", "slaveof": "", "slowlog": "reset", "save": "", "bgsave": "", "bgrewriteaof": "", "eval": "",
}

func taint(argv []string) bool {
	subs, ok := taints[strings.ToLower(argv[0])]
	return ok && (subs == "" || len(argv) > 1 && slices.Contains(strings.Fields(subs), strings.ToLower(argv[1])))
}

// Reset makes the world as it was at the start.
func (w *World) Reset() error {
	w.hangUp()
	if w.tainted || w.broken {
		w.tainted, w.broken = false, false
		for _, side := range w.sides {
			if err := side.Restart(); err != nil {
				return err
			}
		}
		return nil
	}
	return w.flush()
}

func (w *World) flush() error {
	w.hangUp()
	for _, side := range w.sides {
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

func (w *World) hangUp() {
	for name, pair := range w.conns {
		for _, c := range pair {
			c.Close()
		}
		delete(w.conns, name)
	}
}

// conn returns the pair of connections of this name.
func (w *World) conn(name string) (*[sides]*oracle.Client, error) {
	if pair := w.conns[name]; pair != nil {
		return pair, nil
	}
	var pair [sides]*oracle.Client
	for i, side := range w.sides {
		c, err := side.Dial()
		if err == nil {
			c.Timeout = replyTimeout
			pair[i] = c
			if w.proto == 3 {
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
	w.conns[name] = &pair
	return &pair, nil
}

// Difference is one disagreement of the two sides.
type Difference struct {
	Steps []Step // what to play to see it; a reply differs at the last one
	State bool   // the replies agree, what is stored afterwards does not
	Once  bool   // playing the same steps again and again did not show it again
	Ours  string
	Real  string
}

// Play plays steps and returns where the replies differed. The error is about
// the harness itself, never about a server's answers.
func (w *World) Play(steps []Step) ([]Difference, error) {
	var found []Difference
	for i, s := range steps {
		replies, err := w.step(s)
		if err != nil {
			return found, fmt.Errorf("line %d: %s: %w", s.Line, s, err)
		}
		if !s.Same(replies[ours], replies[real]) {
			found = append(found, Difference{
				Steps: slices.Clone(steps[:i+1]), Ours: replies[ours].String(), Real: replies[real].String(),
			})
		}
		if w.broken {
			break
		}
	}
	return found, nil
}

// step does one step on both sides.
func (w *World) step(s Step) (replies [sides]oracle.Reply, err error) {
	switch s.Action {
	case Flush:
		return replies, w.flush()
	case Raw:
		return w.raw(s)
	case Logged:
		return w.logged()
	}
	w.tainted = w.tainted || s.Action != ReadReply && taint(s.Argv)
	pair, err := w.conn(s.Conn)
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
			if err := block(w.sides[i], c, s.Argv); err != nil {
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
	return w.ask(s, pair), nil
}

// ask sends a step's command to both sides at once and waits for the replies.
// The end of a connection is a reply too, and ends the connection of both.
func (w *World) ask(s Step, pair *[sides]*oracle.Client) (replies [sides]oracle.Reply) {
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
			// What the server said before it hung up may still be there to read.
			if r, err := c.Read(); err != nil {
				errs[i] = err
			} else {
				replies[i], errs[i] = r, nil
			}
		}
	}
	for i, err := range errs {
		if err != nil {
			replies[i] = w.lost(s.Conn, err)
		}
	}
	return replies
}

// lost drops a pair of connections one of which has failed, and returns what
// stands for the reply.
func (w *World) lost(conn string, err error) oracle.Reply {
	text := "(connection closed)"
	if errors.Is(err, os.ErrDeadlineExceeded) {
		text = "(no reply)"
		w.broken = true
	} else if !isHangUp(err) {
		text = "(broken reply: " + err.Error() + ")"
	}
	if pair := w.conns[conn]; pair != nil {
		delete(w.conns, conn)
		for _, c := range pair {
			c.Close()
		}
	}
	for _, side := range w.sides {
		w.broken = w.broken || side.Dead()
	}
	return oracle.Reply{Type: '?', Raw: []byte(text), Text: []byte(text)}
}

func isHangUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || strings.Contains(err.Error(), "connection reset") ||
		strings.Contains(err.Error(), "broken pipe")
}

// raw sends bytes on a connection of its own and collects all that comes back.
func (w *World) raw(s Step) (replies [sides]oracle.Reply, err error) {
	for i, side := range w.sides {
		c, err := side.Dial()
		if err != nil {
			return replies, err
		}
		var got bytes.Buffer
		if err := c.Write([]byte(strings.Join(s.Argv, ""))); err == nil || isHangUp(err) {
			if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
				half.CloseWrite()
			}
			c.Conn.SetReadDeadline(time.Now().Add(5 * time.Second))
			if _, err := io.Copy(&got, c.Conn); err != nil && !isHangUp(err) {
				got.WriteString("(" + err.Error() + ")")
			}
		}
		c.Close()
		replies[i] = oracle.Reply{Type: '$', Raw: got.Bytes(), Text: got.Bytes()}
	}
	return replies, nil
}

// moments are times near the present one in milliseconds.
var moments = regexp.MustCompile(`^[12]\d{12}$`)

// logged is the commands that the append-only files got since the last time, a line for each. Present times count as
// equal.
func (w *World) logged() (replies [sides]oracle.Reply, err error) {
	for i, side := range w.sides {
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
		for r := bufio.NewReader(bytes.NewReader(data[p.seen:])); ; {
			command, err := oracle.ReadReply(r)
			if err != nil {
				break
			}
			for _, word := range command.Elems {
				text := moments.ReplaceAllString(string(word.Text), "(now)")
				lines = append(append(lines, Quote(text)...), ' ')
			}
			lines[len(lines)-1] = '\n'
		}
		p.seen = len(data)
		replies[i] = oracle.Reply{Type: '$', Raw: fmt.Appendf(nil, "$%d\r\n%s\r\n", len(lines), lines), Text: lines}
	}
	return replies, nil
}

// waitExpired waits until the key is gone. EXISTS expires it if it is due.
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

// block sends a command and waits until the server says that its client is
// blocked. Nothing that was sent before may be unanswered.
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

// scanAll follows a cursor to its end and returns what it saw, sorted and
// without doubles, as one array; or the first error.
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
	const mostTurns = 100_000
	for range mostTurns {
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
