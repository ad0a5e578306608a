package command

import (
	"cmp"
	"slices"

	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

const errWeight = "ERR weight value is not a float"

// zoperand is a weighted operand of ZUNION, ZINTER or ZDIFF.
type zoperand struct {
	types.ZSource
	size   int // number of members
	weight float64
}

// zcombination is a parsed ZUNION, ZINTER, ZDIFF or ZINTERCARD command, or one of their STORE variants.
type zcombination struct {
	operands   []zoperand
	aggregate  types.Aggregate
	counts     bool // AGGREGATE COUNT: every score counts as 1
	withScores bool
	limit      int64 // LIMIT of ZINTERCARD; 0 means no limit
}

// zoptions is the set of options that a command accepts after its keys.
type zoptions uint8

const (
	allowWeights zoptions = 1 << iota // WEIGHTS and AGGREGATE
	allowScores                       // WITHSCORES
	allowLimit
)

// zoperation computes a union, intersection or difference and adds the result to dst.
type zoperation func(q *zcombination, dst *types.TempZSet)

func zunion(c *Ctx) { replyCombined(c, allowWeights|allowScores, unite) }
func zinter(c *Ctx) { replyCombined(c, allowWeights|allowScores, intersect) }
func zdiff(c *Ctx)  { replyCombined(c, allowScores, subtract) }

func zunionstore(c *Ctx) { storeCombined(c, allowWeights, unite, "zunionstore") }
func zinterstore(c *Ctx) { storeCombined(c, allowWeights, intersect, "zinterstore") }
func zdiffstore(c *Ctx)  { storeCombined(c, 0, subtract, "zdiffstore") }

func replyCombined(c *Ctx, allowed zoptions, op zoperation) {
	q, ok := c.parseCombination(1, allowed)
	if !ok {
		return
	}
	result := types.NewTempZSet(c.DB.Arena(c.Keys[0]))
	op(&q, &result)
	c.scoredArray(result.Len(), q.withScores)
	result.Each(func(member []byte, score float64) {
		if q.withScores && c.Proto == 3 {
			c.Array(2)
		}
		c.Bulk(member)
		if q.withScores {
			c.Double(score)
		}
	})
	result.Free()
}

func storeCombined(c *Ctx, allowed zoptions, op zoperation, event string) {
	q, ok := c.parseCombination(2, allowed)
	if !ok {
		return
	}
	destination := len(q.operands) // in c.Keys the destination follows the sources, unlike in c.Args
	result := types.NewTempZSet(c.DB.Arena(c.Keys[destination]))
	op(&q, &result)
	storeZSet(c, destination, &result, event)
}

// storeZSet stores result at c.Keys[i], or deletes the key if result is empty. It replies with the number of members.
// event is the keyspace notification to publish for a stored result.
func storeZSet(c *Ctx, i int, result *types.TempZSet, event string) {
	n := result.Len()
	if n == 0 {
		result.Free()
		if c.DB.Delete(c.W, c.Keys[i], c.Cfg.LazyfreeLazyServerDel) {
			c.Changed(i, config.NotifyGeneric, "del", 1)
		}
		c.Int(0)
		return
	}
	enc, root := result.Take(c.zsetLimits())
	c.beforeOverwrite(i, entry.ZSet)
	c.DB.Put(c.W, c.Keys[i], entry.ZSet, enc, root)
	c.Changed(i, config.NotifyZset, event, 1)
	c.Int(int64(n))
}

// parseCombination parses the command's arguments, starting with numkeys at argument i, and looks up the source keys.
// On failure it replies with an error.
func (c *Ctx) parseCombination(i int, allowed zoptions) (q zcombination, ok bool) {
	numkeys, ok := c.IntArg(i)
	switch {
	case !ok:
		return q, false
	case numkeys < 1:
		c.Error("ERR at least 1 input key is needed for '" + c.Row.FullName() + "' command")
		return q, false
	case numkeys > int64(len(c.Args)-i-1):
		c.Error(ErrSyntax)
		return q, false
	}
	q.operands = make([]zoperand, 0, numkeys)
	for _, k := range c.Keys[:numkeys] {
		source, ok := c.zsource(k)
		if !ok {
			return q, false
		}
		q.operands = append(q.operands, zoperand{source, source.Len(), 1})
	}
	if !q.parseOptions(c, i+1+int(numkeys), allowed) {
		return q, false
	}
	if q.counts {
		for i := range q.operands {
			q.operands[i].ZSource = q.operands[i].WithUnitScores()
		}
	}
	return q, true
}

// zsource returns the sorted set or set at key k. ok is false after a WRONGTYPE reply.
func (c *Ctx) zsource(k keyspace.Key) (s types.ZSource, ok bool) {
	e := c.DB.Read(c.W, k)
	switch {
	case e.IsNil():
		return s, true
	case e.Type() == entry.ZSet:
		return types.ZSourceOf(c.zset(k, e)), true
	case e.Type() == entry.Set:
		return types.ZSourceOfSet(c.set(k, e)), true
	}
	c.Error(ErrWrongType)
	return s, false
}

// parseOptions parses the options, starting at argument i. On failure it replies with an error.
func (q *zcombination) parseOptions(c *Ctx, i int, allowed zoptions) bool {
	for i < len(c.Args) {
		left := len(c.Args) - i
		switch {
		case allowed&allowWeights != 0 && left > len(q.operands) && c.Is(i, "weights"):
			for j := range q.operands {
				weight, ok := num.ParseFloat(c.Args[i+1+j])
				if !ok {
					c.Error(errWeight)
					return false
				}
				q.operands[j].weight = weight
			}
			i += 1 + len(q.operands)
		case allowed&allowWeights != 0 && left > 1 && c.Is(i, "aggregate") && q.parseAggregate(c, i+1):
			i += 2
		case allowed&allowScores != 0 && c.Is(i, "withscores"):
			q.withScores = true
			i++
		case allowed&allowLimit != 0 && left > 1 && c.Is(i, "limit"):
			limit, ok := num.ParseInt(c.Args[i+1])
			if !ok || limit < 0 {
				c.Error(errLimit)
				return false
			}
			q.limit = limit
			i += 2
		default:
			c.Error(ErrSyntax)
			return false
		}
	}
	return true
}

// parseAggregate parses argument i as the value of AGGREGATE and reports whether it is valid.
func (q *zcombination) parseAggregate(c *Ctx, i int) bool {
	q.counts = c.Is(i, "count")
	switch {
	case q.counts, c.Is(i, "sum"):
		q.aggregate = types.AggregateSum
	case c.Is(i, "min"):
		q.aggregate = types.AggregateMin
	case c.Is(i, "max"):
		q.aggregate = types.AggregateMax
	default:
		return false
	}
	return true
}

// sortBySize sorts the operands by ascending size, which is the order in which Redis sums their scores. A
// floating-point sum depends on the order of its terms, so a different order could give different scores than Redis.
func (q *zcombination) sortBySize() {
	slices.SortStableFunc(q.operands, func(x, y zoperand) int { return cmp.Compare(x.size, y.size) })
}

// unite adds the union of the operands to dst.
func unite(q *zcombination, dst *types.TempZSet) {
	q.operands = slices.DeleteFunc(q.operands, func(o zoperand) bool { return o.size == 0 })
	q.sortBySize()
	last := len(q.operands) - 1
	if last >= 0 {
		dst.Reserve(q.operands[last].size)
	}
	for i := range q.operands {
		o := &q.operands[i]
		if i == last && dst.Len() == 0 { // a single operand needs no merging
			o.Each(func(items []types.ZItem) bool {
				for j := range items {
					dst.Append(items[j].Member, types.Weighted(items[j].Score, o.weight))
				}
				return true
			})
			return
		}
		o.Each(func(items []types.ZItem) bool {
			dst.Merge(items, o.weight, q.aggregate)
			return true
		})
	}
}

// intersect adds the intersection of the operands to dst.
func intersect(q *zcombination, dst *types.TempZSet) {
	q.eachCommon(func(member []byte, score float64) bool {
		dst.Append(member, score)
		return true
	})
}

// eachCommon calls visit for each member of the intersection, until visit returns false.
func (q *zcombination) eachCommon(visit func(member []byte, score float64) bool) {
	q.sortBySize()
	others := q.operands[1:]
	q.operands[0].Each(func(items []types.ZItem) bool {
		for i := range others {
			others[i].Prefetch(items)
		}
		for i := range items {
			if score, ok := q.intersectionScore(&items[i]); ok && !visit(items[i].Member, score) {
				return false
			}
		}
		return true
	})
}

// intersectionScore returns the aggregated score of item, a member of the first operand. ok is false unless all other
// operands contain the member.
func (q *zcombination) intersectionScore(item *types.ZItem) (score float64, ok bool) {
	first := &q.operands[0]
	score = types.Weighted(item.Score, first.weight)
	for i := 1; i < len(q.operands); i++ {
		o := &q.operands[i]
		value := item.Score
		if o.ZSource != first.ZSource {
			if value, ok = o.Score(item); !ok {
				return 0, false
			}
		}
		score = q.aggregate.Of(score, float64(value*o.weight)) // see types.Weighted
	}
	return score, true
}

// subtract adds to dst the members of the first operand that are in no other operand.
func subtract(q *zcombination, dst *types.TempZSet) {
	first, others := &q.operands[0], q.operands[1:]
	if first.size == 0 {
		return
	}
	probes, members := first.size*len(others), first.size
	for i := range others {
		if others[i].ZSource == first.ZSource {
			return
		}
		members += others[i].size
	}
	// One lookup per member in the union of the other operands is cheaper than one lookup in each operand.
	if probes > members {
		union := types.NewTempSet(dst.Arena(), entry.HashTable)
		defer union.Free()
		for i := range others {
			others[i].Each(func(items []types.ZItem) bool {
				for j := range items {
					union.Add(items[j].Member, types.SetLimits{})
				}
				return true
			})
		}
		others = []zoperand{{ZSource: types.ZSourceOfSet(union.Set)}}
	}
	first.Each(func(items []types.ZItem) bool {
		for i := range others {
			others[i].Prefetch(items)
		}
		for i := range items {
			has := func(o zoperand) bool {
				_, ok := o.Score(&items[i])
				return ok
			}
			if !slices.ContainsFunc(others, has) {
				dst.Append(items[i].Member, items[i].Score)
			}
		}
		return true
	})
}

// zintercard implements ZINTERCARD numkeys key [key ...] [LIMIT limit]. A limit of 0 means no limit.
func zintercard(c *Ctx) {
	q, ok := c.parseCombination(1, allowLimit)
	if !ok {
		return
	}
	n := int64(0)
	q.eachCommon(func([]byte, float64) bool {
		n++
		return n != q.limit
	})
	c.Int(n)
}
