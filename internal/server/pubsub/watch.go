package pubsub

import (
	"sync/atomic"

	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/channels"
)

// Event is the type of a live query (FT.WATCH) notification.
type Event byte

// Live query events.
const (
	Match   Event = iota // a document started to match
	Unmatch              // a document no longer matches
	Unwatch              // the subscription has ended; the message gives the reason
)

// eventWords maps each event to the first element of the message that subscribers receive.
var eventWords = [...]string{Match: "match", Unmatch: "unmatch", Unwatch: "unwatch"}

// PublishEvent publishes an event of the live query named watch. detail is the document's key, or the reason for an
// Unwatch event. l is the calling event loop or nil, as for Publish.
func (b *Broker) PublishEvent(l *engine.Loop, watch string, e Event, detail []byte) {
	b.Publish(l, channels.Query, []byte(watch), append([]byte{byte(e)}, detail...))
}

// deliverEvent sends an event to this loop's subscribers of t, which may be nil, and returns their number.
func (ts *topics) deliverEvent(t *topic, payload []byte) (receivers int) {
	if t == nil {
		return 0
	}
	receivers = len(t.members)
	ts.message = resp.AppendBulk(append(ts.message[:0], "*3\r\n"...), []byte(eventWords[payload[0]]))
	ts.fanOut(t, route{kind: channels.Query}, t.Name, payload[1:])
	if Event(payload[0]) == Unwatch {
		for len(t.members) != 0 {
			sub := t.members[len(t.members)-1]
			sub.subscriber.unsubscribe(sub)
			sub.subscriber.exitIfUnsubscribed()
		}
	}
	return receivers
}

// Watch subscribes a session to a live query, whose memory in bytes is kept up to date in size. It must be called on
// the session's event loop, while holding the gate.
func (b *Broker) Watch(s *engine.Session, watch string, size *atomic.Int64) {
	sub := b.AsSubscriber(s)
	s.Class = config.ClientPubsub
	if sub.byKind[channels.Query][watch] != nil {
		return
	}
	sub.subscribe(channels.Query, []byte(watch))
	t := sub.byKind[channels.Query][watch].Topic
	t.watchSize = size
	sub.watchMemory += sub.shareOf(t)
}

// shareOf returns the subscriber's share of the memory of a live query. Another cluster node is charged nothing,
// because it would connect again at once if it were evicted. It charges its own clients instead.
func (s *subscriber) shareOf(t *topic) int64 {
	if s.Auth.Peer {
		return 0
	}
	return t.watchSize.Load() / int64(s.broker.Pubsub.Subscribers(channels.Query, t.Name))
}

// WatchBytes implements Subscriber.
func (s *subscriber) WatchBytes() int64 { return s.watchMemory }

// Tick implements Subscriber. It updates WatchBytes, which changes with the documents and with the other subscribers.
func (s *subscriber) Tick() {
	s.watchMemory = 0
	for _, sub := range s.byKind[channels.Query] {
		s.watchMemory += s.shareOf(sub.Topic)
	}
}

// Unwatch unsubscribes from the named live queries, or from all if none is named, and returns the number canceled.
func (b *Broker) Unwatch(s *engine.Session, watches [][]byte) (n int) {
	sub := b.AsSubscriber(s)
	defer sub.exitIfUnsubscribed()
	before := sub.Count(channels.Query)
	if len(watches) == 0 {
		for _, entry := range sub.Subscriptions(channels.Query) {
			sub.unsubscribe(entry)
		}
	}
	for _, name := range watches {
		sub.unsubscribe(sub.byKind[channels.Query][string(name)])
	}
	sub.Tick()
	return before - sub.Count(channels.Query)
}

// RevokeDataSubscriptions implements Subscriber. It cancels the session's live query subscriptions, and sends an
// unwatch message with the given reason for each.
func (s *subscriber) RevokeDataSubscriptions(reason string) {
	for _, sub := range s.Subscriptions(channels.Query) {
		w := resp.Writer{Proto: s.Proto}
		w.Push(3)
		w.BulkString(eventWords[Unwatch])
		w.Bulk(sub.Topic.Name)
		w.BulkString(reason)
		s.unsubscribe(sub)
		s.Push(w.Buf)
	}
	s.exitIfUnsubscribed()
}

// MaySubscribe reports whether the ACL allows the session this subscription. The gate must be held exclusively.
func (b *Broker) MaySubscribe(s *engine.Session, kind channels.Kind, name []byte) bool {
	if kind == channels.Query {
		return b.MayWatch(s.User, string(name))
	}
	return s.User.AllowsChannel(name, kind == channels.Pattern)
}
