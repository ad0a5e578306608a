package leaderproxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/listen"
)

// Bus is the proxy's interface to the connections between the nodes. Any goroutine may call its methods.
type Bus interface {
	// Encrypted reports whether new connections use TLS.
	Encrypted() bool
	// DialRelay opens a connection that the node at address passes to Proxy.ServeLink. The connection is closed when
	// the node stops.
	DialRelay(address string) (BusConn, error)
}

// Leader says where the clients of the proxy port are served. It is the zero value if there is no such node.
type Leader struct {
	Local   bool   // on this node
	Address string // or on the node with this address
}

// route is the Leader for a period of time.
type route struct {
	Leader
	ctx context.Context // canceled when the next route has been published
	end context.CancelFunc

	dial atomic.Pointer[dial] // nil while no client has needed a link since the last one ended
}

// A dial is an attempt to open a link, whose result the clients share.
type dial struct {
	done chan struct{} // closed when one of the other fields is set
	link *uplink
	err  error
}

func newRoute(leader Leader) *route {
	r := &route{Leader: leader}
	r.ctx, r.end = context.WithCancel(context.Background())
	return r
}

// leaderWaitTimeouts is the number of election timeouts for which a client waits for a leader. An election usually ends
// within two.
const leaderWaitTimeouts = 4

// Proxy serves the proxy port of a node, and the clients that other nodes relay to it.
type Proxy struct {
	engine  *engine.Engine
	bus     Bus
	timeout time.Duration // raft-election-timeout
	port    listen.ExtraPort

	route      atomic.Pointer[route]
	downlinks  sync.Map // the set of *downlink
	closing    atomic.Bool
	lastWarned atomic.Int64 // time of the last warning, in Unix seconds
}

// New returns a Proxy that knows no leader.
func New(e *engine.Engine, bus Bus) *Proxy {
	p := &Proxy{engine: e, bus: bus, timeout: time.Duration(e.Cfg.RaftElectionTimeout) * time.Millisecond}
	p.port = listen.ExtraPort{Ports: &e.Ports, Purpose: "Raft proxy", Encrypted: bus.Encrypted, Serve: p.serve}
	p.route.Store(newRoute(Leader{}))
	return p
}

// Listen opens raft-proxy-port, unless it is 0.
func (p *Proxy) Listen() error { return p.port.Open(p.engine.Cfg.RaftProxyPort) }

// Close closes the port. It waits until the clients that are relayed by this node, or to it, have been sent their
// outstanding replies. The event loops must still be running.
func (p *Proxy) Close() {
	p.closing.Store(true)
	var draining sync.WaitGroup
	for d := range p.downlinks.Range {
		draining.Go(crash.Guarded(d.(*downlink).drain))
	}
	p.port.Close()
	draining.Wait()
}

// SetLeader tells the proxy where to send clients. It does not block. Its calls must not be concurrent.
func (p *Proxy) SetLeader(leader Leader) {
	if old := p.route.Load(); old.Leader != leader {
		p.route.Store(newRoute(leader))
		old.end()
	}
}

var errNoLeader = errors.New("there is no leader")

// serve connects a client of the proxy port to the leader, as soon as there is one.
func (p *Proxy) serve(ctx context.Context, c listen.Client) {
	waiting, cancel := context.WithTimeout(ctx, leaderWaitTimeouts*p.timeout)
	defer cancel()
	err := errNoLeader
	for {
		r := p.route.Load()
		switch {
		case r.Local:
			p.engine.AdoptClient(c, engine.ProxyPort)
			return
		case r.Address != "":
			err = p.relayTo(ctx, waiting, c, r)
			if err == nil {
				return
			}
		}
		select {
		case <-time.After(p.retryDelay()):
		case <-r.ctx.Done():
		case <-waiting.Done():
		}
		// Even a script's commands are dropped here, because the waiting clients reach the leader in any order.
		if waiting.Err() != nil || netpoll.HasHungUp(c.Conn) || netpoll.MayHideHangup(c.Conn) {
			p.reject(c, err)
			return
		}
	}
}

func (p *Proxy) retryDelay() time.Duration { return p.timeout / 4 }

// relayTo serves a client through another node, until the relay ends. If it cannot connect before waiting is canceled,
// it returns an error, and the caller remains the owner of the client.
func (p *Proxy) relayTo(ctx, waiting context.Context, c listen.Client, r *route) error {
	began := time.Now()
	relay, err := p.connect(waiting, c, r)
	if err != nil {
		return fmt.Errorf("%s: %w", r.Address, err)
	}
	defer p.engine.Ports.Release(&c.Info)
	if time.Since(began) >= netpoll.LongStall {
		relay.noteStall()
	}
	relay.start()
	p.watch(ctx, relay, r)
	relay.finish()
	return nil
}

// connect returns a relay on the link of a route. It fails when ctx is canceled, the route ends or the client gives up.
func (p *Proxy) connect(ctx context.Context, c listen.Client, r *route) (*relay, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(r.ctx, crash.Guarded(cancel))
	defer stop()
	go crash.Guarded(func() { cancelIfAbandoned(ctx, cancel, c.Conn) })()
	d := p.dialOf(r)
	select {
	case <-d.done:
	case <-ctx.Done():
		return nil, errors.New("it has not answered")
	}
	if d.err != nil {
		return nil, d.err
	}
	from := Origin{Remote: c.Info.Remote, Local: c.Info.Local, TLS: c.Info.TLS, Names: c.Names}
	return d.link.connect(ctx, c.Conn, c.Info.Ticket, from)
}

// cancelIfAbandoned watches a client until ctx is canceled. Clients that keep reconnecting while the leader hangs would
// otherwise exhaust maxclients.
func cancelIfAbandoned(ctx context.Context, cancel func(), client net.Conn) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(netpoll.ShortestTimeout):
		}
		if netpoll.HasHungUp(client) && netpoll.DescribeHangup(client).GaveUp() {
			cancel()
		}
	}
}

// dialOf returns the dial of a route, and starts one if there is none.
func (p *Proxy) dialOf(r *route) *dial {
	for {
		if d := r.dial.Load(); d != nil {
			return d
		}
		if d := (&dial{done: make(chan struct{})}); r.dial.CompareAndSwap(nil, d) {
			go crash.Guarded(func() { p.runLink(r, d) })()
			return d
		}
	}
}

// runLink opens a link, and returns when it has ended.
func (p *Proxy) runLink(r *route, d *dial) {
	defer r.dial.Store(nil)
	conn, err := p.bus.DialRelay(r.Address)
	if err == nil {
		d.link, err = newUplink(conn)
	}
	d.err = err
	close(d.done)
	if err != nil {
		time.Sleep(p.retryDelay() / 2) // a crowd of clients must not cause a crowd of handshakes
		return
	}
	stop := context.AfterFunc(r.ctx, crash.Guarded(d.link.retire))
	defer stop()
	go crash.Guarded(d.link.watchReaders)()
	d.link.answerPings()
}

// watch returns when a relay that began with the route r has ended, or has been told to end.
func (p *Proxy) watch(ctx context.Context, relay *relay, r *route) {
	leader := r.Leader
	var leaderLost <-chan time.Time
	for {
		select {
		case <-relay.repliesEnded:
			return
		case <-ctx.Done():
			relay.stopRequests()
			return
		case <-leaderLost:
			relay.stopRequests()
			return
		case <-r.ctx.Done():
			r = p.route.Load()
		}
		switch r.Leader {
		case leader:
			leaderLost = nil
		case Leader{}: // perhaps only this node has missed some heartbeats
			leaderLost = time.After(leaderWaitTimeouts * p.timeout)
		default:
			relay.limitSilence(p.timeout / 2)
			return
		}
	}
}

// reject disconnects a client that cannot be served. The client has not authenticated, so only the log has the details.
func (p *Proxy) reject(c listen.Client, cause error) {
	defer p.engine.Ports.Release(&c.Info)
	if c.Info.Ticket.IsEvicted() { // its socket is closed already
		return
	}
	const reply = "-MASTERDOWN The Raft group has no leader that this node can reach. No command was executed.\r\n"
	if now := time.Now().Unix(); p.lastWarned.Swap(now) != now {
		p.engine.Log.Warningf("Can't relay the client %s to the leader: %v", c.Info.RemoteAddr(), cause)
	}
	_, _ = c.Conn.Write([]byte(reply)) // the first write does not block, and fails only if the client has left
	closeGracefully(c.Conn)
}
