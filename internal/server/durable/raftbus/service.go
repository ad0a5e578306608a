package raftbus

import (
	"encoding/json"
	"fmt"
)

// Messages is the service for the messages of package raftgroup. They travel in one direction only, so each node dials
// each other node.
const Messages = "messages"

// An Audience says which nodes may use a service.
type Audience int

const (
	// Members are the nodes that this node knows to be in the group, by their keys.
	Members Audience = iota
	// LoggedIn also includes those that have proved a password. A node that is joining knows no members yet.
	LoggedIn
	// Shards are the nodes that have logged in as nodes of the cluster. They may use no other services.
	Shards
)

// A Handler serves a connection that another node has dialed. It must call Conn.Accept before it reads or writes. If it
// returns an error instead, Bus.Dial fails with it. The connection is closed when the Handler returns.
type Handler func(c *Conn) error

type service struct {
	audience Audience
	serve    Handler
}

// Handle registers a service. It must be called before Start.
func (b *Bus) Handle(name string, who Audience, serve Handler) {
	b.services[name] = service{who, serve}
}

// dispatch passes a connection to the service that its handshake names.
func (b *Bus) dispatch(c *Conn, h handshake) error {
	s, ok := b.services[h.Service]
	switch {
	case h.Databases != b.cfg.Databases && !c.link.peer.ViaCluster: // shards compare it when they join
		return fmt.Errorf("its parameter databases is %d, not %d", b.cfg.Databases, h.Databases)
	case !ok:
		return errNoService(h.Service)
	case c.link.peer.ViaCluster != (s.audience == Shards):
		return fmt.Errorf("the service '%s' needs another kind of login", h.Service)
	case s.audience == Members && !b.currentKeys().Trusts(c.link.peer):
		return fmt.Errorf("only a member may use the service '%s'", h.Service)
	}
	c.request = h.Request
	return s.serve(c)
}

func errNoService(name string) error { return fmt.Errorf("it has no service '%s'", Printable(name)) }

// Request decodes the request that the other node has passed to Bus.Dial.
func (c *Conn) Request(v any) error { return json.Unmarshal(c.request, v) }

// Accept lets Bus.Dial succeed on the other node.
func (c *Conn) Accept() error {
	c.bus.links.add(c.link)
	return c.writeVerdict(nil)
}
