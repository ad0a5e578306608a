package keyspace

import (
	"unsafe"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/table"
)

const (
	// CanPrefetch says whether Prefetch and PrefetchBucket may be used in this build.
	CanPrefetch = arena.CanPeek
	// MaxPrefetch is how many keys Prefetch takes at most.
	MaxPrefetch = table.MaxPrefetch
)

// Prefetch brings what commands will look at into the processor's cache: first the buckets of all keys, then their
// entries, so that the waits for memory overlap. The worker must be inside the gate; it needs no lock.
func (db *DB) Prefetch(keys []Key) {
	var buf [MaxPrefetch]unsafe.Pointer
	lines := buf[:len(keys)]
	for i, k := range keys {
		prefetch.ForWrite(unsafe.Pointer(db.shardOf(k))) // its lock may have been another core's last
		lines[i] = db.partition(k).keys.BucketLine(db.arena(k), k.Hash)
	}
	prefetch.Lines(lines)
	var chained [MaxPrefetch]int // keys that are not in their bucket, but may be in its overflow bucket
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

// prefetchEnds brings the ends of entries into the cache. Most entries are shorter than a line, but many lie in two.
func prefetchEnds(entries []unsafe.Pointer) {
	const line, usual = 64, 48 // bytes of a line, and up to the end of a usual entry
	var buf [MaxPrefetch]unsafe.Pointer
	ends := buf[:0]
	for _, e := range entries {
		if uintptr(e)%line > line-usual {
			ends = append(ends, unsafe.Add(e, usual))
		}
	}
	prefetch.Lines(ends)
}

// PrefetchBucket brings the place of k in its table into the cache.
func (db *DB) PrefetchBucket(k Key) {
	prefetch.Line(db.partition(k).keys.BucketLine(db.arena(k), k.Hash))
}
