package netpoll

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// journal notes what a handler hears, on any loop.
type journal struct {
	mu    sync.Mutex
	lines []string
}

func (j *journal) note(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, fmt.Sprintf(format, args...))
}

func (j *journal) take() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	all := strings.Join(j.lines, ", ")
	j.lines = nil
	return all
}

func (j *journal) handler() *funcs {
	return &funcs{
		data:   func(c *Conn, in []byte) int { j.note("%s", in); c.Write(in); return len(in) },
		closed: func(*Conn, error) { j.note("closed") },
	}
}

// TestOrderOfConnections: what happened to several connections while the loop was busy is heard in the order in which
// it happened, and whatever follows from one event is done before the next.
func TestOrderOfConnections(t *testing.T) {
	var j journal
	p, addr := serve(t, 1, j.handler(), Options{})
	old, waiter := dial(t, "tcp", addr), dial(t, "tcp", addr)
	for _, c := range []net.Conn{old, waiter} {
		send(t, c, "hello")
		expect(t, c, "hello")
	}
	j.take()
	on(t, p.loops[0], func() {
		waiter.Close()
		send(t, old, "after the end of another")
	})
	expect(t, old, "after the end of another")
	if got := j.take(); got != "closed, after the end of another" {
		t.Errorf("heard: %s", got)
	}
	on(t, p.loops[0], func() {
		send(t, dial(t, "tcp", addr), "first words")
		send(t, old, "later words")
	})
	expect(t, old, "later words")
	if got := j.take(); got != "first words, later words" {
		t.Errorf("heard: %s", got)
	}
}

// TestLastConnections: connections that let others go first are heard one in each turn, after those others.
func TestLastConnections(t *testing.T) {
	var j journal
	h := j.handler()
	p, addr := serve(t, 1, h, Options{})
	quick := dial(t, "tcp", addr)
	on(t, p.loops[0], func() {
		note := h.data
		h.data = func(c *Conn, in []byte) int {
			if string(in) == "long 1" {
				send(t, quick, "meanwhile")
			}
			c.Last = in[0] == 'l'
			return note(c, in)
		}
	})
	long := []net.Conn{dial(t, "tcp", addr), dial(t, "tcp", addr)}
	for _, c := range long {
		send(t, c, "long")
		expect(t, c, "long")
	}
	send(t, quick, "quick")
	expect(t, quick, "quick")
	j.take()
	on(t, p.loops[0], func() {
		send(t, long[0], "long 1")
		send(t, long[1], "long 2")
		send(t, quick, "before")
	})
	expect(t, quick, "beforemeanwhile")
	expect(t, long[0], "long 1")
	expect(t, long[1], "long 2")
	if got := j.take(); got != "before, long 1, meanwhile, long 2" {
		t.Errorf("heard: %s", got)
	}
}

// TestLastWords: what a client has sent before it ended is heard also if others go first.
func TestLastWords(t *testing.T) {
	for _, portable := range []bool{false, true} {
		var j journal
		h := j.handler()
		note := h.data
		h.data = func(c *Conn, in []byte) int {
			c.Last = true
			time.Sleep(time.Millisecond) // the ends of the others arrive meanwhile
			return note(c, in)
		}
		p, addr := serve(t, 1, h, Options{Portable: portable})
		for range 5 {
			var clients []net.Conn
			for range 3 {
				c := dial(t, "tcp", addr)
				send(t, c, "hello")
				expect(t, c, "hello")
				clients = append(clients, c)
			}
			on(t, p.loops[0], func() {
				for _, c := range clients {
					send(t, c, "last words")
					if err := c.(*net.TCPConn).CloseWrite(); err != nil {
						t.Error(err)
					}
				}
			})
			for _, c := range clients {
				expect(t, c, "last words")
				if n, err := c.Read(make([]byte, 1)); err != io.EOF {
					t.Errorf("%d bytes and %v after the last words", n, err)
				}
			}
		}
	}
}

// TestHungUp: what the system knows of a peer is there before the loop has looked.
func TestHungUp(t *testing.T) {
	opened := make(chan *Conn, 1)
	p, addr := serve(t, 1, &funcs{open: func(c *Conn) { opened <- c }}, Options{})
	for _, linger := range []int{-1, 0} { // an end, and a reset
		client := dial(t, "tcp", addr)
		c := receive(t, opened)
		on(t, p.loops[0], func() {
			send(t, client, "unread")
			if c.HungUp() {
				t.Error("a peer that is there has hung up")
			}
			client.(*net.TCPConn).SetLinger(linger)
			client.Close()
			for end := time.Now().Add(patience); !c.HungUp(); { // a busy system passes it on a little later
				if time.Now().After(end) {
					t.Errorf("linger %d: a peer that has gone has not hung up", linger)
					return
				}
			}
		})
	}
}

// TestClosedWhileLeaving: a connection that was about to change to another loop is closed by what another one says in
// the same turn. Its descriptor, which may be that of another connection by then, is not read.
func TestClosedWhileLeaving(t *testing.T) {
	var conns []*Conn // the first is to leave, the second closes it
	h := &funcs{
		open: func(c *Conn) { conns = append(conns, c) },
		data: func(c *Conn, in []byte) int {
			if string(in) == "close the other" {
				conns[0].Close(nil)
			}
			c.Write(in)
			return len(in)
		},
	}
	var pipe [2]int
	if err := unix.Pipe2(pipe[:], unix.O_CLOEXEC|unix.O_NONBLOCK); err != nil {
		t.Fatal(err)
	}
	next := -1
	p, addr := serve(t, 2, h, Options{Move: func(_ *Loop, moves []Move) {
		next = moves[0].Conn.Fd()
		if err := unix.Dup3(pipe[0], next, unix.O_CLOEXEC); err != nil {
			t.Error(err)
		}
		if _, err := unix.Write(pipe[1], []byte("for another")); err != nil {
			t.Error(err)
		}
	}})
	leaves, stays := dial(t, "tcp", addr), dial(t, "tcp", addr)
	for _, c := range []net.Conn{leaves, stays} {
		send(t, c, "hello")
		expect(t, c, "hello")
	}
	on(t, p.loops[0], func() {
		p.sharing.shared.Store(true)
		p.loops[0].assigned.Store(2)
		conns[0].age-- // it has to look for its loop anew
		send(t, leaves, "lost")
		send(t, stays, "close the other")
	})
	expect(t, stays, "close the other")
	on(t, p.loops[0], func() {}) // it is done with that turn
	if next < 0 {
		t.Fatal("no connection was about to leave")
	}
	got := make([]byte, 100)
	if n, err := unix.Read(next, got); err != nil || string(got[:n]) != "for another" {
		t.Errorf("the new owner of the descriptor reads %q (%v)", got[:max(n, 0)], err)
	}
	for _, fd := range []int{pipe[0], pipe[1], next} {
		unix.Close(fd)
	}
}

// TestRepliesBeforeTheEnd: a client that sends its last words and no more hears the answer, however the words arrive.
func TestRepliesBeforeTheEnd(t *testing.T) {
	p, addr := serve(t, 1, &funcs{}, Options{})
	words := strings.Repeat("last words ", 9_000) // two reads
	for range 20 {
		var c net.Conn
		on(t, p.loops[0], func() {
			c = dial(t, "tcp", addr)
			send(t, c, words)
			if err := c.(*net.TCPConn).CloseWrite(); err != nil {
				t.Error(err)
			}
		})
		expect(t, c, words)
		expectEOF(t, c)
	}
}
