package proxy

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/net/netpoll"
)

// Config describes a Relay. Any goroutine may call its functions.
type Config struct {
	Loops   int
	Options netpoll.Options // of the event loops
	// ElectionTimeout applies until a leader has told its own.
	ElectionTimeout time.Duration
	// MaxMemory limits the buffers of all clients, in bytes. Beyond it, the largest clients are disconnected.
	MaxMemory int64

	// Dial opens a link to a result of SetLeader. It gives up when ctx is canceled, which does not affect an open link.
	Dial func(ctx context.Context, leader string) (net.Conn, error)
	// Search, if not nil, is called again and again while a loop has no leader that answers. It must not block.
	Search func()
	Logf   func(format string, args ...any)
}

// Stats are the counters of a Relay.
type Stats struct {
	Clients atomic.Int64 // that are connected
	Links   atomic.Int64 // that a leader has accepted, and that are open
	Resumed atomic.Int64 // sessions that have been moved to a new link
	Lost    atomic.Int64 // clients that have been disconnected because that was not possible
	Evicted atomic.Int64 // clients that have been disconnected because of Config.MaxMemory
}

// A Relay passes the connections of its Poll to the leader. Its UserData for a new one is nil or CertifiedNames.
type Relay struct {
	Poll  *netpoll.Poll
	Stats Stats

	cfg     Config
	loops   []*loop
	began   time.Time
	dialing sync.WaitGroup

	mu    sync.Mutex // leaf lock
	route route
}

// CertifiedNames are the user names in a client's certificate.
type CertifiedNames []string

// route is the leader for a period of time.
type route struct {
	leader string          // "" if there is none
	ctx    context.Context // canceled at the end of the period
	end    context.CancelFunc
}

// New starts a relay that knows no leader.
func New(cfg Config) (r *Relay, err error) {
	r = &Relay{cfg: cfg, began: time.Now()}
	r.route.ctx, r.route.end = context.WithCancel(context.Background())
	for range cfg.Loops {
		r.loops = append(r.loops, &loop{relay: r, timeout: cfg.ElectionTimeout, clients: map[*client]struct{}{}})
	}
	cfg.Options.Period = tickPeriod
	if r.Poll, err = netpoll.New(cfg.Loops, handler{r}, cfg.Options); err != nil {
		r.route.end()
		return nil, err
	}
	return r, nil
}

// SetLeader tells the relay where the leader is, or with "", that none is known. It does not block.
func (r *Relay) SetLeader(leader string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.route.leader == leader || r.route.ctx.Err() != nil {
		return
	}
	r.route.end()
	r.route.leader = leader
	r.route.ctx, r.route.end = context.WithCancel(context.Background())
	r.onEachLoop(func(l *loop) {
		l.retryAt, l.retryDelay = 0, 0
		l.review()
	})
}

func (r *Relay) currentRoute() route {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.route
}

// onEachLoop posts f to the loops.
func (r *Relay) onEachLoop(f func(l *loop)) {
	for _, nl := range r.Poll.Loops() {
		nl.Post(func() { f(r.loopOf(nl)) })
	}
}

func (r *Relay) loopOf(nl *netpoll.Loop) *loop {
	l := r.loops[nl.Index]
	l.net = nl
	return l
}

const (
	// drainGrace is how long Drain lets clients go on that are in a transaction, or never pause.
	drainGrace = time.Second
	// drainTimeout is how long Drain waits in all.
	drainTimeout = 5 * time.Second
)

// Drain closes each client between two commands, and cancels blocked commands first. A command that crosses the close
// has not run. No client may be added any more.
func (r *Relay) Drain() {
	began := time.Now()
	for _, step := range []struct {
		phase drainPhase
		until time.Duration
	}{{draining, drainGrace}, {cuttingOff, drainTimeout}} {
		r.onEachLoop(func(l *loop) {
			l.drain = step.phase
			for c := range l.clients {
				c.drain()
			}
		})
		for r.Stats.Clients.Load() != 0 && time.Since(began) < step.until {
			time.Sleep(2 * time.Millisecond)
		}
	}
}

// Close closes all listeners and connections.
func (r *Relay) Close() {
	r.mu.Lock()
	r.route.end()
	r.mu.Unlock()
	r.Poll.Stop()
	r.dialing.Wait()
}

// handler implements netpoll.Handler.
type handler struct{ *Relay }

func (h handler) Open(c *netpoll.Conn) {
	l := h.loopOf(c.Loop())
	if k, ok := c.UserData.(*link); ok {
		k.open(c)
	} else {
		l.accept(c)
	}
}

func (handler) Data(c *netpoll.Conn, in []byte) (consumed int) {
	if client, ok := c.UserData.(*client); ok {
		client.take(in)
		return len(in)
	}
	return c.UserData.(*link).data(in)
}

func (handler) Closed(c *netpoll.Conn, err error) {
	if client, ok := c.UserData.(*client); ok {
		client.closed()
	} else {
		c.UserData.(*link).closed(err)
	}
}

func (handler) Flush(*netpoll.Loop) {}

func (h handler) Tick(nl *netpoll.Loop, _ time.Time) (mayRest bool) { return h.loopOf(nl).tick() }
