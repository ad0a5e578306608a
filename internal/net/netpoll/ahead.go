package netpoll

import (
	"net"
	"sync/atomic"
)

// Ahead is a connection of which more was read than its reader could use. Given to [Poll.Adopt], it first offers that.
// For every two bytes that are offered so, up to one is read from the peer and put behind the rest. So a peer that goes
// on sending need not keep what it sends, and the rest gets shorter nevertheless. (Over a transport that is not epoll
// nothing is read meanwhile.)
//
// One goroutine at a time may use it. Any may call Len.
type Ahead struct {
	net.Conn
	rest chunks
	size atomic.Int64
}

// Keep puts p behind what was read before. It copies p.
func (a *Ahead) Keep(p []byte) {
	a.rest.add(p)
	a.size.Store(int64(a.rest.size))
}

// Len is how many bytes are kept.
func (a *Ahead) Len() int64 { return a.size.Load() }

// Read implements io.Reader: the peer is read when nothing is left of what was kept.
func (a *Ahead) Read(p []byte) (int, error) {
	if a.rest.size == 0 {
		return a.Conn.Read(p)
	}
	return a.take(p), nil
}

// take moves what is kept into p, as far as there is room.
func (a *Ahead) take(p []byte) (n int) {
	for n < len(p) && a.rest.size > 0 {
		m := copy(p[n:], a.rest.front())
		a.rest.advance(m)
		n += m
	}
	a.size.Store(int64(a.rest.size))
	return n
}
