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

// eventLog records the handler calls of all loops.
type eventLog struct {
	mu    sync.Mutex
	lines []string
}

func (j *eventLog) note(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, fmt.Sprintf(format, args...))
}

func (j *eventLog) take() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	all := strings.Join(j.lines, ", ")
	j.lines = nil
	return all
}

func (j *eventLog) handler() *funcs {
	return &funcs{
		data:   func(c *Conn, in []byte) int { j.note("%s", in); c.Write(in); return len(in) },
		closed: func(*Conn, error) { j.note("closed") },
	}
}

// TestOrderOfConnections checks that events that occur while the loop is busy are delivered in order, and that each is
// fully handled before the next.
func TestOrderOfConnections(t *testing.T) {
	var j eventLog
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
		t.Errorf("received: %s", got)
	}
	on(t, p.loops[0], func() {
		send(t, dial(t, "tcp", addr), "first words")
		send(t, old, "later words")
	})
	expect(t, old, "later words")
	if got := j.take(); got != "first words, later words" {
		t.Errorf("received: %s", got)
	}
}

// TestLowPriority checks that low-priority connections are served one per turn, after the others.
func TestLowPriority(t *testing.T) {
	var j eventLog
	h := j.handler()
	p, addr := serve(t, 1, h, Options{})
	quick := dial(t, "tcp", addr)
	on(t, p.loops[0], func() {
		note := h.data
		h.data = func(c *Conn, in []byte) int {
			if string(in) == "long 1" {
				send(t, quick, "meanwhile")
			}
			c.LowPriority = in[0] == 'l'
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
		t.Errorf("received: %s", got)
	}
}

// TestLowPriorityInputBeforeEOF checks that a low-priority connection's input is delivered even if EOF follows it.
func TestLowPriorityInputBeforeEOF(t *testing.T) {
	for _, portable := range []bool{false, true} {
		var j eventLog
		h := j.handler()
		note := h.data
		h.data = func(c *Conn, in []byte) int {
			c.LowPriority = true
			time.Sleep(time.Millisecond) // lets the EOFs of the other connections arrive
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
					t.Errorf("got %d bytes and error %v after the final message", n, err)
				}
			}
		}
	}
}

// TestHungUp checks that HungUp detects a hangup before the loop has read it.
func TestHungUp(t *testing.T) {
	opened := make(chan *Conn, 1)
	p, addr := serve(t, 1, &funcs{open: func(c *Conn) { opened <- c }}, Options{})
	for _, linger := range []int{-1, 0} { // an orderly close and a reset
		client := dial(t, "tcp", addr)
		c := receive(t, opened)
		on(t, p.loops[0], func() {
			send(t, client, "unread")
			if c.HungUp() {
				t.Error("HungUp = true for a connected peer")
			}
			client.(*net.TCPConn).SetLinger(linger)
			client.Close()
			for end := time.Now().Add(patience); !c.HungUp(); { // a busy system may report it late
				if time.Now().After(end) {
					t.Errorf("linger %d: HungUp = false after the peer disconnected", linger)
					return
				}
			}
		})
	}
}

// TestClosedWhileLeaving closes a migrating connection from another connection in the same turn. Its descriptor, which
// may have been reused, must not be read.
func TestClosedWhileLeaving(t *testing.T) {
	var conns []*Conn // the first migrates, and the second closes the first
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
		p.activity.count.Store(2)
		p.loops[0].assigned.Store(2)
		conns[0].generation-- // forces it to choose a loop again
		send(t, leaves, "lost")
		send(t, stays, "close the other")
	})
	expect(t, stays, "close the other")
	on(t, p.loops[0], func() {}) // waits for the end of that turn
	if next < 0 {
		t.Fatal("no connection was about to migrate")
	}
	got := make([]byte, 100)
	if n, err := unix.Read(next, got); err != nil || string(got[:n]) != "for another" {
		t.Errorf("the new owner of the descriptor reads %q (%v)", got[:max(n, 0)], err)
	}
	for _, fd := range []int{pipe[0], pipe[1], next} {
		unix.Close(fd)
	}
}

// TestRepliesBeforeEOF checks that a client that half-closes after its request gets the reply, however the request is
// fragmented.
func TestRepliesBeforeEOF(t *testing.T) {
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
