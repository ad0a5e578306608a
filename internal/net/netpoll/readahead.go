package netpoll

import (
	"net"
	"sync/atomic"
)

// ReadAhead is a connection together with a buffer of input that was already read from it. If a ReadAhead is passed to
// [Poll.Adopt], the [Handler] receives the buffered input first.
//
// For every two bytes passed to the Handler, up to one new byte is read from the socket and appended to the buffer. The
// buffer therefore shrinks, but the socket is still being read, so output does not pile up at the peer. With the
// portable (goroutine-based) transport, the socket is not read until the buffer is empty.
//
// Only Len is safe for concurrent use.
type ReadAhead struct {
	net.Conn
	rest chunks
	size atomic.Int64
}

// Append appends a copy of p to the buffered input.
func (a *ReadAhead) Append(p []byte) {
	a.rest.add(p)
	a.size.Store(int64(a.rest.size))
}

// Len returns the number of buffered bytes.
func (a *ReadAhead) Len() int64 { return a.size.Load() }

// Read implements io.Reader. It reads from the connection once the buffered input is exhausted.
func (a *ReadAhead) Read(p []byte) (int, error) {
	if a.rest.size == 0 {
		return a.Conn.Read(p)
	}
	return a.take(p), nil
}

// take moves up to len(p) buffered bytes to p.
func (a *ReadAhead) take(p []byte) (n int) {
	for n < len(p) && a.rest.size > 0 {
		m := copy(p[n:], a.rest.front())
		a.rest.advance(m)
		n += m
	}
	a.size.Store(int64(a.rest.size))
	return n
}
