package netpoll

import (
	"net"
	"sync"
)

// Pipe returns the two ends of a connection within the process. They can only be closed, or passed to Loop.Adopt. The
// loops then exchange their output without sockets or further goroutines. A pipe takes any amount of output, so its
// users need flow control of their own.
func Pipe() (a, b net.Conn) {
	x, y := new(pipeEnd), new(pipeEnd)
	x.peer, y.peer = y, x
	return x, y
}

// pipeEnd is the Carrier of one end of a Pipe.
type pipeEnd struct {
	net.Conn // nil
	peer     *pipeEnd
	deliver  func() // feed, as a value that needs no allocation
	spare    []byte // double buffer for input, owned by the loop

	mu       sync.Mutex // leaf lock, except for that of the loop's inbox
	conn     *Carried   // nil until a loop has adopted this end
	input    []byte
	ended    bool // no input follows
	isPosted bool // a call of feed is due
}

func (e *pipeEnd) attach(l *Loop, info Info) *Conn {
	c := l.NewCarried(info, e)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.conn, e.deliver = c, e.feed
	e.post()
	return &c.Conn
}

// post schedules feed. The caller must hold mu.
func (e *pipeEnd) post() {
	if e.conn != nil && !e.isPosted {
		e.isPosted = true
		e.conn.loop.Post(e.deliver)
	}
}

func (e *pipeEnd) feed() {
	e.mu.Lock()
	input, ended := e.input, e.ended
	e.input, e.isPosted = e.spare[:0], false
	e.mu.Unlock()
	e.conn.Feed(input)
	if ended {
		e.conn.FeedEOF()
	}
	e.spare = input
	if cap(input) > maxTurnBytes {
		e.spare = nil
	}
}

// Send implements Carrier.
func (e *pipeEnd) Send(p []byte) int {
	to := e.peer
	to.mu.Lock()
	defer to.mu.Unlock()
	to.input = append(to.input, p...)
	to.post()
	return len(p)
}

// Close implements net.Conn.
func (e *pipeEnd) Close() error {
	e.end()
	return nil
}

func (e *pipeEnd) end() {
	to := e.peer
	to.mu.Lock()
	defer to.mu.Unlock()
	to.ended = true
	to.post()
}

// Closed implements Carrier.
func (e *pipeEnd) Closed(error) { e.end() }

// WantsInput implements Carrier.
func (*pipeEnd) WantsInput() {}

// IsCurrent implements Carrier.
func (*pipeEnd) IsCurrent() bool { return true }

// WhenCurrent implements Carrier.
func (*pipeEnd) WhenCurrent(f func()) { f() }

// LocalAddr implements net.Conn.
func (*pipeEnd) LocalAddr() net.Addr { return nil }

// RemoteAddr implements net.Conn.
func (*pipeEnd) RemoteAddr() net.Addr { return nil }
