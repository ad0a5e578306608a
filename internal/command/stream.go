package command

import (
	"math"

	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/types"
)

// The stream commands are in these files:
//   - stream.go, stream_add.go and stream_delete.go: reading ranges, adding and deleting entries
//   - stream_idempotency.go: duplicate detection for XADD
//   - stream_read.go: XREAD and XREADGROUP
//   - stream_group.go, stream_pending.go and stream_claim.go: consumer groups and their pending entries
//   - stream_info.go: XINFO
var streamHandlers = Handlers{
	"xack":                  xack,
	"xackdel":               xackdel,
	"xadd":                  xadd,
	"xautoclaim":            xautoclaim,
	"xcfgset":               xcfgset,
	"xclaim":                xclaim,
	"xdel":                  xdel,
	"xdelex":                xdelex,
	"xgroup|create":         xgroupCreate,
	"xgroup|createconsumer": xgroupCreateconsumer,
	"xgroup|delconsumer":    xgroupDelconsumer,
	"xgroup|destroy":        xgroupDestroy,
	"xgroup|help":           xgroupHelp,
	"xgroup|setid":          xgroupSetid,
	"xidmprecord":           xidmprecord,
	"xinfo|consumers":       xinfoConsumers,
	"xinfo|groups":          xinfoGroups,
	"xinfo|help":            xinfoHelp,
	"xinfo|stream":          xinfoStream,
	"xlen":                  xlen,
	"xnack":                 xnack,
	"xpending":              xpending,
	"xrange":                xrange,
	"xread":                 xread,
	"xreadgroup":            xreadgroup,
	"xrevrange":             xrevrange,
	"xsetid":                xsetid,
	"xtrim":                 xtrim,
}

const (
	errStreamID   = "ERR Invalid stream ID specified as stream command argument"
	errNotGreater = "ERR The ID specified in XADD is equal or smaller than the target stream top item"
)

// stream returns the stream in e, the entry of c.Keys[i]. The result is nil if e is nil.
func (c *Ctx) stream(i int, e entry.Entry) types.Stream {
	if e.IsNil() {
		return types.Stream{}
	}
	return types.StreamOf(c.DB.Arena(c.Keys[i]), e)
}

// streamToRead returns the stream at c.Keys[i], which is nil if the key does not exist. ok is false after a WRONGTYPE
// reply.
func (c *Ctx) streamToRead(i int) (s types.Stream, ok bool) {
	e, ok := c.Read(i, entry.Stream)
	if !ok {
		return s, false
	}
	return c.stream(i, e), true
}

// streamToChange is like streamToRead, but looks the key up for writing.
func (c *Ctx) streamToChange(i int) (s types.Stream, ok bool) {
	e, ok := c.Write(i, entry.Stream)
	if !ok {
		return s, false
	}
	return c.stream(i, e), true
}

// newStream creates the missing key c.Keys[i] with an empty stream.
func (c *Ctx) newStream(i int) types.Stream {
	root := types.NewStream(c.DB.Arena(c.Keys[i]))
	s := c.stream(i, c.DB.Add(c.W, c.Keys[i], entry.Stream, entry.Native, root))
	settings := c.streamSettings()
	s.SetIdempotency(settings)
	if settings != types.DefaultIdempotency {
		c.logEmptyStream(c.Keys[i].Name, settings)
	}
	return s
}

// logEmptyStream propagates the creation of a stream with the given settings, ahead of the current command. XCFGSET
// cannot follow that command instead, because it discards the record of an XADD with IDMP.
func (c *Ctx) logEmptyStream(key []byte, settings types.IdempotencySettings) {
	group := []byte("temporary")
	c.W.Log(c.DB.Index, xgroupWord, []byte("CREATE"), key, group, zeroWord, []byte("MKSTREAM"))
	c.W.Log(c.DB.Index, xgroupWord, []byte("DESTROY"), key, group)
	c.W.Log(c.DB.Index, []byte("XCFGSET"), key, []byte("IDMP-DURATION"), intText(int64(settings.Seconds)),
		[]byte("IDMP-MAXSIZE"), intText(int64(settings.Entries)))
}

// streamMetadataChanged is countMetadataChanges with a keyspace event.
func (c *Ctx) streamMetadataChanged(i int, event string, n int) {
	c.countMetadataChanges(i, n)
	c.W.Notify(config.NotifyStream, event, c.DB, c.Keys[i].Name)
}

// countMetadataChanges reports a change of the metadata of the stream at c.Keys[i], such as its consumer groups, and
// adds n to the dirty counter. Unlike Changed, it does not trigger WATCH.
func (c *Ctx) countMetadataChanges(i, n int) {
	c.DB.MetadataModified(c.W, c.Keys[i])
	c.W.Dirty += int64(n)
}

// idArg parses argument i as an entry ID. A missing sequence number defaults to 0. On failure it replies with an error.
func (c *Ctx) idArg(i int) (id types.StreamID, ok bool) {
	if id, ok = parseStreamID(c.Args[i]); !ok {
		c.Error(errStreamID)
	}
	return id, ok
}

// rangeBoundArg parses argument i as a range bound: an ID, "-", "+", or "(" followed by an ID for an exclusive bound.
// If the ID has no sequence number, defaultSeq is used.
func (c *Ctx) rangeBoundArg(i int, defaultSeq uint64) (id types.StreamID, exclusive, ok bool) {
	text := c.Args[i]
	switch {
	case string(text) == "-":
		return types.StreamID{}, false, true
	case string(text) == "+":
		return streampack.MaxID, false, true
	case len(text) > 1 && text[0] == '(':
		text, exclusive = text[1:], true
	}
	id, auto, ok := streampack.ParseID(text, defaultSeq)
	if !ok || auto {
		c.Error(errStreamID)
		return id, false, false
	}
	return id, exclusive, true
}

// rangeStartArg parses argument i as the start of a range and returns the first included ID.
func (c *Ctx) rangeStartArg(i int) (id types.StreamID, ok bool) {
	id, exclusive, ok := c.rangeBoundArg(i, 0)
	if ok && exclusive {
		if id, ok = id.Next(); !ok {
			c.Error("ERR invalid start ID for the interval")
		}
	}
	return id, ok
}

// rangeEndArg parses argument i as the end of a range and returns the last included ID.
func (c *Ctx) rangeEndArg(i int) (id types.StreamID, ok bool) {
	id, exclusive, ok := c.rangeBoundArg(i, math.MaxUint64)
	if ok && exclusive {
		if id, ok = id.Prev(); !ok {
			c.Error("ERR invalid end ID for the interval")
		}
	}
	return id, ok
}

// parseStreamID parses an entry ID without replying on failure.
func parseStreamID(text []byte) (id types.StreamID, ok bool) {
	id, auto, ok := streampack.ParseID(text, 0)
	return id, ok && !auto
}

func idText(id types.StreamID) []byte { return id.AppendText(nil) }

// replyID replies with an entry ID.
func (c *Ctx) replyID(id types.StreamID) {
	var buf [48]byte
	c.Bulk(id.AppendText(buf[:0]))
}

// replyEntry replies with a stream entry.
func (c *Ctx) replyEntry(e *streampack.Entry) {
	c.Array(2)
	c.replyIDAndFields(e)
}

// replyIDAndFields writes two reply items: an entry's ID, and the array of its fields and values.
func (c *Ctx) replyIDAndFields(e *streampack.Entry) {
	c.replyID(e.ID)
	c.Array(2 * e.Fields)
	// Use c.Writer.Bulk, which always copies. A zero-copy reply (c.Bulk) would be unsafe, because deleting another
	// entry modifies the same listpack in place, possibly before the reply has been sent.
	p := e.Pairs()
	for p.Next() {
		c.Writer.Bulk(p.Name())
		c.Writer.Bulk(p.Value())
	}
}

func xlen(c *Ctx) {
	s, ok := c.streamToRead(0)
	switch {
	case !ok:
	case s.IsNil():
		c.Int(0)
	default:
		c.Int(int64(s.Info().Length))
	}
}

func xrange(c *Ctx)    { streamRange(c, 2, 3, false) }
func xrevrange(c *Ctx) { streamRange(c, 3, 2, true) }

// streamRange implements XRANGE and XREVRANGE. minArg and maxArg are the argument indexes of the lower and upper
// bounds.
func streamRange(c *Ctx, minArg, maxArg int, reverse bool) {
	first, ok := c.rangeStartArg(minArg)
	if !ok {
		return
	}
	last, ok := c.rangeEndArg(maxArg)
	if !ok {
		return
	}
	count := int64(math.MaxInt64)
	for i := 4; i < len(c.Args); i += 2 {
		if !c.Is(i, "count") || i+1 == len(c.Args) {
			c.Error(ErrSyntax)
			return
		}
		if count, ok = c.IntArg(i + 1); !ok {
			return
		}
	}
	s, ok := c.streamToRead(0)
	switch {
	case !ok:
	case s.IsNil():
		c.Array(0)
	case count <= 0:
		c.NullArray()
	default:
		c.replyEntries(s, first, last, reverse, count)
	}
}

// replyEntries replies with up to count entries whose IDs are in the range [first, last], and returns their number.
func (c *Ctx) replyEntries(s types.Stream, first, last types.StreamID, reverse bool, count int64) (n int) {
	if !c.allowPlainEntries(s, first, last, reverse, count) {
		return 0
	}
	mark := c.Mark()
	it := s.Range(first, last, reverse)
	for ; int64(n) < count && !c.replyOverLimit() && it.Next(); n++ {
		c.replyEntry(&it.Entry)
	}
	c.SetArray(mark, n)
	return n
}

// xsetid implements XSETID key last-id [ENTRIESADDED count] [MAXDELETEDID id].
func xsetid(c *Ctx) {
	last, ok := c.idArg(2)
	if !ok {
		return
	}
	added, zeroID := int64(-1), types.StreamID{}
	maxDeleted := zeroID
	for i := 3; i < len(c.Args); i += 2 {
		switch more := i+1 < len(c.Args); {
		case more && c.Is(i, "entriesadded"):
			if added, ok = c.IntArg(i + 1); !ok {
				return
			}
			if added < 0 {
				c.Error("ERR entries_added must be positive")
				return
			}
		case more && c.Is(i, "maxdeletedid"):
			if maxDeleted, ok = c.idArg(i + 1); !ok {
				return
			}
			if last.Less(maxDeleted) {
				c.Error("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id")
				return
			}
		default:
			c.Error(ErrSyntax)
			return
		}
	}
	s, ok := c.streamToChange(0)
	if !ok {
		return
	}
	if s.IsNil() {
		c.Error(ErrNoSuchKey)
		return
	}
	info := s.Info()
	switch {
	case last.Less(info.MaxDeleted):
		c.Error("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id")
		return
	case info.Length > 0 && last.Less(s.End()):
		c.Error("ERR The ID specified in XSETID is smaller than the target stream top item")
		return
	case info.Length > 0 && added >= 0 && info.Length > uint64(added):
		c.Error("ERR The entries_added specified in XSETID is smaller than the target stream length")
		return
	}
	if added >= 0 {
		info.Added = uint64(added)
	}
	if maxDeleted != zeroID {
		info.MaxDeleted = maxDeleted
	}
	s.SetLast(last, info.MaxDeleted, info.Added)
	c.OK()
	c.streamMetadataChanged(0, "xsetid", 1)
}
