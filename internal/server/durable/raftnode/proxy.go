package raftnode

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"vermilion/internal/base/process"
	"vermilion/internal/base/simtime"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/proxy"
	"vermilion/internal/server/durable/raftbus"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/listen"
)

// proxyPort is raft-proxy-port. It uses TLS exactly if the bus does: this node ends the client's TLS, and the bus
// encrypts the rest of the way.
type proxyPort struct {
	group   *Group
	relay   atomic.Pointer[proxy.Relay] // nil unless the port is configured
	changed chan struct{}               // signals watch

	isLeaving atomic.Bool // the node is about to stop

	mu     simtime.Mutex
	port   listen.ExtraPort
	isOpen bool
}

// thisNode is the name of the leader for the relay while this node leads.
const thisNode = "this node"

// ListenForClients opens raft-proxy-port and raft-sentinel-port, if they are set. It must be called after
// listen.Ports.Listen, with the gate held exclusively.
func (g *Group) ListenForClients() error {
	if err := g.Discovery.Listen(g.bus.Encrypted); err != nil || g.cfg.RaftProxyPort == 0 {
		return err
	}
	p, e := &g.proxy, g.engine
	relay, err := proxy.New(proxy.Config{
		Loops: g.cfg.ProxyLoops(len(e.Loops)), Options: netpoll.Options{Portable: e.Poll.IsPortable()},
		ElectionTimeout: g.timeout, MaxMemory: process.MemoryLimit() / 4, Dial: p.dial, Logf: g.log.Warningf,
	})
	if err != nil {
		return err
	}
	p.port = listen.ExtraPort{Ports: &e.Ports, Purpose: "Raft proxy", Encrypted: g.bus.Encrypted, Serve: p.serve}
	if err := p.port.Open(g.cfg.RaftProxyPort); err != nil {
		relay.Close()
		return err
	}
	p.isOpen = true
	p.relay.Store(relay)
	return nil
}

func (p *proxyPort) serve(_ context.Context, c listen.Client) {
	if p.relay.Load().Poll.AdoptAs(c.Conn, c.Info, proxy.CertifiedNames(c.Names)) != nil {
		c.Info.Ticket.Close()
	}
}

// setLeader tells the relay which node serves its clients.
func (p *proxyPort) setLeader(s *raftgroup.Status) {
	relay := p.relay.Load()
	switch {
	case relay == nil:
	case !p.group.engine.Conditions.Any(engine.NotLeader):
		relay.SetLeader(thisNode)
	case s.Role == raftgroup.Leader, s.Role == raftgroup.Removed:
		relay.SetLeader("")
	default:
		relay.SetLeader(s.Leader)
	}
	signal(p.changed)
}

// dial implements proxy.Config.Dial.
func (p *proxyPort) dial(ctx context.Context, leader string) (net.Conn, error) {
	g := p.group
	if leader != thisNode {
		return g.bus.DialLoop(ctx, g.leaderAt(leader), relayService)
	}
	ours, theirs := netpoll.Pipe()
	g.links.ServeNode(g.ctx, theirs, true)
	return ours, nil
}

// leaderAt returns the target for an address. It has the ID of the leader if that is still there.
func (g *Group) leaderAt(address string) raftbus.Target {
	s := g.Status()
	for _, m := range s.Members {
		if m.Leader && s.Leader == address {
			return raftbus.Target{Address: address, ID: m.ID}
		}
	}
	return raftbus.Target{Address: address}
}

// watch keeps the port closed while its clients should go elsewhere, until the node stops.
func (p *proxyPort) watch() {
	g := p.group
	var leader string
	var cannotRelay bool
	for retry := (<-chan time.Time)(nil); ; {
		select {
		case <-g.ctx.Done():
			return
		case <-p.changed:
		case <-retry:
		}
		if s := g.Status(); s.Leader != leader || retry != nil {
			leader, cannotRelay = s.Leader, p.isLeaderTooOld(s)
		}
		retry = nil
		if !p.setOpen(!cannotRelay && !p.isLeaving.Load()) || cannotRelay {
			retry = time.After(g.timeout)
		}
	}
}

// isLeaderTooOld reports whether the leader runs a release without the service for relays.
func (p *proxyPort) isLeaderTooOld(s *raftgroup.Status) bool {
	g := p.group
	if s.Format >= raftgroup.ReceiptsFormat || s.Leader == "" || s.Role == raftgroup.Leader {
		return false
	}
	ctx, cancel := context.WithTimeout(g.ctx, g.timeout)
	defer cancel()
	conn, err := g.bus.Dial(ctx, g.leaderAt(s.Leader), relayService, nil)
	if err == nil {
		conn.Close()
	}
	return raftbus.LacksService(err, relayService)
}

// setOpen opens or closes the port, and reports whether that has worked.
func (p *proxyPort) setOpen(open bool) bool {
	g := p.group
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case open == p.isOpen || p.relay.Load() == nil:
	case !open:
		p.port.Close()
		p.isOpen = false
		if !p.isLeaving.Load() {
			g.log.Warningf("The proxy port refuses connections until the leader has been upgraded too")
		}
	case !p.isLeaving.Load():
		var err error
		stopped := g.engine.WithGate(func(*keyspace.Worker) { err = p.port.Open(g.cfg.RaftProxyPort) })
		p.isOpen = stopped == nil && err == nil
		return p.isOpen
	}
	return true
}

func (p *proxyPort) setLeaving(leaving bool) {
	p.isLeaving.Store(leaving)
	signal(p.changed)
}

// close closes the port, and its clients between two commands. The event loops and the bus must still be running.
func (p *proxyPort) close() {
	relay := p.relay.Load()
	if relay == nil {
		return
	}
	p.isLeaving.Store(true)
	p.setOpen(false)
	relay.Drain()
	relay.Close()
}
