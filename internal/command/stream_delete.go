package command

import (
	"vermilion/internal/config"
	"vermilion/internal/types"
)

func xdel(c *Ctx) {
	s, ok := c.streamToChange(0)
	if !ok {
		return
	}
	if s.IsNil() {
		c.Int(0)
		return
	}
	for i := range c.Args[2:] { // validate all IDs before deleting any entry
		if _, ok := c.idArg(2 + i); !ok {
			return
		}
	}
	deleted := 0
	for _, text := range c.Args[2:] {
		if id, _ := parseStreamID(text); s.Delete(id) {
			deleted++
		}
	}
	if deleted > 0 {
		c.Changed(0, config.NotifyStream, "xdel", deleted)
	}
	c.Int(int64(deleted))
}

// refsArg parses argument i as KEEPREF, DELREF or ACKED, and reports whether it is one of these.
func (c *Ctx) refsArg(i int, refs *types.RefPolicy) bool {
	switch {
	case c.Is(i, "keepref"):
		*refs = types.KeepRefs
	case c.Is(i, "delref"):
		*refs = types.DropRefs
	case c.Is(i, "acked"):
		*refs = types.RequireAcked
	default:
		return false
	}
	return true
}

// deletion holds the arguments of XDELEX and XACKDEL.
type deletion struct {
	refs types.RefPolicy
	ids  [][]byte
}

// deletionArgs parses [KEEPREF|DELREF|ACKED] IDS numids id [id ...], starting at argument i. On failure it replies with
// an error.
func (c *Ctx) deletionArgs(i int) (d deletion, ok bool) {
	hasRefPolicy := false
	for ; i < len(c.Args); i++ {
		switch {
		case !hasRefPolicy && c.refsArg(i, &d.refs):
			hasRefPolicy = true
		case c.Is(i, "ids") && i+1 < len(c.Args):
			const errCount = "ERR Number of IDs must be a positive integer"
			n, ok := c.IntArgOr(i+1, errCount)
			i += 2
			switch {
			case !ok:
				return d, false
			case n < 1:
				c.Error(errCount)
				return d, false
			case n > int64(len(c.Args)-i):
				c.Error("ERR The `numids` parameter must match the number of arguments")
				return d, false
			}
			d.ids = c.Args[i : i+int(n)]
			i += int(n) - 1
		default:
			c.Error(ErrSyntax)
			return d, false
		}
	}
	if d.ids == nil {
		c.Error("ERR IDS option is required")
	}
	return d, d.ids != nil
}

// checkIDs reports whether all texts are valid entry IDs. If not, it replies with an error.
func (c *Ctx) checkIDs(texts [][]byte) bool {
	for _, text := range texts {
		if _, ok := parseStreamID(text); !ok {
			c.Error(errStreamID)
			return false
		}
	}
	return true
}

// Per-ID replies of XDELEX and XACKDEL.
const (
	entryMissing = -1
	entryDeleted = 1
	entryKept    = 2 // not deleted, because a consumer group still refers to the entry
)

// replyAllMissing replies with entryMissing for every ID.
func (d *deletion) replyAllMissing(c *Ctx) {
	c.Array(len(d.ids))
	for range d.ids {
		c.Int(entryMissing)
	}
}

// xdelex implements XDELEX key [KEEPREF|DELREF|ACKED] IDS numids id [id ...].
func xdelex(c *Ctx) {
	s, ok := c.streamToChange(0)
	if !ok {
		return
	}
	d, ok := c.deletionArgs(2)
	switch {
	case !ok:
		return
	case s.IsNil():
		d.replyAllMissing(c)
		return
	case !c.checkIDs(d.ids):
		return
	}
	deleted := 0
	c.Array(len(d.ids))
	for _, text := range d.ids {
		switch id, _ := parseStreamID(text); {
		case !s.PrepareDelete(id, d.refs):
			c.Int(entryKept)
		case s.Delete(id):
			c.Int(entryDeleted)
			deleted++
		default:
			c.Int(entryMissing)
		}
	}
	if deleted > 0 {
		c.Changed(0, config.NotifyStream, "xdel", deleted)
	}
	// Propagate the command even if no stream entry was deleted, because DELREF may have removed IDs from the pending
	// entries lists of consumer groups.
	if d.refs == types.DropRefs {
		c.countMetadataChanges(0, 0)
		c.forcePropagation()
	}
}

// xackdel implements XACKDEL key group [KEEPREF|DELREF|ACKED] IDS numids id [id ...].
func xackdel(c *Ctx) {
	s, g, ok := c.groupToRead()
	if !ok {
		return
	}
	d, ok := c.deletionArgs(3)
	switch {
	case !ok:
		return
	case g.IsNil():
		d.replyAllMissing(c)
		return
	case !c.checkIDs(d.ids):
		return
	}
	c.upgradeToWrite()
	acknowledged, deleted := 0, 0
	c.Array(len(d.ids))
	for _, text := range d.ids {
		id, _ := parseStreamID(text)
		p := g.Pending(id)
		if p.IsNil() {
			c.Int(entryMissing)
			continue
		}
		g.Acknowledge(p)
		acknowledged++
		if !s.PrepareDelete(id, d.refs) {
			c.Int(entryKept)
			continue
		}
		if s.Delete(id) { // false if the entry was already deleted
			deleted++
		}
		c.Int(entryDeleted)
	}
	if deleted > 0 {
		c.Changed(0, config.NotifyStream, "xdel", 0)
	}
	if acknowledged > 0 {
		c.countMetadataChanges(0, acknowledged)
	}
}
