package netpoll

import (
	"crypto/tls"
	"io"
	"net"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

const cipherSize = 64 << 10 // ciphertext read, and plaintext encrypted, at a time

// carrier lies between a tls.Conn and its socket. For the handshake it passes calls on. Then a loop takes the
// descriptor, and the carrier feeds the tls.Conn from memory, so that it never waits:
//
//	socket ── read(2) ──> carrier.in  ── tls.Conn.Read ──> the loop's read buffer
//	socket <─ write(2) ── carrier.out <─ tls.Conn.Write ── the output of a turn
type carrier struct {
	net.Conn // closed once a loop has the descriptor

	secured *tls.Conn // above this
	conn    *fdConn   // the loop's; nil: the handshake is not over
	in      []byte    // ciphertext for secured; between two reads in memory of its own
	fetched bool      // the socket was read in this turn
	out     []byte    // ciphertext of secured
	left    chunks    // ciphertext that the kernel did not take
}

// TLSCarrier prepares nc for a tls.Conn that will be given to Adopt: a loop can then do the encryption itself, as part
// of its turns. Any other tls.Conn costs two goroutines.
func TLSCarrier(nc net.Conn) net.Conn {
	if _, ok := nc.(*net.TCPConn); ok {
		return &carrier{Conn: nc}
	}
	return nc
}

// newSecureConn makes t one of the loop's connections, or returns nil if there is no carrier below it.
func newSecureConn(l *Loop, t *tls.Conn, info Info) *Conn {
	c, ok := t.NetConn().(*carrier)
	if !ok {
		return nil
	}
	fd, err := descriptorOf(c.Conn.(*net.TCPConn))
	if err != nil {
		return nil
	}
	f := &fdConn{Conn: Conn{Info: info, loop: l}, fd: fd, cipher: c}
	f.link = f
	c.secured, c.conn = t, f
	return &f.Conn
}

// errNoInput is temporary, which crypto/tls understands: the next Read goes on where this one has ended.
type errNoInput struct{}

func (errNoInput) Error() string   { return "no input" }
func (errNoInput) Timeout() bool   { return true }
func (errNoInput) Temporary() bool { return true }

// Read gives ciphertext to the tls.Conn.
func (c *carrier) Read(p []byte) (int, error) {
	if c.conn == nil {
		return c.Conn.Read(p)
	}
	if len(c.in) == 0 {
		if c.fetched {
			return 0, errNoInput{}
		}
		e := c.conn.loop.waiter.(*epoll)
		if e.cipherIn == nil {
			e.cipherIn = make([]byte, cipherSize)
		}
		n, errno := rawRead(c.conn.fd, e.cipherIn)
		c.fetched = true // a peer can pack much work into few bytes
		switch {
		case errno == syscall.EAGAIN:
			return 0, errNoInput{}
		case errno != 0:
			return 0, errno
		case n == 0:
			return 0, io.EOF
		// There may be more, or the end: have it named again.
		case n == len(e.cipherIn) || c.conn.due&^unix.EPOLLOUT != unix.EPOLLIN:
			if err := c.conn.control(unix.EPOLL_CTL_MOD); err != nil {
				return 0, err
			}
		}
		c.in = e.cipherIn[:n]
	}
	n := copy(p, c.in)
	c.in = c.in[n:]
	return n, nil
}

// Write takes ciphertext from the tls.Conn.
func (c *carrier) Write(p []byte) (int, error) {
	if c.conn == nil {
		return c.Conn.Write(p)
	}
	c.out = append(c.out, p...)
	return len(p), nil
}

// receive is fdConn.receive: it decrypts what has arrived, as far as there is room.
func (c *carrier) receive(room []byte) (n int, err error) {
	c.fetched = false
	for n < len(room) && err == nil {
		var m int
		m, err = c.secured.Read(room[n:])
		n += m
	}
	if len(c.in) > 0 {
		c.in = slices.Clone(c.in) // it lies in the loop's buffer
	} else {
		c.in = nil
	}
	if len(c.out) > 0 && !c.flush() { // the protocol has answered by itself
		return 0, net.ErrClosed
	}
	switch {
	case err == errNoInput{}:
		err = syscall.EAGAIN
	case err != nil && n > 0:
		c.conn.due |= unix.EPOLLRDHUP // the next turn will meet the error again, when replies have left
	}
	if n > 0 {
		err = nil
	}
	return n, err
}

// write is fdConn.write: it encrypts and writes until the kernel takes no more.
func (c *carrier) write(p []byte) (n int, ok bool) {
	e := c.conn.loop.waiter.(*epoll)
	for n < len(p) && c.left.size == 0 {
		part := p[n:min(len(p), n+cipherSize)]
		c.out = e.cipherOut[:0]
		if _, err := c.secured.Write(part); err != nil {
			c.conn.Close(err)
			return 0, false
		}
		e.cipherOut = c.out
		if !c.flush() {
			return 0, false
		}
		n += len(part)
	}
	return n, true
}

// flush writes c.out. What the kernel does not take waits in c.left. It returns false if the connection is closed.
func (c *carrier) flush() bool {
	out := c.out
	c.out = nil
	if c.left.size == 0 {
		n, ok := c.conn.put(out)
		if !ok {
			return false
		}
		out = out[n:]
	}
	c.left.add(out)
	return true
}

// drain writes what is left, and returns false if the connection is closed.
func (c *carrier) drain() bool {
	for c.left.size > 0 {
		b := c.left.front()
		n, ok := c.conn.put(b)
		if !ok {
			return false
		}
		c.left.advance(n)
		if n < len(b) {
			break
		}
	}
	return true
}

// release says goodbye, as far as the kernel takes that at once.
func (c *carrier) release() {
	if c.left.size == 0 && c.secured.CloseWrite() == nil {
		rawWrite(c.conn.fd, c.out)
	}
	c.left.drop()
	c.in, c.out = nil, nil
}
