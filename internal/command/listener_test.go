package command

import (
	"fmt"

	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// changedKeys is a listener that notes the keys that have changed, with their databases.
type changedKeys struct{ names []string }

func nameOf(db *keyspace.DB, k keyspace.Key) string { return fmt.Sprintf("%d:%s", db.Index, k.Name) }

func (l *changedKeys) Changed(_ *keyspace.Worker, db *keyspace.DB, k keyspace.Key, _ bool) {
	l.names = append(l.names, nameOf(db, k))
}

func (l *changedKeys) Flushed(*keyspace.Worker, []*keyspace.DB)             {}
func (l *changedKeys) Swapped(*keyspace.Worker, *keyspace.DB, *keyspace.DB) {}
func (l *changedKeys) Loaded(*keyspace.Worker)                              {}

// mostWitnessed is the size in bytes up to which the runner looks whether a value has changed.
const mostWitnessed = 4 << 10

// witness runs a handler and fails the test if a key of the command has changed without the listeners of the keyspace
// being told: what follows from the data, such as an index, would be wrong from then on.
func (r *runner) witness(handler Handler) {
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
		return // as in Redis, an overflow that fails may leave zeros behind the string, and nobody is told
	}
	for name := range before {
		if was, is := before[name], after[name]; was != is && was.encoding == is.encoding {
			r.t.Errorf("%q changes %s, and no listener hears of it", r.c.Args, name)
		}
		delete(after, name)
	}
	for name := range after {
		r.t.Errorf("%q makes %s, and no listener hears of it", r.c.Args, name)
	}
}

// witnessed is what a key has. Another encoding, such as SORT gives a sorted set, is no change.
type witnessed struct {
	encoding entry.Encoding
	expiry   int64
	payload  string
}

// values are the values and expiries of the command's keys in all databases. Streams are left out: what their groups
// have read changes without anyone being told, as in Redis.
func (r *runner) values() map[string]witnessed {
	all, s := map[string]witnessed{}, r.c.W.Space()
	for i := range s.Databases() {
		db := s.DB(i)
		for _, k := range r.c.Keys {
			e := db.Peek(k)
			if e.IsNil() || e.Type() == entry.Stream || types.MemoryUsage(db.Arena(k), e, 1) > mostWitnessed {
				continue
			}
			ms, _ := e.Expiry()
			all[nameOf(db, k)] = witnessed{e.Encoding(), ms, string(r.c.Payload(k, e))}
		}
	}
	return all
}
