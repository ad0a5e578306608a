package oracle

import (
	"bufio"
	"os"
	"strings"
	"testing"
)

func TestMain(m *testing.M) { os.Exit(Main(m)) }

func TestReplyTree(t *testing.T) {
	for _, c := range []struct{ wire, want string }{
		{"+OK\r\n", "+OK"},
		{"-ERR no\r\n", "-ERR no"},
		{":-12\r\n", ":-12"},
		{"$-1\r\n", "$(null)"},
		{"*-1\r\n", "*(null)"},
		{"_\r\n", "_(null)"},
		{"$0\r\n\r\n", `$""`},
		{"$4\r\na\r\nb\r\n", `$"a\r\nb"`},
		{"*0\r\n", "*[]"},
		{"*2\r\n:1\r\n*1\r\n$1\r\nx\r\n", `*[:1 *[$"x"]]`},
		{"%1\r\n+a\r\n,1.5\r\n", "%[+a ,1.5]"},
		{"~1\r\n#t\r\n", "~[#t]"},
		{">1\r\n(123\r\n", ">[(123]"},
		{"|1\r\n+k\r\n:1\r\n*1\r\n:2\r\n", "|[+k :1] *[:2]"},
		{"=6\r\ntxt:hi\r\n", `="txt:hi"`},
		{"!3\r\nERR\r\n", `!"ERR"`},
	} {
		in := bufio.NewReader(strings.NewReader(c.wire + "+next\r\n"))
		r, err := ReadReply(in)
		if err != nil {
			t.Errorf("%q: %v", c.wire, err)
			continue
		}
		if string(r.Raw) != c.wire {
			t.Errorf("%q: raw bytes are %q", c.wire, r.Raw)
		}
		if r.String() != c.want {
			t.Errorf("%q: got %s, want %s", c.wire, r, c.want)
		}
		if next, err := ReadReply(in); err != nil || string(next.Text) != "next" {
			t.Errorf("%q: following reply is %s, %v; want next", c.wire, next, err)
		}
	}
}

func TestReplyGarbage(t *testing.T) {
	for _, wire := range []string{
		"", "+OK", "+OK\n", "\r\n", "x\r\n", "$x\r\n", "$-2\r\n", "$3\r\nab\r\n", "$3\r\nabcd\r\n",
		"*2\r\n:1\r\n", "*1\r\nfoo\r\n", "%1\r\n:1\r\n", "|1\r\n:1\r\n:2\r\n", "$9999999999999\r\n",
	} {
		if r, err := ReadReply(bufio.NewReader(strings.NewReader(wire))); err == nil {
			t.Errorf("ReadReply(%q) = %s, want an error", wire, r)
		}
	}
}

func TestStartBothTransports(t *testing.T) {
	for _, tcp := range []bool{false, true} {
		s := Start(t, Real(t), Options{TCP: tcp, Args: []string{"--databases", "3"}})
		c := s.Client(t)
		if r := c.Must(t, "PING"); string(r.Raw) != "+PONG\r\n" {
			t.Errorf("PING over %s: %q", s.Network, r.Raw)
		}
		if r := c.Must(t, "CONFIG", "GET", "databases"); string(r.Elems[1].Text) != "3" {
			t.Errorf("CONFIG GET databases = %s, want 3", r)
		}
	}
}

// The harness must report, with the log, a server that fails to start, crashes or logs a bug.
func TestFailuresAreReported(t *testing.T) {
	real := Real(t)
	_, err := Launch(real, t.TempDir(), Options{Args: []string{"--no-such-option", "1"}})
	if err == nil || !strings.Contains(err.Error(), "FATAL CONFIG FILE ERROR") {
		t.Errorf("start with an invalid option: got %v, want a config error", err)
	}
	launch := func() (*Server, *Client) {
		s, err := Launch(real, t.TempDir(), Options{Args: []string{"--crash-log-enabled", "yes", "--crash-memcheck-enabled", "no"}})
		if err != nil {
			t.Fatal(err)
		}
		return s, s.Client(t)
	}
	s, _ := launch()
	s.Kill()
	if err := s.Stop(); err == nil || !strings.Contains(err.Error(), "exited unexpectedly") {
		t.Errorf("Stop after a kill: got %v, want an unexpected exit", err)
	}
	s, c := launch()
	if _, err := c.Do("DEBUG", "PANIC"); err == nil {
		t.Error("DEBUG PANIC got a reply, want a closed connection")
	}
	s.Wait()
	if s.Check() == nil {
		t.Error("Check missed the bug report in the log")
	}
	s.removeSocket()
}
