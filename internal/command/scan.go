package command

import (
	"bytes"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/glob"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
)

// The commands DBSIZE, KEYS and SCAN cover a whole database. Unlike other handlers, theirs are called with
// no keyspace stripe locked. Instead, they call methods of keyspace.DB that lock one stripe at a time.
//
// They leave out the keys that the user may not see, and do so before they match a pattern. Otherwise the time that the
// matching takes would tell about those names.

func dbsize(c *Ctx) { c.Int(int64(c.DB.VisibleLen(c.W))) }

func keys(c *Ctx) {
	pattern := c.Args[1]
	all, limited := string(pattern) == "*", !c.SeesAllKeys()
	mark, n := c.Mark(), 0
	c.DB.Each(c.W, func(e entry.Entry) bool {
		name := e.Key()
		if limited && !c.SeesKey(name) {
			return true
		}
		if (!all && !glob.Match(pattern, name, false)) || c.DB.Expired(c.W, e) || c.W.Space().IsHidden(e) {
			return true
		}
		c.Bulk(name)
		n++
		return !c.replyOverLimit()
	})
	c.SetArray(mark, n)
}

// maxScanCount caps COUNT so that arithmetic on it cannot overflow.
const maxScanCount = 1 << 40

// scan implements SCAN cursor [MATCH pattern] [COUNT count] [TYPE type] [COMPLETE]. It does not return expired keys,
// and it deletes the expired keys that match the pattern.
func scan(c *Ctx) {
	cursor, ok := c.scanCursor(1)
	if !ok {
		return
	}
	o, ok := c.parseScanOptions(2, true)
	if !ok {
		return
	}
	slot := -1
	if o.filter && c.Cfg.Sharded() {
		slot = crc.PatternSlot(o.pattern)
	}
	keys := keyScan{c: c, o: o, mark: c.Mark(), limited: !c.SeesAllKeys()}
	count := min(o.count, maxScanCount)
	if slot < 0 {
		cursor = c.DB.Scan(c.W, cursor, count, keys.visit)
	} else { // the pattern can match keys in only one hash slot, so scan only that slot
		next, position := c.DB.ScanSlots(c.W, slot, slot, cursor>>14, count, keys.visit)
		cursor = 0
		if next == slot {
			cursor = position<<14 | uint64(slot)
		}
	}
	if o.complete && keys.withheld && (!o.filter || !c.User.SeesAllMatches(c.DB.Index, string(o.pattern))) {
		// Whether a withheld key matches must play no part, or patterns could spell out its name.
		c.refuseIncomplete(keys.mark)
		return
	}
	c.scanReply(keys.mark, cursor, keys.n)
	keys.expire()
}

// keyScan filters the keys of a scan by the scan options and writes the matching names to the reply.
type keyScan struct {
	c       *Ctx
	o       scanOptions
	mark, n int // mark is the offset of the first key name in the reply, and n is the number of names written.
	expired [][]byte

	limited  bool // the user may not see all keys
	withheld bool // the scan has met a key that the user may not see
}

func (k *keyScan) visit(e entry.Entry) {
	c := k.c
	name := e.Key()
	typed := k.o.typeName != nil
	switch {
	case k.limited && !c.SeesKey(name):
		k.withheld = true
	case !k.o.matches(name), c.W.Space().IsHidden(e):
	case c.DB.Expired(c.W, e):
		k.expired = append(k.expired, bytes.Clone(name))
	case typed && !EqualFold(k.o.typeName, e.Type().String()):
		c.W.Stats.Hits++
	default:
		if typed {
			c.W.Stats.Hits++ // With TYPE, Redis looks the key up to check its type, which counts as a keyspace hit.
		}
		c.Bulk(name)
		k.n++
	}
}

// expire deletes the expired keys that the scan encountered. In a transaction or script, it does so only if
// lazyexpire-nested-arbitrary-keys is enabled.
func (k *keyScan) expire() {
	if nested := !k.c.MayBlock(); nested && !k.c.Cfg.LazyexpireNestedArbitraryKeys {
		return
	}
	flags := keyspace.NoTouch
	if k.o.typeName == nil {
		flags |= keyspace.NoStats | keyspace.NoNotify
	}
	for _, name := range k.expired {
		k.c.lockAndLookup(name, flags)
	}
}

// scanElements implements HSCAN, SSCAN and ZSCAN key cursor [MATCH pattern] [COUNT count]. It calls lookupFn to look up
// the value. It then calls replyBatch until COUNT is used up or the scan is complete. c.scanned.page holds the cursor
// and the remaining COUNT. replyBatch must write the next matching elements and return the number of reply items that
// it wrote.
func (c *Ctx) scanElements(lookupFn func() (found, ok bool), replyBatch func() int) {
	cursor, ok := c.scanCursor(2)
	if !ok {
		return
	}
	found, ok := lookupFn()
	if !ok {
		return
	}
	if !found { // the options are not validated for a missing key
		c.scanReply(c.Mark(), 0, 0)
		return
	}
	if c.scanned.scanOptions, ok = c.parseScanOptions(3, false); !ok {
		return
	}
	mark, replied := c.Mark(), 0
	c.scanned.page = table.Page{Cursor: cursor, Remaining: c.scanned.count, Reserved: c.W.Space().ReservedCursorBits()}
	for more := true; more; more = c.scanned.page.More() {
		replied += replyBatch()
	}
	c.scanReply(mark, c.scanned.page.Cursor, replied)
}

// lockAndLookup locks the stripe of a key and looks the key up, which deletes the key if it has expired.
func (c *Ctx) lockAndLookup(name []byte, flags keyspace.LookupFlags) {
	k := [1]keyspace.Key{c.W.Space().Key(name)}
	c.W.Lock(c.DB, k[:])
	c.DB.Lookup(c.W, k[0], flags|keyspace.NoValue)
	c.W.Unlock()
}
