package table

import (
	"math/bits"
	"unsafe"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/storage/arena"
)

const refSize = int(unsafe.Sizeof(arena.Ref(0)))

// grow adds one empty primary bucket at the end.
func (t *Table) grow(a *arena.Arena) {
	seg, off := segmentOf(t.size)
	if off == 0 {
		n := segmentBuckets
		if t.size < smallBuckets {
			n = max(1, int(t.size))
		}
		s := a.Alloc(n * bucketSize)
		clear(unsafe.Slice((*bucket)(a.Ptr(s)), n))
		t.setSegment(a, seg, s)
	}
	t.size++
}

func (t *Table) setSegment(a *arena.Arena, seg uint32, s arena.Ref) {
	need := (int(seg) + 1) * refSize
	if t.dir == 0 {
		t.dir = a.Alloc(need)
	} else if have := a.Size(t.dir); need > have {
		t.dir = a.Realloc(t.dir, have, have+have/2+refSize)
	}
	unsafe.Slice((*arena.Ref)(a.Ptr(t.dir)), seg+1)[seg] = s
}

// split adds a bucket, and moves the entries that now hash to it out of their old bucket.
func (t *Table) split(a *arena.Arena, hash Hash) {
	from := t.size - 1<<(bits.Len32(t.size)-1)
	bit := uint64(t.size - from)
	t.grow(a)
	src, dst := t.bucket(a, from), t.bucket(a, t.size-1)
	PrefetchEntries(a, src.refs[:]) // the hash function reads each of them
	for b := src; ; b = bucketAt(a, b.next) {
		for i := range b.tags {
			if b.tags[i] != 0 && hash(a, b.refs[i])&bit != 0 {
				t.put(a, dst, b.tags[i], b.refs[i])
				b.tags[i], b.refs[i] = 0, 0
			}
		}
		if b.next == 0 {
			break
		}
	}
	t.pack(a, src)
}

// GrowToward adds one bucket if the table is too small for n entries, and reports whether it did. Growing a table
// before it is filled saves rehashing its entries. An empty table does not grow, because PopBatch would not free it.
func (t *Table) GrowToward(a *arena.Arena, n uint64, hash Hash) bool {
	if t.count == 0 || n <= growAt*uint64(t.size)/2 {
		return false
	}
	t.split(a, hash)
	return true
}

// Trim removes the buckets that GrowToward has added in vain, until the load is no lower than Delete would leave it.
func (t *Table) Trim(a *arena.Arena) {
	for t.isSparse() {
		t.merge(a)
	}
}

// isSparse reports whether the load is so low that the table should shrink.
func (t *Table) isSparse() bool { return 2*uint64(t.count) < shrinkAt*uint64(t.size) && t.size > 1 }

// pack moves the entries of a chain to its front and frees the overflow buckets that become empty.
func (t *Table) pack(a *arena.Arena, head *bucket) {
	if head.next == 0 {
		return
	}
	w, wi := head, 0
	for b := head; ; b = bucketAt(a, b.next) {
		for i := range b.tags {
			if b.tags[i] == 0 {
				continue
			}
			if wi == Slots {
				w, wi = bucketAt(a, w.next), 0
			}
			if w != b || wi != i {
				w.tags[wi], w.refs[wi] = b.tags[i], b.refs[i]
				b.tags[i], b.refs[i] = 0, 0
			}
			wi++
		}
		if b.next == 0 {
			break
		}
	}
	t.freeChain(a, w)
}

// merge removes the last bucket and moves its entries back to the bucket it was split from.
func (t *Table) merge(a *arena.Arena) {
	last := t.size - 1
	to := t.bucket(a, last-1<<(bits.Len32(last)-1))
	from := t.bucket(a, last)
	for b := from; ; b = bucketAt(a, b.next) {
		for i := range b.tags {
			if b.tags[i] != 0 {
				t.put(a, to, b.tags[i], b.refs[i])
			}
		}
		if b.next == 0 {
			break
		}
	}
	t.dropLast(a)
}

// dropLast removes the last bucket. Its entries must have been moved or removed.
func (t *Table) dropLast(a *arena.Arena) {
	last := t.size - 1
	b := t.bucket(a, last)
	t.freeChain(a, b)
	*b = bucket{} // grow reuses this bucket without clearing it
	t.size--
	if seg, off := segmentOf(last); off == 0 {
		a.Free(t.segment(a, seg))
	}
}

// popBatchSize is the approximate number of entries that PopBatch removes. It is about the number of prefetches that a
// CPU can have in flight.
const popBatchSize = 32

// PopBatch removes a few dozen entries, or all that are left, and appends them to dst. This empties a large table far
// faster than Delete, because it removes entire buckets from the end of the table, without lookups or rehashing. It
// also prefetches the entries' blocks, which the caller is about to free.
func (t *Table) PopBatch(a *arena.Arena, dst []arena.Ref) []arena.Ref {
	first := len(dst)
	for len(dst) < first+popBatchSize && t.count > 0 {
		prevLen := len(dst)
		dst = appendChain(a, t.bucket(a, t.size-1), dst)
		t.count -= uint32(len(dst) - prevLen)
		if t.count > 0 {
			t.dropLast(a)
		} else {
			t.Clear(a)
		}
	}
	for _, r := range dst[first:] {
		prefetch.ForWrite(a.Peek(r, 0))
	}
	return dst
}
