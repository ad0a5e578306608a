package raftnode

import (
	"context"
	"net"

	"vermilion/internal/command"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/durable/raftbus"
	"vermilion/internal/server/durable/relaylink"
	"vermilion/internal/server/engine"
)

// This file connects package relaylink to the log, to the bus, and to RAFT RELAY.

// linkLog implements relaylink.Log.
type linkLog struct{ *Group }

// HasReceipts implements relaylink.Log.
func (h linkLog) HasReceipts() bool { return h.Status().Format >= raftgroup.ReceiptsFormat }

// AddBarrier implements relaylink.Log.
func (h linkLog) AddBarrier() (wait func() bool) {
	h.leaderLog.addBarrier(h.leaderLog.current.Load())
	return h.leaderLog.CommitWaiter()
}

// Span implements relaylink.Log.
func (h linkLog) Span(from, to int64) (span raftgroup.Span, ok bool) {
	isRunning := true
	ok = h.await(h.operationTimeout(), func() bool {
		isRunning = h.withNode(func(n *raftgroup.Node) { span = n.SpanAfter(from) })
		return !isRunning || span.To >= to
	})
	return span, ok && isRunning
}

// serveRelay serves a link from the proxy port of another node. That one learns of a new leader slightly before the
// leader serves.
func (g *Group) serveRelay(c *raftbus.Conn) error {
	g.await(g.timeout, func() bool { return g.links.Term() != 0 || g.Status().Role != raftgroup.Leader })
	if g.links.Term() == 0 {
		return relaylink.ErrNotLeading
	}
	if err := c.Accept(); err != nil {
		return err
	}
	c.PassToLoop(func(ctx context.Context, conn net.Conn) { <-g.links.ServeNode(ctx, conn, false) })
	return nil
}

// raftRelay implements RAFT RELAY (NODES | LINK).
func (g *Group) raftRelay(s *engine.Session, c *command.Ctx) {
	switch {
	case g.cfg.RaftCluster != "":
		c.Error("ERR a relay can't serve the shards of a cluster")
	case s.Via() != engine.DataPort:
		c.Error("ERR a relay needs the data port of a node")
	case c.Is(2, "nodes"):
		g.describeForRelay(c)
	case !c.Is(2, "link"):
		c.Error(command.ErrSyntax)
	case g.links.Term() == 0:
		c.Error("MASTERDOWN This node does not serve as the leader")
	default:
		g.links.ServeClient(s)
	}
}

func (g *Group) describeForRelay(c *command.Ctx) {
	addresses := allAddresses(g.Status())
	c.Map(3)
	c.BulkString("group")
	c.BulkString(g.cfg.RaftGroup)
	c.BulkString("leads-in-term")
	c.Int(int64(g.links.Term()))
	c.BulkString("nodes")
	c.Array(len(addresses))
	for _, address := range addresses {
		c.BulkString(clientAddress(address))
	}
}

// relayInfo adds the fields about relays to the Raft section of INFO.
func (g *Group) relayInfo(i *infotext.Writer) {
	i.Num("raft_relay_links", int64(g.links.Links()))
	var clients, resumed, lost int64
	if relay := g.proxy.relay.Load(); relay != nil {
		clients, resumed, lost = relay.Stats.Clients.Load(), relay.Stats.Resumed.Load(), relay.Stats.Lost.Load()
	}
	i.Num("raft_proxy_clients", clients)
	i.Num("raft_proxy_resumed_clients", resumed)
	i.Num("raft_proxy_lost_clients", lost)
}
