package command

import (
	"vermilion/internal/types"
)

// zrandmember implements ZRANDMEMBER key [count [WITHSCORES]].
func zrandmember(c *Ctx) {
	if len(c.Args) > 2 {
		zrandmemberCount(c)
		return
	}
	z, ok := c.zsetToRead(0)
	if !ok {
		return
	}
	if z.IsNil() {
		c.Null()
		return
	}
	m := z.Random(c.W.Rng)
	c.Bulk(m.Member())
}

// zrandmemberCount implements ZRANDMEMBER with a count. A positive count returns distinct members, and a negative count
// allows repeats.
func zrandmemberCount(c *Ctx) {
	count, withScores, ok := c.sampleCountArgs("withscores")
	if !ok {
		return
	}
	z, ok := c.zsetToRead(0)
	if !ok {
		return
	}
	if z.IsNil() {
		c.Array(0)
		return
	}
	reply := func(m *types.ZSetMember) { c.scoredMember(m, withScores) }
	if count < 0 {
		c.scoredArray(int(-count), withScores)
		c.replyInChunks(int(-count), func(n int) { z.SampleWithReplacement(c.W.Rng, n, reply) })
		return
	}
	n := int(min(count, int64(z.Len())))
	c.scoredArray(n, withScores)
	if count == 1 {
		z.SampleWithReplacement(c.W.Rng, 1, reply)
	} else {
		z.Sample(c.W.Rng, n, reply)
	}
}

func zscan(c *Ctx) {
	var z types.ZSet
	var text [32]byte
	c.scanElements(func() (found, ok bool) {
		z, ok = c.zsetToRead(0)
		return !z.IsNil(), ok
	}, func() (replied int) {
		it := z.ScanPage(&c.scanned.page)
		for it.Next() {
			if member := it.Member(); c.scanned.matches(member) {
				c.Bulk(member)
				replied++
				if !c.scanned.namesOnly {
					c.Bulk(it.AppendStoredScore(text[:0]))
					replied++
				}
			}
		}
		return replied
	})
}
