package leaderproxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/listen"
)

// Bus is the proxy's interface to the connections between the nodes. Any goroutine may call its methods.
type Bus interface {
	// Encrypted reports whether new connections use TLS.
	Encrypted() bool
	// DialRelay opens a connection that the node at address passes to Proxy.Adopt. early holds the bytes that have been
	// read beyond the handshake. The connection is closed when ctx is canceled.
	DialRelay(ctx context.Context, address string, from Origin) (conn net.Conn, early []byte, err error)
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
}

func newRoute(leader Leader) *route {
	r := &route{Leader: leader}
	r.ctx, r.end = context.WithCancel(context.Background())
	return r
}

const (
	// leaderWaitTimeouts is the number of election timeouts for which a client waits for a leader. An election usually
	// ends within two.
	leaderWaitTimeouts = 4
	// maxHandshakes limits the concurrent handshakes of one node. After a failover all clients reconnect at once, and a
	// bus closes connections when more than 64 have not authenticated.
	maxHandshakes = 8
)

// Proxy serves the proxy port of a node, and the clients that other nodes relay to it.
type Proxy struct {
	engine  *engine.Engine
	bus     Bus
	timeout time.Duration // raft-election-timeout
	port    listen.ExtraPort

	route      atomic.Pointer[route]
	handshakes chan struct{} // a semaphore
	lastWarned atomic.Int64  // time of the last warning, in Unix seconds
}

// New returns a Proxy that knows no leader.
func New(e *engine.Engine, bus Bus) *Proxy {
	p := &Proxy{
		engine: e, bus: bus, timeout: time.Duration(e.Cfg.RaftElectionTimeout) * time.Millisecond,
		handshakes: make(chan struct{}, maxHandshakes),
	}
	p.port = listen.ExtraPort{Ports: &e.Ports, Purpose: "Raft proxy", Encrypted: bus.Encrypted, Serve: p.serve}
	p.route.Store(newRoute(Leader{}))
	return p
}

// Listen opens raft-proxy-port, unless it is 0.
func (p *Proxy) Listen() error { return p.port.Open(p.engine.Cfg.RaftProxyPort) }

// Close closes the port. It waits until the relayed clients have received their outstanding replies.
func (p *Proxy) Close() { p.port.Close() }

// SetLeader tells the proxy where to send clients. It does not block. Its calls must not be concurrent.
func (p *Proxy) SetLeader(leader Leader) {
	if old := p.route.Load(); old.Leader != leader {
		p.route.Store(newRoute(leader))
		old.end()
	}
}

var (
	errNoLeader   = errors.New("there is no leader")
	errMaxClients = errors.New("max number of clients reached")
)

// serve connects a client of the proxy port to the leader, as soon as there is one.
func (p *Proxy) serve(ctx context.Context, c listen.Client) {
	waiting, cancel := context.WithTimeout(ctx, leaderWaitTimeouts*p.timeout)
	defer cancel()
	err := errNoLeader
	for waiting.Err() == nil {
		r := p.route.Load()
		var retry <-chan time.Time
		switch {
		case r.Local:
			p.engine.AdoptClient(c, engine.ProxyPort)
			return
		case r.Address != "":
			err = p.relayTo(ctx, waiting, c, r)
			if err == nil {
				return
			}
			retry = time.After(p.timeout / 4)
		}
		if errors.Is(err, errMaxClients) {
			break
		}
		select {
		case <-retry:
		case <-r.ctx.Done():
		case <-waiting.Done():
		}
	}
	p.reject(c, err)
}

// relayTo serves a client through another node, until the relay ends. If it cannot connect before waiting is canceled,
// it returns an error, and the caller remains the owner of the client.
func (p *Proxy) relayTo(ctx, waiting context.Context, c listen.Client, r *route) error {
	// The second socket counts as a client too, so that clients cannot take the file descriptors that the log needs.
	ports, linkInfo := &p.engine.Ports, c.Info
	if !ports.Reserve(&linkInfo) {
		return errMaxClients
	}
	defer ports.Release(&linkInfo)
	link, closeLink := context.WithCancel(context.Background())
	defer closeLink()
	stopWatchingRoute := context.AfterFunc(r.ctx, crash.Guarded(closeLink))
	stopWatchingWait := context.AfterFunc(waiting, crash.Guarded(closeLink))
	conn, early, err := p.dial(link, r.Address, c)
	sameRoute, inTime := stopWatchingRoute(), stopWatchingWait()
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", r.Address, err)
	case !sameRoute || !inTime:
		return errNoLeader
	}
	defer ports.Release(&c.Info)
	relay := startRelay(c.Conn, conn, early)
	p.watch(ctx, relay, r)
	relay.finish()
	return nil
}

// dial opens the connection that relays a client.
func (p *Proxy) dial(ctx context.Context, address string, c listen.Client) (conn net.Conn, early []byte, err error) {
	select {
	case p.handshakes <- struct{}{}:
		defer func() { <-p.handshakes }()
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
	from := Origin{Remote: c.Info.Remote, Local: c.Info.Local, TLS: c.Info.TLS, Names: c.Names}
	return p.bus.DialRelay(ctx, address, from)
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
	reply := "-MASTERDOWN The Raft group has no leader that this node can reach. No command was executed.\r\n"
	if errors.Is(cause, errMaxClients) {
		reply = "-ERR " + cause.Error() + "\r\n"
	}
	if now := time.Now().Unix(); p.lastWarned.Swap(now) != now {
		p.engine.Log.Warningf("Can't relay the client %s to the leader: %v", c.Info.RemoteAddr(), cause)
	}
	_, _ = c.Conn.Write([]byte(reply)) // the first write does not block, and fails only if the client has left
	closeGracefully(c.Conn)
}
