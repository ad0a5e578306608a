package lifecycle

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"vermilion/test/oracle"
)

// subject is a server that is repeatedly restarted in the same directory, together with its expected data: constant
// keys and a counter.
type subject struct {
	t    *testing.T
	dir  string
	args []string
	tcp  bool // listen on a TCP port, for other servers
	srv  *oracle.Server

	cluster bool // run as a cluster node

	keys        int   // number of constant keys: key:0, key:1, ...
	acked, sent int64 // lower and upper bound of the counter
}

// counter is the key that writers increment.
const counter = "counter"

func (s *subject) options() oracle.Options { return oracle.Options{Args: s.args, TCP: s.tcp} }

// start starts the process and waits until it is ready.
func (s *subject) start() {
	s.t.Helper()
	var err error
	if s.srv, err = oracle.Launch(oracle.Ours(s.t), s.dir, s.options()); err != nil {
		s.t.Fatal(err)
	}
	s.killLater()
}

// killLater kills the process at the end of the test, in case a failure leaves it running.
func (s *subject) killLater() { s.t.Cleanup(s.srv.Kill) }

// begin starts the process without waiting until it is ready.
func (s *subject) begin() {
	s.t.Helper()
	var err error
	if s.srv, err = oracle.Spawn(oracle.Ours(s.t), s.dir, s.options()); err != nil {
		s.t.Fatal(err)
	}
	s.killLater()
}

// fill starts the server for the first time, writes its data and persists it.
func (s *subject) fill(prepare ...[]string) {
	s.t.Helper()
	s.start()
	c := s.client()
	defer c.Close()
	for _, argv := range prepare {
		c.Must(s.t, argv...)
	}
	for c.Info(s.t, "cluster_enabled") == "1" && !strings.Contains(string(c.Must(s.t, "CLUSTER", "INFO").Text), "cluster_state:ok") {
		time.Sleep(time.Millisecond)
	}
	var out []byte
	for i := range s.keys {
		out = oracle.AppendCommand(out, "SET", keyName(i), keyValue(i))
	}
	out = oracle.AppendCommand(out, "SET", counter, "0")
	if err := c.Write(out); err != nil {
		s.t.Fatal(err)
	}
	for range s.keys + 1 {
		if r, err := c.Read(); err != nil || r.IsError() {
			s.t.Fatalf("SET: %s, %v", r, err)
		}
	}
	c.Must(s.t, "SAVE")
}

// ask sends a command and returns the reply, which may be a temporary-unavailability error.
func (s *subject) ask(c *oracle.Client, argv ...string) oracle.Reply {
	s.t.Helper()
	r, err := c.Do(argv...)
	if err != nil || (r.IsError() && !refused(r)) {
		s.t.Fatalf("%s: %s, %v; the log:\n%s", argv, r, err, s.srv.Log)
	}
	return r
}

// client connects to the server, and retries until a newly started server is listening.
func (s *subject) client() *oracle.Client {
	s.t.Helper()
	for limit := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Microsecond) {
		c, err := s.srv.Dial()
		if err == nil {
			c.Timeout = time.Minute
			return c
		}
		if time.Now().After(limit) || (!errors.Is(err, syscall.ENOENT) && !errors.Is(err, syscall.ECONNREFUSED)) {
			s.t.Fatalf("%v; its log:\n%s", err, s.srv.Log.Tail())
		}
	}
}

// end signals the process unless it has already exited, and returns its exit code.
func (s *subject) end(sig syscall.Signal) int {
	s.t.Helper()
	_ = syscall.Kill(s.srv.PID(), sig) // the process may have exited
	return s.ended()
}

// ended waits for the process to exit.
func (s *subject) ended() int {
	s.t.Helper()
	select {
	case <-s.srv.Exited():
	case <-time.After(time.Minute):
		_ = syscall.Kill(s.srv.PID(), syscall.SIGQUIT)
		s.srv.Wait()
		s.t.Fatalf("the server did not end; its log:\n%s", s.srv.Log)
	}
	if err := s.srv.Check(); err != nil {
		s.t.Fatal(err)
	}
	return s.srv.Wait()
}

// get retries a read command until the server serves it, and returns the reply.
func (s *subject) get(c *oracle.Client, argv ...string) (r oracle.Reply) {
	s.t.Helper()
	for limit := time.Now().Add(time.Minute); time.Now().Before(limit); time.Sleep(time.Millisecond) {
		r = s.ask(c, argv...)
		if !r.IsError() {
			return r
		}
	}
	s.t.Fatalf("%s: still %s; the log:\n%s", argv, r, s.srv.Log)
	return r
}

// verify compares the server's data with the expected data.
func (s *subject) verify() {
	s.t.Helper()
	c := s.client()
	defer c.Close()
	s.verifyBy(c)
}

func (s *subject) verifyBy(c *oracle.Client) {
	s.t.Helper()
	for i := range s.keys {
		if i%(s.keys/100+1) != 0 { // sample about a hundred keys; the total is checked separately
			continue
		}
		if r := s.get(c, "GET", keyName(i)); string(r.Text) != keyValue(i) {
			s.t.Fatalf("GET %s: %s, want %s; the log:\n%s", keyName(i), r, keyValue(i), s.srv.Log)
		}
	}
	if n, _ := s.get(c, "DBSIZE").Int(); n < int64(s.keys) {
		s.t.Fatalf("%d keys are there, want %d; the log:\n%s", n, s.keys, s.srv.Log)
	}
	n, _ := s.get(c, "GET", counter).Int()
	if n < s.acked || n > s.sent {
		s.t.Fatalf("the counter is %d; %d were acknowledged and %d sent; the log:\n%s", n, s.acked, s.sent, s.srv.Log)
	}
	s.acked, s.sent = n, n
}

func keyName(i int) string  { return fmt.Sprintf("key:%d", i) }
func keyValue(i int) string { return fmt.Sprintf("value:%d", i) }

// refused reports whether a reply is a temporary-unavailability error.
func refused(r oracle.Reply) bool {
	if !r.IsError() {
		return false
	}
	code, _, _ := strings.Cut(string(r.Text), " ")
	switch code {
	case "LOADING", "MASTERDOWN", "BUSY", "CLUSTERDOWN", "READONLY", "MISCONF", "NOREPLICAS", "OOM", "MOVED":
		return true
	}
	// The server may have started a save or a rewrite on its own, as a replica does after a full sync.
	text := string(r.Text)
	return strings.HasSuffix(text, "already in progress") || strings.HasPrefix(text, "ERR Another child process is active")
}
