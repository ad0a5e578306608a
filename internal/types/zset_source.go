package types

import (
	"sync"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/table"
)

// ZSource is an operand of ZUNION, ZINTER or ZDIFF: either a sorted set, or a set whose members have the score 1. The
// zero ZSource represents a missing key.
type ZSource struct {
	set        Set
	zset       ZSet
	unitScores bool // treat all scores of a sorted set as 1
}

// ZSourceOfSet returns a set as an operand.
func ZSourceOfSet(s Set) ZSource { return ZSource{set: s} }

// ZSourceOf returns a sorted set as an operand.
func ZSourceOf(z ZSet) ZSource { return ZSource{zset: z} }

// WithUnitScores returns s with all scores treated as 1, so that a sum of scores counts the operands that contain a
// member.
func (s ZSource) WithUnitScores() ZSource {
	s.unitScores = true
	return s
}

// Len returns the number of members.
func (s ZSource) Len() int {
	switch {
	case !s.zset.IsNil():
		return s.zset.Len()
	case !s.set.IsNil():
		return s.set.Len()
	}
	return 0
}

// ZItem is a member of one operand, prepared for lookups in the other operands.
type ZItem struct {
	Member []byte // points into the arena or into digits
	Score  float64
	sum    uint64 // hash of Member
	digits [20]byte
}

// zitemBatches holds the buffers of ZSource.Each, which would otherwise be allocated for each operand.
var zitemBatches = sync.Pool{New: func() any { return new([zsetBatch]ZItem) }}

// Each calls visit with batches of members until visit returns false. Batching lets the caller overlap the cache misses
// of its lookups; see Prefetch. The items are valid only during the call.
func (s ZSource) Each(visit func(items []ZItem) bool) {
	if s.Len() == 0 {
		return
	}
	buf := zitemBatches.Get().(*[zsetBatch]ZItem)
	defer zitemBatches.Put(buf)
	batch := buf[:0]
	flush := func() bool {
		for i := range batch {
			batch[i].sum = hashField(batch[i].Member)
		}
		items := batch
		batch = batch[:0]
		return visit(items)
	}
	switch {
	case !s.zset.IsNil():
		it := s.zset.Members()
		for it.Next() {
			batch = batch[:len(batch)+1]
			batch[len(batch)-1].setFromZSet(&it.ZSetMember)
			if s.unitScores {
				batch[len(batch)-1].Score = 1
			}
			if len(batch) == cap(batch) && !flush() {
				return
			}
		}
	case !s.set.IsNil():
		it := s.set.Members()
		for it.Next() {
			batch = batch[:len(batch)+1]
			batch[len(batch)-1].setFromSet(&it)
			if len(batch) == cap(batch) && !flush() {
				return
			}
		}
	}
	if len(batch) > 0 {
		flush()
	}
}

func (i *ZItem) setFromZSet(m *ZSetMember) {
	i.Score = m.Score()
	if m.lp != nil {
		i.Member = listpack.GetBytes(m.lp, m.pos, i.digits[:])
	} else {
		i.Member = m.block.bytes()
	}
}

func (i *ZItem) setFromSet(it *SetIterator) {
	i.Score, i.Member = 1, it.Bytes()
	if it.view == nil {
		i.Member = append(i.digits[:0], i.Member...)
	}
}

// Prefetch prepares for calls to Score with the given items, by prefetching their hash table entries into the CPU
// cache.
func (s ZSource) Prefetch(items []ZItem) {
	switch {
	case !s.zset.IsNil() && !s.zset.isListpack():
		prefetchItems(s.zset.a, &s.zset.root().members, items)
	case !s.set.IsNil() && s.set.IsHashtable():
		prefetchItems(s.set.a, s.set.table(), items)
	}
}

func prefetchItems(a *arena.Arena, t *table.Table, items []ZItem) {
	if !arena.CanPeek || t.Len() < prefetchThreshold {
		return
	}
	var buf [zsetBatch]uint64
	sums := buf[:len(items)]
	for i := range items {
		sums[i] = items[i].sum
	}
	t.Prefetch(a, sums)
}

// Score returns the score of the item's member in s and reports whether s contains the member.
func (s ZSource) Score(item *ZItem) (score float64, ok bool) {
	switch {
	case s.zset.IsNil() && s.set.IsNil():
		return 0, false
	case s.zset.IsNil() && !s.set.IsHashtable():
		return 1, s.set.Has(item.Member)
	case s.zset.IsNil():
		return 1, s.set.has(item.sum, item.Member)
	case s.zset.isListpack():
		score, ok = s.zset.Score(item.Member)
	default:
		var p table.Probe
		if p, ok = s.zset.findMember(item.sum, item.Member); ok {
			score = *zmemberAt(s.zset.a, p.Ref()).score()
		}
	}
	if ok && s.unitScores {
		score = 1
	}
	return score, ok
}
