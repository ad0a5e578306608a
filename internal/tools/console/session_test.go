package console

import (
	"bufio"
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"vermilion/internal/tools/remote"
)

// A connection that a firewall dropped, or whose host died, never replies. The next request must use a new connection.
func TestSilentConnection(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for n := 5; ; n = 100 { // PING, HELLO, SELECT, RAFT STATUS and the first command
			c, err := l.Accept()
			if err != nil {
				return
			}
			defer c.Close()
			go replyOK(c, n)
		}
	}()
	s := newSessions(&target{server: &remote.Server{Hosts: []string{l.Addr().String()}}}, time.Minute)
	defer s.endAll()
	_, v, err := s.login("", "")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for range 2 {
		if _, err := v.run(ctx, "", 0, []command{{"TIME"}}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(pingAfterIdle + time.Millisecond)
	}
}

// replyOK replies OK to the first n commands and then stays silent.
func replyOK(c net.Conn, n int) {
	for lines := bufio.NewScanner(c); n > 0 && lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "*") {
			c.Write([]byte("+OK\r\n"))
			n--
		}
	}
}

// Requests to an unresponsive node must not block requests to other nodes.
func TestUnresponsiveNode(t *testing.T) {
	t.Parallel()
	var listeners [2]net.Listener
	for i := range listeners {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		listeners[i] = l
	}
	alive, hangs := listeners[0], listeners[1]
	go func() {
		for c, err := alive.Accept(); err == nil; c, err = alive.Accept() {
			defer c.Close()
			go replyOK(c, 100)
		}
	}()
	s := newSessions(&target{server: &remote.Server{Hosts: []string{alive.Addr().String()}}}, time.Minute)
	defer s.endAll()
	_, v, err := s.login("", "")
	if err != nil {
		t.Fatal(err)
	}
	for range maxConns {
		go v.run(t.Context(), hangs.Addr().String(), 0, []command{{"TIME"}})
		c, err := hangs.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	if _, err := v.runOnNode(t.Context(), "", 0, []command{{"TIME"}}); err != nil {
		t.Error(err)
	}
}

// Repeated logins by one user evict only that user's sessions.
func TestTooManySessions(t *testing.T) {
	t.Parallel()
	s := newSessions(&target{server: &remote.Server{}}, time.Minute)
	defer s.endAll()
	add := func(user string) (cookie string) {
		v := &session{user: user, lastUsedAt: time.Now()}
		v.ctx, v.end = context.WithCancel(t.Context())
		return s.add(v)
	}
	admin := add("admin")
	for range 2 * maxSessions {
		add("reader")
	}
	if s.find(admin) == nil || len(s.all) != maxSessions {
		t.Errorf("got %d sessions, want maxSessions including the admin's", len(s.all))
	}
}

// A connection used for a permission check returns to the pool of the node that it belongs to.
func TestPermissionCheckPoolsByHost(t *testing.T) {
	t.Parallel()
	var hosts []string
	for range 2 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		hosts = append(hosts, l.Addr().String())
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				defer c.Close()
				go replyOK(c, 100)
			}
		}()
	}
	s := newSessions(&target{server: &remote.Server{Hosts: hosts[:1]}}, time.Minute)
	defer s.endAll()
	_, v, err := s.login("", "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := v.checkPermissions(t.Context(), hosts[1], []string{"TIME"}, nil); err != nil {
		t.Fatal(err)
	}
	if own, other := len(v.conns[""]), len(v.conns[hosts[1]]); own != 1 || other != 1 {
		t.Errorf("%d idle connections to the server and %d to the other node, want 1 and 1", own, other)
	}
}
