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
	callerLoop := -1
	if l != nil {
		if l.Worker.FromMaster && b.engine.Conditions.Any(engine.DataUnconfirmed) { // a Raft node replays old messages
			return 0
		}
		callerLoop = l.Index
		l.DrainMailbox() // first deliver the messages that other loops have posted to this one, to preserve the order
		receivers = int64(b.topicsOf(l).deliver(kind, channel, payload))
	}
	if len(b.engine.Loops) == 1 && l != nil {
		return receivers
	}
	set, others := b.Pubsub.Others(callerLoop, kind, channel)
	if others != 0 {
		set.Each(func(i int) {
			b.engine.Loops[i].Mail(engine.Message{Deliver: deliverMessage[kind], Arg: b.topics[i]}, channel, payload)
		})
	}
	return receivers + int64(others)
}

// deliverMessage holds, for each kind of channel, the callback that delivers a message received through an event loop's
// mailbox.
var deliverMessage = [channels.Kinds]func(l *engine.Loop, arg any, channel, payload []byte){
	channels.Channel: func(_ *engine.Loop, arg any, channel, payload []byte) {
		arg.(*topics).deliver(channels.Channel, channel, payload)
	},
	channels.ShardChannel: func(_ *engine.Loop, arg any, channel, payload []byte) {
		arg.(*topics).deliver(channels.ShardChannel, channel, payload)
	},
	channels.Query: func(_ *engine.Loop, arg any, watch, payload []byte) {
		arg.(*topics).deliver(channels.Query, watch, payload)
	},
}

// deliver sends a message to this loop's subscribers and returns their number.
func (ts *topics) deliver(kind channels.Kind, channel, payload []byte) (receivers int) {
	if kind == channels.Query {
		return ts.deliverEvent(ts.byName[kind][string(channel)], payload)
	}
	if t := ts.byName[kind][string(channel)]; t != nil {
		word := "*3\r\n$7\r\nmessage\r\n"
		if kind == channels.ShardChannel {
			word = "*3\r\n$8\r\nsmessage\r\n"
		}
		ts.message = append(ts.message[:0], word...)
		ts.fanOut(t, channel, payload)
		receivers = len(t.members)
	}
	if kind != channels.Channel {
		return receivers
	}
	ts.patterns.Match(channel, func(t *topic) {
		ts.message = append(ts.message[:0], "*4\r\n$8\r\npmessage\r\n"...)
		ts.message = resp.AppendBulk(ts.message, t.Name)
		ts.fanOut(t, channel, payload)
		receivers += len(t.members)
	})
	return receivers
}

// fanOut appends the channel and payload to the RESP2 prefix in ts.message and sends the result to the topic's
// subscribers. The RESP3 form differs only in its first byte.
func (ts *topics) fanOut(t *topic, channel, payload []byte) {
	ts.message = resp.AppendBulk(resp.AppendBulk(ts.message, channel), payload)
	var key eventKey
	if t.kind != channels.ShardChannel {
		key = keyOfEvent(channel, payload)
	}
	for _, sub := range t.members {
		s := sub.subscriber
		if key.isHiddenFrom(s.User) {
			continue
		}
		if s.Via() == engine.SentinelPort && !channels.IsGroupEvent(channel) { // the message may not have committed
			continue
		}
		ts.message[0] = '*'
		if s.Proto == 3 {
			ts.message[0] = '>'
		}
		s.Push(ts.message)
	}
	if t.kind == channels.ShardChannel {
		ts.ChargeShardMessage(channel, len(t.members)*len(ts.message))
	}
	if cap(ts.message) > engine.MaxRetainedBuffer {
		ts.message = nil
	}
}
