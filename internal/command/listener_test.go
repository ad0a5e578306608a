package command

import (
	"fmt"

	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// changedKeys is a keyspace listener that records the changed keys and their databases.
type changedKeys struct{ names []string }

func nameOf(db *keyspace.DB, k keyspace.Key) string { return fmt.Sprintf("%d:%s", db.Index, k.Name) }

func (l *changedKeys) Changed(_ *keyspace.Worker, db *keyspace.DB, k keyspace.Key, _ bool) {
	l.names = append(l.names, nameOf(db, k))
}

func (l *changedKeys) Flushed(*keyspace.Worker, []*keyspace.DB)             {}
func (l *changedKeys) Swapped(*keyspace.Worker, *keyspace.DB, *keyspace.DB) {}
func (l *changedKeys) Loaded(*keyspace.Worker)                              {}

// maxCheckedSize is the size in bytes up to which the runner checks whether a value has changed.
const maxCheckedSize = 4 << 10

// runAndCheckListeners runs a handler and fails the test if the handler modifies a key without notifying the keyspace
// listeners. Derived data, such as an index, would otherwise become stale.
func (r *runner) runAndCheckListeners(handler Handler) {
	s := r.c.W.Space()
	before, dirty := r.values(), r.c.W.Dirty
	r.changed.names, s.Listeners = r.changed.names[:0], []keyspace.Listener{&r.changed}
	handler(&r.c)
	s.Listeners = nil
	after := r.values()
	for _, name := range r.changed.names {
		delete(before, name)
		delete(after, name)
	}
	if r.c.W.Dirty == dirty && r.c.Row.Name == "bitfield" {
		return // as in Redis, a failed overflow may extend the string with zeros without a notification
	}
	for name := range before {
		if was, is := before[name], after[name]; was != is && was.encoding == is.encoding {
			r.t.Errorf("%q modified %s without notifying listeners", r.c.Args, name)
		}
		delete(after, name)
	}
	for name := range after {
		r.t.Errorf("%q created %s without notifying listeners", r.c.Args, name)
	}
}

// keyState is the content of a key. A change of encoding, such as SORT causes in a sorted set, does not count.
type keyState struct {
	encoding entry.Encoding
	expiry   int64
	payload  string
}

// values returns the values and expiries of the command's keys in all databases. It omits streams, because consumer
// groups change without a notification, as in Redis.
func (r *runner) values() map[string]keyState {
	all, s := map[string]keyState{}, r.c.W.Space()
	for i := range s.Databases() {
		db := s.DB(i)
		for _, k := range r.c.Keys {
			e := db.Peek(k)
			if e.IsNil() || e.Type() == entry.Stream || types.MemoryUsage(db.Arena(k), e, 1) > maxCheckedSize {
				continue
			}
			ms, _ := e.Expiry()
			all[nameOf(db, k)] = keyState{e.Encoding(), ms, string(r.c.Payload(k, e))}
		}
	}
	return all
}
