package command

import (
	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
)

// A bitmap is a string. Bit 0 is the most significant bit of the first byte:
//
//	byte       0                1
//	bit   0 1 2 3 4 5 6 7  8 9 10 ...
//
// The bitmap commands are in bitmap.go (single bits), bitmap_search.go (BITCOUNT, BITPOS, BITRANGEINTARRAY),
// bitmap_op.go (BITOP) and bitfield.go (BITFIELD).
var bitmapHandlers = Handlers{
	"bitconvert":       bitconvert,
	"bitcount":         bitcount,
	"bitfield":         bitfield,
	"bitfield_ro":      bitfieldRO,
	"bitop":            bitop,
	"bitpos":           bitpos,
	"bitrangeintarray": bitrangeintarray,
	"bitroarop":        bitop,
	"getbit":           getbit,
	"setbit":           setbit,
}

const (
	errBitOffset = "ERR bit offset is not an integer or out of range"
	errBit       = "ERR bit is not an integer or out of range"
)

// bitOffset parses b as a bit offset, which must lie within the maximum string length. On failure it replies with an
// error.
//
// BITFIELD passes the width of its field, and b may then have the form "#n", which means the offset n*width. Other
// commands pass a width of 0.
func bitOffset(c *Ctx, b []byte, width int64) (offset int64, ok bool) {
	scale := int64(1)
	if width > 0 && len(b) > 0 && b[0] == '#' {
		b, scale = b[1:], width
	}
	offset, ok = num.ParseInt(b)
	// The product may wrap around, as in Redis. Only the wrapped result is checked against the maximum string length.
	offset *= scale
	if !ok || offset < 0 || offset>>3 >= maxStringLen(c) {
		c.Error(errBitOffset)
		return 0, false
	}
	return offset, true
}

// growBitmap returns the bitmap at c.Keys[0], prepared for writing the bit range [first, last] and extended as
// necessary. e is the key's entry as returned by c.Write. grown reports whether the string was created or extended.
func growBitmap(c *Ctx, e entry.Entry, first, last int64) (b []byte, grown bool) {
	n := int(last>>3) + 1
	grown = e.IsNil() || n > keyspace.StringLen(e)
	return writableString(c, 0, e, int(first>>3), n), grown
}

// bitconvert implements BITCONVERT key, with which Redis 8.12 tells its replicas to store a key as a Roaring bitmap.
// Bitmaps are always strings here, so all that remains is to create a missing key.
func bitconvert(c *Ctx) {
	e, ok := c.Write(0, entry.String)
	if !ok {
		return
	}
	if e.IsNil() {
		writableString(c, 0, e, 0, 0)
		c.changedWithoutEvent()
	}
	c.OK()
}

func setbit(c *Ctx) {
	offset, ok := bitOffset(c, c.Args[2], 0)
	if !ok {
		return
	}
	on, ok := c.IntArgOr(3, errBit)
	if !ok {
		return
	}
	if on != 0 && on != 1 {
		c.Error(errBit)
		return
	}
	e, ok := c.Write(0, entry.String)
	if !ok || !checkStringCapacity(c, e, int(offset>>3)+1) {
		return
	}
	b, grown := growBitmap(c, e, offset, offset)
	p, shift := &b[offset>>3], 7-offset&7
	old := int64(*p >> shift & 1)
	if grown || old != on {
		*p = *p&^(1<<shift) | byte(on)<<shift
		c.Changed(0, config.NotifyString, "setbit", 1)
	}
	c.Int(old)
}

func getbit(c *Ctx) {
	offset, ok := bitOffset(c, c.Args[2], 0)
	if !ok {
		return
	}
	e, ok := c.Read(0, entry.String)
	if !ok {
		return
	}
	bit := int64(0)
	if !e.IsNil() {
		if b := c.stringValue(0, e); offset>>3 < int64(len(b)) {
			bit = int64(b[offset>>3] >> (7 - offset&7) & 1)
		}
	}
	c.Int(bit)
}
