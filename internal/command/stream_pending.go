package command

import (
	"math"

	"vermilion/internal/types"
)

// groupToRead returns the stream at c.Keys[0] and the consumer group named by argument 2. Each is nil if it does not
// exist. ok is false after a WRONGTYPE reply.
func (c *Ctx) groupToRead() (s types.Stream, g types.Group, ok bool) {
	s, ok = c.streamToRead(0)
	if ok && !s.IsNil() {
		g = s.Group(c.Args[2])
	}
	return s, g, ok
}

// requireGroup is like groupToRead, but replies with an error if the group does not exist.
func (c *Ctx) requireGroup() (s types.Stream, g types.Group, ok bool) {
	if s, g, ok = c.groupToRead(); ok && g.IsNil() {
		c.noGroup(c.Args[2])
		ok = false
	}
	return s, g, ok
}

// upgradeToWrite looks up c.Keys[0] again for writing, so that a running snapshot can capture the stream before it
// changes. A handler that looked the stream up for reading must call upgradeToWrite before modifying the stream.
func (c *Ctx) upgradeToWrite() { c.DB.Write(c.W, c.Keys[0]) }

// xack implements XACK key group id [id ...].
func xack(c *Ctx) {
	_, g, ok := c.groupToRead()
	if !ok {
		return
	}
	if g.IsNil() {
		c.Int(0)
		return
	}
	ids := make([]types.StreamID, len(c.Args)-3)
	for i := range ids { // validate all IDs before acknowledging any entry
		if ids[i], ok = c.idArg(3 + i); !ok {
			return
		}
	}
	c.upgradeToWrite()
	n := 0
	for _, id := range ids {
		if p := g.Pending(id); !p.IsNil() {
			g.Acknowledge(p)
			n++
		}
	}
	if n > 0 {
		c.countMetadataChanges(0, n)
	}
	c.Int(int64(n))
}

// xpending implements XPENDING key group [[IDLE ms] start end count [consumer]].
func xpending(c *Ctx) {
	if n := len(c.Args); n != 3 && (n < 6 || n > 9) {
		c.Error(ErrSyntax)
		return
	}
	if len(c.Args) == 3 {
		if _, g, ok := c.requireGroup(); ok {
			c.pendingSummary(g)
		}
		return
	}
	i := 3
	idle := int64(0)
	ok := false
	if c.Is(3, "idle") {
		if idle, ok = c.IntArg(4); !ok {
			return
		}
		if len(c.Args) < 8 {
			c.Error(ErrSyntax)
			return
		}
		i = 5
	}
	count, ok := c.IntArg(i + 2)
	if !ok {
		return
	}
	first, ok := c.rangeStartArg(i)
	if !ok {
		return
	}
	last, ok := c.rangeEndArg(i + 1)
	if !ok {
		return
	}
	_, g, ok := c.requireGroup()
	if !ok {
		return
	}
	it := g.PendingFrom(first)
	if i+3 < len(c.Args) {
		consumer := g.Consumer(c.Args[i+3])
		if consumer.IsNil() {
			c.Array(0)
			return
		}
		it = consumer.PendingFrom(first)
	}
	mark, n := c.Mark(), 0
	for int64(n) < count && !c.replyOverLimit() && it.Next() && !last.Less(it.ID()) {
		elapsed := int64(-1) // XPENDING reports -1 for an entry that has no consumer because XNACK released it
		if !it.Consumer().IsNil() {
			elapsed = c.Now() - it.Delivered()
			if idle != 0 && elapsed < idle {
				continue
			}
			elapsed = max(elapsed, 0)
		}
		c.Array(4)
		c.replyID(it.ID())
		c.Bulk(it.Owner())
		c.Int(elapsed)
		c.Int(int64(it.Count()))
		n++
	}
	c.SetArray(mark, n)
}

// pendingSummary replies with the summary form of XPENDING: the number of pending entries, their lowest and highest
// IDs, and the count per consumer.
func (c *Ctx) pendingSummary(g types.Group) {
	c.Array(4)
	c.Int(int64(g.Len()))
	first := g.PendingFrom(types.StreamID{})
	if !first.Next() {
		c.Null()
		c.Null()
		c.NullArray()
		return
	}
	c.replyID(first.ID())
	c.replyID(g.LastPending().ID())
	mark, n := c.Mark(), 0
	g.EachConsumer(func(consumer types.Consumer) {
		if consumer.Len() == 0 {
			return
		}
		c.Array(2)
		c.Bulk(consumer.Name())
		c.BulkInt(int64(consumer.Len()))
		n++
	})
	c.SetArray(mark, n)
}

// releaseOptions holds the arguments of XNACK, which releases pending entries from their consumers so that other
// consumers can claim them.
type releaseOptions struct {
	mode  releaseMode
	count int64 // new delivery count; -1 derives the count from mode
	force bool  // FORCE: also accept entries that are not pending, and add them as pending entries without a consumer
	ids   [][]byte
}

// releaseMode specifies how XNACK changes an entry's delivery count.
type releaseMode uint8

const (
	releaseSilent releaseMode = iota // decrement, as if the entry had not been delivered
	releaseFailed                    // leave unchanged
	releaseFatal                     // set to the maximum, which marks the entry as not to be retried
)

// parse parses the arguments of XNACK. On failure it replies with an error.
func (o *releaseOptions) parse(c *Ctx) (ok bool) {
	switch {
	case c.Is(3, "silent"):
	case c.Is(3, "fail"):
		o.mode = releaseFailed
	case c.Is(3, "fatal"):
		o.mode = releaseFatal
	default:
		c.Error("ERR mode must be SILENT, FAIL, or FATAL")
		return false
	}
	o.count = -1
	for i := 4; i < len(c.Args); i++ {
		switch more := i+1 < len(c.Args); {
		case more && c.Is(i, "ids"):
			const errCount = "ERR numids must be a positive integer"
			n, ok := c.IntArgOr(i+1, errCount)
			i += 2
			switch {
			case !ok:
				return false
			case n < 1 || n > math.MaxInt32:
				c.Error(errCount)
				return false
			case n > int64(len(c.Args)-i):
				c.Error("ERR number of IDs doesn't match numids")
				return false
			}
			o.ids = c.Args[i : i+int(n)]
			i += int(n) - 1
		case c.Is(i, "force"):
			o.force = true
		case more && c.Is(i, "retrycount"):
			i++
			if o.count, ok = c.IntArg(i); !ok {
				return false
			}
			if o.count < 0 {
				c.Error("ERR Invalid RETRYCOUNT value, must be >= 0")
				return false
			}
		default:
			c.Error("ERR Unrecognized XNACK option '" + ErrorArg(c.Args[i], math.MaxInt) + "'")
			return false
		}
	}
	if o.ids == nil {
		c.Error("ERR syntax error, expected IDS keyword")
	}
	return o.ids != nil
}

// deliveries returns the new delivery count for an entry whose current count is oldCount.
func (o *releaseOptions) deliveries(oldCount uint64) uint64 {
	switch {
	case o.count >= 0:
		return uint64(o.count)
	case o.mode == releaseFatal:
		return math.MaxInt64
	case o.mode == releaseSilent && oldCount > 0:
		return oldCount - 1
	}
	return oldCount
}

// xnack implements XNACK key group SILENT|FAIL|FATAL IDS numids id [id ...] [RETRYCOUNT count] [FORCE].
func xnack(c *Ctx) {
	s, ok := c.streamToChange(0)
	if !ok {
		return
	}
	var g types.Group
	if !s.IsNil() {
		g = s.Group(c.Args[2])
	}
	if g.IsNil() {
		c.noGroup(c.Args[2])
		return
	}
	var o releaseOptions
	if !o.parse(c) || !c.checkIDs(o.ids) {
		return
	}
	released := 0
	for _, text := range o.ids {
		id, _ := parseStreamID(text)
		switch p := g.Pending(id); {
		case !p.IsNil():
			g.Release(p, o.deliveries(p.Count()))
		case o.force && s.Has(id):
			g.AddReleased(id, o.deliveries(0))
		default:
			continue
		}
		released++
	}
	c.Int(int64(released))
	if released > 0 {
		c.countMetadataChanges(0, released)
		c.DB.Signal(c.W, c.Keys[0]) // released entries can be claimed, so wake clients blocked in XREADGROUP CLAIM
	}
}
