package types

import (
	"math"
	"math/rand/v2"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/table"
)

// bucketBufSize is the number of entries of one bucket that an iterator can hold without allocating. Buckets rarely
// hold more than 30.
const bucketBufSize = 48

// HashIterator iterates over the fields of a hash. The hash must not be modified during the iteration.
//
//	it := h.Fields()
//	for it.Next() {
//		... it.Field() ... it.Value() ...
//	}
//
// The iterator is designed to stay on the caller's stack.
type HashIterator struct {
	HashField
	h        Hash
	triples  bool // the listpack is a listpackex, which stores an expiry after each value
	next     int  // the next field: its position in the listpack, or its index in the batch
	buckets  int  // total number of buckets to load
	bucket   int  // index of the next bucket to load
	batchLen int  // length of the current batch, which holds the refs of the fields in one hashtable bucket
	refs     [bucketBufSize]arena.Ref
	overflow []arena.Ref // the part of the batch that does not fit in refs
	selected []arena.Ref // if not nil, the only listpack positions that are still to be visited
}

// Fields returns an iterator over all fields. The order is insertion order for a listpack, expiry order for a
// listpackex, and unspecified for a hashtable.
func (h Hash) Fields() (it HashIterator) {
	it.h = h
	switch h.e.Encoding() {
	case entry.Listpack:
		it.lp = h.pack()
		it.next = listpack.First(it.lp)
	case entry.ListpackEx:
		it.lp, it.triples = h.pack(), true
		it.next, _ = expiredTriples(it.lp, h.nowMs, math.MaxInt)
	default:
		it.buckets = h.table().Buckets()
	}
	return it
}

// ScanPage returns an iterator over the next fields of an HSCAN page and advances the page's cursor. One call covers a
// whole listpack, or some buckets of a hashtable. The hash may be modified between calls; every field that exists for
// the entire scan is visited.
func (h Hash) ScanPage(p *table.Page) (it HashIterator) {
	switch {
	case h.e.PlainEncoding().Packed():
		p.Cursor = 0
		return h.Fields()
	case h.e.Encoding().Packed():
		return h.scanFlattened(p)
	}
	it.h = h
	it.load(h.table().Page(h.a, p, hashPair, it.refs[:0]))
	return it
}

// scanFlattened implements ScanPage for a compressed hashtable, which is read as a listpack. It uses the hashtable's
// order and cursors, so that a scan can go on when the hash is compressed or decompressed between two calls.
func (h Hash) scanFlattened(p *table.Page) HashIterator {
	positions := make([]arena.Ref, 0, h.Len())
	all := h.Fields()
	for all.Next() {
		positions = append(positions, arena.Ref(all.field))
	}
	var f HashField
	lp := h.pack()
	hashAt := func(_ *arena.Arena, pos arena.Ref) uint64 {
		f.at(lp, int(pos))
		return hashField(f.Field())
	}
	it := h.Fields()
	it.selected = p.Select(h.a, hashAt, positions)
	return it
}

// load starts iterating over a new batch of fields.
func (it *HashIterator) load(batch []arena.Ref) {
	it.next, it.batchLen = 0, len(batch)
	copy(it.refs[:], batch) // needed only if the bucket did not fit in refs; otherwise batch aliases refs
	if len(batch) > bucketBufSize {
		it.overflow = append(it.overflow[:0], batch[bucketBufSize:]...)
	}
}

// Next advances to the next field and reports whether there is one.
func (it *HashIterator) Next() bool {
	if it.lp != nil {
		if it.selected != nil {
			if len(it.selected) == 0 {
				return false
			}
			it.next, it.selected = int(it.selected[0]), it.selected[1:]
		}
		if it.next == listpack.End {
			return false
		}
		if it.triples {
			it.next = it.atTriple(it.lp, it.next)
			return true
		}
		it.at(it.lp, it.next)
		it.next = listpack.Next(it.lp, it.val)
		return true
	}
	for {
		for it.next == it.batchLen {
			if it.bucket == it.buckets {
				return false
			}
			it.load(it.h.table().Bucket(it.h.a, it.bucket, it.refs[:0]))
			table.PrefetchEntries(it.h.a, it.refs[:min(it.batchLen, bucketBufSize)])
			it.bucket++
		}
		it.pair = pairAt(it.h.a, it.ref(it.next))
		it.next++
		if it.h.nowMs == 0 || !it.h.expired(it.pair.expiry()) {
			return true
		}
	}
}

func (it *HashIterator) ref(i int) arena.Ref {
	if i < bucketBufSize {
		return it.refs[i]
	}
	return it.overflow[i-bucketBufSize]
}

// Random returns a uniformly random field. The hash must not be empty.
func (h Hash) Random(rng *rand.Rand) (f HashField) {
	if h.e.Encoding().Expiring() {
		h.sampleLive(rng, 1, func(drawn *HashField) { f = *drawn })
		return f
	}
	if h.isListpack() {
		lp := h.pack()
		f.at(lp, listpack.Seek(lp, 2*rng.IntN(h.Len())))
	} else {
		f.pair = pairAt(h.a, h.table().Random(h.a, rng))
	}
	return f
}

// SampleWithReplacement visits n independently chosen, uniformly random fields, so a field may be visited more than
// once. The hash must not be empty.
func (h Hash) SampleWithReplacement(rng *rand.Rand, n int, visit func(f *HashField)) {
	if h.e.Encoding().Expiring() {
		h.sampleLive(rng, n, visit)
		return
	}
	var f HashField
	if !h.isListpack() || n == 1 {
		for range n {
			f = h.Random(rng)
			visit(&f)
		}
		return
	}
	// Seeking in a listpack takes linear time, so collect all positions in one pass.
	lp := h.pack()
	positions := make([]uint32, 0, h.Len())
	for pos := listpack.First(lp); pos != listpack.End; pos = listpack.Next(lp, listpack.Next(lp, pos)) {
		positions = append(positions, uint32(pos))
	}
	for range n {
		f.at(lp, int(positions[rng.IntN(len(positions))]))
		visit(&f)
	}
}

// sampleLive implements SampleWithReplacement for the encodings that support expiration.
func (h Hash) sampleLive(rng *rand.Rand, n int, visit func(f *HashField)) {
	var f HashField
	if h.numExpired() == 0 && h.e.Encoding() == entry.HashTableEx {
		for range n {
			f.pair = pairAt(h.a, h.table().Random(h.a, rng))
			visit(&f)
		}
		return
	}
	// Collect the unexpired fields in one pass. For a hashtable, this pass is needed only while it has expired fields.
	live := make([]uint32, 0, h.LiveLen())
	it := h.Fields()
	for it.Next() {
		if it.lp != nil {
			live = append(live, uint32(it.field))
		} else {
			live = append(live, uint32(it.ref(it.next-1)))
		}
	}
	for range n {
		if drawn := live[rng.IntN(len(live))]; h.e.Encoding().Packed() {
			f.atTriple(h.pack(), int(drawn))
		} else {
			f.pair = pairAt(h.a, arena.Ref(drawn))
		}
		visit(&f)
	}
}

// Sample visits n distinct random fields, where 0 <= n <= LiveLen. Every subset of size n is equally likely, but the
// order is not random.
func (h Hash) Sample(rng *rand.Rand, n int, visit func(f *HashField)) {
	remaining := h.LiveLen()
	if !h.e.Encoding().Packed() && n <= remaining/4 && remaining == h.Len() {
		h.samplePairs(rng, n, visit)
		return
	}
	// Selection sampling (Knuth, The Art of Computer Programming, vol. 2, 3.4.2, Algorithm S): select each field with
	// probability n/remaining.
	it := h.Fields()
	for ; n > 0 && it.Next(); remaining-- {
		if rng.IntN(remaining) < n {
			visit(&it.HashField)
			n--
		}
	}
}

// samplePairs implements Sample by rejection sampling. n must be at most a quarter of the number of fields.
func (h Hash) samplePairs(rng *rand.Rand, n int, visit func(f *HashField)) {
	var f HashField
	seen := make(map[arena.Ref]struct{}, n)
	for t := h.table(); len(seen) < n; {
		r := t.Random(h.a, rng)
		if _, ok := seen[r]; ok {
			continue
		}
		seen[r] = struct{}{}
		f.pair = pairAt(h.a, r)
		visit(&f)
	}
}
