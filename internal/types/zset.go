package types

import (
	"math"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/tree"
)

// ZSetLimits says up to which size a sorted set is a listpack; what goes beyond makes it a skiplist, which it remains.
type ZSetLimits struct {
	Entries int // members (zset-max-listpack-entries)
	Value   int // bytes of a member (zset-max-listpack-value)
}

// ZSet is the value of an entry of type ZSet: members in the order of their scores, and among equal scores in the order
// of their bytes. Its zero value stands for a sorted set that is not there.
//
// A rank is the number of members before one.
type ZSet struct {
	a *arena.Arena
	e entry.Entry
}

// NewZSet makes the root of an empty sorted set with the encoding that suits its first member.
func NewZSet(a *arena.Arena, first []byte, l ZSetLimits) (entry.Encoding, arena.Ref) {
	if l.Entries == 0 || len(first) > l.Value {
		return entry.SkipList, newZSetRoot(a)
	}
	return entry.Listpack, newListpack(a)
}

// ZSetOf is the sorted set in e, an entry of the arena a.
func ZSetOf(a *arena.Arena, e entry.Entry) ZSet { return ZSet{a, e} }

// IsNil says that there is no sorted set.
func (z ZSet) IsNil() bool { return z.e.IsNil() }

func (z ZSet) isListpack() bool { return z.e.Encoding() == entry.Listpack }

// Len is the number of members.
func (z ZSet) Len() int {
	if z.isListpack() {
		return listpack.NumElements(z.pack()) / 2
	}
	return z.root().members.Len()
}

// Score is the score of member, if it is there.
func (z ZSet) Score(member []byte) (score float64, ok bool) {
	if z.isListpack() {
		lp := z.pack()
		pos := findField(lp, member)
		if pos == listpack.End {
			return 0, false
		}
		return packedScore(lp, listpack.Next(lp, pos)), true
	}
	p, ok := z.findMember(hashField(member), member)
	if !ok {
		return 0, false
	}
	return *zmemberAt(z.a, p.Ref()).score(), true
}

// Rank is the rank of member, if it is there.
func (z ZSet) Rank(member []byte) (rank int, ok bool) {
	if z.isListpack() {
		return packedRank(z.pack(), member)
	}
	p, ok := z.findMember(hashField(member), member)
	if !ok {
		return 0, false
	}
	root := z.root()
	c := z.locate(zmemberAt(z.a, p.Ref()))
	return root.order.Index(z.a, &c), true
}

// ZAddFlags are conditions under which Add changes something, and how.
type ZAddFlags uint8

// Flags of Add.
const (
	ZAddNX   ZAddFlags = 1 << iota // only if the member is not there
	ZAddXX                         // only if it is there
	ZAddGT                         // if it is there, only to a greater score
	ZAddLT                         // if it is there, only to a smaller score
	ZAddIncr                       // if it is there, add the score to its own
)

// ZAddResult is what Add did.
type ZAddResult uint8

// Results of Add.
const (
	ZAddNothing ZAddResult = iota // because of the flags
	ZAddSame                      // the member has this score already
	ZAddAdded                     // the member is new
	ZAddUpdated                   // the member has another score now
	ZAddNaN                       // nothing, because the score would not be a number
)

// Add adds a copy of member with a score, or changes the score that it has, as flags say. now is the score after that,
// and is meaningful unless the result is ZAddNothing or ZAddNaN. member may not be a view of the sorted set.
func (z ZSet) Add(member []byte, score float64, flags ZAddFlags, l ZSetLimits) (now float64, result ZAddResult) {
	if math.IsNaN(score) {
		return 0, ZAddNaN
	}
	if !z.isListpack() {
		return z.addToTree(member, score, flags)
	}
	b := z.packRoom()
	if pos := findField(b, member); pos != listpack.End {
		now, result = flags.update(packedScore(b, listpack.Next(b, pos)), score)
		if result == ZAddUpdated {
			b, _ = listpack.DeleteFrom(b, pos, 2)
			z.insertPacked(b, member, now)
		}
		return now, result
	}
	if flags&ZAddXX != 0 {
		return 0, ZAddNothing
	}
	if listpack.NumElements(b)/2+1 > l.Entries || len(member) > l.Value || !listpack.SafeToAdd(b, len(member)) {
		z.convert()
		z.insertMember(hashField(member), member, score)
	} else {
		z.insertPacked(b, member, score)
	}
	return score, ZAddAdded
}

func (z ZSet) addToTree(member []byte, score float64, flags ZAddFlags) (now float64, result ZAddResult) {
	sum := hashField(member)
	p, found := z.findMember(sum, member)
	if !found {
		if flags&ZAddXX != 0 {
			return 0, ZAddNothing
		}
		z.insertMember(sum, member, score)
		return score, ZAddAdded
	}
	r := p.Ref()
	now, result = flags.update(*zmemberAt(z.a, r).score(), score)
	if result == ZAddUpdated {
		if z.e.Frozen() {
			keepElement(z.a, z.e, sum, r)
		}
		z.setScore(r, now)
	}
	return now, result
}

// update says what becomes of the score old of a member that is there.
func (f ZAddFlags) update(old, score float64) (now float64, result ZAddResult) {
	if f&ZAddNX != 0 {
		return old, ZAddNothing
	}
	if f&ZAddIncr != 0 {
		score += old
		if math.IsNaN(score) { // infinities of both signs
			return old, ZAddNaN
		}
	}
	switch {
	case f&ZAddLT != 0 && score >= old, f&ZAddGT != 0 && score <= old:
		return old, ZAddNothing
	case score == old:
		return score, ZAddSame
	}
	return score, ZAddUpdated
}

// Remove removes member and says whether it was there. The caller deletes a sorted set that is empty then.
func (z ZSet) Remove(member []byte) bool {
	if z.isListpack() {
		b := z.packRoom()
		pos := findField(b, member)
		if pos == listpack.End {
			return false
		}
		b, _ = listpack.DeleteFrom(b, pos, 2)
		z.shrink(b)
		return true
	}
	sum := hashField(member)
	p, ok := z.findMember(sum, member)
	if !ok {
		return false
	}
	r := p.Ref()
	if z.e.Frozen() {
		keepElement(z.a, z.e, sum, r)
	}
	root := z.root()
	c := z.locate(zmemberAt(z.a, r))
	root.order.Delete(z.a, &c, scoreHint)
	root.members.Delete(z.a, sum, p, hashZMember)
	z.a.Free(r)
	return true
}

// RemoveRange removes the members whose ranks are from to to-1, 0 <= from <= to <= Len. The caller deletes a sorted set
// that is empty then.
func (z ZSet) RemoveRange(from, to int) {
	if z.isListpack() {
		z.shrink(listpack.DeleteRange(z.packRoom(), 2*from, 2*(to-from)))
		return
	}
	root := z.root()
	if to == from+1 {
		c := root.order.AtIndex(z.a, from)
		r := root.order.Ref(z.a, &c)
		root.order.Delete(z.a, &c, scoreHint)
		z.drop(r)
		return
	}
	root.order.DeleteRange(z.a, from, to-from, scoreHint, func(it tree.Item) { z.drop(it.Ref) })
}
