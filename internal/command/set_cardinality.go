package command

import (
	"math"
	"slices"

	"vermilion/internal/base/num"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/hll"
	"vermilion/internal/types"
)

const (
	errNumkeys     = "ERR numkeys should be greater than 0"
	errNumkeysArgs = "ERR Number of keys can't be greater than number of args"
	errLimit       = "ERR LIMIT can't be negative"
)

// cardinalityOptions parses the arguments of SINTERCARD, SUNIONCARD and SDIFFCARD: numkeys key [key ...] [LIMIT limit],
// plus APPROX if allowApprox is true. limit is math.MaxInt if there is no limit. On failure it replies with an error.
func (c *Ctx) cardinalityOptions(allowApprox bool) (limit int, approx, ok bool) {
	numkeys, ok := num.ParseInt(c.Args[1])
	if !ok || numkeys < 1 {
		c.Error(errNumkeys)
		return 0, false, false
	}
	if numkeys > int64(len(c.Args)-2) {
		c.Error(errNumkeysArgs)
		return 0, false, false
	}
	for i := 2 + int(numkeys); i < len(c.Args); i++ {
		switch {
		case c.Is(i, "limit") && i+1 < len(c.Args):
			i++
			n, ok := num.ParseInt(c.Args[i])
			if !ok || n < 0 {
				c.Error(errLimit)
				return 0, false, false
			}
			limit = int(n)
		case allowApprox && c.Is(i, "approx"):
			approx = true
		default:
			c.Error(ErrSyntax)
			return 0, false, false
		}
	}
	if limit == 0 {
		limit = math.MaxInt
	}
	return limit, approx, true
}

// countFiltered counts the members that f yields, up to limit.
func countFiltered(f *types.SetFilter, limit int) (n int) {
	for n < limit && f.Next() {
		n++
	}
	return n
}

func sintercard(c *Ctx) {
	limit, _, ok := c.cardinalityOptions(false)
	if !ok {
		return
	}
	var buf [inlineOperands]types.Set
	sets, missing, ok := c.operands(c.Keys, buf[:])
	if !ok {
		return
	}
	n := 0
	if missing == 0 {
		f := types.Intersection(sets)
		n = countFiltered(&f, limit)
	}
	c.Int(int64(n))
}

func sunioncard(c *Ctx) {
	limit, approx, ok := c.cardinalityOptions(true)
	if !ok {
		return
	}
	var buf [inlineOperands]types.Set
	sets, _, ok := c.operands(c.Keys, buf[:])
	if !ok {
		return
	}
	sets = withoutNil(sets)
	n := 0
	switch {
	case approx:
		n = estimateUnion(sets, limit)
	case slices.ContainsFunc(sets, func(s types.Set) bool { return s.Len() >= limit }):
		n = limit
	case unionByProbing(sets):
		slices.SortFunc(sets, largerFirst)
		for i, s := range sets {
			f := s.Difference(sets[:i])
			n += countFiltered(&f, limit-n)
		}
	default:
		union := c.newTempSet(entry.HashTable)
		for i := 0; i < len(sets) && union.Len() < limit; i++ {
			addMembers(c, union, sets[i])
		}
		n = min(union.Len(), limit)
		union.Free()
	}
	c.Int(int64(n))
}

// estimateUnion estimates the cardinality of the union of sets with a 16 KiB HyperLogLog. It stops early and returns
// limit once the estimate reaches limit.
func estimateUnion(sets []types.Set, limit int) int {
	// checkInterval is the minimum number of members to add before the estimate is compared with limit again.
	const checkInterval = 1024
	seen := 0
	next := limit
	all := new(hll.Set)
	for _, s := range sets {
		it := s.Members()
		for it.Next() {
			all.Add(it.Bytes())
			seen++
			if seen < next {
				continue
			}
			n := int(all.Count())
			if n >= limit {
				return limit
			}
			next = seen + max(limit-n, checkInterval)
		}
	}
	return min(int(all.Count()), limit)
}

func sdiffcard(c *Ctx) {
	limit, _, ok := c.cardinalityOptions(false)
	if !ok {
		return
	}
	var buf [inlineOperands]types.Set
	base, subtrahends, ok := c.diffOperands(c.Keys, buf[:])
	switch {
	case !ok:
	case base.IsNil():
		c.Int(0)
	case diffByProbing(base, subtrahends):
		f := base.Difference(subtrahends)
		c.Int(int64(countFiltered(&f, limit)))
	default: // It is cheaper to first merge the sets to subtract, so that each member of base needs only one lookup.
		union := c.newTempSet(entry.HashTable)
		for _, s := range subtrahends {
			addMembers(c, union, s)
		}
		f := base.Difference([]types.Set{union.Set})
		c.Int(int64(countFiltered(&f, limit)))
		union.Free()
	}
}
