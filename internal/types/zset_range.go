package types

import (
	"bytes"
	"cmp"
	"math"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/tree"
)

// ScoreRange is an interval of scores.
type ScoreRange struct {
	Min, Max     float64
	MinEx, MaxEx bool // the bound is exclusive
}

func (r *ScoreRange) isEmpty() bool {
	return r.Min > r.Max || (r.Min == r.Max && (r.MinEx || r.MaxEx))
}

func (r *ScoreRange) belowMin(score float64) bool {
	return score < r.Min || (r.MinEx && score == r.Min)
}
func (r *ScoreRange) aboveMax(score float64) bool {
	return score > r.Max || (r.MaxEx && score == r.Max)
}

// ByScore returns the rank range [from, to) of the members whose scores are in r.
func (z ZSet) ByScore(r ScoreRange) (from, to int) {
	if r.isEmpty() {
		return 0, 0
	}
	if z.isListpack() {
		return packedByScore(z.pack(), &r)
	}
	to = z.Len()
	if r.MinEx || r.Min != math.Inf(-1) {
		from = z.rankOfScore(r.Min, r.MinEx)
	}
	if r.MaxEx || r.Max != math.Inf(1) {
		to = z.rankOfScore(r.Max, !r.MaxEx)
	}
	return from, to
}

// rankOfScore returns the number of members with a smaller score. If inclusive is true, it also counts members with an
// equal score.
func (z ZSet) rankOfScore(score float64, inclusive bool) int {
	return z.rankOf(hintOf(score), inclusive, func(a *arena.Arena, r arena.Ref) int {
		return cmp.Compare(score, *zmemberAt(a, r).score())
	})
}

// rankOf returns the number of members that sort before a search key. If inclusive is true, members equal to the key
// are counted too. hint is the key's score, converted by hintOf to an integer with the same sort order. The tree
// compares hints first, and breaks ties with compareFn, which compares the key with a member.
func (z ZSet) rankOf(hint uint64, inclusive bool, compareFn tree.Compare) int {
	order := &z.root().order
	var c tree.Cursor
	if inclusive {
		c = order.SeekGT(z.a, hint, compareFn)
	} else {
		c = order.SeekGE(z.a, hint, compareFn)
	}
	return order.Index(z.a, &c)
}

func packedByScore(lp []byte, r *ScoreRange) (from, to int) {
	pos, from := searchPacked(lp, listpack.First(lp), func(_, at int) bool { return !r.belowMin(packedScore(lp, at)) })
	_, n := searchPacked(lp, pos, func(_, at int) bool { return r.aboveMax(packedScore(lp, at)) })
	return from, from + n
}

// LexBound is one bound of a lexicographic range.
type LexBound struct {
	Member    []byte
	Unbounded int8 // negative for "-", positive for "+", and 0 if Member is the bound
	Ex        bool // the bound is exclusive
}

func (b *LexBound) compare(member []byte) int {
	if b.Unbounded != 0 {
		return int(b.Unbounded)
	}
	return bytes.Compare(b.Member, member)
}

// LexRange is a lexicographic range of members. It is meaningful only if all members have the same score.
type LexRange struct{ Min, Max LexBound }

func (r *LexRange) isEmpty() bool {
	order := cmp.Compare(r.Min.Unbounded, r.Max.Unbounded)
	if order == 0 && r.Min.Unbounded == 0 {
		order = bytes.Compare(r.Min.Member, r.Max.Member)
	}
	return order > 0 || (order == 0 && (r.Min.Ex || r.Max.Ex || r.Min.Unbounded != 0))
}

func (r *LexRange) belowMin(member []byte) bool {
	order := r.Min.compare(member)
	return order > 0 || (order == 0 && r.Min.Ex)
}

func (r *LexRange) aboveMax(member []byte) bool {
	order := r.Max.compare(member)
	return order < 0 || (order == 0 && r.Max.Ex)
}

// ByLex returns the rank range [from, to) of the members in r. If the members have different scores, the result is
// unspecified, but for a listpack it still matches Redis. In that case the result depends on the search direction.
// Redis searches a listpack from its end for a reverse range, so ByLex does the same if reverse is true.
func (z ZSet) ByLex(r LexRange, reverse bool) (from, to int) {
	if r.isEmpty() {
		return 0, 0
	}
	if z.isListpack() {
		return packedByLex(z.pack(), &r, reverse)
	}
	to = z.Len()
	if r.Min.Unbounded == 0 {
		from = z.rankOfMember(r.Min.Member, r.Min.Ex)
	}
	if r.Max.Unbounded == 0 {
		to = z.rankOfMember(r.Max.Member, !r.Max.Ex)
	}
	return from, max(from, to)
}

// rankOfMember returns the number of members that sort before the given member, assuming that all scores are equal. If
// inclusive is true, the given member is counted too.
func (z ZSet) rankOfMember(member []byte, inclusive bool) int {
	order := &z.root().order
	first := order.First(z.a)
	return z.rankOf(scoreHint(z.a, order.Ref(z.a, &first)), inclusive, func(a *arena.Arena, r arena.Ref) int {
		return bytes.Compare(member, zmemberAt(a, r).bytes())
	})
}

func packedByLex(lp []byte, r *LexRange, reverse bool) (from, to int) {
	var digits [20]byte
	memberAtPos := func(pos int) []byte { return listpack.GetBytes(lp, pos, digits[:]) }
	if listpack.IsEmpty(lp) || r.aboveMax(memberAtPos(listpack.First(lp))) ||
		r.belowMin(memberAtPos(listpack.Seek(lp, -2))) {
		return 0, 0
	}
	if reverse {
		to = listpack.NumElements(lp) / 2
		pos := listpack.Seek(lp, -2)
		for ; r.aboveMax(memberAtPos(pos)); to-- { // terminates, because the first member is not above the maximum
			pos = listpack.Prev(lp, listpack.Prev(lp, pos))
		}
		for from = to; from > 0 && !r.belowMin(memberAtPos(pos)); from-- {
			if from > 1 {
				pos = listpack.Prev(lp, listpack.Prev(lp, pos))
			}
		}
		return from, to
	}
	pos := listpack.First(lp)
	for ; r.belowMin(memberAtPos(pos)); from++ { // terminates, because the last member is not below the minimum
		pos = listpack.Next(lp, listpack.Next(lp, pos))
	}
	for to = from; pos != listpack.End && !r.aboveMax(memberAtPos(pos)); to++ {
		pos = listpack.Next(lp, listpack.Next(lp, pos))
	}
	return from, to
}
