package ft

import (
	"math"

	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
)

// Search is the keyspace.Listener that keeps the indexes up to date, while there are any. Only database 0 is indexed.

// listen has the keyspace report changes exactly while there are indexes or dictionaries; the gate must be closed.
func (s *Search) listen() { s.Space.Listen(s, len(s.indexes)+len(s.dictionaries) != 0) }

// Changed implements keyspace.Listener. While data is loaded nothing is indexed: that is done when all is there.
func (s *Search) Changed(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key, _ bool) {
	if db.Index != 0 || s.Conditions.Any(engine.IsLoading) {
		return
	}
	for node, rest := &s.prefixes, k.Name; node != nil; node, rest = node.next(rest) {
		for _, ix := range node.indexes {
			s.changed(ix, w, db, k)
		}
	}
}

// changed updates an index that has a prefix of the key.
func (s *Search) changed(ix *index, w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) {
	s.active.add(ix)
	for _, e := range ix.editions {
		if e.covers(k.Name) {
			ix.update(e, w, db, k)
		}
	}
	for _, e := range ix.former {
		if e.covers(k.Name) {
			ix.update(e, w, db, k)
		}
	}
	if ix.watches.Load() != nil { // after the index knows the change; see watch
		s.tell(ix, w, db, k)
	}
}

// expire has an index forget some of the keys and fields that have expired, in most cases all. The keyspace may keep
// them for a while. Inside the gate.
func (s *Search) expire(ix *index, w *keyspace.Worker) {
	for _, e := range ix.editions {
		e.expire(w, s.Space.DB(0))
	}
}

// expire is one step of forgetting what has expired. Inside the gate.
func (e *edition) expire(w *keyspace.Worker, db *keyspace.DB) {
	for _, name := range e.core.Expire(w.ElementsAt()) {
		k := w.Space().Key(name)
		w.Lock(db, []keyspace.Key{k})
		_ = e.update(w, db, k) // what is wrong with the other fields was counted when they were written
		w.Unlock()
	}
}

// expireAll has an edition forget all that has expired by now. Beside the event loops the gate is left between steps.
func (e *edition) expireAll(v *visitor) {
	began := int64(math.MaxInt64)
	for more := e.core.HasExpired(v.Space().Now().UnixMilli()); more; {
		v.inside(func() {
			// The time does not advance, or there would be no end while keys expire all the time.
			began = min(began, v.ElementsAt())
			more = !e.gone && e.core.HasExpired(began)
			if more {
				e.expire(v.Worker, v.db)
			}
		})
	}
}

// Emptied implements keyspace.Listener: FLUSHALL, and FLUSHDB of database 0, remove indexes and dictionaries as well.
func (s *Search) Emptied(_ *keyspace.Worker, dbs []*keyspace.DB) {
	for _, db := range dbs {
		if db.Index == 0 {
			if s.Conditions.Any(engine.IsLoading) { // the vote of a FLUSHALL in the append-only file is long over
				s.ForgetDefinitions()
				return
			}
			s.catalog.Flush(s.Space.Now())
			s.clear()
			return
		}
	}
}

// clear removes all indexes and dictionaries; the gate must be closed.
func (s *Search) clear() {
	clear(s.touched)
	clear(s.dictionaries)
	s.dictionaryBytes, s.prefixes = 0, prefixTree{}
	for _, ix := range s.indexes {
		s.endWatches(ix, "The index was dropped")
		s.memory.Add(-ix.measured.Swap(0))
		ix.drop()
	}
	s.indexes = nil
	clear(s.byName)
	s.measure() // the next write may need the memory, before the cron has looked
	s.cursors.endAll(func(*cursor) bool { return true })
	s.listen()
}

// Swapped implements keyspace.Listener.
func (s *Search) Swapped(_ *keyspace.Worker, a, b *keyspace.DB) {
	if a.Index == 0 || b.Index == 0 {
		s.Refill()
	}
}

// Loaded implements keyspace.Listener.
func (s *Search) Loaded(*keyspace.Worker) {
	if !s.Conditions.Any(engine.IsLoading) {
		s.Refill()
	}
}
