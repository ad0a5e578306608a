package types

import (
	"math"
	"math/rand/v2"
	"strconv"

	"vermilion/internal/base/num"
	"vermilion/internal/base/prefetch"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/table"
	"vermilion/internal/storage/tree"
)

// ZSetMember is a view of a member and its score. It is valid until the sorted set is modified.
type ZSetMember struct {
	lp       []byte // the listpack, or nil for the skiplist encoding
	pos      int    // position of the member in lp
	scorePos int
	block    zmember
	digits   [20]byte // buffer for formatting a member that lp stores as an integer
}

// Member returns the member. The result points into the arena, or into m if the member is stored as an integer.
func (m *ZSetMember) Member() []byte {
	if m.lp == nil {
		return m.block.bytes()
	}
	return listpack.GetBytes(m.lp, m.pos, m.digits[:])
}

// Score returns the member's score.
func (m *ZSetMember) Score() float64 {
	if m.lp == nil {
		return *m.block.score()
	}
	return packedScore(m.lp, m.scorePos)
}

// AppendStoredScore appends the score in the format of ZSCAN replies: the stored text for a listpack, and otherwise up
// to 17 significant digits.
func (m *ZSetMember) AppendStoredScore(dst []byte) []byte {
	if m.lp == nil {
		if score := *m.block.score(); !math.IsInf(score, 0) {
			return strconv.AppendFloat(dst, score, 'g', 17, 64)
		}
		return num.AppendDouble(dst, *m.block.score())
	}
	var digits [20]byte
	return append(dst, listpack.GetBytes(m.lp, m.scorePos, digits[:])...)
}

// set makes m refer to the member at position pos of the listpack lp.
func (m *ZSetMember) set(lp []byte, pos int) {
	m.lp = lp
	m.pos = pos
	m.scorePos = listpack.Next(lp, pos)
}

// zsetBatch is the number of members that an iterator prefetches together. The members of a large sorted set are
// scattered in memory, so cache misses dominate the cost of iterating.
const zsetBatch = table.MaxPrefetch

// ZSetIterator iterates over the members of a sorted set. The sorted set must not be modified during the iteration.
//
//	it := z.Range(0, 10, false)
//	for it.Next() {
//		... it.Member() ... it.Score() ...
//	}
//
// The iterator is designed to stay on the caller's stack.
type ZSetIterator struct {
	ZSetMember
	z         ZSet
	remaining int // number of members not yet returned
	reverse   bool
	started   bool        // listpack only: the member at pos has been returned
	c         tree.Cursor // skiplist only: the first member after the current batch
	next      int
	batchLen  int // skiplist only: number of members in the current batch, which is held in refs
	refs      [zsetBatch]arena.Ref
	overflow  []arena.Ref // ScanPage only: the members of a hash bucket that do not fit in refs
}

// Members returns an iterator over all members in ascending order.
func (z ZSet) Members() ZSetIterator { return z.Range(0, z.Len(), false) }

// Range returns an iterator over the members with ranks in [from, to), where 0 <= from <= to <= Len. If reverse is
// true, the order is descending.
func (z ZSet) Range(from, to int, reverse bool) (it ZSetIterator) {
	it.z = z
	it.remaining = to - from
	it.reverse = reverse
	if from == to {
		return it
	}
	if reverse {
		from = to - 1
	}
	if z.isListpack() {
		it.lp = z.pack()
		it.pos = listpack.Seek(it.lp, 2*from)
	} else {
		it.c = z.root().order.AtIndex(z.a, from)
	}
	return it
}

// ScanPage returns an iterator over the next members for a ZSCAN reply, and advances the cursor in p. One call covers a
// whole listpack, or some buckets of the hash table. The sorted set may be modified between calls; every member that
// exists for the entire scan is visited.
func (z ZSet) ScanPage(p *table.Page) (it ZSetIterator) {
	if z.isListpack() {
		p.Cursor = 0
		return z.Members()
	}
	it.z = z
	batch := z.root().members.Page(z.a, p, hashZMember, it.refs[:0])
	it.remaining, it.batchLen = len(batch), len(batch)
	copy(it.refs[:], batch) // needed only if the bucket did not fit in refs; otherwise batch aliases refs
	if len(batch) > zsetBatch {
		it.overflow = append(it.overflow, batch[zsetBatch:]...)
	}
	return it
}

// Next advances to the next member and reports whether there is one.
func (it *ZSetIterator) Next() bool {
	if it.remaining == 0 {
		return false
	}
	it.remaining--
	if it.lp != nil {
		it.set(it.lp, it.advance())
		return true
	}
	if it.next == it.batchLen {
		it.load()
	}
	if it.next < zsetBatch {
		it.block = zmemberAt(it.z.a, it.refs[it.next])
	} else {
		it.block = zmemberAt(it.z.a, it.overflow[it.next-zsetBatch])
	}
	it.next++
	return true
}

// advance returns the position of the next member in the listpack.
func (it *ZSetIterator) advance() int {
	switch {
	case !it.started:
		it.started = true
		return it.pos
	case it.reverse:
		return listpack.Prev(it.lp, listpack.Prev(it.lp, it.pos))
	}
	return listpack.Next(it.lp, it.scorePos)
}

// load reads and prefetches the next batch from the tree. At least one member must remain.
func (it *ZSetIterator) load() {
	a, order := it.z.a, &it.z.root().order
	it.next, it.batchLen = 0, min(it.remaining+1, zsetBatch)
	for i := range it.batchLen {
		r := order.Ref(a, &it.c)
		prefetch.Line(a.Ptr(r))
		it.refs[i] = r
		if it.reverse {
			order.Prev(a, &it.c)
		} else {
			order.Next(a, &it.c)
		}
	}
}

// Random returns a uniformly random member. The sorted set must not be empty.
func (z ZSet) Random(rng *rand.Rand) (m ZSetMember) {
	if z.isListpack() {
		lp := z.pack()
		m.set(lp, listpack.Seek(lp, 2*rng.IntN(z.Len())))
	} else {
		m.block = zmemberAt(z.a, z.root().members.Random(z.a, rng))
	}
	return m
}

// SampleWithReplacement visits n independently chosen, uniformly random members, so a member may be visited more than
// once. The sorted set must not be empty.
func (z ZSet) SampleWithReplacement(rng *rand.Rand, n int, visit func(m *ZSetMember)) {
	var m ZSetMember
	if !z.isListpack() || n == 1 {
		for range n {
			m = z.Random(rng)
			visit(&m)
		}
		return
	}
	// Seeking in a listpack takes linear time, so collect all positions in one pass.
	lp := z.pack()
	positions := make([]uint32, 0, z.Len())
	for pos := listpack.First(lp); pos != listpack.End; pos = listpack.Next(lp, listpack.Next(lp, pos)) {
		positions = append(positions, uint32(pos))
	}
	for range n {
		m.set(lp, int(positions[rng.IntN(len(positions))]))
		visit(&m)
	}
}

// Sample visits n distinct random members, where 0 <= n <= Len. Every subset of size n is equally likely, but the order
// is not random. If n equals Len, the order is descending.
func (z ZSet) Sample(rng *rand.Rand, n int, visit func(m *ZSetMember)) {
	remaining := z.Len()
	if !z.isListpack() && n <= remaining/4 {
		z.sampleFew(rng, n, visit)
		return
	}
	// Selection sampling (Knuth, The Art of Computer Programming, vol. 2, 3.4.2, Algorithm S): select each member with
	// probability n/remaining.
	it := z.Range(0, remaining, true)
	for ; n > 0 && it.Next(); remaining-- {
		if rng.IntN(remaining) < n {
			visit(&it.ZSetMember)
			n--
		}
	}
}

// sampleFew implements Sample by rejection sampling. n must be at most a quarter of the number of members.
func (z ZSet) sampleFew(rng *rand.Rand, n int, visit func(m *ZSetMember)) {
	var m ZSetMember
	members := &z.root().members
	for seen := make(map[arena.Ref]struct{}, n); len(seen) < n; {
		r := members.Random(z.a, rng)
		if _, ok := seen[r]; ok {
			continue
		}
		seen[r] = struct{}{}
		m.block = zmemberAt(z.a, r)
		visit(&m)
	}
}
