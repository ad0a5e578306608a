package pubsub

import (
	"bytes"
	"slices"

	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/channels"
)

// hookEvents installs or removes the keyspace's notification hooks according to notify-keyspace-events. The gate must
// be held exclusively.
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

// notifyEvent publishes a keyspace notification. It runs under the key's shard lock, so subscribers see the events of a
// key in the order of its changes, even if different event loops made them.
func (b *Broker) notifyEvent(w *keyspace.Worker, class config.NotifyFlags, event string, db int, key []byte) {
	flags := b.Cfg.NotifyKeyspaceEvents
	if flags&class == 0 {
		return
	}
	l := b.LoopOf(w)
	var buf [128]byte
	if flags&config.NotifyKeyspace != 0 {
		name := append(num.AppendInt(append(buf[:0], "__keyspace@"...), int64(db)), "__:"...)
		var text [32]byte
		b.Publish(l, channels.Channel, append(name, key...), append(text[:0], event...))
	}
	if flags&config.NotifyKeyevent != 0 {
		name := append(num.AppendInt(append(buf[:0], "__keyevent@"...), int64(db)), "__:"...)
		b.Publish(l, channels.Channel, append(name, event...), key)
	}
}

// notifyElements is like notifyEvent, but publishes subkey notifications. It skips a notification that would be
// ambiguous because a name contains the separator.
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

// appendName appends name in the form "length:name".
func appendName(dst, name []byte) []byte {
	return append(append(num.AppendInt(dst, int64(len(name))), ':'), name...)
}
