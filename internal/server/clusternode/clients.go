package clusternode

import (
	"vermilion/internal/cluster"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/server/channels"
	"vermilion/internal/server/engine"
)

// What becomes of clients when slots or roles change, and what they can ask of their own connection.

func (ms *Membership) clusterClientHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"asking":    func(s *engine.Session, c *command.Ctx) { ms.mark(c, &s.Asking, true, false) },
		"readonly":  func(s *engine.Session, c *command.Ctx) { ms.mark(c, &s.ReadOnly, true, readsAlone(s)) },
		"readwrite": func(s *engine.Session, c *command.Ctx) { ms.mark(c, &s.ReadOnly, false, readsAlone(s)) },
	}
}

const errNoCluster = "ERR This instance has cluster support disabled"

// readsAlone says that READONLY has a meaning for a session outside of a cluster, as it has in Valkey: a replica
// answers, and does not send the client to its master.
func readsAlone(s *engine.Session) bool {
	return s.Redirectable || s.Loop.Engine.Cfg.Compatibility == config.ValkeyCompatible
}

// mark sets a mark of a session that has a meaning in a cluster. alsoAlone says that it has one elsewhere, too.
func (ms *Membership) mark(c *command.Ctx, mark *bool, on, alsoAlone bool) {
	if ms.Node == nil && !alsoAlone {
		c.Error(errNoCluster)
		return
	}
	*mark = on
	c.OK()
}

// publishToCluster gives a message to the other nodes. Inside the gate.
func (ms *Membership) publishToCluster(kind channels.Kind, channel, payload []byte) {
	if m := ms.Node; m != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.refreshOwnFacts()
		m.state.Publish(channel, payload, kind == channels.ShardChannel)
		if !m.state.Changed() { // or the goroutine of the bus is about to align the server, and sends the message then
			m.passOnWork()
		}
	}
}

// hearFromBus publishes what another node has published.
func (m *Node) hearFromBus(p *cluster.Message) {
	kind := channels.Channel
	if p.Type == cluster.PublishShard {
		kind = channels.ShardChannel
	}
	m.part.broker.Publish(nil, kind, p.Channel, p.Payload)
}
