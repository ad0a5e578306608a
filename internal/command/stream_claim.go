package command

import (
	"cmp"
	"math"

	"vermilion/internal/net/resp"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/types"
)

// claimOptions holds the options of XCLAIM.
type claimOptions struct {
	deliveryTime  int64 // new delivery time, in Unix ms
	deliveryCount int64 // new delivery count; -1 increments the count
	force         bool  // also claim entries that are not pending
	justID        bool
	lastID        types.StreamID
}

// parseClaimOptions parses the options, starting at argument i. On failure it replies with an error.
func (c *Ctx) parseClaimOptions(i int) (o claimOptions, ok bool) {
	o = claimOptions{deliveryTime: c.Now(), deliveryCount: -1}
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
			o.deliveryTime = c.Now() - idle
		case more && c.Is(i, "time"):
			o.deliveryTime, ok = c.IntArgOr(i+1, "ERR Invalid TIME option argument for XCLAIM")
		case more && c.Is(i, "retrycount"):
			o.deliveryCount, ok = c.IntArgOr(i+1, "ERR Invalid RETRYCOUNT option argument for XCLAIM")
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
	// Replace a negative or future delivery time with the current time. It is not an error, because the client's clock
	// may differ from the server's. A master's time is kept, because its clock may be ahead of this server's.
	if o.deliveryTime < 0 || (o.deliveryTime > c.Now() && !c.MustObey) {
		o.deliveryTime = c.Now()
	}
	return o, true
}

// xclaim implements XCLAIM key group consumer min-idle-time id [id ...] [IDLE ms] [TIME ms] [RETRYCOUNT count] [FORCE]
// [JUSTID] [LASTID id].
func xclaim(c *Ctx) {
	// the command itself is not propagated; each of its effects is propagated as a separate command
	c.preventPropagation()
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
	if !ok || (!o.justID && !c.allowPlainIDs(s, ids)) {
		return
	}
	c.upgradeToWrite()
	consumer, created := c.claimingConsumer(g, o)
	mustPropagateLastID, entriesRead := g.Last().Less(o.lastID), g.EntriesRead()
	if mustPropagateLastID && c.isReplayed() { // a master sends its counter separately
		g.SetLast(o.lastID, entriesRead)
	} else if mustPropagateLastID {
		g.Skip(o.lastID)
	}
	mark, n := c.Mark(), 0
	entries := s.Finder()
	for _, id := range ids {
		p, e := g.Pending(id), entries.Find(id)
		switch inStream := e != nil; {
		case !inStream && !p.IsNil():
			if c.dropDeletedPending(g, p) {
				mustPropagateLastID = false
			}
		case !inStream, p.IsNil() && !o.force, !p.IsNil() && notIdleEnough(c, p, idle):
		default:
			c.claim(g, e, p, consumer, o)
			// The XCLAIM that c.claim propagates includes LASTID, so the group's new last ID needs no separate command.
			mustPropagateLastID = false
			n++
		}
	}
	c.SetArray(mark, n)
	if created && n == 0 {
		c.propagateConsumer(0, g, consumer)
	}
	if mustPropagateLastID || g.EntriesRead() != entriesRead {
		c.propagateGroupPosition(0, g)
		c.W.Dirty++
	}
	c.NoPropagate = len(c.Rewritten) == 0
}

// claimingConsumer is Ctx.consumer for XCLAIM. A slot migration uses that command to recreate old pending entries,
// which must not make an idle consumer look busy. Its claims therefore count as made at their delivery time.
func (c *Ctx) claimingConsumer(g types.Group, o claimOptions) (consumer types.Consumer, created bool) {
	if c.Migrated {
		consumer = g.Consumer(c.Args[3])
		if !consumer.IsNil() {
			consumer.SetSeen(max(consumer.Seen(), o.deliveryTime))
			c.countMetadataChanges(0, 0)
			return consumer, false
		}
	}
	return c.consumer(0, g, c.Args[3])
}

// claim assigns the entry e to a consumer and replies with the entry. p is the pending entry, or nil if FORCE claims an
// entry that is not pending.
func (c *Ctx) claim(g types.Group, e *streampack.Entry, p types.Pending, consumer types.Consumer, o claimOptions) {
	count := uint64(1)
	if !p.IsNil() {
		count = p.Count()
	}
	if o.deliveryCount >= 0 {
		count = uint64(o.deliveryCount)
	} else if !o.justID {
		count = incrDeliveryCount(count)
	}
	p = g.Deliver(e.ID, consumer, o.deliveryTime, count)
	if c.Migrated { // see claimingConsumer
		consumer.SetActive(max(consumer.Active(), o.deliveryTime))
	} else {
		consumer.SetActive(c.accessTime())
	}
	if o.justID {
		c.replyID(e.ID)
	} else {
		c.replyEntry(e)
	}
	c.propagateClaim(0, g, p, g.Last())
	c.W.Dirty++
}

// dropDeletedPending removes p from the group's pending entries list, because the stream entry that p refers to has
// been deleted. It propagates an XCLAIM for the deleted entry, which makes a replica remove p in the same way. XCLAIM
// needs a consumer name, so if p has no consumer (after XNACK), it propagates an XACK instead. sentLastID reports
// whether the propagated command includes the group's last delivered ID, which only XCLAIM does.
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
	// the command itself is not propagated; each of its effects is propagated as a separate command
	c.preventPropagation()
	idle, ok := c.IntArgOr(4, "ERR Invalid min-idle-time argument for XAUTOCLAIM")
	if !ok {
		return
	}
	first, ok := c.rangeStartArg(5)
	if !ok {
		return
	}
	const attemptsPerEntry = 10 // at most COUNT times this many pending entries are examined
	count, o := int64(100), claimOptions{deliveryTime: c.Now(), deliveryCount: -1}
	for i := 6; i < len(c.Args); i++ {
		switch {
		case c.Is(i, "count") && i+1 < len(c.Args):
			i++
			// maxCount limits COUNT so that COUNT times the size of an ID (16 bytes) cannot overflow an int64.
			const maxCount = math.MaxInt64 / 16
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
	entries := s.Finder()
	it := g.PendingFrom(first)
	more := it.Next()
	maxBytes := cmp.Or(c.limitPlainReply(0), math.MaxInt64)
	for tries := count * attemptsPerEntry; more && tries > 0 && count > 0 && int64(c.Mark()-mark) < maxBytes; tries-- {
		id := it.ID()
		switch e := entries.Find(id); {
		case e == nil:
			deleted = append(deleted, id)
			c.dropDeletedPending(g, it.Pending)
			it = g.PendingFrom(id)
			count--
		case !notIdleEnough(c, it.Pending, idle):
			c.claim(g, e, it.Pending, consumer, o)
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
