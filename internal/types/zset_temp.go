package types

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/table"
	"vermilion/internal/storage/tree"
)

// Aggregate says how scores of the same member in several sources become one.
type Aggregate uint8

// The ways to aggregate.
const (
	AggregateSum Aggregate = iota
	AggregateMin
	AggregateMax
)

// Of is the aggregate of two scores. Infinities of both signs add up to 0.
func (g Aggregate) Of(x, y float64) float64 {
	switch {
	case g == AggregateSum:
		x += y
		if math.IsNaN(x) {
			return 0
		}
		return x
	case g == AggregateMin && y < x, g == AggregateMax && y > x:
		return y
	}
	return x
}

// Weighted is a score times a weight, 0 if that is no number: zero times infinity.
func Weighted(score, weight float64) float64 {
	score *= weight
	if math.IsNaN(score) {
		return 0
	}
	return score
}

// TempZSet is a sorted set under construction, which no key has yet. Members come in any order, are sorted once and put
// into a tree without searching. It ends with Take or Free.
type TempZSet struct {
	a       *arena.Arena
	members table.Table // filled by Merge only
	items   []tempItem
	sorted  bool
	longest int // member
	bytes   int // of all members
}

// tempItem is a member that has a block like those of a skiplist.
type tempItem struct {
	hint uint64 // of the score; set by sort
	ref  arena.Ref
}

// NewTempZSet makes an empty sorted set in the arena a.
func NewTempZSet(a *arena.Arena) TempZSet { return TempZSet{a: a} }

// Arena is the arena of the sorted set.
func (t *TempZSet) Arena() *arena.Arena { return t.a }

// Len is the number of members.
func (t *TempZSet) Len() int { return len(t.items) }

// Append adds a copy of a member that is not there.
func (t *TempZSet) Append(member []byte, score float64) { t.add(member, score) }

func (t *TempZSet) add(member []byte, score float64) arena.Ref {
	r := newZMember(t.a, member, score)
	t.items = append(t.items, tempItem{ref: r})
	t.sorted = false
	t.longest = max(t.longest, len(member))
	t.bytes += len(member)
	return r
}

// Merge adds copies of members with their scores times weight, or aggregates these with the scores that the members
// have. It may not be mixed with Append.
func (t *TempZSet) Merge(items []ZItem, weight float64, g Aggregate) {
	prefetchItems(t.a, &t.members, items)
	for i := range items {
		t.merge(&items[i], Weighted(items[i].Score, weight), g)
	}
}

func (t *TempZSet) merge(item *ZItem, score float64, g Aggregate) {
	for p := t.members.Find(t.a, item.sum); p.Next(t.a); {
		m := zmemberAt(t.a, p.Ref())
		if string(m.bytes()) == string(item.Member) {
			*m.score() = g.Of(*m.score(), score)
			return
		}
	}
	t.members.Insert(t.a, item.sum, table.TagOf(item.sum), t.add(item.Member, score), hashZMember)
}

// sort puts the items in order.
func (t *TempZSet) sort() {
	if t.sorted {
		return
	}
	for i := range t.items {
		t.items[i].hint = scoreHint(t.a, t.items[i].ref)
	}
	slices.SortFunc(t.items, func(x, y tempItem) int {
		if x.hint != y.hint {
			return cmp.Compare(x.hint, y.hint)
		}
		return bytes.Compare(zmemberAt(t.a, x.ref).bytes(), zmemberAt(t.a, y.ref).bytes())
	})
	t.sorted = true
}

// Each calls visit for each member in order.
func (t *TempZSet) Each(visit func(member []byte, score float64)) {
	t.sort()
	for i := range t.items {
		m := zmemberAt(t.a, t.items[i].ref)
		visit(m.bytes(), *m.score())
	}
}

// Take is the encoding and the root of the sorted set, which may not be empty, for a key's entry in the same arena. t
// is dead afterwards.
func (t *TempZSet) Take(l ZSetLimits) (entry.Encoding, arena.Ref) {
	t.sort()
	if len(t.items) <= l.Entries && t.longest <= l.Value && listpack.SafeToAdd(nil, t.bytes) {
		r := t.listpack()
		t.Free()
		return entry.Listpack, r
	}
	root := newZSetRoot(t.a)
	z := zsetRootAt(t.a, root)
	z.members = t.members
	next, merged := 0, t.members.Len() > 0
	z.order = tree.Build(t.a, tree.Plain, len(t.items), func() tree.Item {
		r := t.items[next].ref
		next++
		if !merged {
			sum := hashZMember(t.a, r)
			z.members.Insert(t.a, sum, table.TagOf(sum), r, hashZMember)
		}
		return tree.Item{Ref: r}
	}, scoreHint)
	return entry.SkipList, root
}

// listpack is a block with the members as a listpack.
func (t *TempZSet) listpack() arena.Ref {
	size := listpack.EmptySize
	t.Each(func(member []byte, score float64) {
		s := newScoreElement(score)
		size += listpack.EncodedSize(member) + s.encodedSize()
	})
	r := t.a.Alloc(size)
	b := listpack.New(t.a.Bytes(r, 0))
	t.Each(func(member []byte, score float64) {
		s := newScoreElement(score)
		b = s.appendTo(listpack.Append(b, member))
	})
	return r
}

// Free frees the sorted set. t is dead afterwards.
func (t *TempZSet) Free() {
	for i := range t.items {
		t.a.Free(t.items[i].ref)
	}
	t.members.Clear(t.a)
}
