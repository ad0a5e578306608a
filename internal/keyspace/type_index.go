package keyspace

import (
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/types"
)

// typeIndexes holds the indexes that object types keep of their values (see object.Index) in one stripe of one
// database. The stripe's lock protects it. Like the expiry indexes, these are updated wherever a key gets or loses a
// value. They are therefore never rebuilt, and cost the keys of other types nothing.
type typeIndexes map[entry.Type]object.Index

// isIndexed reports whether type t keeps an index of its values.
func isIndexed(t entry.Type) bool {
	typ := types.ObjectType(t)
	return typ != nil && typ.NewIndex != nil
}

// indexValue adds k to the secondary indexes that its new value, the collection in e, belongs in.
func (db *DB) indexValue(w *Worker, k Key, e entry.Entry) {
	db.scheduleNew(w, k, e)
	if isIndexed(e.Type()) {
		db.Reindex(k)
	}
}

// unindexValue is the inverse of indexValue. e is in block r, and its value may have been freed already.
func (db *DB) unindexValue(w *Worker, k Key, e entry.Entry, r arena.Ref) {
	db.unscheduleElements(w, k, e, r)
	if isIndexed(e.Type()) {
		db.changeIndex(k, e.Type(), func(ix object.Index) { ix.Remove(k.Name) })
	}
}

// Reindex must be called after a change to the indexed part of the value at k, whose type must keep an index.
func (db *DB) Reindex(k Key) {
	e, _ := db.find(k)
	db.changeIndex(k, e.Type(), func(ix object.Index) { ix.Update(k.Name, db.arena(k), e.Root()) })
}

// changeIndex calls change with the index of type t in k's stripe, which it creates if necessary, and accounts for the
// memory.
func (db *DB) changeIndex(k Key, t entry.Type, change func(ix object.Index)) {
	st := db.stripeOf(k)
	if db.indexes[st.index] == nil {
		db.indexes[st.index] = typeIndexes{}
	}
	ix := db.indexes[st.index][t]
	if ix == nil {
		ix = types.ObjectType(t).NewIndex()
		db.indexes[st.index][t] = ix
	}
	before := ix.Bytes()
	change(ix)
	st.indexBytes += int64(ix.Bytes() - before)
}

// dropIndexes discards the indexes of all types in a stripe.
func (db *DB) dropIndexes(st *Stripe) {
	for _, ix := range db.indexes[st.index] {
		st.indexBytes -= int64(ix.Bytes())
	}
	db.indexes[st.index] = nil
}

// ReadIndex locks a stripe and calls read with its index of type t, if it has one. The index may list expired keys. The
// worker must hold no stripe locks.
func (db *DB) ReadIndex(w *Worker, stripe int, t entry.Type, read func(ix object.Index)) {
	if db.counts[stripe].published.Load() == 0 && !w.closed {
		return
	}
	w.readStripe(stripe, func(int) {
		if ix := db.indexes[stripe][t]; ix != nil {
			read(ix)
		}
	})
}

// IndexOf returns the index of type t in k's stripe, or nil if there is none. k must be locked.
func (db *DB) IndexOf(k Key, t entry.Type) object.Index { return db.indexes[db.stripeOf(k).index][t] }
