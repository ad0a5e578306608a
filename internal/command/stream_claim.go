package command

import (
	"math"

	"vermilion/internal/net/resp"
	"vermilion/internal/types"
)

// claimOptions holds the options of XCLAIM.
type claimOptions struct {
	delivered int64 // new delivery time, in Unix ms
	count     int64 // new delivery count; -1 increments the count
	force     bool  // also claim entries that are not pending
	justID    bool
	lastID    types.StreamID
}

// parseClaimOptions parses the options, starting at argument i. On failure it replies with an error.
func (c *Ctx) parseClaimOptions(i int) (o claimOptions, ok bool) {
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
			o.lastID, ok = c.idArg(i + 1)
		default:
			c.Error("ERR Unrecognized XCLAIM option '" + ErrorArg(c.Args[i], math.MaxInt) + "'")
			ok = false
		}
		if !ok {
			return o, false
		}
		i++
	}
	if o.delivered < 0 || o.delivered > c.Now() { // the client's clock may differ from the server's
		o.delivered = c.Now()
	}
	return o, true
}

// xclaim implements XCLAIM key group consumer min-idle-time id [id ...] [IDLE ms] [TIME ms] [RETRYCOUNT count] [FORCE]
// [JUSTID] [LASTID id].
func xclaim(c *Ctx) {
	c.preventPropagation() // only the effects are propagated
	s, g, ok := c.requireGroup()
	if !ok {
		return
	}
	idle, ok := c.IntArgOr(4, "ERR Invalid min-idle-time argument for XCLAIM")
	if !ok {
		return
	}
	ids := []types.StreamID{}
	for i := 5; i < len(c.Args); i++ {
		id, ok := parseStreamID(c.Args[i])
		if !ok {
			break // the options start here
		}
		ids = append(ids, id)
	}
	o, ok := c.parseClaimOptions(5 + len(ids))
	if !ok {
		return
	}
	c.upgradeToWrite()
	consumer, created := c.consumer(0, g, c.Args[3])
	lastIDPending := g.Last().Less(o.lastID)
	if lastIDPending {
		g.SetLast(o.lastID, g.EntriesRead())
	}
	mark, n := c.Mark(), 0
	for _, id := range ids {
		p := g.Pending(id)
		switch inStream := s.Has(id); {
		case !inStream && !p.IsNil():
			if c.dropDeletedPending(g, p) {
				lastIDPending = false
			}
		case !inStream, p.IsNil() && !o.force, !p.IsNil() && notIdleEnough(c, p, idle):
		default:
			c.claim(s, g, id, p, consumer, o)
			lastIDPending = false // the propagated XCLAIM includes LASTID
			n++
		}
	}
	c.SetArray(mark, n)
	if created && n == 0 {
		c.propagateConsumer(0, g, consumer)
	}
	if lastIDPending {
		c.propagateGroupPosition(0, g)
		c.W.Dirty++
	}
	c.NoPropagate = len(c.Rewritten) == 0
}

// claim assigns the entry with the given ID to a consumer and replies with the entry. p is the pending entry, or nil if
// FORCE claims an entry that is not pending.
func (c *Ctx) claim(
	s types.Stream, g types.Group, id types.StreamID, p types.Pending, consumer types.Consumer, o claimOptions,
) {
	count := uint64(1)
	if !p.IsNil() {
		count = p.Count()
	}
	if o.count >= 0 {
		count = uint64(o.count)
	} else if !o.justID {
		count = incrDeliveryCount(count)
	}
	p = g.Deliver(id, consumer, o.delivered, count)
	consumer.SetActive(c.Now())
	if o.justID {
		c.replyID(id)
	} else {
		e := s.Range(id, id, false)
		e.Next()
		c.replyEntry(&e.Entry)
	}
	c.propagateClaim(0, g, p, g.Last())
	c.W.Dirty++
}

// dropDeletedPending removes a pending entry whose stream entry has been deleted. It propagates an XCLAIM, which has
// the same effect on replay, or an XACK if the entry has no consumer. sentLastID reports whether the group's last
// delivered ID was propagated too.
func (c *Ctx) dropDeletedPending(g types.Group, p types.Pending) (sentLastID bool) {
	sentLastID = !p.Consumer().IsNil()
	if sentLastID {
		c.propagateClaim(0, g, p, g.Last())
	} else {
		c.Rewrite(xackWord, c.Keys[0].Name, g.Name(), idText(p.ID()))
	}
	g.Acknowledge(p)
	c.W.Dirty++
	return sentLastID
}

// xautoclaim implements XAUTOCLAIM key group consumer min-idle-time start [COUNT count] [JUSTID].
func xautoclaim(c *Ctx) {
	c.preventPropagation() // only the effects are propagated
	idle, ok := c.IntArgOr(4, "ERR Invalid min-idle-time argument for XAUTOCLAIM")
	if !ok {
		return
	}
	first, ok := c.firstArg(5)
	if !ok {
		return
	}
	const triesEach = 10 // entries examined per requested entry
	count, o := int64(100), claimOptions{delivered: c.Now(), count: -1}
	for i := 6; i < len(c.Args); i++ {
		switch {
		case c.Is(i, "count") && i+1 < len(c.Args):
			i++
			const maxCount = math.MaxInt64 / 16 // 16 is the size of an ID in bytes
			const errCount = "ERR COUNT must be > 0"
			if count, ok = c.IntArgOr(i, errCount); !ok {
				return
			}
			if count < 1 || count > maxCount {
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
	s, g, ok := c.requireGroup()
	if !ok {
		return
	}
	c.upgradeToWrite()
	consumer, created := c.consumer(0, g, c.Args[3])
	c.Array(3)
	mark, n := c.Mark(), 0
	var deleted []types.StreamID
	it := g.PendingFrom(first)
	more := it.Next()
	for tries := count * triesEach; more && tries > 0 && count > 0; tries-- {
		id := it.ID()
		switch {
		case !s.Has(id):
			deleted = append(deleted, id)
			c.dropDeletedPending(g, it.Pending)
			it = g.PendingFrom(id)
			count--
		case !notIdleEnough(c, it.Pending, idle):
			c.claim(s, g, id, it.Pending, consumer, o)
			n++
			count--
		}
		more = it.Next()
	}
	c.SetArray(mark, n)
	if created && n == 0 {
		c.propagateConsumer(0, g, consumer)
	}
	next := types.StreamID{}
	if more {
		next = it.ID()
	}
	c.Insert(mark, resp.AppendBulk(nil, idText(next)))
	c.Array(len(deleted))
	for _, id := range deleted {
		c.replyID(id)
	}
	c.NoPropagate = len(c.Rewritten) == 0
}

// notIdleEnough reports whether a pending entry was delivered to its consumer less than minIdle milliseconds ago.
func notIdleEnough(c *Ctx, p types.Pending, minIdle int64) bool {
	return minIdle > 0 && !p.Consumer().IsNil() && c.Now()-p.Delivered() < minIdle
}
