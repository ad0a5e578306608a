package command

import (
	"fmt"
	"strings"

	"vermilion/internal/storage/streampack"
	"vermilion/internal/types"
)

// idempotence is the IDMP or IDMPAUTO option of XADD. It gives the entry an idempotent ID (IID). The stream records the
// recent IIDs of each producer, and uses these records to detect duplicates.
type idempotence struct {
	producerIndex int // argument index of the producer ID; 0 if the option is absent
	// auto is true for IDMPAUTO, which derives the IID from the entry's fields and values. With IDMP, the IID is the
	// argument after the producer ID.
	auto bool
}

// parse parses the option at argument i and returns the index of its last operand. On failure it replies with an error.
func (o *idempotence) parse(c *Ctx, i int) (last int, ok bool) {
	word, auto := "IDMP", c.Is(i, "idmpauto")
	if auto {
		word = "IDMPAUTO"
	}
	switch {
	case o.producerIndex != 0:
		c.Error("ERR syntax error, IDMP/IDMPAUTO specified multiple times")
		return i, false
	case len(c.Args[i+1]) == 0:
		c.Error("ERR syntax error, " + word + " requires a non-empty producer ID")
		return i, false
	case !auto && len(c.Args[i+2]) == 0:
		c.Error("ERR syntax error, IDMP requires a non-empty idempotent ID")
		return i, false
	}
	o.producerIndex, o.auto = i+1, auto
	if auto {
		return i + 1, true
	}
	return i + 2, true
}

// iid returns the idempotent ID for an entry with the given field-value pairs, or nil if the option is absent.
func (o *idempotence) iid(c *Ctx, pairs [][]byte) []byte {
	switch {
	case o.producerIndex == 0:
		return nil
	case o.auto:
		return streampack.ContentID(pairs)
	}
	return c.Args[o.producerIndex+1]
}

// replyIfDuplicate reports whether the entry is a duplicate, and if so replies with the ID of the original entry. hasID
// is true if the command has an explicit entry ID.
//
// A master propagates XADD with an explicit entry ID if it added the entry, and with "*" if the entry was a duplicate.
// When a replica or an AOF load replays the command, the ID argument alone decides whether the entry is a duplicate.
// The local IID records cannot decide this, because they may expire at other times than the master's.
func (c *Ctx) replyIfDuplicate(s types.Stream, o *idempotence, iid []byte, hasID bool) bool {
	if s.IsNil() || (c.MustObey && hasID) {
		return false
	}
	id, ok := s.LookupIID(c.Args[o.producerIndex], iid, c.Now())
	if !ok && !c.MustObey {
		return false
	}
	s.CountDuplicate()
	c.replyID(id)
	c.countMetadataChanges(0, 1)
	return true
}

// xidmprecord implements XIDMPRECORD key producer iid id.
func xidmprecord(c *Ctx) {
	id, ok := c.idArg(4)
	switch {
	case !ok:
		return
	case len(c.Args[2]) == 0:
		c.Error("ERR producer ID must be non-empty")
		return
	case len(c.Args[3]) == 0:
		c.Error("ERR idempotent ID must be non-empty")
		return
	}
	s, ok := c.streamToChange(0)
	switch {
	case !ok:
		return
	case s.IsNil():
		c.Error(ErrNoSuchKey)
		return
	case !s.Has(id):
		c.Error("ERR No such message in stream")
		return
	}
	switch recordedID, known := s.LookupIID(c.Args[2], c.Args[3], c.Now()); {
	case !known, c.MustObey: // an earlier record had expired on the master
		s.RecordIID(c.Args[2], c.Args[3], id)
		c.countMetadataChanges(0, 1)
	case recordedID != id:
		c.Error("ERR IID already exists for this producer with a different stream ID")
		return
	}
	c.OK()
}

// xcfgset implements XCFGSET key [IDMP-DURATION seconds] [IDMP-MAXSIZE entries].
func xcfgset(c *Ctx) {
	s, ok := c.streamToChange(0)
	if !ok {
		return
	}
	if s.IsNil() {
		c.Error(ErrNoSuchKey)
		return
	}
	const maxSeconds, maxEntries = 86400, 10000
	var seconds, entries int
	for i := 2; i < len(c.Args); i += 2 {
		switch more := i+1 < len(c.Args); {
		case more && c.Is(i, "idmp-duration"):
			ok = c.settingArg(i, &seconds, maxSeconds, "seconds")
		case more && c.Is(i, "idmp-maxsize"):
			ok = c.settingArg(i, &entries, maxEntries, "entries")
		default:
			c.Error(ErrSyntax)
			return
		}
		if !ok {
			return
		}
	}
	if seconds == 0 && entries == 0 {
		c.Error("ERR At least one parameter must be specified")
		return
	}
	old := s.IdempotencySettings()
	updated := old
	if seconds != 0 {
		updated.Seconds = seconds
	}
	if entries != 0 {
		updated.Entries = entries
	}
	if updated != old { // SetIdempotency discards the IID records, so call it only if a setting changes
		s.SetIdempotency(updated)
		c.countMetadataChanges(0, 1)
	}
	c.OK()
}

// settingArg parses the XCFGSET option at argument i, whose value must be between 1 and limit. On failure it replies
// with an error.
func (c *Ctx) settingArg(i int, value *int, limit int64, unit string) (ok bool) {
	name := strings.ToUpper(string(c.Args[i]))
	if *value != 0 {
		c.Error("ERR " + name + " specified multiple times")
		return false
	}
	n, ok := c.IntArg(i + 1)
	if ok && (n < 1 || n > limit) {
		c.Error(fmt.Sprintf("ERR %s must be between 1 and %d %s", name, limit, unit))
		return false
	}
	*value = int(n)
	return ok
}
