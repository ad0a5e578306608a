package preauth

import (
	"container/list"
	"net"
	"net/netip"
	"sync/atomic"
	"time"
)

// HandshakeBytes is the fixed charge for a connection that has a goroutine of its own, with its stack and the state of
// a handshake.
const HandshakeBytes = 24 << 10

// EvictionReply is the last reply to a client that is closed because it has not authenticated.
const EvictionReply = "-ERR not authenticated in time: auth-timeout has expired, or the server needs room " +
	"for other connections\r\n"

type state uint32

const (
	authenticated state = iota
	pending
	evicted
	closed
)

// A Ticket is the entry of one connection in a Budget. Any goroutine may call its methods. A nil Ticket stands for a
// connection that the server has opened itself, which is never pending.
type Ticket struct {
	budget *Budget
	conn   Conn
	word   atomic.Uint32 // the state; written with budget.mu held

	// The other fields are guarded by budget.mu.
	element *list.Element // in Budget.pending
	since   time.Time     // when the connection became pending
	bytes   int64
	hasFile bool
	closer  func()
}

func (t *Ticket) is(s state) bool  { return t != nil && state(t.word.Load()) == s }
func (t *Ticket) setState(s state) { t.word.Store(uint32(s)) }

// Accept is Add for a connection of the class Internal that a goroutine will serve. An eviction closes the socket. If
// Accept returns nil, it has closed the socket already.
func (b *Budget) Accept(socket net.Conn) *Ticket {
	var addr netip.Addr
	if remote, ok := socket.RemoteAddr().(*net.TCPAddr); ok {
		addr = remote.AddrPort().Addr().Unmap()
	}
	t := b.Add(Conn{Addr: addr, Bytes: HandshakeBytes, MayWait: true})
	if t == nil {
		socket.Close()
	}
	t.CloseOnEvict(socket, nil)
	return t
}

// IsPending reports whether the connection is charged to the budget.
func (t *Ticket) IsPending() bool { return t.is(pending) }

// IsEvicted reports whether the connection has been evicted, and Close is still due.
func (t *Ticket) IsEvicted() bool { return t.is(evicted) }

// OnEvict sets the function that has the connection closed after its eviction, in place of any earlier one. It calls
// closer at once if the connection is evicted already. closer may run on any goroutine, and must not block.
func (t *Ticket) OnEvict(closer func()) {
	if t == nil {
		return
	}
	b := t.budget
	b.mu.Lock()
	defer b.unlock()
	t.closer = closer
	if t.is(evicted) {
		b.closers = append(b.closers, closer)
	}
}

// CloseOnEvict is like OnEvict, for a closer that closes a socket and then calls cancel, unless that is nil. The socket
// must be the one beneath any TLS connection, whose Close could block.
func (t *Ticket) CloseOnEvict(socket net.Conn, cancel func()) {
	t.OnEvict(func() {
		socket.Close()
		t.budget.mu.Lock()
		t.freeFile()
		t.budget.mu.Unlock()
		if cancel != nil {
			cancel()
		}
	})
}

// Charge adds bytes, which may be negative, to the charge of a pending connection. That may evict any pending
// connection, including this one.
func (t *Ticket) Charge(bytes int64) {
	if bytes == 0 || !t.is(pending) {
		return
	}
	b := t.budget
	b.mu.Lock()
	defer b.unlock()
	if t.is(pending) {
		t.bytes += bytes
		b.account(t, usage{bytes: bytes})
		b.trim()
	}
}

// ChargeInput charges for n bytes that were read into buffers of unknown size, which grow by doubling.
func (t *Ticket) ChargeInput(n int) { t.Charge(2 * int64(n)) }

// Meter returns a socket whose reads call ChargeInput. It returns socket itself unless that is a *net.TCPConn.
func (t *Ticket) Meter(socket net.Conn) net.Conn {
	if tcp, ok := socket.(*net.TCPConn); ok && t != nil {
		return meteredConn{tcp, t}
	}
	return socket
}

type meteredConn struct {
	*net.TCPConn
	ticket *Ticket
}

// Read implements net.Conn.
func (c meteredConn) Read(p []byte) (int, error) {
	n, err := c.TCPConn.Read(p)
	c.ticket.ChargeInput(n)
	return n, err
}

// Authenticated takes the connection out of the budget. It returns false if the connection has been evicted first.
func (t *Ticket) Authenticated() bool {
	if t.is(pending) {
		b := t.budget
		b.mu.Lock()
		defer b.mu.Unlock()
		if t.is(pending) {
			b.remove(t, authenticated)
		}
	}
	return !t.is(evicted)
}

// Reset makes an authenticated connection pending again, as the newest one, with only its fixed charge.
func (t *Ticket) Reset() {
	if !t.is(authenticated) {
		return
	}
	b := t.budget
	b.mu.Lock()
	defer b.unlock()
	if t.is(authenticated) {
		b.insert(t)
		b.trim()
	}
}

// Close must be called when the connection has been closed. Further calls have no effect.
func (t *Ticket) Close() {
	if t == nil {
		return
	}
	b := t.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	t.freeFile()
	switch {
	case t.is(pending):
		b.remove(t, closed)
		t.release()
	case t.is(authenticated):
		t.release()
	case t.is(evicted):
		b.evicted--
	}
	t.setState(closed)
	t.closer = nil
}

// freeFile records that the connection's descriptor is closed.
func (t *Ticket) freeFile() {
	if !t.hasFile {
		return
	}
	t.hasFile = false
	t.budget.files.free++
	if t.is(evicted) {
		t.budget.evictedFiles--
	}
}

func (t *Ticket) release() {
	if t.conn.Release != nil {
		t.conn.Release()
	}
}
