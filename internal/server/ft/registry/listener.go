package registry

import (
	"math"

	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
)

// Search is the keyspace.Listener that keeps the indexes up to date, while there are any. Only database 0 is indexed.

// updateListening has the keyspace report changes exactly while there are indexes or dictionaries; the gate must be
// closed.
func (r *Registry) updateListening() { r.Space.Listen(r, len(r.indexes)+len(r.dictionaries) != 0) }

// Changed implements keyspace.Listener. While data is loaded nothing is indexed: that is done when all is there.
func (r *Registry) Changed(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key, _ bool) {
	if db.Index != 0 || r.Conditions.Any(engine.IsLoading) {
		return
	}
	for node, rest := &r.prefixes, k.Name; node != nil; node, rest = node.next(rest) {
		for _, ix := range node.indexes {
			r.updateIndex(ix, w, db, k)
		}
	}
}

// updateIndex updates an index that has a prefix of the key.
func (r *Registry) updateIndex(ix *Index, w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) {
	r.active.add(ix)
	for _, g := range ix.generations {
		if g.Covers(k.Name) {
			ix.update(g, w, db, k)
		}
	}
	for _, g := range ix.retired {
		if g.Covers(k.Name) {
			ix.update(g, w, db, k)
		}
	}
	if o := ix.Observer(); o != nil { // after the index knows the change; see watch
		o.DocumentChanged(w, db, k)
	}
}

// RemoveExpiredDocuments has an index forget some of the keys and fields that have expired, in most cases all. The
// keyspace may keep them for a while. Inside the gate.
func (r *Registry) RemoveExpiredDocuments(ix *Index, w *keyspace.Worker) {
	for _, g := range ix.generations {
		g.removeExpired(w, r.Space.DB(0))
	}
}

// removeExpired is one step of forgetting what has expired. Inside the gate.
func (g *Generation) removeExpired(w *keyspace.Worker, db *keyspace.DB) {
	for _, name := range g.Core.Expire(w.ElementExpiryTime()) {
		k := w.Space().Key(name)
		w.Lock(db, []keyspace.Key{k})
		_ = g.update(w, db, k) // what is wrong with the other fields was counted when they were written
		w.Unlock()
	}
}

// RemoveAllExpired has an edition forget all that has expired by now. Beside the event loops the gate is left between
// steps.
func (g *Generation) RemoveAllExpired(v *document.Viewer) {
	began := int64(math.MaxInt64)
	for more := g.Core.HasExpired(v.Space().Now().UnixMilli()); more; {
		v.WithGate(func() {
			// The time does not advance, or there would be no end while keys expire all the time.
			began = min(began, v.ElementExpiryTime())
			more = !g.dropped && g.Core.HasExpired(began)
			if more {
				g.removeExpired(v.Worker, v.DB())
			}
		})
	}
}

// Flushed implements keyspace.Listener: FLUSHALL, and FLUSHDB of database 0, remove indexes and dictionaries as well.
func (r *Registry) Flushed(_ *keyspace.Worker, dbs []*keyspace.DB) {
	for _, db := range dbs {
		if db.Index == 0 {
			if r.Conditions.Any(engine.IsLoading) { // the vote of a FLUSHALL in the append-only file is long over
				r.ForgetDefinitions()
				return
			}
			r.catalog.Flush(r.Space.Now())
			r.clear()
			return
		}
	}
}

// clear removes all indexes and dictionaries; the gate must be closed.
func (r *Registry) clear() {
	clear(r.touched)
	clear(r.dictionaries)
	r.dictionaryBytes, r.prefixes = 0, prefixTree{}
	for _, ix := range r.indexes {
		ix.endObserver("The index was dropped")
		r.memory.Add(-ix.measuredBytes.Swap(0))
		ix.drop()
	}
	r.indexes = nil
	clear(r.byName)
	r.MeasureMemory() // the next write may need the memory, before the cron has looked
	r.Owner.IndexesDropped()
	r.updateListening()
}

// Swapped implements keyspace.Listener.
func (r *Registry) Swapped(_ *keyspace.Worker, a, b *keyspace.DB) {
	if a.Index == 0 || b.Index == 0 {
		r.Rebuild()
	}
}

// Loaded implements keyspace.Listener.
func (r *Registry) Loaded(*keyspace.Worker) {
	if !r.Conditions.Any(engine.IsLoading) {
		r.Rebuild()
	}
}
