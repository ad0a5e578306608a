package types

import (
	"math/rand/v2"

	"vermilion/internal/base/num"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/intset"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/table"
)

// SetMember is a view of a set member. It is valid until the set is modified.
type SetMember struct {
	view   []byte // nil if the member is stored as an integer
	n      int64  // the member, if it is stored as an integer
	size   uint8  // length of n as text; 0 until Bytes has formatted n
	digits [20]byte
}

// Bytes returns the member. The result points into the arena, or into m if the member is stored as an integer.
func (m *SetMember) Bytes() []byte {
	if m.view != nil {
		return m.view
	}
	if m.size == 0 {
		m.size = uint8(len(num.AppendInt(m.digits[:0], m.n)))
	}
	return m.digits[:m.size]
}

// integer returns the member as an integer and reports whether it is one.
func (m *SetMember) integer() (n int64, ok bool) {
	if m.view != nil {
		return num.ParseInt(m.view)
	}
	return m.n, true
}

func (m *SetMember) setInt(n int64) {
	m.view = nil
	m.n = n
	m.size = 0
}

// setPacked makes m refer to the element at position pos of the listpack lp.
func (m *SetMember) setPacked(lp []byte, pos int) {
	m.view, m.n, _ = listpack.Get(lp, pos)
	m.size = 0
}

// SetIterator iterates over the members of a set. The set must not be modified during the iteration.
//
//	it := s.Members()
//	for it.Next() {
//		... it.Bytes() ...
//	}
//
// The iterator is designed to stay on the caller's stack.
type SetIterator struct {
	SetMember
	s        Set
	ints     []byte // the intset, or nil
	pack     []byte // the listpack, or nil
	next     int    // the next member: its index in the intset or in the batch, or its position in the listpack
	buckets  int    // total number of buckets to load
	bucket   int    // index of the next bucket to load
	batchLen int    // length of the current batch, which holds the refs of the members in one hashtable bucket
	refs     [bucketBufSize]arena.Ref
	overflow []arena.Ref // the part of the batch that does not fit in refs
}

// Members returns an iterator over all members. The order is ascending for an intset, insertion order for a listpack,
// and unspecified for a hashtable.
func (s Set) Members() (it SetIterator) {
	it.s = s
	switch s.e.Encoding() {
	case entry.IntSet:
		it.ints = s.ints()
	case entry.Listpack:
		it.pack = s.pack()
		it.next = listpack.First(it.pack)
	default:
		it.buckets = s.table().Buckets()
	}
	return it
}

// ScanPage returns an iterator over the next members of an SSCAN page and advances the page's cursor. One call covers
// some buckets of a hashtable, or the whole set for other encodings. The set may be modified between calls; every
// member that exists for the entire scan is visited.
func (s Set) ScanPage(p *table.Page) (it SetIterator) {
	if !s.IsHashtable() {
		p.Cursor = 0
		return s.Members()
	}
	it.s = s
	it.load(s.table().Page(s.a, p, hashMemberAt, it.refs[:0]))
	return it
}

// Each calls visit for each member. The member is valid only during the call.
func (s Set) Each(visit func(member []byte)) {
	it := s.Members()
	for it.Next() {
		visit(it.Bytes())
	}
}

// load starts iterating over a new batch of members.
func (it *SetIterator) load(batch []arena.Ref) {
	it.next, it.batchLen = 0, len(batch)
	copy(it.refs[:], batch) // needed only if the bucket did not fit in refs; otherwise batch aliases refs
	if len(batch) > bucketBufSize {
		it.overflow = append(it.overflow[:0], batch[bucketBufSize:]...)
	}
}

// Next advances to the next member and reports whether there is one.
func (it *SetIterator) Next() bool {
	if it.ints != nil {
		if it.next == intset.Len(it.ints) {
			return false
		}
		it.setInt(intset.Get(it.ints, it.next))
		it.next++
		return true
	}
	if it.pack != nil {
		if it.next == listpack.End {
			return false
		}
		it.setPacked(it.pack, it.next)
		it.next = listpack.Next(it.pack, it.next)
		return true
	}
	for {
		for it.next == it.batchLen {
			if it.bucket == it.buckets {
				return false
			}
			it.load(it.s.table().Bucket(it.s.a, it.bucket, it.refs[:0]))
			table.PrefetchEntries(it.s.a, it.refs[:min(it.batchLen, bucketBufSize)])
			it.bucket++
		}
		r := it.ref(it.next)
		it.next++
		if it.s.nowMs == 0 || !it.s.isHidden(r) {
			it.view = memberAt(it.s.a, r)
			return true
		}
	}
}

func (it *SetIterator) ref(i int) arena.Ref {
	if i < bucketBufSize {
		return it.refs[i]
	}
	return it.overflow[i-bucketBufSize]
}

// Random returns a uniformly random member. The set must not be empty.
func (s Set) Random(rng *rand.Rand) (m SetMember) {
	s.member(&m, s.randomPosition(rng))
	return m
}

// randomPosition returns the location of a random member: an intset index, a listpack position or a block ref,
// depending on the encoding.
func (s Set) randomPosition(rng *rand.Rand) uint32 {
	switch s.e.Encoding() {
	case entry.IntSet:
		return uint32(rng.IntN(s.Len()))
	case entry.Listpack:
		return uint32(listpack.Seek(s.pack(), rng.IntN(s.Len())))
	}
	if s.nowMs != 0 {
		return uint32(s.nthLive(rng.IntN(s.Len())))
	}
	return uint32(s.table().Random(s.a, rng))
}

// member makes m refer to the member at a location returned by randomPosition.
func (s Set) member(m *SetMember, location uint32) {
	switch s.e.Encoding() {
	case entry.IntSet:
		m.setInt(intset.Get(s.ints(), int(location)))
	case entry.Listpack:
		m.setPacked(s.pack(), int(location))
	default:
		m.view = memberAt(s.a, arena.Ref(location))
	}
}

// SampleWithReplacement visits n independently chosen, uniformly random members, so a member may be visited more than
// once. The set must not be empty.
func (s Set) SampleWithReplacement(rng *rand.Rand, n int, visit func(member []byte)) {
	var m SetMember
	if s.e.Encoding() != entry.Listpack || n == 1 {
		for range n {
			s.member(&m, s.randomPosition(rng))
			visit(m.Bytes())
		}
		return
	}
	// Seeking in a listpack takes linear time, so collect all positions in one pass.
	lp := s.pack()
	positions := make([]uint32, 0, s.Len())
	for pos := listpack.First(lp); pos != listpack.End; pos = listpack.Next(lp, pos) {
		positions = append(positions, uint32(pos))
	}
	for range n {
		m.setPacked(lp, int(positions[rng.IntN(len(positions))]))
		visit(m.Bytes())
	}
}

// Sample visits n distinct random members, where 0 <= n <= Len. Every subset of size n is equally likely, but the order
// is not random.
func (s Set) Sample(rng *rand.Rand, n int, visit func(member []byte)) {
	remaining := s.Len()
	// sampleFew is too slow for a listpack, where each random access takes linear time
	if n <= remaining/4 && s.e.Encoding() != entry.Listpack {
		s.sampleFew(rng, n, visit)
		return
	}
	// Selection sampling (Knuth, The Art of Computer Programming, vol. 2, 3.4.2, Algorithm S): select each member with
	// probability n/remaining.
	it := s.Members()
	for ; n > 0 && it.Next(); remaining-- {
		if rng.IntN(remaining) < n {
			visit(it.Bytes())
			n--
		}
	}
}

// sampleFew implements Sample by rejection sampling. n must be at most a quarter of the number of members.
func (s Set) sampleFew(rng *rand.Rand, n int, visit func(member []byte)) {
	var m SetMember
	for seen := make(map[uint32]struct{}, n); len(seen) < n; {
		location := s.randomPosition(rng)
		if _, ok := seen[location]; ok {
			continue
		}
		seen[location] = struct{}{}
		s.member(&m, location)
		visit(m.Bytes())
	}
}
