package pubsub

import (
	"bytes"
	"slices"

	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/channels"
)

// hookEvents makes the keyspace report events exactly while notify-keyspace-events asks for any; with the gate closed.
func (b *Broker) hookEvents() {
	const where = config.NotifyKeyspace | config.NotifyKeyevent
	const elements = config.NotifySubkeyspace | config.NotifySubkeyevent | config.NotifySubkeyspaceItem |
		config.NotifySubkeyspaceEvent
	b.Space.Hooks.Notify, b.Space.Hooks.NotifyElements = nil, nil
	flags := b.Cfg.NotifyKeyspaceEvents
	if flags&^(where|elements) == 0 {
		return
	}
	if flags&where != 0 {
		b.Space.Hooks.Notify = b.notifyEvent
	}
	if flags&elements != 0 {
		b.Space.Hooks.NotifyElements = b.notifyElements
	}
}

// notifyEvent publishes an event of a key, under the lock of its shard: so each subscriber sees the events of one key
// in the order of its changes, even if different loops made them.
func (b *Broker) notifyEvent(w *keyspace.Worker, class config.NotifyFlags, event string, db int, key []byte) {
	flags := b.Cfg.NotifyKeyspaceEvents
	if flags&class == 0 {
		return
	}
	l := b.LoopOf(w)
	var room [128]byte
	if flags&config.NotifyKeyspace != 0 {
		name := append(num.AppendInt(append(room[:0], "__keyspace@"...), int64(db)), "__:"...)
		var text [32]byte
		b.Publish(l, channels.Channel, append(name, key...), append(text[:0], event...))
	}
	if flags&config.NotifyKeyevent != 0 {
		name := append(num.AppendInt(append(room[:0], "__keyevent@"...), int64(db)), "__:"...)
		b.Publish(l, channels.Channel, append(name, event...), key)
	}
}

// notifyElements publishes an event of some elements of a key's value, as notifyEvent does. Where a channel or a
// message could be read in two ways, because of a separator in a name, there is none.
func (b *Broker) notifyElements(
	w *keyspace.Worker, class config.NotifyFlags, event string, db int, key []byte, names [][]byte,
) {
	flags := b.Cfg.NotifyKeyspaceEvents
	if flags&class == 0 {
		return
	}
	publish := func(kind string, of, message []byte) {
		channel := append(num.AppendInt([]byte("__"+kind+"@"), int64(db)), "__:"...)
		b.Publish(b.LoopOf(w), channels.Channel, append(channel, of...), message)
	}
	var list []byte
	for i, name := range names {
		if i > 0 {
			list = append(list, ',')
		}
		list = appendName(list, name)
	}
	what := []byte(event)
	if flags&config.NotifySubkeyspace != 0 {
		publish("subkeyspace", key, slices.Concat(what, []byte("|"), list))
	}
	if flags&config.NotifySubkeyevent != 0 {
		publish("subkeyevent", what, slices.Concat(appendName(nil, key), []byte("|"), list))
	}
	if flags&config.NotifySubkeyspaceItem != 0 && !bytes.ContainsRune(key, '\n') {
		for _, name := range names {
			publish("subkeyspaceitem", slices.Concat(key, []byte("\n"), name), what)
		}
	}
	if flags&config.NotifySubkeyspaceEvent != 0 {
		publish("subkeyspaceevent", slices.Concat(what, []byte("|"), key), list)
	}
}

// appendName appends a name with its length in front.
func appendName(dst, name []byte) []byte {
	return append(append(num.AppendInt(dst, int64(len(name))), ':'), name...)
}
