package command

import (
	"bytes"

	"vermilion/internal/base/glob"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
)

// The commands in this file look at all keys. No shard is locked when they begin: the database locks them one by one.

func dbsize(c *Ctx) { c.Int(int64(c.DB.VisibleLen(c.W))) }

func randomkey(c *Ctx) {
	name, ok := c.DB.RandomKey(c.W, c.scratch[:0])
	if !ok {
		c.Null()
		return
	}
	c.Bulk(name)
}

func keys(c *Ctx) {
	pattern := c.Args[1]
	all := string(pattern) == "*"
	mark, n := c.Mark(), 0
	c.DB.Each(c.W, func(e entry.Entry) bool {
		name := e.Key()
		if (all || glob.Match(pattern, name, false)) && !c.DB.Expired(c.W, e) && !c.W.Space().IsHidden(e) {
			c.Bulk(name)
			n++
		}
		return !c.ReplyOverLimit()
	})
	c.SetArray(mark, n)
}

// maxScanCount bounds COUNT, so that no multiple of it overflows.
const maxScanCount = 1 << 40

// scan is SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]. Keys that have expired are not returned, and removed
// if they match.
func scan(c *Ctx) {
	cursor, ok := c.scanCursor(1)
	if !ok {
		return
	}
	o, ok := c.scanOptions(2, true)
	if !ok {
		return
	}
	slot := -1
	if o.filter && c.Cfg.ClusterEnabled {
		slot = patternSlot(o.pattern)
	}
	keys := keyScan{c: c, o: o, mark: c.Mark()}
	count := min(o.count, maxScanCount)
	if slot < 0 {
		cursor = c.DB.Scan(c.W, cursor, count, keys.visit)
	} else { // no other slot has keys that match
		next, place := c.DB.ScanSlots(c.W, slot, slot, cursor>>14, count, keys.visit)
		cursor = 0
		if next == slot {
			cursor = place<<14 | uint64(slot)
		}
	}
	c.scanReply(keys.mark, cursor, keys.n)
	keys.expire()
}

// keyScan replies the names of those keys, of all that it is shown, that the options ask for.
type keyScan struct {
	c       *Ctx
	o       scanOptions
	mark, n int // where the names begin in the reply, and how many there are
	expired [][]byte
}

func (k *keyScan) visit(e entry.Entry) {
	c, name, typed := k.c, e.Key(), k.o.typeName != nil
	switch {
	case !k.o.matches(name), c.W.Space().IsHidden(e):
	case c.DB.Expired(c.W, e):
		k.expired = append(k.expired, bytes.Clone(name))
	case typed && !EqualFold(k.o.typeName, e.Type().String()):
		c.W.Stats.Hits++
	default:
		if typed {
			c.W.Stats.Hits++ // Redis looks a key up to learn its type, and only then
		}
		c.Bulk(name)
		k.n++
	}
}

// expire removes the keys that were found to have expired.
func (k *keyScan) expire() {
	if nested := !k.c.MayBlock(); nested && !k.c.Cfg.LazyexpireNestedArbitraryKeys {
		return
	}
	flags := keyspace.NoTouch
	if k.o.typeName == nil {
		flags |= keyspace.NoStats | keyspace.NoNotify
	}
	for _, name := range k.expired {
		k.c.lookupAlone(name, flags)
	}
}

// scanElements is HSCAN, SSCAN and ZSCAN: key cursor [MATCH pattern] [COUNT count]. find looks for the value, and reply
// replies those elements of a part of the page (c.scanned) that match, and says how many replies these are.
func (c *Ctx) scanElements(find func() (found, ok bool), reply func() int) {
	cursor, ok := c.scanCursor(2)
	if !ok {
		return
	}
	found, ok := find()
	if !ok {
		return
	}
	if !found { // before the options are looked at
		c.scanReply(c.Mark(), 0, 0)
		return
	}
	if c.scanned.scanOptions, ok = c.scanOptions(3, false); !ok {
		return
	}
	mark, replied := c.Mark(), 0
	c.scanned.page = table.Page{Cursor: cursor, Remaining: c.scanned.count}
	for more := true; more; more = c.scanned.page.More() {
		replied += reply()
	}
	c.scanReply(mark, c.scanned.page.Cursor, replied)
}

// lookupAlone looks up a key whose shard is not locked, which removes it if it has expired.
func (c *Ctx) lookupAlone(name []byte, flags keyspace.LookupFlags) {
	k := [1]keyspace.Key{c.W.Space().Key(name)}
	c.W.Lock(c.DB, k[:])
	c.DB.Lookup(c.W, k[0], flags)
	c.W.Unlock()
}
