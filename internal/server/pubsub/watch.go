package pubsub

import (
	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/channels"
	"vermilion/internal/server/engine"
)

// Event is what subscribers of a channels.Query hear.
type Event byte

// The events.
const (
	Match   Event = iota // a document matches from now on
	Unmatch              // a document does not match any more
	Unwatch              // nothing more will come, for a reason; the subscription has ended
)

// eventWords are the first words of the messages.
var eventWords = [...]string{Match: "match", Unmatch: "unmatch", Unwatch: "unwatch"}

// Tell publishes an event, about a key or with a reason, as Publish does.
func (b *Broker) Tell(l *engine.Loop, watch string, e Event, about []byte) {
	b.Publish(l, channels.Query, []byte(watch), append([]byte{byte(e)}, about...))
}

// tell gives an event to the loop's own subscribers, if there are any, and returns how many.
func (ts *topics) tell(t *topic, payload []byte) (receivers int) {
	if t == nil {
		return 0
	}
	receivers = len(t.members)
	ts.message = resp.AppendBulk(append(ts.message[:0], "*3\r\n"...), []byte(eventWords[payload[0]]))
	ts.cast(t, t.Name, payload[1:])
	if Event(payload[0]) == Unwatch {
		for len(t.members) != 0 {
			sub := t.members[len(t.members)-1]
			sub.by.unsubscribe(sub)
			sub.by.rest()
		}
	}
	return receivers
}

// Watch has a session hear the events of a channels.Query. On its loop inside the gate.
func (b *Broker) Watch(s *engine.Session, watch string) {
	b.AsSubscriber(s).subscribe(channels.Query, []byte(watch))
	s.Class = config.ClientPubsub
}

// Unwatch ends that for some, or for all if none is named, and returns how many there were.
func (b *Broker) Unwatch(s *engine.Session, watches [][]byte) (n int) {
	sub := b.AsSubscriber(s)
	defer sub.rest()
	before := sub.Count(channels.Query)
	if len(watches) == 0 {
		for _, one := range sub.InOrder(channels.Query) {
			sub.unsubscribe(one)
		}
	}
	for _, name := range watches {
		sub.unsubscribe(sub.of[channels.Query][string(name)])
	}
	return before - sub.Count(channels.Query)
}

// RevokeDataSubscriptions implements Subscriber.
func (s *subscriber) RevokeDataSubscriptions(reason string) {
	for _, sub := range s.InOrder(channels.Query) {
		w := resp.Writer{Proto: s.Proto}
		w.Push(3)
		w.BulkString(eventWords[Unwatch])
		w.Bulk(sub.Topic.Name)
		w.BulkString(reason)
		s.unsubscribe(sub)
		s.Push(w.Buf)
	}
	s.rest()
}

// MayHear says whether a session's user may use what it subscribes to. The gate must be closed.
func (b *Broker) MayHear(s *engine.Session, kind channels.Kind, name []byte) bool {
	if kind == channels.Query {
		return b.MayWatch(s.User, string(name))
	}
	return s.User.AllowsChannel(name, kind == channels.Pattern)
}
