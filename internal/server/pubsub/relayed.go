package pubsub

import (
	"errors"
	"strings"

	"vermilion/internal/acl"
	"vermilion/internal/config"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/changelog"
	"vermilion/internal/server/engine/channels"
)

// A relayed session gets its messages in the order of the log. One position then says which of them it has had, and the
// next leader can send it the rest.

// subscriptionEntry begins the saved name of a subscription. The command and the channel follow, each after a colon.
const subscriptionEntry = "subscription"

// save passes a change of a subscription to the session's relay.
func (s *subscriber) save(t *topic, value string) {
	if s.IsRelayed() && t.kind != channels.Query && !s.IsClosed() {
		s.SaveSubscription(subscriptionEntry+":"+subscribeMessageTypes[t.kind]+":"+string(t.Name), value)
	}
}

// restoreSubscription implements engine.Restorer.
func (b *Broker) restoreSubscription(s *engine.Session, entry, _ []byte) error {
	command, name, _ := strings.Cut(string(entry), ":")
	for _, kind := range [...]channels.Kind{channels.Channel, channels.Pattern, channels.ShardChannel} {
		switch {
		case subscribeMessageTypes[kind] != command:
			continue
		case !s.MayRun(command, name):
			return errors.New("the ACL does not allow one of its subscriptions")
		case b.mayGetEvents(kind, name):
			return errors.New("it may have missed events, which are not in the log")
		}
		b.AsSubscriber(s).subscribe(kind, []byte(name))
		s.Class = config.ClientPubsub
		return nil
	}
	return errors.New("it has a subscription of an unknown kind")
}

// mayGetEvents reports whether a subscription may match messages that the server publishes by itself.
func (b *Broker) mayGetEvents(kind channels.Kind, name string) bool {
	if kind == channels.ShardChannel {
		return false
	}
	literal, goesOn := name, false
	if kind == channels.Pattern {
		literal, goesOn = acl.LiteralPrefix(name)
	}
	matches := func(prefix string) bool {
		return strings.HasPrefix(literal, prefix) || (goesOn && strings.HasPrefix(prefix, literal))
	}
	hooks := &b.space.Hooks
	return channels.IsGroupEvent([]byte(name)) || (hooks.Notify != nil && matches("__key")) ||
		(hooks.NotifyElements != nil && matches("__subkey"))
}

func routeOf(m changelog.Message) route {
	if m.Sharded {
		return route{channels.ShardChannel, true, m.Position}
	}
	return route{channels.Channel, true, m.Position}
}

// MailLogged sends a message that has entered the log to its relayed subscribers. Any goroutine may call it.
func (b *Broker) MailLogged(m changelog.Message) { b.mail(-1, routeOf(m), m.Channel, m.Payload) }

// Replay sends a message of the log to the relayed subscribers on a loop that lack it. It is called on that loop,
// inside the gate.
func (b *Broker) Replay(l *engine.Loop, m changelog.Message) {
	b.topicsOf(l).deliverWhole(routeOf(m), m.Channel, m.Payload)
}

// deliverWhole is like deliver, but a relayed session gets the copies for all its matching subscriptions, or none.
func (ts *topics) deliverWhole(to route, channel, payload []byte) {
	ts.deliver(to, channel, payload)
	for _, s := range ts.reached {
		s.EndMessage(to.position)
	}
	clear(ts.reached)
	ts.reached = ts.reached[:0]
}
