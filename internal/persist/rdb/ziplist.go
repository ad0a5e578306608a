package rdb

import (
	"encoding/binary"
	"math"
	"strconv"

	"vermilion/internal/base/num"
)

// ziplist is an iterator over a ziplist, the compact list encoding of Redis 2.2 to 6.2:
//
//	[bytes u32][tail u32][count u16] {[size of previous entry][encoding][content]} ... FF
//
// The input is untrusted, so the next method validates each entry and fails at the first defect.
type ziplist struct {
	b        []byte
	pos      int
	prevSize int // size of the previous entry
	last     int // offset of the previous entry
	count    int

	digits [20]byte
}

const (
	ziplistHeader  = 10
	ziplistEnd     = 0xFF
	ziplistLongLen = 0xFE // the size of the previous entry follows in four bytes
)

// open starts iterating over b and reports whether its header is valid.
func (z *ziplist) open(b []byte) bool {
	z.b = b
	z.pos = ziplistHeader
	z.prevSize = 0
	z.last = 0
	z.count = 0
	return len(b) > ziplistHeader && uint64(binary.LittleEndian.Uint32(b)) == uint64(len(b)) &&
		b[len(b)-1] == ziplistEnd && uint64(binary.LittleEndian.Uint32(b[4:])) <= uint64(len(b)-1)
}

// next returns the next element as text, which is valid until the next call. done is true at the end. ok is false if
// the ziplist is corrupt.
func (z *ziplist) next() (text []byte, done, ok bool) {
	if z.pos >= len(z.b) {
		return nil, false, false
	}
	if z.b[z.pos] == ziplistEnd {
		return nil, true, z.matchesHeader()
	}
	start, end := z.pos, len(z.b)-1
	prevSize := int(z.b[start])
	p := start + 1
	if prevSize == ziplistLongLen {
		if end-p < 4 {
			return nil, false, false
		}
		long := binary.LittleEndian.Uint32(z.b[p:])
		if uint64(long) > uint64(len(z.b)) {
			return nil, false, false
		}
		prevSize, p = int(long), p+4
	}
	if prevSize != z.prevSize || p >= end {
		return nil, false, false
	}
	if text, p, ok = z.content(p, end); !ok {
		return nil, false, false
	}
	z.prevSize = p - start
	z.last = start
	z.pos = p
	z.count++
	return text, false, true
}

// matchesHeader reports whether the header agrees with the entries that were found.
func (z *ziplist) matchesHeader() bool {
	if z.pos != len(z.b)-1 {
		return false
	}
	if z.count > 0 && int(binary.LittleEndian.Uint32(z.b[4:])) != z.last {
		return false
	}
	count := int(binary.LittleEndian.Uint16(z.b[8:]))
	return count == math.MaxUint16 || count == z.count
}

// content decodes the element whose encoding byte is at offset p. It returns the element as text, and the offset of the
// first byte after it. ok is false if the element does not fit in z.b[:end].
func (z *ziplist) content(p, end int) (text []byte, after int, ok bool) {
	c := z.b[p]
	if c >= 0xC0 {
		return z.integer(p, end)
	}
	size, length := 1, uint64(c&0x3F)
	switch {
	case c >= 0x80:
		if end-p < 5 {
			return nil, 0, false
		}
		size, length = 5, uint64(binary.BigEndian.Uint32(z.b[p+1:]))
	case c >= 0x40:
		if end-p < 2 {
			return nil, 0, false
		}
		size, length = 2, length<<8|uint64(z.b[p+1])
	}
	p += size
	if length > uint64(end-p) {
		return nil, 0, false
	}
	return z.b[p : p+int(length)], p + int(length), true
}

// integer is like content for an integer element.
func (z *ziplist) integer(p, end int) (text []byte, after int, ok bool) {
	c := z.b[p]
	n := int64(0)
	size := 0
	p++
	var b [8]byte
	copy(b[:], z.b[p:end])
	u := binary.LittleEndian.Uint64(b[:])
	switch {
	case c == 0xC0:
		n, size = int64(int16(u)), 2
	case c == 0xD0:
		n, size = int64(int32(u)), 4
	case c == 0xE0:
		n, size = int64(u), 8
	case c == 0xF0:
		n, size = int64(u<<40)>>40, 3
	case c == 0xFE:
		n, size = int64(int8(u)), 1
	case c >= 0xF1 && c <= 0xFD:
		n = int64(c&0xF) - 1
	default:
		return nil, 0, false
	}
	if size > end-p {
		return nil, 0, false
	}
	return num.AppendInt(z.digits[:0], n), p + size, true
}

// ziplistElements reads a ziplist, passes its elements to v, and returns their number.
func (d *Decoder) ziplistElements(v Visitor, r Reason) (n int, err error) {
	b, err := d.str()
	if err != nil {
		return 0, err
	}
	if len(b) == 0 && r == ReasonQuicklistZiplist {
		return 0, d.src.fail(ReasonEmptyNode)
	}
	var z ziplist
	if !z.open(b) {
		return 0, d.src.fail(r)
	}
	for {
		text, done, ok := z.next()
		if !ok {
			return 0, d.src.fail(r)
		}
		if done {
			return z.count, nil
		}
		if err := v.Element(text); err != nil {
			return 0, err
		}
	}
}

func (d *Decoder) hashZiplist(v Visitor) error {
	return d.ziplistPairs(v, ReasonHashZiplist, func(name, value []byte) error { return v.Field(name, value, 0) })
}

func (d *Decoder) zsetZiplist(v Visitor) error {
	return d.ziplistPairs(v, ReasonZSetZiplist, func(member, text []byte) error {
		score, ok := num.ParseFloat(text)
		if !ok {
			return ReasonZSetZiplist
		}
		return v.Member(member, score)
	})
}

// ziplistPairs reads a ziplist and calls fn for each pair of consecutive elements.
func (d *Decoder) ziplistPairs(v Visitor, r Reason, fn func(a, b []byte) error) error {
	blob, err := d.str()
	if err != nil {
		return err
	}
	var z ziplist
	if !z.open(blob) {
		return d.src.fail(r)
	}
	if err := v.Elements(int(binary.LittleEndian.Uint16(blob[8:]) / 2)); err != nil {
		return err
	}
	for {
		a, done, ok := z.next()
		switch {
		case !ok:
			return d.src.fail(r)
		case done && z.count == 0:
			return d.src.fail(ReasonEmptyKey)
		case done:
			return nil
		}
		d.saved = append(d.saved[:0], a...)
		b, done, ok := z.next()
		if !ok || done {
			return d.src.fail(r)
		}
		if err := fn(d.saved, b); err != nil {
			return err
		}
	}
}

// hashZipmap decodes a zipmap, the compact hash encoding of Redis 2.0 to 2.4:
//
//	[count or FE] {[length][field] [length][free][value][free bytes]} ... FF
//
// A length is one byte if it is below 254, and otherwise FE followed by four bytes.
func (d *Decoder) hashZipmap(v Visitor) error {
	b, err := d.str()
	if err != nil {
		return err
	}
	if len(b) < 2 || b[len(b)-1] != zipmapEnd {
		return d.src.fail(ReasonZipmap)
	}
	if err := v.Elements(int(b[0])); err != nil {
		return err
	}
	count, p := 0, 1
	for b[p] != zipmapEnd {
		name, at, ok := zipmapText(b, p, 0)
		if !ok {
			return d.src.fail(ReasonZipmap)
		}
		value, after, ok := zipmapText(b, at, 1)
		if !ok {
			return d.src.fail(ReasonZipmap)
		}
		//nolint:errorlint // a hot path, and visitors do not wrap ErrDuplicate
		if err := v.Field(name, value, 0); err == ErrDuplicate {
			return d.src.failText(ReasonZipmapDuplicate, strconv.Itoa(len(name)))
		} else if err != nil {
			return err
		}
		p = after
		count++
	}
	if p != len(b)-1 || count == 0 || (b[0] != zipmapLong && int(b[0]) != count) {
		return d.src.fail(ReasonZipmap)
	}
	return nil
}

const (
	zipmapEnd  = 0xFF
	zipmapLong = 0xFE
)

// zipmapText decodes the field name or value whose length is stored at offset p. It returns the string and the offset
// of the next item. ok is false if the string extends past the end marker.
//
// A value may be followed by unused bytes, and has a one-byte count of them after its length. freeLenSize is the size
// of that count: 1 for a value, and 0 for a field name.
func zipmapText(b []byte, p, freeLenSize int) (text []byte, after int, ok bool) {
	end := len(b) - 1
	length, size := uint64(b[p]), 1
	if b[p] >= zipmapLong {
		if end-p < 5 {
			return nil, 0, false
		}
		length, size = uint64(binary.LittleEndian.Uint32(b[p+1:])), 5
		if length < zipmapLong {
			return nil, 0, false
		}
	}
	p += size + freeLenSize
	if p > end || length > uint64(end-p) {
		return nil, 0, false
	}
	after = p + int(length)
	if freeLenSize == 1 {
		after += int(b[p-1])
	}
	return b[p : p+int(length)], after, after <= end
}
