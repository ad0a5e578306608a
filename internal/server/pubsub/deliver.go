package pubsub

import (
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/channels"
)

// Publish sends a message to all subscribers of a channel and returns their number. l is the calling event loop, which
// must hold the gate; it is nil if the caller is not an event loop. Publish never blocks, so it may be called under
// stripe locks.
func (b *Broker) Publish(l *engine.Loop, kind channels.Kind, channel, payload []byte) (receivers int64) {
	return b.publish(l, route{kind: kind}, channel, payload)
}

// A route says which subscribers get a message.
type route struct {
	kind channels.Kind
	// isLogged is set for a message that enters the log. It then reaches the relayed sessions from there, with its
	// position, and the others at once, with the position 0.
	isLogged bool
	position int64
}

func (r route) reaches(s *engine.Session) bool {
	if r.position != 0 {
		return s.IsRelayed() && s.LacksMessage(r.position)
	}
	return !r.isLogged || !s.IsRelayed()
}

func (b *Broker) publish(l *engine.Loop, to route, channel, payload []byte) (receivers int64) {
	callerLoop := -1
	if l != nil {
		if l.Worker.FromMaster && b.engine.Conditions.Any(engine.DataUnconfirmed) { // a Raft node replays old messages
			return 0
		}
		callerLoop = l.Index
		l.DrainMailbox() // first deliver the messages that other loops have posted to this one, to preserve the order
		receivers = int64(b.topicsOf(l).deliver(to, channel, payload))
	}
	if len(b.engine.Loops) == 1 && l != nil {
		return receivers
	}
	return receivers + int64(b.mail(callerLoop, to, channel, payload))
}

// mail sends a message to the loops with subscribers, except for callerLoop, and returns the number of those.
func (b *Broker) mail(callerLoop int, to route, channel, payload []byte) (receivers int) {
	set, receivers := b.Pubsub.Others(callerLoop, to.kind, channel)
	if receivers == 0 {
		return 0
	}
	m := engine.Message{Deliver: b.deliverMail, Arg: &b.routes[to.kind][0]}
	if to.position != 0 {
		m.Arg = new(to)
	} else if to.isLogged {
		m.Arg = &b.routes[to.kind][1]
	}
	set.Each(func(i int) { b.engine.Loops[i].Mail(m, channel, payload) })
	return receivers
}

// deliver sends a message to this loop's subscribers and returns their number.
func (ts *topics) deliver(to route, channel, payload []byte) (receivers int) {
	kind := to.kind
	if kind == channels.Query {
		return ts.deliverEvent(ts.byName[kind][string(channel)], payload)
	}
	if t := ts.byName[kind][string(channel)]; t != nil {
		word := "*3\r\n$7\r\nmessage\r\n"
		if kind == channels.ShardChannel {
			word = "*3\r\n$8\r\nsmessage\r\n"
		}
		ts.message = append(ts.message[:0], word...)
		ts.fanOut(t, to, channel, payload)
		receivers = len(t.members)
	}
	if kind != channels.Channel {
		return receivers
	}
	ts.patterns.Match(channel, func(t *topic) {
		ts.message = append(ts.message[:0], "*4\r\n$8\r\npmessage\r\n"...)
		ts.message = resp.AppendBulk(ts.message, t.Name)
		ts.fanOut(t, to, channel, payload)
		receivers += len(t.members)
	})
	return receivers
}

// fanOut appends the channel and payload to the RESP2 prefix in ts.message and sends the result to the topic's
// subscribers. The RESP3 form differs only in its first byte.
func (ts *topics) fanOut(t *topic, to route, channel, payload []byte) {
	ts.message = resp.AppendBulk(resp.AppendBulk(ts.message, channel), payload)
	var key eventKey
	if t.kind != channels.ShardChannel {
		key = keyOfEvent(channel, payload)
	}
	for _, sub := range t.members {
		s := sub.subscriber
		if !to.reaches(s.Session) || key.isHiddenFrom(s.User) {
			continue
		}
		if s.Via() == engine.SentinelPort && !channels.IsGroupEvent(channel) { // the message may not have committed
			continue
		}
		ts.message[0] = '*'
		if s.Proto == 3 {
			ts.message[0] = '>'
		}
		if to.position == 0 {
			s.Push(ts.message)
			continue
		}
		s.PushMessage(ts.message)
		ts.reached = append(ts.reached, s.Session)
	}
	if t.kind == channels.ShardChannel {
		ts.ChargeShardMessage(channel, len(t.members)*len(ts.message))
	}
	if cap(ts.message) > engine.MaxRetainedBuffer {
		ts.message = nil
	}
}
