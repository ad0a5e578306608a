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

// A connection that a firewall has forgotten, or whose host has died, never answers. The next request needs another.
func TestSilentConnection(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for answers := 3; ; answers = 100 { // to PING, HELLO and the first command
			c, err := l.Accept()
			if err != nil {
				return
			}
			defer c.Close()
			go reply(c, answers)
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
		time.Sleep(connTrusted + time.Millisecond)
	}
}

// reply says OK to so many commands, and then nothing.
func reply(c net.Conn, answers int) {
	for lines := bufio.NewScanner(c); answers > 0 && lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "*") {
			c.Write([]byte("+OK\r\n"))
			answers--
		}
	}
}

// Requests to a node that does not answer do not keep those to others waiting.
func TestNodeThatHangs(t *testing.T) {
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
			go reply(c, 100)
		}
	}()
	s := newSessions(&target{server: &remote.Server{Hosts: []string{alive.Addr().String()}}}, time.Minute)
	defer s.endAll()
	_, v, err := s.login("", "")
	if err != nil {
		t.Fatal(err)
	}
	for range connsMax {
		go v.run(t.Context(), hangs.Addr().String(), 0, []command{{"TIME"}})
		c, err := hangs.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	if _, err := v.runSoon(t.Context(), "", 0, []command{{"TIME"}}); err != nil {
		t.Error(err)
	}
}

// A user who logs in again and again ends only sessions of the same user.
func TestTooManySessions(t *testing.T) {
	t.Parallel()
	s := newSessions(&target{server: &remote.Server{}}, time.Minute)
	defer s.endAll()
	add := func(user string) (cookie string) {
		v := &session{user: user, used: time.Now()}
		v.ctx, v.end = context.WithCancel(t.Context())
		return s.add(v)
	}
	admin := add("admin")
	for range 2 * sessionsMax {
		add("reader")
	}
	if s.find(admin) == nil || len(s.all) != sessionsMax {
		t.Errorf("of %d sessions none is the admin's", len(s.all))
	}
}

// A connection on which a node was asked for rights serves that node again, and no other.
func TestRightsKeepConnectionsApart(t *testing.T) {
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
				go reply(c, 100)
			}
		}()
	}
	s := newSessions(&target{server: &remote.Server{Hosts: hosts[:1]}}, time.Minute)
	defer s.endAll()
	_, v, err := s.login("", "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := v.may(t.Context(), hosts[1], []string{"TIME"}, nil); err != nil {
		t.Fatal(err)
	}
	if own, other := len(v.conns[""]), len(v.conns[hosts[1]]); own != 1 || other != 1 {
		t.Errorf("%d idle connections to the server and %d to the other node, want 1 and 1", own, other)
	}
}
