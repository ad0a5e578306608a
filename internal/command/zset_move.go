package command

import (
	"math"

	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

const errNumMembers = "ERR num-members should be greater than 0"

// zsetMove is which members ZMOVE and BZMOVE take from c.Keys[0] to c.Keys[1].
type zsetMove struct {
	event   string // of the source
	highest bool
	byScore bool
	scores  types.ScoreRange
	count   int64
}

// zmoveEnd reads argument 3 as MIN or MAX.
func (m *zsetMove) zmoveEnd(c *Ctx) (ok bool) {
	m.count = 1
	switch {
	case c.Is(3, "min"):
		m.event = "zpopmin"
	case c.Is(3, "max"):
		m.event, m.highest = "zpopmax", true
	default:
		return false
	}
	return true
}

// zmoveCount reads [COUNT count] from argument i on, behind which nothing may come. If it is wrong, the error is the
// reply and ok is false.
func (m *zsetMove) zmoveCount(c *Ctx, i int) (ok bool) {
	if len(c.Args) == i {
		return true
	}
	if len(c.Args) != i+2 || !c.Is(i, "count") {
		c.Error(ErrSyntax)
		return false
	}
	m.count, ok = c.popCount(i + 1)
	return ok
}

// zmove is ZMOVE source destination MIN|MAX|BYSCORE min max [COUNT count].
func zmove(c *Ctx) {
	var m zsetMove
	options := 4
	if !m.zmoveEnd(c) {
		if !c.Is(3, "byscore") || len(c.Args) < 6 {
			c.Error(ErrSyntax)
			return
		}
		m.event, m.byScore, m.count = "zrem", true, math.MaxInt64
		options = 6
	}
	if !m.zmoveCount(c, options) {
		return
	}
	if m.byScore {
		var ok bool
		if m.scores, ok = c.scoreRange(4, 5); !ok {
			return
		}
	}
	if !m.run(c) {
		c.NullArray()
	}
}

// movedZSets are the sorted sets to take members from and to add them to; to is nil if it is not there. With ok false
// WRONGTYPE is the reply. Without a source, or if both are the same, from is nil.
func (c *Ctx) movedZSets() (from, to types.ZSet, ok bool) {
	if from, ok = c.zsetToChange(0); !ok || from.IsNil() {
		return from, to, ok
	}
	if to, ok = c.zsetToChange(1); from == to {
		return types.ZSet{}, to, ok
	}
	return from, to, ok
}

// run moves the members and replies them with their scores. It says whether it has replied; it has not if there is
// nothing to move.
func (m *zsetMove) run(c *Ctx) (replied bool) {
	from, to, ok := c.movedZSets()
	if !ok || from.IsNil() {
		return !ok
	}
	first, last := 0, from.Len()
	if m.byScore {
		first, last = from.ByScore(m.scores)
	}
	if n := int(min(m.count, int64(last-first))); m.highest {
		first = last - n
	} else {
		last = first + n
	}
	if first == last {
		return false
	}
	c.Array(last - first)
	changed := 0
	for it := from.Range(first, last, m.highest); it.Next(); {
		if c.moveMember(&to, it.Member(), it.Score()) {
			changed++
		}
	}
	c.cut(0, from, first, last, m.event)
	if changed > 0 {
		c.Changed(1, config.NotifyZset, "zadd", changed)
	}
	return true
}

// moveMember replies a member with its score and gives both to the sorted set to, the value of c.Keys[1], which it
// creates if it is nil. It says whether that changes it.
func (c *Ctx) moveMember(to *types.ZSet, member []byte, score float64) (changed bool) {
	c.Array(2)
	c.Bulk(member)
	c.Double(score)
	if to.IsNil() {
		*to = c.newZSet(1, member)
	}
	_, result := to.Add(member, score, 0, c.zsetLimits())
	return result != types.ZAddSame
}

// bzmove is BZMOVE source destination MIN|MAX timeout [COUNT count].
func bzmove(c *Ctx) {
	var m zsetMove
	if !m.zmoveEnd(c) {
		c.Error(ErrSyntax)
		return
	}
	if !m.zmoveCount(c, 5) {
		return
	}
	until, ok := c.timeoutArg(4)
	switch {
	case !ok || m.runBlocking(c):
	case string(c.Args[1]) == string(c.Args[2]): // nothing will ever move
		c.NullArray()
	default:
		c.wait(1, entry.ZSet, until, bzmoveServe)
	}
}

func bzmoveServe(c *Ctx) {
	var m zsetMove
	if m.zmoveEnd(c) && m.zmoveCount(c, 5) {
		m.runBlocking(c)
	}
}

var zmoveWord = []byte("ZMOVE")

// runBlocking is run with ZMOVE in the log.
func (m *zsetMove) runBlocking(c *Ctx) (replied bool) {
	errors := c.Errors
	replied = m.run(c)
	if replied && c.Errors == errors && c.Propagating() {
		argv := append([][]byte{zmoveWord}, c.Args[1:4]...)
		c.Rewrite(append(argv, c.Args[5:]...)...)
	}
	return replied
}

// zmovemember is ZMOVEMEMBER source destination [NX|XX] MEMBERS num-members member [member ...] [NX|XX].
func zmovemember(c *Ctx) {
	members, condition, ok := c.membersToMove()
	if !ok {
		return
	}
	from, to, ok := c.movedZSets()
	if !ok {
		return
	}
	mark, moved, changed := c.Mark(), 0, 0
	for _, member := range members {
		if from.IsNil() || from.Len() == 0 {
			break
		}
		score, ok := from.Score(member)
		if ok && condition != 0 {
			there := false
			if !to.IsNil() {
				_, there = to.Score(member)
			}
			ok = there == (condition == types.ZAddXX)
		}
		if !ok {
			continue
		}
		from.Remove(member)
		moved++
		if c.moveMember(&to, member, score) {
			changed++
		}
	}
	if moved == 0 {
		c.NullArray()
		return
	}
	c.SetArray(mark, moved)
	c.membersRemoved(from, moved)
	if changed > 0 {
		c.Changed(1, config.NotifyZset, "zadd", changed)
	}
}

// membersToMove reads the arguments of ZMOVEMEMBER behind the keys. The condition is 0, ZAddNX or ZAddXX.
func (c *Ctx) membersToMove() (members [][]byte, condition types.ZAddFlags, ok bool) {
	for i := 3; i < len(c.Args); i++ {
		switch {
		case condition == 0 && c.Is(i, "nx"):
			condition = types.ZAddNX
		case condition == 0 && c.Is(i, "xx"):
			condition = types.ZAddXX
		case members == nil && c.Is(i, "members") && i+2 < len(c.Args):
			n, ok := num.ParseInt(c.Args[i+1])
			if !ok || n < 1 {
				c.Error(errNumMembers)
				return nil, 0, false
			}
			if n > int64(len(c.Args)-i-2) {
				c.Error(ErrSyntax)
				return nil, 0, false
			}
			members = c.Args[i+2 : i+2+int(n)]
			i += 1 + int(n)
		default:
			c.Error(ErrSyntax)
			return nil, 0, false
		}
	}
	if members == nil {
		c.Error(ErrSyntax)
	}
	return members, condition, members != nil
}
