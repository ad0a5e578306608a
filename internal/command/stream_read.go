package command

import (
	"math"
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/types"
)

// readArgs holds the options and state of an XREAD or XREADGROUP command.
type readArgs struct {
	grouped bool // XREADGROUP
	group   int  // argument index of the group name; the consumer name is the next argument
	noAck   bool
	claims  bool  // CLAIM: also deliver idle pending entries
	idle    int64 // minimum idle time for CLAIM, in ms
	// oldest is used with CLAIM when pending entries exist but none has been idle long enough. It is the earliest
	// delivery time of those entries, in Unix ms, or 0 if no such entry was found.
	oldest int64
	count  int64 // maximum entries per stream; 0 means no limit
	replyLimits
	blocks   bool
	deadline int64
	streams  int              // argument index of the first key
	afterIDs []types.StreamID // for each stream, the ID after which reading starts; newEntries stands for ">"
}

// replyLimits holds the MAXCOUNT and MAXSIZE limits, which apply to all streams together, and tracks the reply against
// them. A limit of 0 means no limit. The first entry is always sent, regardless of its size.
type replyLimits struct {
	maxCount int64 // in entries
	maxSize  int64 // in bytes; no further entry is added once the reply has this size

	begin int   // offset of the reply in the output buffer
	sent  int64 // number of entries in the reply
}

// newEntries represents the ID ">", which selects the entries that were never delivered to the group.
var newEntries = streampack.MaxID

func xread(c *Ctx)      { readStreams(c, readArgs{}, false) }
func xreadgroup(c *Ctx) { readStreams(c, readArgs{grouped: true}, false) }

// xreadServe and xreadgroupServe resume a blocked command after one of its streams has changed.
func xreadServe(c *Ctx)      { readStreams(c, readArgs{}, true) }
func xreadgroupServe(c *Ctx) { readStreams(c, readArgs{grouped: true}, true) }

// parse parses the options up to STREAMS. On failure it replies with an error.
func (o *readArgs) parse(c *Ctx) (ok bool) {
	for i := 1; i < len(c.Args) && o.streams == 0; i++ {
		argsLeft := len(c.Args) - i - 1
		switch {
		case c.Is(i, "block") && argsLeft > 0:
			i++
			if o.deadline, ok = c.BlockArg(i); !ok {
				return false
			}
			o.blocks = true
		case c.Is(i, "count") && argsLeft > 0:
			i++
			if o.count, ok = c.IntArg(i); !ok {
				return false
			}
			o.count = max(o.count, 0)
		case c.Is(i, "maxcount") && argsLeft > 0:
			i++
			if o.maxCount, ok = c.limitOption(i); !ok {
				return false
			}
		case c.Is(i, "maxsize") && argsLeft > 0:
			i++
			if o.maxSize, ok = c.limitOption(i); !ok {
				return false
			}
		case c.Is(i, "streams") && argsLeft > 0:
			if argsLeft%2 != 0 {
				o.replyUnbalanced(c)
				return false
			}
			o.streams = i + 1
		case c.Is(i, "group") && argsLeft > 1 && o.grouped:
			o.group = i + 1
			i += 2
		case c.Is(i, "noack") && o.grouped:
			o.noAck = true
		case c.Is(i, "claim") && argsLeft > 0 && o.grouped:
			i++
			if o.idle, ok = c.IntArgOr(i, "ERR min-idle-time is not an integer or out of range"); !ok {
				return false
			}
			if o.idle < 0 {
				c.Error("ERR min-idle-time must be a positive integer")
				return false
			}
			o.claims = true
		case c.Is(i, "group") && argsLeft > 1, c.Is(i, "noack"), c.Is(i, "claim") && argsLeft > 0:
			c.Error("ERR The " + strings.ToUpper(string(c.Args[i])) + " option is only supported by XREADGROUP. " +
				"You called XREAD instead.")
			return false
		default:
			c.Error(ErrSyntax)
			return false
		}
	}
	switch {
	case o.streams == 0:
		c.Error(ErrSyntax)
		return false
	case o.grouped && o.group == 0:
		c.Error("ERR Missing GROUP option for XREADGROUP")
		return false
	case o.maxCount != 0 && o.maxCount < o.count:
		c.Error("ERR MAXCOUNT must be greater than or equal to COUNT")
		return false
	}
	return true
}

// limitOption parses argument i as the value of MAXCOUNT or MAXSIZE. On failure it replies with an error.
func (c *Ctx) limitOption(i int) (n int64, ok bool) {
	if n, ok = c.IntArg(i); ok && n < 1 {
		c.Error("ERR " + strings.ToUpper(string(c.Args[i-1])) + " must be a positive integer")
		return 0, false
	}
	return n, ok
}

func (o *readArgs) replyUnbalanced(c *Ctx) {
	expected := "ID, '+', or '$'"
	switch {
	case o.grouped:
		expected = "ID or '>'"
	case c.likeValkey():
		expected = "ID or '$'"
	}
	c.Error("ERR Unbalanced '" + c.Row.FullName() + "' list of streams: for each stream key an " + expected +
		" must be specified.")
}

// BlockArg parses argument i as a timeout in ms and returns the deadline in Unix ms, or 0 for no deadline. On failure
// it replies with an error.
func (c *Ctx) BlockArg(i int) (deadline int64, ok bool) {
	ms, ok := c.IntArgOr(i, "ERR timeout is not an integer or out of range")
	if !ok {
		return 0, false
	}
	return c.deadline(ms)
}

// resolveIDs parses the ID argument of each stream into o.afterIDs. On failure it replies with an error.
func (o *readArgs) resolveIDs(c *Ctx) (ok bool) {
	for i := range c.Keys {
		s, ok := c.streamToRead(i)
		if !ok {
			return false
		}
		if o.grouped && (s.IsNil() || s.Group(c.Args[o.group]).IsNil()) {
			c.Error("NOGROUP No such key " + inQuotes(c.Keys[i].Name) + " or consumer group " +
				inQuotes(c.Args[o.group]) + " in XREADGROUP with GROUP option")
			return false
		}
		var id types.StreamID
		at := o.idAt(c, i)
		switch text := string(c.Args[at]); {
		case (text == "$" || text == "+") && o.grouped:
			c.Error("ERR The " + text + " ID is meaningless in the context of XREADGROUP: you want to read " +
				"the history of this consumer by specifying a proper ID, or use the > ID to get new messages. " +
				"The " + text + " ID would just return an empty result set.")
			return false
		case text == "$" && !s.IsNil():
			id = s.Info().Last
		case text == "+" && !s.IsNil():
			id, _ = s.End().Prev()
		case text == "$", text == "+":
		case text == ">" && o.grouped:
			id = newEntries
		case text == ">":
			c.Error("ERR The > ID can be specified only when calling XREADGROUP " +
				"using the GROUP <group> <consumer> option.")
			return false
		default:
			if id, ok = c.idArg(at); !ok {
				return false
			}
		}
		o.afterIDs = append(o.afterIDs, id)
	}
	return true
}

// idAt returns the argument index of the ID for the stream at c.Keys[i].
func (o *readArgs) idAt(c *Ctx, i int) int { return o.streams + len(c.Keys) + i }

// readStreams implements XREAD and XREADGROUP:
//
//	XREAD [COUNT count] [MAXCOUNT count] [MAXSIZE bytes] [BLOCK ms] STREAMS key [key ...] id [id ...]
//
// XREADGROUP adds GROUP group consumer [CLAIM min-idle-time] [NOACK]. resumed is true if a blocked command is being
// retried. If a retry finds nothing to return, the command stays blocked.
func readStreams(c *Ctx, o readArgs, resumed bool) {
	c.preventPropagation() // changes to the consumer group are propagated as XCLAIM and XGROUP instead
	if !o.parse(c) || !o.resolveIDs(c) {
		return
	}
	o.maxSize = c.limitPlainReply(o.maxSize)
	mark, replied := c.Mark(), 0
	o.begin = mark
	for i := range c.Keys {
		if !o.canAddEntry(c, 0) {
			break
		}
		if (o.grouped && o.readGroup(c, i)) || (!o.grouped && o.read(c, i)) {
			replied++
		}
	}
	c.NoPropagate = len(c.Rewritten) == 0
	switch {
	case replied > 0 && c.Proto == 3:
		c.SetMap(mark, replied)
	case replied > 0:
		c.SetArray(mark, replied)
	case resumed:
		c.Suspension.RetryAt = o.claimableAt(c)
	case o.blocks:
		o.block(c)
	default:
		c.NullArray()
	}
}

// canAddEntry reports whether COUNT, MAXCOUNT and MAXSIZE allow another entry in the reply. n is the number of entries
// that the reply already has from the current stream.
func (o *readArgs) canAddEntry(c *Ctx, n int) bool {
	return (o.count == 0 || int64(n) < o.count) && (o.maxCount == 0 || o.sent < o.maxCount) &&
		(o.maxSize == 0 || o.sent == 0 || int64(c.ReplySize(o.begin)) < o.maxSize)
}

// beginStreamReply starts the reply for the stream at c.Keys[i].
func (c *Ctx) beginStreamReply(i int) {
	if c.Proto != 3 {
		c.Array(2)
	}
	c.Bulk(c.Keys[i].Name)
}

// read replies with the entries of the stream at c.Keys[i] that follow the requested ID. It reports whether there were
// any.
func (o *readArgs) read(c *Ctx, i int) (replied bool) {
	s, _ := c.streamToRead(i)
	if s.IsNil() || s.Info().Length == 0 || !o.afterIDs[i].Less(s.End()) {
		return false
	}
	c.beginStreamReply(i)
	first, _ := o.afterIDs[i].Next()
	mark, n := c.Mark(), 0
	it := s.Range(first, streampack.MaxID, false)
	for ; o.canAddEntry(c, n) && !c.replyOverLimit() && it.Next(); n++ {
		c.replyEntry(&it.Entry)
		o.sent++
	}
	c.SetArray(mark, n)
	return true
}

// readGroup is like read, for XREADGROUP. An explicit ID selects the consumer's pending entries after that ID.
func (o *readArgs) readGroup(c *Ctx, i int) (replied bool) {
	s, _ := c.streamToChange(i)
	g := s.Group(c.Args[o.group])
	consumer, created := c.consumer(i, g, c.Args[o.group+1])
	logged := len(c.Rewritten)
	switch after := o.afterIDs[i]; {
	case after != newEntries:
		c.beginStreamReply(i)
		first, _ := after.Next()
		o.replyHistory(c, i, s, g, consumer, first)
		replied = true
	default:
		claimed, fresh := o.claimable(c, s, g), s.Info().Length > 0 && g.Last().Less(s.End())
		replied = (len(claimed) > 0 || fresh) && !c.clientHungUp()
		if !replied {
			break
		}
		c.beginStreamReply(i)
		mark := c.Mark()
		n := o.claim(c, i, s, g, consumer, claimed)
		if fresh {
			n = o.deliver(c, i, s, g, consumer, n)
		}
		c.SetArray(mark, n)
		c.W.Dirty++
	}
	if created && (o.noAck || len(c.Rewritten) == logged) {
		c.propagateConsumer(i, g, consumer)
	}
	return replied
}

// replyHistory replies with the consumer's pending entries, starting at firstID, and increments their delivery counts.
func (o *readArgs) replyHistory(
	c *Ctx, i int, s types.Stream, g types.Group, consumer types.Consumer, firstID types.StreamID,
) {
	mark, n := c.Mark(), 0
	it := consumer.PendingFrom(firstID)
	for ; o.canAddEntry(c, n) && it.Next(); n++ {
		o.sent++
		if e := s.Range(it.ID(), it.ID(), false); e.Next() {
			c.replyEntry(&e.Entry)
			delivered := g.Deliver(it.ID(), consumer, c.Now(), incrDeliveryCount(it.Count()))
			if c.needsExactCopies() {
				c.propagateClaim(i, g, delivered, g.Last())
				c.W.Dirty++
			}
		} else { // the entry has been deleted from the stream
			c.Array(2)
			c.replyID(it.ID())
			c.NullArray()
		}
	}
	c.SetArray(mark, n)
}

// incrDeliveryCount returns count+1, saturating at math.MaxInt64.
func incrDeliveryCount(count uint64) uint64 {
	if count == math.MaxInt64 {
		return count
	}
	return count + 1
}

// claimable returns the IDs of the pending entries that have been idle long enough, oldest first. It returns no more
// IDs than the reply limits allow. If no entry is claimable yet, it records the oldest delivery time in o.oldest, so
// that a blocked command can be retried when that entry becomes claimable.
func (o *readArgs) claimable(c *Ctx, s types.Stream, g types.Group) (ids []types.StreamID) {
	if !o.claims {
		return nil
	}
	wantsMore := func() bool {
		return o.canAddEntry(c, len(ids)) && (o.maxCount == 0 || int64(len(ids)) < o.maxCount-o.sent)
	}
	it := g.ClaimQueue()
	for wantsMore() && it.Next() {
		idle := uint64(c.Now() - it.Delivered()) // a delivery time in the future wraps around and counts as idle
		switch enough := idle >= uint64(o.idle); {
		case enough && s.Has(it.ID()):
			ids = append(ids, it.ID())
		case enough || !s.Has(it.ID()): // skip an entry that has been deleted from the stream
		default:
			if len(ids) == 0 && (o.oldest == 0 || it.Delivered() < o.oldest) {
				o.oldest = it.Delivered()
			}
			return ids
		}
	}
	return ids
}

// claimableAt returns the Unix time in ms at which the next pending entry becomes claimable, or 0 without CLAIM.
func (o *readArgs) claimableAt(c *Ctx) int64 {
	if !o.claims {
		return 0
	}
	oldest := o.oldest
	if oldest == 0 {
		oldest = c.Now()
	}
	return oldest + min(o.idle, math.MaxInt64-oldest)
}

// claim transfers the pending entries with the given IDs to a consumer. For each one, it replies with the entry, its
// idle time and its previous delivery count. It returns the number of entries claimed.
func (o *readArgs) claim(
	c *Ctx, i int, s types.Stream, g types.Group, consumer types.Consumer, ids []types.StreamID,
) (n int) {
	entries := s.Finder()
	for ; n < len(ids) && o.canAddEntry(c, n); n++ {
		id := ids[n]
		o.sent++
		p := g.Pending(id)
		c.Array(4)
		c.replyIDAndFields(entries.Find(id))
		c.Int(c.Now() - p.Delivered())
		c.Int(int64(p.Count()))
		consumer.SetActive(c.accessTime())
		c.propagateClaim(i, g, g.Deliver(id, consumer, c.Now(), incrDeliveryCount(p.Count())), g.Last())
	}
	return n
}

// deliver replies with the entries that the group has not read yet and, without NOACK, adds them to the consumer's
// pending entries. n is the number of this stream's entries in the reply so far; deliver returns the new number.
func (o *readArgs) deliver(c *Ctx, i int, s types.Stream, g types.Group, consumer types.Consumer, n int) int {
	prevLastID := g.Last()
	first, _ := prevLastID.Next()
	it := s.Range(first, streampack.MaxID, false)
	for ; o.canAddEntry(c, n) && it.Next(); n++ {
		o.sent++
		g.Advance(it.ID)
		if o.claims {
			c.Array(4)
			c.replyIDAndFields(&it.Entry)
			c.Int(0)
			c.Int(0)
		} else {
			c.replyEntry(&it.Entry)
		}
		if !o.noAck {
			consumer.SetActive(c.accessTime())
			c.propagateClaim(i, g, g.Deliver(it.ID, consumer, c.Now(), 1), prevLastID)
		}
	}
	if g.Last() != prevLastID {
		c.propagateGroupPosition(i, g)
	}
	return n
}

// block blocks the client on all streams. When one of them gets a new entry, the whole command runs again. An ID of "$"
// would then resolve to that new entry's ID, and the command would miss the entry. block therefore replaces each "$"
// with the stream's current last ID.
func (o *readArgs) block(c *Ctx) {
	serve := xreadServe
	if o.grouped {
		serve = xreadgroupServe
	}
	c.blockOnKeys(len(c.Keys), entry.Stream, o.deadline, serve)
	if c.Suspension.For != ForKeys {
		return
	}
	c.Suspension.WakeOnDelete, c.Suspension.RetryAt = o.grouped, o.claimableAt(c)
	c.Suspension.ChecksHangup = true // a new entry wakes all consumers of a group, but only one of them receives it
	for i, id := range o.afterIDs {
		if at := o.idAt(c, i); string(c.Args[at]) == "$" {
			c.Args[at] = idText(id)
		}
	}
}

// Command names and keywords for the commands that are propagated in place of XREADGROUP, XCLAIM and XAUTOCLAIM.
var (
	xackWord           = []byte("XACK")
	xclaimWord         = []byte("XCLAIM")
	xgroupWord         = []byte("XGROUP")
	setidWord          = []byte("SETID")
	createconsumerWord = []byte("CREATECONSUMER")
	zeroWord           = []byte("0")
	timeWord           = []byte("TIME")
	retrycountWord     = []byte("RETRYCOUNT")
	forceWord          = []byte("FORCE")
	justidWord         = []byte("JUSTID")
	lastidWord         = []byte("LASTID")
	entriesreadWord    = []byte("ENTRIESREAD")
)

// propagateClaim propagates the delivery of a pending entry of the stream at c.Keys[i] as an XCLAIM. lastID is sent as
// the LASTID option, which advances the group's last delivered ID to at least that value.
func (c *Ctx) propagateClaim(i int, g types.Group, p types.Pending, lastID types.StreamID) {
	if c.Propagating() {
		c.Rewrite(xclaimWord, c.Keys[i].Name, g.Name(), p.Consumer().Name(), zeroWord, idText(p.ID()),
			timeWord, intText(p.Delivered()), retrycountWord, num.AppendUint(nil, p.Count()),
			forceWord, justidWord, lastidWord, idText(lastID))
	}
}

// propagateConsumer propagates the creation of a consumer. Callers can skip it if they propagate an XCLAIM for the
// consumer, because XCLAIM creates the consumer too.
func (c *Ctx) propagateConsumer(i int, g types.Group, consumer types.Consumer) {
	if c.Propagating() {
		c.Rewrite(xgroupWord, createconsumerWord, c.Keys[i].Name, g.Name(), consumer.Name())
	}
}

// propagateGroupPosition propagates a group's last delivered ID and entries-read counter.
func (c *Ctx) propagateGroupPosition(i int, g types.Group) {
	if c.Propagating() {
		c.Rewrite(xgroupWord, setidWord, c.Keys[i].Name, g.Name(), idText(g.Last()),
			entriesreadWord, intText(g.EntriesRead()))
	}
}
