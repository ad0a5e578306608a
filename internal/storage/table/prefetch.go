package table

import (
	"math/bits"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/storage/arena"
)

// MaxPrefetch is the maximum number of hashes that Prefetch accepts.
const MaxPrefetch = 32

// Prefetch prefetches the memory that lookups of the given hashes will read: first all buckets, then the entries, so
// that the cache misses overlap. It needs no lock. It may be called only if arena.CanPeek is true.
func (t *Table) Prefetch(a *arena.Arena, hashes []uint64) {
	var buf [MaxPrefetch]unsafe.Pointer
	lines := buf[:len(hashes)]
	for i, h := range hashes {
		lines[i] = t.BucketLine(a, h)
	}
	prefetch.Lines(lines)
	for i, h := range hashes {
		lines[i], _ = NextLine(a, lines[i], h)
	}
	prefetch.Lines(lines)
}

// PrefetchEntries prefetches the start of each entry, so that the cache misses of reading them overlap.
func PrefetchEntries(a *arena.Arena, refs []arena.Ref) {
	if !arena.CanPeek {
		return
	}
	var lines [MaxPrefetch]unsafe.Pointer
	for len(refs) != 0 { // slices.Chunk would move the callers' iterators to the heap
		n := min(len(refs), MaxPrefetch)
		for i, r := range refs[:n] {
			lines[i] = a.Peek(r, 0)
		}
		prefetch.Lines(lines[:n])
		refs = refs[n:]
	}
}

// walkAhead is the distance at which a walk prefetches buckets. A bucket and the one split from it count as one step.
const walkAhead = 4

// prefetchAhead prefetches the buckets that a walk reaches walkAhead steps after bucket i. The CPU cannot predict their
// bit-reversed order.
func (t *Table) prefetchAhead(a *arena.Arena, i uint32) {
	width := bits.Len32(t.size) - 1
	level := uint32(1) << width
	if !arena.CanPeek || level <= walkAhead || i >= level { // for i >= level, the bucket before has done it
		return
	}
	for j := bits.Reverse32(bits.Reverse32(i) + walkAhead<<(32-width)); j < t.size; j += level {
		prefetch.Line(unsafe.Pointer(t.bucket(a, j)))
	}
}

// BucketLine returns the address of a hash's primary bucket for prefetching, or nil. It needs no lock, because a stale
// read only causes a useless prefetch. It may be called only if arena.CanPeek is true.
func (t *Table) BucketLine(a *arena.Arena, h uint64) unsafe.Pointer {
	size := atomic.LoadUint32(&t.size)
	if size == 0 {
		return nil
	}
	snapshot := Table{size: size}
	seg, off := segmentOf(snapshot.index(h))
	dir := arena.Ref(atomic.LoadUint32((*uint32)(&t.dir)))
	s := (*arena.Ref)(a.Peek(dir, uintptr(seg)*uintptr(refSize)))
	if s == nil {
		return nil
	}
	return a.Peek(*s, uintptr(off)*uintptr(bucketSize))
}

// DirectoryLine returns the address of the start of the directory that BucketLine reads, under the same conditions.
func (t *Table) DirectoryLine(a *arena.Arena) unsafe.Pointer {
	return a.Peek(arena.Ref(atomic.LoadUint32((*uint32)(&t.dir))), 0)
}

// NextLine returns the address that a lookup of h reads after the bucket at address bucketAddr: the first entry with a
// matching tag, or else the overflow bucket. The bucket should already be in the cache.
func NextLine(a *arena.Arena, bucketAddr unsafe.Pointer, h uint64) (next unsafe.Pointer, overflow bool) {
	if bucketAddr == nil {
		return nil, false
	}
	b := (*bucket)(bucketAddr)
	if candidates := b.match(TagOf(h)); candidates != 0 {
		return a.Peek(b.refs[bits.TrailingZeros32(candidates)], 0), false
	}
	if b.next == 0 {
		return nil, false
	}
	return a.Peek(b.next, 0), true
}
