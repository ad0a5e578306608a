package keyspace

import (
	"unsafe"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/storage/table"
	"vermilion/internal/types"
)

const (
	// CanPrefetch reports whether Prefetch and PrefetchBucket may be used in this build.
	CanPrefetch = arena.CanPeek
	// MaxPrefetch is the maximum number of keys for one call of Prefetch.
	MaxPrefetch = table.MaxPrefetch
)

// Prefetch loads the buckets of the keys, and then their entries, into the CPU cache. It handles all keys together, so
// that their cache misses overlap. The caller must be inside the gate, but needs no stripe locks.
func (db *DB) Prefetch(keys []Key) {
	var buf [MaxPrefetch]unsafe.Pointer
	lines := buf[:len(keys)]
	if db.s.cluster {
		db.prefetchTables(keys, lines)
	}
	for i, k := range keys {
		// prefetch the stripe's mutex, which may be in another core's cache
		prefetch.ForWrite(unsafe.Pointer(db.stripeOf(k)))
		lines[i] = db.partition(k).keys.BucketLine(db.arena(k), k.Hash)
	}
	prefetch.Lines(lines)
	var chained [MaxPrefetch]int // keys that are not in their bucket but may be in its overflow bucket
	n, overflow := 0, false
	for i, k := range keys {
		lines[i], overflow = table.NextLine(db.arena(k), lines[i], k.Hash)
		if overflow {
			chained[n] = i
			n++
		}
	}
	prefetch.Lines(lines)
	prefetchEnds(lines)
	for to, from := range chained[:n] {
		k := keys[from]
		lines[to], _ = table.NextLine(db.arena(k), lines[from], k.Hash)
	}
	prefetch.Lines(lines[:n])
}

// prefetchTables loads the headers and the directories of the keys' tables, using lines as scratch space. With a table
// for each slot, they are too many to stay in the cache.
func (db *DB) prefetchTables(keys []Key, lines []unsafe.Pointer) {
	for i, k := range keys {
		lines[i] = unsafe.Pointer(db.partition(k))
	}
	prefetch.Lines(lines)
	for i, k := range keys {
		lines[i] = db.partition(k).keys.DirectoryLine(db.arena(k))
	}
	prefetch.Lines(lines)
}

// prefetchEnds prefetches the second cache line of entries that probably straddle two lines.
func prefetchEnds(entries []unsafe.Pointer) {
	const line, typicalEntry = 64, 48 // size of a cache line and of a typical entry, in bytes
	var buf [MaxPrefetch]unsafe.Pointer
	ends := buf[:0]
	for _, e := range entries {
		if uintptr(e)%line > line-typicalEntry {
			ends = append(ends, unsafe.Add(e, typicalEntry))
		}
	}
	prefetch.Lines(ends)
}

// PrefetchValues loads parts of the keys' values into the CPU cache; see object.Type.Prefetch. It handles only the
// values of one type, the first that supports it. It must follow Prefetch for the same keys, and has the same
// requirements.
func (db *DB) PrefetchValues(w *Worker, keys []Key) {
	var chosen *object.Type
	values := w.locations[:0]
	for _, k := range keys {
		a := db.arena(k)
		line, overflow := table.NextLine(a, db.partition(k).keys.BucketLine(a, k.Hash), k.Hash)
		if overflow {
			line, _ = table.NextLine(a, line, k.Hash)
		}
		t, root := entry.PeekRoot(line, len(k.Name))
		typ := types.ObjectType(t)
		if root != 0 && typ != nil && typ.Prefetch != nil && (chosen == nil || typ == chosen) {
			chosen = typ
			values = append(values, object.Location{Arena: a, Root: root})
		}
	}
	if chosen != nil {
		chosen.Prefetch(values)
	}
	clear(values) // so that they do not keep replaced arenas alive
	w.locations = values
}

// PrefetchBucket loads k's bucket into the CPU cache.
func (db *DB) PrefetchBucket(k Key) {
	prefetch.Line(db.partition(k).keys.BucketLine(db.arena(k), k.Hash))
}
