package differential

import (
	"bufio"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// faultyProxy is a Side that forwards to a reference server and injects errors. The tests use it to verify that the
// harness detects differences.
type faultyProxy struct {
	*process
	socket string
	// swallow names a command that is acknowledged but not forwarded.
	swallow string
	// tamper modifies the reply to a command.
	tamper func(argv []string, reply []byte) []byte
}

func newFaultyProxy(t testing.TB, swallow string, tamper func([]string, []byte) []byte) *faultyProxy {
	t.Helper()
	p := &process{t: t, bin: oracle.Real(t)}
	if err := p.Restart(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Stop(); err != nil {
			t.Error(err)
		}
	})
	dir, err := os.MkdirTemp("", "vl") // keep the path short; a socket path is limited to 107 bytes
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	l := &faultyProxy{process: p, socket: filepath.Join(dir, "s"), swallow: swallow, tamper: tamper}
	listener, err := net.Listen("unix", l.socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go l.serve(conn)
		}
	}()
	return l
}

func (l *faultyProxy) Dial() (*oracle.Client, error) {
	conn, err := net.Dial("unix", l.socket)
	if err != nil {
		return nil, err
	}
	return oracle.NewClient(conn), nil
}

func (l *faultyProxy) serve(conn net.Conn) {
	defer conn.Close()
	server, err := l.process.Dial()
	if err != nil {
		return
	}
	defer server.Close()
	in := bufio.NewReader(conn)
	for {
		command, err := oracle.ReadReply(in)
		if err != nil {
			return
		}
		var argv []string
		for _, e := range command.Elems {
			argv = append(argv, string(e.Text))
		}
		reply := []byte("+OK\r\n")
		if !strings.EqualFold(argv[0], l.swallow) {
			r, err := server.Do(argv...)
			if err != nil {
				return
			}
			reply = r.Raw
		}
		if l.tamper != nil {
			reply = l.tamper(argv, reply)
		}
		if _, err := conn.Write(reply); err != nil {
			return
		}
	}
}

// harnessWith returns a harness that compares the proxy, in place of Vermilion, with the reference server.
func harnessWith(t testing.TB, l *faultyProxy) *Harness {
	t.Helper()
	honest := newFaultyProxy(t, "", nil)
	w := newHarness([sides]Side{ours: l, real: honest}, 2)
	t.Cleanup(w.closeConns)
	return w
}

const storyText = `
SET other 1
APPEND k a
GET k
INCR n
SET other 2
STRLEN k
`

func sampleSteps(t testing.TB) []Step {
	t.Helper()
	s, err := ParseScript(storyText)
	if err != nil {
		t.Fatal(err)
	}
	return s.Steps
}

// The harness detects a differing reply and shrinks the script to the necessary steps.
func TestHarnessSeesWrongReply(t *testing.T) {
	w := harnessWith(t, newFaultyProxy(t, "", func(argv []string, reply []byte) []byte {
		if argv[0] == "STRLEN" && string(reply) == ":1\r\n" {
			return []byte(":2\r\n")
		}
		return reply
	}))
	found, err := w.Play(sampleSteps(t))
	if err != nil || len(found) != 1 {
		t.Fatalf("%d differences found, want 1; %v", len(found), err)
	}
	d, err := w.ShrinkReply(found[0])
	if err != nil {
		t.Fatal(err)
	}
	const want = "APPEND k a\nSTRLEN k\n#   ours: :2\n#   real: :1\n"
	if d.String() != want {
		t.Errorf("shrunk to:\n%swant:\n%s", d, want)
	}
}

// The harness distinguishes a one-time difference from a reproducible one.
func TestHarnessDetectsFlakyDifference(t *testing.T) {
	lies := 1
	w := harnessWith(t, newFaultyProxy(t, "", func(argv []string, reply []byte) []byte {
		if argv[0] == "STRLEN" && lies > 0 {
			lies--
			return []byte(":2\r\n")
		}
		return reply
	}))
	for _, again := range []int{0, 3 * replays} {
		found, err := w.Play(sampleSteps(t))
		if err != nil || len(found) != 1 {
			t.Fatalf("%d differences found, want 1; %v", len(found), err)
		}
		lies = again
		d, err := w.ShrinkReply(found[0])
		if err != nil {
			t.Fatal(err)
		}
		if d.Flaky != (again == 0) {
			t.Errorf("with %d more wrong replies: Flaky is %v", again, d.Flaky)
		}
		lies = 1
		if err := w.Reset(); err != nil {
			t.Fatal(err)
		}
	}
}

// The state comparison detects a write that one server acknowledged but did not perform.
func TestHarnessSeesWrongState(t *testing.T) {
	w := harnessWith(t, newFaultyProxy(t, "SET", nil))
	steps := sampleSteps(t)
	found, err := w.Play(steps)
	if err != nil || len(found) != 0 {
		t.Fatalf("%d replies differ, want none; %v", len(found), err)
	}
	a, b, err := w.CompareState()
	if err != nil || a == b {
		t.Fatalf("the states agree: %q, %v", a, err)
	}
	d, err := w.ShrinkState(Difference{Steps: steps, State: true, Ours: a, Real: b})
	if err != nil {
		t.Fatal(err)
	}
	if len(d.Steps) != 1 || d.Steps[0].Argv[0] != "SET" || !strings.Contains(d.Ours, "(absent)") {
		t.Errorf("shrunk to:\n%s", d)
	}
}

// A connection that only one server closes counts as a difference, and the remaining steps still run.
func TestHarnessSeesClosedConnection(t *testing.T) {
	w := harnessWith(t, newFaultyProxy(t, "", func(argv []string, reply []byte) []byte {
		if argv[0] == "GET" {
			return []byte("garbage\r\n")
		}
		return reply
	}))
	found, err := w.Play(sampleSteps(t))
	if err != nil || len(found) != 1 || !strings.Contains(found[0].Ours, "broken reply") {
		t.Errorf("found %v; %v", found, err)
	}
}

func TestModes(t *testing.T) {
	for _, c := range []struct {
		mode Mode
		a, b string
		same bool
	}{
		{Exact, "+OK\r\n", "+OK\r\n", true},
		{Exact, "+OK\r\n", "$2\r\nOK\r\n", false},
		{Unordered, "*2\r\n:1\r\n:2\r\n", "*2\r\n:2\r\n:1\r\n", true},
		{Unordered, "*2\r\n:1\r\n:2\r\n", "*2\r\n:2\r\n:2\r\n", false},
		{Unordered, "%2\r\n:1\r\n:2\r\n:3\r\n:4\r\n", "%2\r\n:3\r\n:4\r\n:1\r\n:2\r\n", true},
		{Unordered, "%2\r\n:1\r\n:2\r\n:3\r\n:4\r\n", "%2\r\n:2\r\n:1\r\n:3\r\n:4\r\n", false},
		{Unordered, "-ERR a\r\n", "-ERR b\r\n", false},
		{Pairs, "*4\r\n:1\r\n:2\r\n:3\r\n:4\r\n", "*4\r\n:3\r\n:4\r\n:1\r\n:2\r\n", true},
		{Pairs, "*4\r\n:1\r\n:2\r\n:3\r\n:4\r\n", "*4\r\n:1\r\n:4\r\n:3\r\n:2\r\n", false},
		{Near, ":10\r\n", ":12\r\n", true},
		{Near, ":10\r\n", ":13\r\n", false},
		{Near, ":0\r\n", ":-1\r\n", false},
		{Near, "$2\r\n10\r\n", ":10\r\n", false},
		{Names, "$8\r\n# A\r\na:1\r\n", "$8\r\n# A\r\na:2\r\n", true},
		{Names, "$8\r\n# A\r\na:1\r\n", "$8\r\n# A\r\nb:1\r\n", false},
		{Names, "$8\r\nid=1 a=2\r\n", "$8\r\nid=2 a=1\r\n", true},
		{Names, "*4\r\n+a\r\n:1\r\n+b\r\n:2\r\n", "*4\r\n+b\r\n:3\r\n+a\r\n:4\r\n", true},
		{Kind, ":1\r\n", "+OK\r\n", true},
		{Kind, ":1\r\n", "-ERR\r\n", false},
		{Code, "-ERR a\r\n", "-ERR b\r\n", true},
		{Code, "-ERR a\r\n", "-OOM a\r\n", false},
		{Code, "-ERR a\r\n", "+OK\r\n", false},
		{Shape, "*2\r\n:1\r\n$1\r\na\r\n", "*2\r\n:2\r\n$1\r\nb\r\n", true},
		{Shape, "*2\r\n:1\r\n$1\r\na\r\n", "*2\r\n:2\r\n$-1\r\n", false},
		{Ignore, ":1\r\n", "-ERR\r\n", true},
	} {
		a, b := mustReply(t, c.a), mustReply(t, c.b)
		s := Step{Mode: c.mode, Near: 2}
		if s.Same(a, b) != c.same || s.Same(b, a) != c.same {
			t.Errorf("mode %q: %s and %s: same is not %v", c.mode, a, b, c.same)
		}
	}
}

func mustReply(t *testing.T, wire string) oracle.Reply {
	t.Helper()
	r, err := oracle.ReadReply(bufio.NewReader(strings.NewReader(wire)))
	if err != nil {
		t.Fatalf("%q: %v", wire, err)
	}
	return r
}

func TestParseScript(t *testing.T) {
	s, err := ParseScript("# comment\n\nSET \"a b\" 'c\\'d' \"\\x00\\n\" \"\"\n@2 !near=3 TTL k\n!repeat=2 SET k@{i} @{x*3}\n!flush\n!only resp3\n")
	if err != nil {
		t.Fatal(err)
	}
	want := []Step{
		{Line: 3, Argv: []string{"SET", "a b", "c'd", "\x00\n", ""}},
		{Line: 4, Conn: "2", Mode: Near, Near: 3, Argv: []string{"TTL", "k"}},
		{Line: 5, Argv: []string{"SET", "k0", "xxx"}},
		{Line: 5, Argv: []string{"SET", "k1", "xxx"}},
		{Line: 6, Action: Flush, Argv: []string{}},
	}
	if s.Only != 3 || !slices.EqualFunc(s.Steps, want, func(a, b Step) bool {
		return a.String() == b.String() && a.Line == b.Line && slices.Equal(a.Argv, b.Argv)
	}) {
		t.Errorf("parsed as %v", s)
	}
	for _, bad := range []string{"SET \"a", "SET 'a'b", "!nothing X", "!near=x TTL k", "@2", "!only resp9", "!repeat=0 PING"} {
		if s, err := ParseScript(bad); err == nil {
			t.Errorf("%q was parsed as %v", bad, s)
		}
	}
}

// The steps printed in a report must parse back to the steps that were run.
func FuzzQuote(f *testing.F) {
	for _, s := range []string{"", "a", "a b", "\x00\xff", `"'\`, "!x", "@{i}", strings.Repeat("x", 100)} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		words, err := SplitArgs(Quote(s))
		if err != nil || len(words) != 1 {
			t.Fatalf("%q is quoted as %s, which reads as %q, %v", s, Quote(s), words, err)
		}
		if !strings.Contains(s, "@{") && expand(words[0], 0) != s {
			t.Fatalf("%q is quoted as %s, which reads as %q", s, Quote(s), expand(words[0], 0))
		}
	})
}

func TestShrinkFindsMinimalSteps(t *testing.T) {
	var steps []Step
	for i := range 100 {
		steps = append(steps, Step{Line: i + 1})
	}
	needed := []int{17, 55, 100}
	got := Shrink(steps, 1, func(rest []Step) bool {
		for _, n := range needed {
			if !slices.ContainsFunc(rest, func(s Step) bool { return s.Line == n }) {
				return false
			}
		}
		return true
	})
	var lines []int
	for _, s := range got {
		lines = append(lines, s.Line)
	}
	if !slices.Equal(lines, needed) {
		t.Errorf("shrunk to %v, want %v", lines, needed)
	}
}
