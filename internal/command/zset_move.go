package command

import (
	"math"

	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

const errNumMembers = "ERR num-members should be greater than 0"

// zsetMove is a parsed ZMOVE or BZMOVE command, which moves members from c.Keys[0] to c.Keys[1].
type zsetMove struct {
	event   string // keyspace notification to publish for the source key
	highest bool
	byScore bool
	scores  types.ScoreRange
	count   int64
}

// parseMinMax parses argument 3 as MIN or MAX and reports whether it is one of these.
func (m *zsetMove) parseMinMax(c *Ctx) (ok bool) {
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

// parseCount parses the optional trailing "COUNT n" at argument i. On failure it replies with an error.
func (m *zsetMove) parseCount(c *Ctx, i int) (ok bool) {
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

// zmove implements ZMOVE source destination MIN|MAX|BYSCORE min max [COUNT count].
func zmove(c *Ctx) {
	var m zsetMove
	firstOption := 4
	if !m.parseMinMax(c) {
		if !c.Is(3, "byscore") || len(c.Args) < 6 {
			c.Error(ErrSyntax)
			return
		}
		m.event = "zrem"
		m.byScore = true
		m.count = math.MaxInt64
		firstOption = 6
	}
	if !m.parseCount(c, firstOption) {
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

// zsetsForMove returns the source and destination of a move. src is nil if the source does not exist or is the same key
// as the destination. dst is nil if the destination does not exist. ok is false after a WRONGTYPE reply.
func (c *Ctx) zsetsForMove() (src, dst types.ZSet, ok bool) {
	if src, ok = c.zsetToChange(0); !ok || src.IsNil() {
		return src, dst, ok
	}
	if dst, ok = c.zsetToChange(1); src == dst {
		return types.ZSet{}, dst, ok
	}
	return src, dst, ok
}

// run moves the members, and replies with the moved members and their scores. If there is nothing to move, it returns
// false without replying.
func (m *zsetMove) run(c *Ctx) (replied bool) {
	src, dst, ok := c.zsetsForMove()
	if !ok || src.IsNil() {
		return !ok
	}
	first, last := 0, src.Len()
	if m.byScore {
		first, last = src.ByScore(m.scores)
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
	it := src.Range(first, last, m.highest)
	for it.Next() {
		if c.moveMember(&dst, it.Member(), it.Score()) {
			changed++
		}
	}
	c.removeRanks(0, src, first, last, m.event)
	if changed > 0 {
		c.Changed(1, config.NotifyZset, "zadd", changed)
	}
	return true
}

// moveMember replies with a member and its score, and adds the member to the destination at c.Keys[1], creating the key
// if *dst is nil. It reports whether the destination changed.
func (c *Ctx) moveMember(dst *types.ZSet, member []byte, score float64) (changed bool) {
	c.Array(2)
	c.Bulk(member)
	c.Double(score)
	if dst.IsNil() {
		*dst = c.newZSet(1, member)
	}
	_, result := dst.Add(member, score, 0, c.zsetLimits())
	return result != types.ZAddSame
}

// bzmove implements BZMOVE source destination MIN|MAX timeout [COUNT count].
func bzmove(c *Ctx) {
	var m zsetMove
	if !m.parseMinMax(c) {
		c.Error(ErrSyntax)
		return
	}
	if !m.parseCount(c, 5) {
		return
	}
	deadline, ok := c.timeoutArg(4)
	switch {
	case !ok || m.runForBZMove(c):
	case string(c.Args[1]) == string(c.Args[2]): // a move to the same key never succeeds, so do not block
		c.NullArray()
	default:
		c.blockOnKeys(1, entry.ZSet, deadline, bzmoveServe)
	}
}

func bzmoveServe(c *Ctx) {
	var m zsetMove
	if m.parseMinMax(c) && m.parseCount(c, 5) {
		m.runForBZMove(c)
	}
}

var zmoveWord = []byte("ZMOVE")

// runForBZMove calls run. If that moves any members, it propagates the BZMOVE as a non-blocking ZMOVE.
func (m *zsetMove) runForBZMove(c *Ctx) (replied bool) {
	errorsBefore := c.Errors
	replied = m.run(c)
	if replied && c.Errors == errorsBefore && c.Propagating() {
		argv := append([][]byte{zmoveWord}, c.Args[1:4]...)
		c.Rewrite(append(argv, c.Args[5:]...)...)
	}
	return replied
}

// zmovemember implements ZMOVEMEMBER source destination [NX|XX] MEMBERS num-members member [member ...] [NX|XX].
func zmovemember(c *Ctx) {
	members, condition, ok := c.parseMembersToMove()
	if !ok {
		return
	}
	src, dst, ok := c.zsetsForMove()
	if !ok {
		return
	}
	mark := c.Mark()
	moved := 0
	changed := 0
	for _, member := range members {
		if src.IsNil() || src.Len() == 0 {
			break
		}
		score, ok := src.Score(member)
		if ok && condition != 0 {
			inDest := false
			if !dst.IsNil() {
				_, inDest = dst.Score(member)
			}
			ok = inDest == (condition == types.ZAddXX)
		}
		if !ok {
			continue
		}
		src.Remove(member)
		moved++
		if c.moveMember(&dst, member, score) {
			changed++
		}
	}
	if moved == 0 {
		c.NullArray()
		return
	}
	c.SetArray(mark, moved)
	c.membersRemoved(src, moved)
	if changed > 0 {
		c.Changed(1, config.NotifyZset, "zadd", changed)
	}
}

// parseMembersToMove parses the arguments of ZMOVEMEMBER that follow the keys. condition is 0, ZAddNX or ZAddXX.
func (c *Ctx) parseMembersToMove() (members [][]byte, condition types.ZAddFlags, ok bool) {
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
