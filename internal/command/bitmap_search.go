package command

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"

	"vermilion/internal/base/popcount"
	"vermilion/internal/storage/entry"
)

// bitUnit parses argument i as the unit of a range, BIT or BYTE. On failure it replies with an error.
func bitUnit(c *Ctx, i int) (inBits, ok bool) {
	switch {
	case c.Is(i, "bit"):
		return true, true
	case c.Is(i, "byte"):
		return false, true
	default:
		c.Error(ErrSyntax)
		return false, false
	}
}

// bitRange converts start and end, which are bit or byte indexes, to an inclusive bit range in a bitmap of n bytes. The
// range is empty if from > to.
func bitRange(start, end int64, inBits bool, n int) (from, to int64) {
	if inBits {
		return clampRange(start, end, int64(n)*8)
	}
	start, end = clampRange(start, end, int64(n))
	if start > end {
		return 1, 0 // return a fixed empty range, because start*8 could overflow
	}
	return start * 8, end*8 + 7
}

// bitcount implements BITCOUNT key [start end [BYTE | BIT]].
func bitcount(c *Ctx) {
	start := int64(0)
	end := int64(-1)
	inBits := false
	ok := true
	n := len(c.Args)
	switch {
	case n == 2:
	case n == 3 && c.likeValkey(): // Valkey accepts start without end
		if start, ok = c.IntArg(2); !ok {
			return
		}
	case n == 4, n == 5:
		if start, ok = c.IntArg(2); !ok {
			return
		}
		if end, ok = c.IntArg(3); !ok {
			return
		}
		if n == 5 {
			if inBits, ok = bitUnit(c, 4); !ok {
				return
			}
		}
	default:
		c.Error(ErrSyntax)
		return
	}
	e, ok := c.Read(0, entry.String)
	switch {
	case !ok:
	case e.IsNil(), start < 0 && end < 0 && start > end:
		c.Int(0)
	case n == 2:
		c.Int(popcount.Count(c.stringValue(0, e)))
	default:
		c.Int(onesBetween(c.stringValue(0, e), start, end, inBits))
	}
}

// onesBetween returns the number of set bits in a range of the bitmap b.
func onesBetween(b []byte, start, end int64, inBits bool) int64 {
	from, to := bitRange(start, end, inBits, len(b))
	if from > to {
		return 0
	}
	first, last := b[from>>3], b[to>>3]
	n := popcount.Count(b[from>>3 : to>>3+1])
	n -= int64(bits.OnesCount8(first >> (8 - from&7)))
	return n - int64(bits.OnesCount8(last&(1<<(7-to&7)-1)))
}

// bitpos implements BITPOS key bit [start [end [BYTE | BIT]]]. For a missing key, it ignores the range and replies with
// 0 if bit is 0, and with -1 if bit is 1.
func bitpos(c *Ctx) {
	bit, ok := c.IntArg(2)
	if !ok {
		return
	}
	if bit != 0 && bit != 1 {
		c.Error("ERR The bit argument must be 1 or 0.")
		return
	}
	start, end, inBits, ok := bitposArgs(c)
	if !ok {
		return
	}
	e, ok := c.Read(0, entry.String)
	if !ok {
		return
	}
	if e.IsNil() {
		c.Int(-bit)
		return
	}
	b := c.stringValue(0, e)
	from, to := bitRange(start, end, inBits, len(b))
	pos := int64(-1)
	if from <= to {
		pos = findBit(b, from, to, bit == 1)
		if pos < 0 && bit == 0 && len(c.Args) < 5 {
			// Without an explicit end, the bitmap is treated as padded with zeros, so the first clear bit is the one
			// just past the string.
			pos = to + 1
		}
	}
	c.Int(pos)
}

// bitposArgs parses the range arguments of BITPOS. On failure it replies with an error.
func bitposArgs(c *Ctx) (start, end int64, inBits, ok bool) {
	end = -1
	if len(c.Args) > 6 {
		c.Error(ErrSyntax)
		return 0, 0, false, false
	}
	if len(c.Args) > 3 {
		if start, ok = c.IntArg(3); !ok {
			return 0, 0, false, false
		}
	}
	if len(c.Args) > 5 {
		if inBits, ok = bitUnit(c, 5); !ok {
			return 0, 0, false, false
		}
	}
	if len(c.Args) > 4 {
		if end, ok = c.IntArg(4); !ok {
			return 0, 0, false, false
		}
	}
	return start, end, inBits, true
}

// bitrangeintarray implements BITRANGEINTARRAY key start end [BYTE | BIT] [LIMIT count] [ZEROS]. It replies with the
// offsets of the set bits in the range. With ZEROS, it replies with the offsets of the clear bits instead.
//
// If the range is given in bytes, the reply can exceed LIMIT, because it includes all matches in the byte in which the
// limit is reached. The client can then continue at the next byte without missing a match.
func bitrangeintarray(c *Ctx) {
	start, ok := c.IntArg(2)
	if !ok {
		return
	}
	end, ok := c.IntArg(3)
	if !ok {
		return
	}
	inBits := false
	ones := true
	limit := int64(math.MaxInt64)
	for i := 4; i < len(c.Args); i++ {
		switch {
		case c.Is(i, "zeros"):
			ones = false
		case c.Is(i, "limit") && i+1 < len(c.Args):
			i++
			if limit, ok = c.IntArg(i); !ok {
				return
			}
			if limit < 0 {
				c.Error(ErrNotPositive)
				return
			}
		default:
			if inBits, ok = bitUnit(c, i); !ok {
				return
			}
		}
	}
	e, ok := c.Read(0, entry.String)
	if !ok {
		return
	}
	mark, n := c.Mark(), int64(0)
	if !e.IsNil() && limit > 0 {
		b := c.stringValue(0, e)
		from, to := bitRange(start, end, inBits, len(b))
		for from <= to && !c.replyOverLimit() {
			pos := findBit(b, from, to, ones)
			if pos < 0 {
				break
			}
			c.Int(pos)
			from = pos + 1
			n++
			if n == limit && inBits {
				break
			} else if n == limit {
				to = pos | 7
			}
		}
	}
	c.SetArray(mark, int(n))
}

// Blocks of equal bits. findBit skips them with a byte comparison, which the standard library implements with SIMD.
var (
	clearBlock = bytes.Repeat([]byte{0x00}, 256)
	setBlock   = bytes.Repeat([]byte{0xFF}, 256)
)

// findBit returns the offset of the first bit in the range [from, to] of b that is set (or clear, if wantSet is false).
// It returns -1 if there is no such bit.
func findBit(b []byte, from, to int64, wantSet bool) int64 {
	flip := uint64(0) // XOR mask that turns the wanted bits into ones
	unwanted := clearBlock
	if !wantSet {
		flip = ^flip
		unwanted = setBlock
	}
	b = b[:to>>3+1]
	i := int(from >> 3)
	if head := (b[i] ^ byte(flip)) & (0xFF >> (from & 7)); head != 0 {
		return posWithin(i*8+bits.LeadingZeros8(head), to)
	}
	i++
	for bytes.HasPrefix(b[i:], unwanted) {
		i += len(unwanted)
	}
	for ; i+8 <= len(b); i += 8 {
		if w := binary.BigEndian.Uint64(b[i:]) ^ flip; w != 0 {
			return posWithin(i*8+bits.LeadingZeros64(w), to)
		}
	}
	for ; i < len(b); i++ {
		if x := b[i] ^ byte(flip); x != 0 {
			return posWithin(i*8+bits.LeadingZeros8(x), to)
		}
	}
	return -1
}

// posWithin returns pos if pos <= limit, and otherwise -1.
func posWithin(pos int, limit int64) int64 {
	if int64(pos) > limit {
		return -1
	}
	return int64(pos)
}
