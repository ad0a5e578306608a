package raftnode

import (
	"bytes"
	"context"
	"errors"
	"net"
	"time"

	"vermilion/internal/raftgroup"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/leaderproxy"
)

// This file connects package leaderproxy to the bus and to the state of the node.

// ListenForClients opens raft-proxy-port and raft-sentinel-port, if they are set. It must be called after
// listen.Ports.Listen, with the gate held exclusively.
func (g *Group) ListenForClients() error {
	if err := g.Discovery.Listen(g.bus.Encrypted); err != nil {
		return err
	}
	return g.proxy.Listen()
}

// proxyTarget returns the node that serves the clients of the proxy port.
func (g *Group) proxyTarget(s *timedState) leaderproxy.Leader {
	switch {
	case !g.engine.Conditions.Any(engine.NotLeader):
		return leaderproxy.Leader{Local: true}
	case s.Role == raftgroup.Leader, s.Role == raftgroup.Removed:
		return leaderproxy.Leader{}
	}
	return leaderproxy.Leader{Address: s.Leader}
}

// Encrypted implements leaderproxy.Bus.
func (b *bus) Encrypted() bool { return b.settings.Load().encrypted }

// DialRelay implements leaderproxy.Bus.
func (b *bus) DialRelay(ctx context.Context, address string, from leaderproxy.Origin) (net.Conn, []byte, error) {
	w, err := b.dial(ctx, address, handshake{Client: &from, node: b.group.leaderAt(address)})
	if err != nil {
		return nil, nil, err
	}
	early, _ := w.in.Peek(w.in.Buffered()) // cannot fail
	_ = w.SetDeadline(time.Time{})         // the relay notices a closed connection
	return w.Conn, bytes.Clone(early), nil
}

// leaderAt returns the ID of the leader if it is at an address, and otherwise 0.
func (g *Group) leaderAt(address string) uint64 {
	s := g.status.Load()
	for _, m := range s.Members {
		if m.Leader && s.Leader == address {
			return m.ID
		}
	}
	return 0
}

// admitRelay returns the reason to refuse an authenticated handshake that names a client, or nil.
func (b *bus) admitRelay(h *handshake, w *wire) error {
	switch {
	case w.in.Buffered() != 0:
		return errors.New("input has arrived before the verdict")
	// A node that names the user of a certificate can act as any user, so it must have that power already.
	case len(h.Client.Names) != 0 && !b.isPrivileged(w.link):
		return errors.New("masteruser must be allowed to run ACL SETUSER to relay clients with tls-auth-clients-user")
	}
	return b.group.proxy.Check(*h.Client)
}

// errAdopted is the result of a bus connection that has become a client.
var errAdopted = errors.New("the connection belongs to a client")

// adoptRelay passes the connection of an admitted handshake to the proxy, and returns errAdopted.
func (b *bus) adoptRelay(h *handshake, w *wire) error {
	_ = w.SetDeadline(time.Time{}) // the event loop notices a closed connection
	b.group.proxy.Adopt(w.Conn, *h.Client)
	return errAdopted
}
