package listen

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/net/resp"
)

// Link is an outgoing client connection to another server. It is not safe for concurrent use.
type Link struct {
	net.Conn
	Timeout  time.Duration // limit for each write and each read; 0 for none
	Deadline time.Time     // overall deadline; zero for none
	// PeerAlive, if not nil, replaces the read timeouts: a read waits for as long as PeerAlive returns true.
	PeerAlive func() bool
	DB        int64 // the database selected on the connection; maintained by the caller
	// Compresses is set by the caller once the peer has turned on value-compression.
	Compresses bool

	address           string
	replies           *resp.Reader
	stopCloseOnCancel func() bool
	lastUsed          time.Time
}

// InternalGreeting is the first thing that a cluster node sends when it connects to another node's bus port in order to
// run commands there. It cannot be mistaken for the start of a cluster bus message. The greeting is followed by the
// cluster secret, which is a password shared by all nodes. The reply is +OK or an error. After +OK, the connection uses
// RESP.
const InternalGreeting = "VRMLRESP"

// DialLink is like Dial, but returns a link that also applies the timeout to reads and writes. The link is closed when
// ctx is canceled.
func (p *Ports) DialLink(ctx context.Context, to Target) (*Link, error) {
	conn, err := p.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	return NewLink(ctx, conn, to), nil
}

// NewLink is like DialLink, for a connection that is open already.
func NewLink(ctx context.Context, conn net.Conn, to Target) *Link {
	l := &Link{Conn: conn, Timeout: to.Timeout, address: to.Address}
	l.replies, l.stopCloseOnCancel = resp.NewReader(l), context.AfterFunc(ctx, func() {
		defer crash.Guard()
		conn.Close()
	})
	return l
}

// Close implements net.Conn.
func (l *Link) Close() error {
	l.stopCloseOnCancel()
	return l.Conn.Close()
}

// deadline returns the deadline for the next read or write.
func (l *Link) deadline() time.Time {
	if l.Timeout == 0 {
		return l.Deadline
	}
	t := time.Now().Add(l.Timeout)
	if !l.Deadline.IsZero() && l.Deadline.Before(t) {
		return l.Deadline
	}
	return t
}

// livenessInterval is how often a blocked Read calls PeerAlive.
const livenessInterval = time.Second

// Read implements net.Conn.
func (l *Link) Read(b []byte) (int, error) {
	for {
		until := l.deadline()
		if l.PeerAlive != nil {
			until = time.Now().Add(livenessInterval)
		}
		l.SetReadDeadline(until)
		n, err := l.Conn.Read(b)
		if n != 0 || !IsTimeout(err) || l.PeerAlive == nil || !l.PeerAlive() {
			return n, err
		}
	}
}

// Send writes commands.
func (l *Link) Send(commands []byte) error {
	l.SetWriteDeadline(l.deadline())
	_, err := l.Write(commands)
	return err
}

// Receive reads a reply, which may be an error.
func (l *Link) Receive() (resp.Value, error) { return l.replies.Read() }

// Do sends a command and reads its reply.
func (l *Link) Do(command []byte) (resp.Value, error) {
	if err := l.Send(command); err != nil {
		return resp.Value{}, err
	}
	return l.Receive()
}

// LinkPool is a pool of idle links. A link is removed from the pool while it is in use.
type LinkPool struct {
	MaxIdle int // maximum number of idle links; 0 for no limit

	mu   sync.Mutex // leaf lock
	idle []*Link    // least recently used first
}

// IdleTimeout is how long an unused link should stay in a pool.
const IdleTimeout = 10 * time.Second

// Take removes and returns an idle link to address, or nil if there is none.
func (ls *LinkPool) Take(address string) *Link {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for i, l := range slices.Backward(ls.idle) {
		if l.address == address {
			ls.idle = slices.Delete(ls.idle, i, i+1)
			return l
		}
	}
	return nil
}

// Put adds a link to the pool. If the pool is full, the least recently used link is closed.
func (ls *LinkPool) Put(l *Link) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l.lastUsed = time.Now()
	ls.idle = append(ls.idle, l)
	if ls.MaxIdle != 0 && len(ls.idle) > ls.MaxIdle {
		ls.idle[0].Close()
		ls.idle = slices.Delete(ls.idle, 0, 1)
	}
}

// CloseUnused closes the links that have not been used since the given time.
func (ls *LinkPool) CloseUnused(since time.Time) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.idle = slices.DeleteFunc(ls.idle, func(l *Link) bool {
		unused := !l.lastUsed.After(since)
		if unused {
			l.Close()
		}
		return unused
	})
}

// Count returns the number of idle links.
func (ls *LinkPool) Count() int64 {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return int64(len(ls.idle))
}
