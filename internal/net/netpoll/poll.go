package netpoll

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/network"
)

// Poll is a set of event loops, together with the listeners that accept connections for them.
type Poll struct {
	handler Handler
	opts    Options
	loops   []*Loop
	done    sync.WaitGroup  // counts the goroutines of loops, listeners, TLS handshakes and connections
	ctx     context.Context // cancels handshakes
	stop    context.CancelFunc

	began        time.Time
	activity     activity
	keepAliveSec atomic.Int64
	burst        atomic.Int64
	nextLoop     atomic.Uint32
	// acceptors maps the token that identifies a listening socket in epoll events to its loopAcceptor.
	acceptors sync.Map

	mu        sync.Mutex
	lastToken int32 // token of the newest acceptor
	listeners map[*Listener]struct{}
	stopped   bool
	stopOnce  sync.Once
}

// New starts n event loops that report to h. n must be at least 1.
func New(n int, h Handler, opts Options) (*Poll, error) {
	if n < 1 {
		return nil, fmt.Errorf("netpoll: %d loops", n)
	}
	if opts.Backlog == 0 {
		opts.Backlog = 511
	}
	if opts.Period == 0 {
		opts.Period = tickEvery
	}
	if opts.Net == nil {
		opts.Net = network.OS
	}
	p := &Poll{handler: h, opts: opts, listeners: map[*Listener]struct{}{}, lastToken: wakeToken, began: time.Now()}
	if opts.Portable || n == 1 {
		p.opts.Move = nil
	}
	p.initActivity()
	p.ctx, p.stop = context.WithCancel(context.Background())
	p.SetKeepAlive(opts.KeepAliveSec)
	p.SetBurst(opts.Burst)
	for i := range n {
		w, err := newWaiter(opts.Portable)
		if err != nil {
			for _, l := range p.loops {
				l.waiter.close()
			}
			return nil, fmt.Errorf("netpoll: event loop %d: %w", i, err)
		}
		p.loops = append(p.loops, &Loop{
			Index: i, poll: p, handler: h, waiter: w, shared: make([]byte, sharedSize),
			turn: []turnBuf{{buf: make([]byte, 0, turnBufSize)}},
		})
	}
	for _, l := range p.loops {
		p.done.Go(func() {
			defer crash.Guard()
			l.blocking.farewell.Store(new(make(chan func(), 1)))
			l.waiter.begin()
			l.nextTick = time.Now().Add(opts.Period)
			l.run()
		})
	}
	return p, nil
}

// Loops returns the loops. The slice must not be changed.
func (p *Poll) Loops() []*Loop { return p.loops }

// SetKeepAlive sets the TCP keepalive idle time, in seconds, for connections accepted from now on. 0 disables
// keepalive. After the idle time, a probe is sent every sec/3 seconds, and three unanswered probes close the
// connection.
func (p *Poll) SetKeepAlive(sec int) {
	p.keepAliveSec.Store(int64(sec))
	p.acceptors.Range(func(_, a any) bool {
		a.(loopAcceptor).keepAlive(sec)
		return true
	})
}

// SetBurst sets the maximum number of connections that a loop accepts from a listener in a row, before it returns to
// serving its existing connections. A value below 1 counts as 1. The limit does not apply to TLS listeners or with
// Options.Portable.
func (p *Poll) SetBurst(n int) { p.burst.Store(int64(max(n, 1))) }

// loopAcceptor is a listening socket from which the event loops accept connections directly.
type loopAcceptor interface {
	// watch adds the socket to the epoll sets of the active loops, and removes it from the others.
	watch(p *Poll) error
	// keepAlive applies SetKeepAlive to the connections that the socket accepts.
	keepAlive(sec int)
}

// Adopt adds nc to one of the loops and takes ownership of it, even on failure. Handler.Open is called later on the
// loop's goroutine, with UserData set to data.
func (p *Poll) Adopt(nc net.Conn, data any) error {
	return p.AdoptAs(nc, InfoOf(nc), data)
}

// AdoptAs is like Adopt, but the caller describes the connection, for example because it comes through a proxy.
func (p *Poll) AdoptAs(nc net.Conn, info Info, data any) error {
	return p.pickLoop(p.NextLoop().Index).adopt(nc, info, data)
}

// NextLoop returns each of the loops in turn, even those that are not active. It is for connections that cannot migrate
// when the load rises.
func (p *Poll) NextLoop() *Loop { return p.loops[p.nextLoop.Add(1)%uint32(len(p.loops))] }

// Adopt is like Poll.Adopt, but adds nc to this loop. Any goroutine may call it.
func (l *Loop) Adopt(nc net.Conn, data any) error {
	l.assigned.Add(1)
	return l.adopt(nc, InfoOf(nc), data)
}

// IsPortable returns Options.Portable.
func (p *Poll) IsPortable() bool { return p.opts.Portable }

// adopt adds nc to a loop that has counted it as assigned.
func (l *Loop) adopt(nc net.Conn, info Info, data any) error {
	if l.Post(func() {
		var c *Conn
		if end, ok := nc.(*pipeEnd); ok {
			c = end.attach(l, info)
		} else {
			c = newConn(l, nc, info)
		}
		c.UserData = data
		l.register(c)
	}) {
		return nil
	}
	l.assigned.Add(-1)
	nc.Close()
	return ErrStopped
}

// pickLoop chooses the loop for a connection. Among the loops that currently serve connections, it returns the one with
// the fewest assigned connections, and increments that loop's count. The search starts at index first and wraps around,
// and a tie goes to the loop found earlier.
func (p *Poll) pickLoop(first int) *Loop {
	active := p.receivingLoops()
	n := len(active)
	best := active[first%n]
	for i := 1; i < n; i++ {
		if l := active[(first+i)%n]; l.assigned.Load() < best.assigned.Load() {
			best = l
		}
	}
	best.assigned.Add(1)
	return best
}

// Stop closes the listeners, gives peers up to 250 ms to read their pending output, closes all connections, and waits
// for all goroutines to end. It must not be called on a loop's goroutine.
func (p *Poll) Stop() {
	p.stopOnce.Do(func() {
		p.mu.Lock()
		p.stopped = true
		var open []*Listener
		for ln := range p.listeners {
			open = append(open, ln)
		}
		p.mu.Unlock()
		for _, ln := range open {
			ln.Close()
		}
		p.stop()
		for _, l := range p.loops {
			l.Post(l.stop)
		}
	})
	p.done.Wait()
}

// InfoOf returns the addresses of nc, and whether it is encrypted.
func InfoOf(nc net.Conn) Info { return infoOf(nc, "") }

// infoOf returns the Info for nc. path is the listener's path for a Unix socket.
func infoOf(nc net.Conn, path string) Info {
	if a, ok := nc.LocalAddr().(*net.UnixAddr); ok {
		if path == "" {
			path = a.Name
		}
		return Info{Kind: Unix, Path: path}
	}
	if a, ok := nc.(*ReadAhead); ok {
		nc = a.Conn
	}
	_, encrypted := nc.(*tls.Conn)
	return Info{Kind: TCP, Remote: addrPort(nc.RemoteAddr()), Local: addrPort(nc.LocalAddr()), TLS: encrypted}
}

func addrPort(a net.Addr) netip.AddrPort {
	t, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	ap := t.AddrPort()
	return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())
}
