package command

import (
	"math"

	"vermilion/internal/net/resp"
	"vermilion/internal/types"
)

// claimOptions are the options of XCLAIM.
type claimOptions struct {
	delivered int64 // Unix ms
	count     int64 // of deliveries; -1: one more
	force     bool  // also what is not pending
	justID    bool
	last      types.StreamID
}

// claimOptions reads the arguments from i on. If they are wrong, the error is the reply and ok is false.
func (c *Ctx) claimOptions(i int) (o claimOptions, ok bool) {
	o = claimOptions{delivered: c.Now(), count: -1}
	for ; i < len(c.Args); i++ {
		more := i+1 < len(c.Args)
		switch {
		case c.Is(i, "force"):
			o.force = true
			continue
		case c.Is(i, "justid"):
			o.justID = true
			continue
		case more && c.Is(i, "idle"):
			var idle int64
			idle, ok = c.IntArgOr(i+1, "ERR Invalid IDLE option argument for XCLAIM")
			o.delivered = c.Now() - idle
		case more && c.Is(i, "time"):
			o.delivered, ok = c.IntArgOr(i+1, "ERR Invalid TIME option argument for XCLAIM")
		case more && c.Is(i, "retrycount"):
			o.count, ok = c.IntArgOr(i+1, "ERR Invalid RETRYCOUNT option argument for XCLAIM")
		case more && c.Is(i, "lastid"):
			o.last, ok = c.idArg(i + 1)
		default:
			c.Error("ERR Unrecognized XCLAIM option '" + ErrorArg(c.Args[i], math.MaxInt) + "'")
			ok = false
		}
		if !ok {
			return o, false
		}
		i++
	}
	if o.delivered < 0 || o.delivered > c.Now() { // by a clock that differs from ours
		o.delivered = c.Now()
	}
	return o, true
}

// xclaim is XCLAIM key group consumer min-idle-time id [id ...] [IDLE ms] [TIME ms] [RETRYCOUNT count] [FORCE] [JUSTID]
// [LASTID id].
func xclaim(c *Ctx) {
	c.preventPropagation() // but what the log gets instead
	s, g, ok := c.groupNeeded()
	if !ok {
		return
	}
	idle, ok := c.IntArgOr(4, "ERR Invalid min-idle-time argument for XCLAIM")
	if !ok {
		return
	}
	ids := []types.StreamID{}
	for i := 5; i < len(c.Args); i++ {
		id, ok := plainID(c.Args[i])
		if !ok {
			break // the options begin
		}
		ids = append(ids, id)
	}
	o, ok := c.claimOptions(5 + len(ids))
	if !ok {
		return
	}
	c.keepForSnapshot()
	to, made := c.consumer(0, g, c.Args[3])
	moved := g.Last().Less(o.last)
	if moved {
		g.SetLast(o.last, g.EntriesRead())
	}
	mark, n := c.Mark(), 0
	for _, id := range ids {
		p := g.Pending(id)
		switch there := s.Has(id); {
		case !there && !p.IsNil():
			if c.forget(g, p) {
				moved = false
			}
		case !there, p.IsNil() && !o.force, !p.IsNil() && tooYoung(c, p, idle):
		default:
			c.claim(s, g, id, p, to, o)
			moved = false // the log has it
			n++
		}
	}
	c.SetArray(mark, n)
	if made && n == 0 {
		c.logConsumer(0, g, to)
	}
	if moved {
		c.logLast(0, g)
		c.W.Dirty++
	}
	c.NoPropagate = len(c.Rewritten) == 0
}

// claim delivers an entry, which may be pending, to a consumer, and replies it.
func (c *Ctx) claim(
	s types.Stream, g types.Group, id types.StreamID, p types.Pending, to types.Consumer, o claimOptions,
) {
	count := uint64(1)
	if !p.IsNil() {
		count = p.Count()
	}
	if o.count >= 0 {
		count = uint64(o.count)
	} else if !o.justID {
		count = delivered(count)
	}
	p = g.Deliver(id, to, o.delivered, count)
	to.SetActive(c.Now())
	if o.justID {
		c.id(id)
	} else {
		e := s.Range(id, id, false)
		e.Next()
		c.entry(&e.Entry)
	}
	c.logClaim(0, g, p, g.Last())
	c.W.Dirty++
}

// forget removes a pending entry that the stream has lost. The log gets a claim, which has the same effect wherever the
// entry is not there, or an acknowledgement if the entry had no consumer. located says that this also logged up to
// where the group has read.
func (c *Ctx) forget(g types.Group, p types.Pending) (located bool) {
	located = !p.Consumer().IsNil()
	if located {
		c.logClaim(0, g, p, g.Last())
	} else {
		c.Rewrite(xackWord, c.Keys[0].Name, g.Name(), idText(p.ID()))
	}
	g.Acknowledge(p)
	c.W.Dirty++
	return located
}

// xautoclaim is XAUTOCLAIM key group consumer min-idle-time start [COUNT count] [JUSTID].
func xautoclaim(c *Ctx) {
	c.preventPropagation() // but what the log gets instead
	idle, ok := c.IntArgOr(4, "ERR Invalid min-idle-time argument for XAUTOCLAIM")
	if !ok {
		return
	}
	first, ok := c.firstArg(5)
	if !ok {
		return
	}
	const triesEach = 10 // entries looked at for each that is wanted
	count, o := int64(100), claimOptions{delivered: c.Now(), count: -1}
	for i := 6; i < len(c.Args); i++ {
		switch {
		case c.Is(i, "count") && i+1 < len(c.Args):
			i++
			const most = math.MaxInt64 / 16 // the size of an ID
			const errCount = "ERR COUNT must be > 0"
			if count, ok = c.IntArgOr(i, errCount); !ok {
				return
			}
			if count < 1 || count > most {
				c.Error(errCount)
				return
			}
		case c.Is(i, "justid"):
			o.justID = true
		default:
			c.Error(ErrSyntax)
			return
		}
	}
	s, g, ok := c.groupNeeded()
	if !ok {
		return
	}
	c.keepForSnapshot()
	to, made := c.consumer(0, g, c.Args[3])
	c.Array(3)
	mark, n := c.Mark(), 0
	var lost []types.StreamID
	it := g.PendingFrom(first)
	more := it.Next()
	for tries := count * triesEach; more && tries > 0 && count > 0; tries-- {
		id := it.ID()
		switch {
		case !s.Has(id):
			lost = append(lost, id)
			c.forget(g, it.Pending)
			it = g.PendingFrom(id)
			count--
		case !tooYoung(c, it.Pending, idle):
			c.claim(s, g, id, it.Pending, to, o)
			n++
			count--
		}
		more = it.Next()
	}
	c.SetArray(mark, n)
	if made && n == 0 {
		c.logConsumer(0, g, to)
	}
	next := types.StreamID{}
	if more {
		next = it.ID()
	}
	c.Insert(mark, resp.AppendBulk(nil, idText(next)))
	c.Array(len(lost))
	for _, id := range lost {
		c.id(id)
	}
	c.NoPropagate = len(c.Rewritten) == 0
}

// tooYoung says whether an entry was delivered to its consumer too short a time ago to be claimed.
func tooYoung(c *Ctx, p types.Pending, idle int64) bool {
	return idle > 0 && !p.Consumer().IsNil() && c.Now()-p.Delivered() < idle
}
