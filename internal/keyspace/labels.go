package keyspace

import (
	"vermilion/internal/base/budget"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/labelindex"
	"vermilion/internal/types"
)

// Each database has one index of time series labels per shard, which the shard's lock protects. Like the expiry
// indexes, they are updated wherever a key gets or loses a value. They are therefore never rebuilt, and cost the keys
// of other types nothing.

// indexValue adds k to the secondary indexes that its new value, the collection in e, belongs in.
func (db *DB) indexValue(w *Worker, k Key, e entry.Entry) {
	db.scheduleNew(w, k, e)
	if e.Type() == entry.TimeSeries {
		db.IndexLabels(k)
	}
}

// unindexValue is the inverse of indexValue. e is in block r, and its value may have been freed already.
func (db *DB) unindexValue(w *Worker, k Key, e entry.Entry, r arena.Ref) {
	db.unscheduleElements(w, k, e, r)
	if e.Type() == entry.TimeSeries {
		db.changeLabels(db.shardOf(k), func(ix *labelindex.Index) { ix.Remove(k.Name) })
	}
}

// IndexLabels must be called after the labels of the time series at k have changed.
func (db *DB) IndexLabels(k Key) {
	e, _ := db.find(k)
	labels := types.TimeSeries(db.arena(k), e).Labels()
	db.changeLabels(db.shardOf(k), func(ix *labelindex.Index) { ix.Put(k.Name, labels.All()) })
}

// changeLabels calls change with the label index of a shard, and accounts for the memory.
func (db *DB) changeLabels(sh *Shard, change func(ix *labelindex.Index)) {
	ix := &db.labels[sh.index]
	before := ix.Bytes()
	change(ix)
	sh.labelBytes += int64(ix.Bytes() - before)
}

// SearchLabels locks a shard and calls visit with the name of each of its time series that satisfies the filter. A key
// may have expired, or be visited more than once. The work is charged to b. The worker must hold no shard locks.
func (db *DB) SearchLabels(w *Worker, shard int, f labelindex.Filter, b *budget.Budget, visit func(name string)) {
	if db.counts[shard].published.Load() == 0 && !w.closed {
		return
	}
	w.readShard(shard, func(int) { db.labels[shard].Search(f, b, visit) })
}

// HasLabels reports whether k is a time series that satisfies the filter. k must be locked.
func (db *DB) HasLabels(k Key, f labelindex.Filter) bool {
	return db.labels[db.shardOf(k).index].Matches(k.Name, f)
}
