package command

import (
	"cmp"
	"slices"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

const (
	operandRoom     = 16 // sets that a command may name without allocating
	maxProbedUnions = 8
)

// operands are the sets of keys that are there, and the first one in any case: it is nil if there is none. missing
// counts all that are not there. room is where the sets are put if it is large enough. With ok false WRONGTYPE is the
// reply.
func (c *Ctx) operands(keys []keyspace.Key, room []types.Set) (sets []types.Set, missing int, ok bool) {
	sets = room[:0]
	for i, k := range keys {
		e, ok := c.checkType(c.DB.Read(c.W, k), entry.Set)
		if !ok {
			return nil, 0, false
		}
		var s types.Set
		if !e.IsNil() {
			s = c.set(k, e)
		}
		if s.IsNil() {
			missing++
		}
		if !s.IsNil() || i == 0 {
			sets = append(sets, s)
		}
	}
	return sets, missing, true
}

func sinter(c *Ctx) {
	var room [operandRoom]types.Set
	sets, missing, ok := c.operands(c.Keys, room[:])
	switch {
	case !ok:
	case missing > 0:
		c.Set(0)
	case len(sets) == 1:
		replyMembers(c, sets[0])
	default:
		f := types.Intersection(sets)
		replyFiltered(c, &f)
	}
}

func replyFiltered(c *Ctx, f *types.SetFilter) {
	mark, n := c.Mark(), 0
	for ; f.Next(); n++ {
		c.Bulk(f.Bytes())
	}
	c.SetSet(mark, n)
}

func sinterstore(c *Ctx) {
	var room [operandRoom]types.Set
	sets, missing, ok := c.operands(c.Keys[1:], room[:])
	if !ok {
		return
	}
	if missing > 0 {
		storeSet(c, c.newTempSet(entry.IntSet), "sinterstore")
		return
	}
	f := types.Intersection(sets)
	result := c.newTempSet(smallEncoding(sets[0]))
	addFiltered(c, result, &f)
	result.PreferInts(c.setLimits())
	storeSet(c, result, "sinterstore")
}

// newTempSet makes an empty set that can become the value of c.Keys[0].
func (c *Ctx) newTempSet(enc entry.Encoding) types.TempSet {
	return types.NewTempSet(c.DB.Arena(c.Keys[0]), enc)
}

func addFiltered(c *Ctx, into types.TempSet, f *types.SetFilter) {
	for limits := c.setLimits(); f.Next(); {
		into.Add(f.Bytes(), limits)
	}
}

func addMembers(c *Ctx, into types.TempSet, s types.Set) {
	limits := c.setLimits()
	for it := s.Members(); it.Next(); {
		into.Add(it.Bytes(), limits)
	}
}

// storeSet makes result the value of c.Keys[0], or deletes the key if result is empty, and replies how large it is.
func storeSet(c *Ctx, result types.TempSet, event string) {
	n := result.Len()
	if n == 0 {
		result.Free()
		if c.DB.Delete(c.W, c.Keys[0], c.Cfg.LazyfreeLazyServerDel) {
			c.Changed(0, config.NotifyGeneric, "del", 1)
		}
		c.Int(0)
		return
	}
	enc, root := result.Take()
	c.overwriting(0, entry.Set)
	c.DB.Put(c.W, c.Keys[0], entry.Set, enc, root)
	c.Changed(0, config.NotifySet, event, 1)
	c.Int(int64(n))
}

// present takes the sets that are not there out of sets.
func present(sets []types.Set) []types.Set { return slices.DeleteFunc(sets, types.Set.IsNil) }

func sunion(c *Ctx) {
	var room [operandRoom]types.Set
	sets, _, ok := c.operands(c.Keys, room[:])
	if !ok {
		return
	}
	switch sets = present(sets); {
	case len(sets) == 0:
		c.Set(0)
	case len(sets) == 1:
		replyMembers(c, sets[0])
	case !slices.ContainsFunc(sets, isNoIntset): // the union comes in ascending order then
		sunionMerged(c, sets, entry.IntSet)
	case probingUnites(sets):
		sunionProbed(c, sets)
	default:
		sunionMerged(c, sets, entry.HashTable)
	}
}

func isNoIntset(s types.Set) bool { return !s.IsIntset() }

// probingUnites says whether it is less work to look up the members of each set in those before than to make a set of
// all members. Of the small sets, in which a lookup is a walk, each counts twice.
func probingUnites(sets []types.Set) bool {
	n := len(sets)
	for _, s := range sets {
		if !s.IsHashtable() {
			n++
		}
	}
	return n <= maxProbedUnions
}

// sunionMerged makes a set of all members, which has the encoding enc at first.
func sunionMerged(c *Ctx, sets []types.Set, enc entry.Encoding) {
	union := c.newTempSet(enc)
	for _, s := range sets {
		addMembers(c, union, s)
	}
	replyMembers(c, union.Set)
	union.Free()
}

// sunionProbed replies of each set what none of those before has. The largest sets come first, so that few members are
// looked up.
func sunionProbed(c *Ctx, sets []types.Set) {
	slices.SortFunc(sets, largerFirst)
	mark, n := c.Mark(), 0
	for i, s := range sets {
		for f := s.Difference(sets[:i]); f.Next(); n++ {
			c.Bulk(f.Bytes())
		}
	}
	c.SetSet(mark, n)
}

func largerFirst(x, y types.Set) int { return cmp.Compare(y.Len(), x.Len()) }

func sunionstore(c *Ctx) {
	var room [operandRoom]types.Set
	sets, _, ok := c.operands(c.Keys[1:], room[:])
	if !ok {
		return
	}
	union := c.newTempSet(entry.IntSet)
	for _, s := range present(sets) {
		addMembers(c, union, s)
	}
	storeSet(c, union, "sunionstore")
}

// minuend splits the operands of a difference: from is the first set, nil if nothing can be left of it; subtract are
// the other sets, without missing ones.
func (c *Ctx) minuend(keys []keyspace.Key, room []types.Set) (from types.Set, subtract []types.Set, ok bool) {
	sets, _, ok := c.operands(keys, room)
	if !ok || sets[0].IsNil() || slices.Contains(sets[1:], sets[0]) {
		return types.Set{}, nil, ok
	}
	return sets[0], present(sets[1:]), true
}

// probes says which of two ways to a difference is less work, by Redis's measure: to look up each member of from in the
// other sets, or to remove the members of all others from a copy. The encoding of the result may depend on it: a copy
// stays a hashtable when all but its integers are removed. If probes, it puts the largest set first, which is the most
// likely one to have a member.
func probes(from types.Set, subtract []types.Set) bool {
	probing, removing := from.Len()*(1+len(subtract))/2, from.Len()
	for _, s := range subtract {
		removing += s.Len()
	}
	if probing > removing {
		return false
	}
	slices.SortFunc(subtract, largerFirst)
	return true
}

// difference makes a copy of from without the members of the other sets.
func difference(c *Ctx, from types.Set, subtract []types.Set) types.TempSet {
	result := c.newTempSet(entry.IntSet)
	addMembers(c, result, from)
	for _, s := range subtract {
		for it := s.Members(); it.Next() && result.Len() > 0; {
			result.Remove(it.Bytes())
		}
	}
	return result
}

func sdiff(c *Ctx) {
	var room [operandRoom]types.Set
	from, subtract, ok := c.minuend(c.Keys, room[:])
	switch {
	case !ok:
	case from.IsNil():
		c.Set(0)
	case probes(from, subtract):
		f := from.Difference(subtract)
		replyFiltered(c, &f)
	default:
		result := difference(c, from, subtract)
		replyMembers(c, result.Set)
		result.Free()
	}
}

func sdiffstore(c *Ctx) {
	var room [operandRoom]types.Set
	from, subtract, ok := c.minuend(c.Keys[1:], room[:])
	switch {
	case !ok:
	case from.IsNil():
		storeSet(c, c.newTempSet(entry.IntSet), "sdiffstore")
	case probes(from, subtract):
		result := c.newTempSet(entry.IntSet)
		f := from.Difference(subtract)
		addFiltered(c, result, &f)
		storeSet(c, result, "sdiffstore")
	default:
		storeSet(c, difference(c, from, subtract), "sdiffstore")
	}
}
