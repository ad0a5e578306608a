package rdb

import "encoding/binary"

// LZF is the LZ77 variant, from Marc Lehmann's liblzf, that compresses strings in RDB files. The data is a sequence of
// literal runs and back-references:
//
//	000nnnnn  n+1 bytes                  a run of literals
//	nnnooooo  oooooooo                   copy n+2 bytes from o+1 bytes back, for n from 1 to 6
//	111ooooo  nnnnnnnn  oooooooo         copy n+9 bytes from o+1 bytes back
const (
	lzfLiteralsMax = 1 << 5
	lzfOffsetMax   = 1 << 13
	lzfMatchMin    = 3
	lzfMatchMax    = 1<<8 + 1<<3
	lzfTableBits   = 16

	// lzfRatioMax is the maximum compression ratio: three bytes encode at most lzfMatchMax bytes.
	lzfRatioMax = lzfMatchMax / 3
)

// shortCopy is the number of bytes that decompress copies for any shorter run, because a copy of a fixed size needs no
// call. Later runs overwrite the excess.
const shortCopy = 16

// decompress decompresses src into dst and returns dst. ok is false unless the result is exactly len(dst) bytes long.
// After a failure, the content of dst is undefined.
func decompress(dst, src []byte) (_ []byte, ok bool) {
	end, _, ok := decompressPart(dst, 0, src, len(src))
	return dst, ok && end == len(dst)
}

// decompressPart decompresses the runs and back-references that start in src[:stop] to dst[o:]. They may refer to
// dst[:o]. It returns the offsets in dst and src at which it has stopped. ok is false if the data is corrupt or does
// not fit in dst.
func decompressPart(dst []byte, o int, src []byte, stop int) (end, used int, ok bool) {
	i := 0
	for i < stop {
		c := int(src[i])
		i++
		if c < lzfLiteralsMax {
			n := c + 1
			if n > len(src)-i || n > len(dst)-o {
				return o, i, false
			}
			if n <= shortCopy && len(src)-i >= shortCopy && len(dst)-o >= shortCopy {
				*(*[shortCopy]byte)(dst[o:]) = [shortCopy]byte(src[i:])
			} else {
				copy(dst[o:o+n], src[i:])
			}
			i += n
			o += n
			continue
		}
		n := c >> 5
		if n == 7 {
			if i == len(src) {
				return o, i, false
			}
			n += int(src[i])
			i++
		}
		n += 2
		if i == len(src) {
			return o, i, false
		}
		back := (c&0x1F)<<8 + int(src[i]) + 1
		i++
		if back > o || n > len(dst)-o {
			return o, i, false
		}
		if n <= shortCopy && back >= shortCopy && len(dst)-o >= shortCopy {
			*(*[shortCopy]byte)(dst[o:]) = [shortCopy]byte(dst[o-back:])
		} else {
			copyBack(dst, o, back, n)
		}
		o += n
	}
	return o, i, true
}

// copyBack copies n bytes from dst[o-back:] to dst[o:]. If the two ranges overlap, the last back bytes before o are
// repeated as a pattern.
func copyBack(dst []byte, o, back, n int) {
	if back >= n {
		copy(dst[o:o+n], dst[o-back:])
		return
	}
	for done := 0; done < n; { // the copied range doubles in each iteration
		done += copy(dst[o+done:o+n], dst[o-back:o+done])
	}
}

// compressor is an LZF compressor. Its hash table maps each three-byte sequence to the position where it last occurred.
//
// Positions are not reset for a new string; they continue from the end of the previous string. An entry whose position
// is below the start of the current string therefore belongs to an earlier string and is ignored, so the 256 KiB table
// never needs to be cleared between strings.
type compressor struct {
	table *[1 << lzfTableBits]uint32
	next  uint32 // the start position of the next string
}

// lzfHash returns the table slot for the three low bytes of h. It is liblzf's hash function, so the matches and the
// output are identical to Redis's.
func lzfHash(h uint32) uint32 { return (h>>(24-lzfTableBits) - h*5) & (1<<lzfTableBits - 1) }

// compress appends the compressed form of src to dst. ok is false if that would take maxSize bytes or more.
func (c *compressor) compress(dst, src []byte, maxSize int) (_ []byte, ok bool) {
	if uint64(c.next)+uint64(len(src)) >= 1<<32-1 || c.table == nil {
		c.table, c.next = new([1 << lzfTableBits]uint32), 1
	}
	base := c.next
	c.next += uint32(len(src))
	start := len(dst)
	limit := start + maxSize
	done := 0 // the length of the input that dst covers
	for {
		i, ref := c.findMatch(src, done, base)
		literals := i - done
		// The margins match liblzf, so that the same strings are stored compressed.
		if ref == 0 {
			if len(dst)+literals+literals/lzfLiteralsMax+4 > limit {
				return dst[:start], false
			}
			return appendLiterals(dst, src[done:]), true
		}
		if len(dst)+literals+(literals+lzfLiteralsMax-1)/lzfLiteralsMax+4 >= limit {
			return dst[:start], false
		}
		n := matchLength(src, ref, i)
		dst = appendMatch(appendLiterals(dst, src[done:i]), i-ref-1, n)
		done = i + n
		// Only the last two positions of a match are hashed.
		if done < len(src)-2 {
			h := binary.BigEndian.Uint32(src[done-2:])
			c.table[lzfHash(h>>8)] = base + uint32(done-2)
			c.table[lzfHash(h)] = base + uint32(done-1)
		}
	}
}

// findMatch enters the positions from i on into the table, until the three bytes at src[at:] repeat those at src[ref:].
// If it reaches the last two bytes of src without a match, ref is 0; as in liblzf, no match refers to the first byte.
// base is the start position of src.
func (c *compressor) findMatch(src []byte, i int, base uint32) (at, ref int) {
	if i >= len(src)-2 {
		return i, 0
	}
	table := c.table
	h := uint32(src[i])<<8 | uint32(src[i+1])
	for _, b := range src[i+2:] {
		h = h<<8 | uint32(b)
		slot := &table[lzfHash(h)]
		ref = int(*slot) - int(base)
		*slot = base + uint32(i)
		if ref > 0 && i-ref <= lzfOffsetMax && (binary.BigEndian.Uint32(src[ref-1:])^h)<<8 == 0 {
			return i, ref
		}
		i++
	}
	return i, 0
}

// appendLiterals appends b as runs of literals.
func appendLiterals(dst, b []byte) []byte {
	for len(b) > 0 {
		n := min(len(b), lzfLiteralsMax)
		dst = append(dst, byte(n-1))
		dst = append(dst, b[:n]...)
		b = b[n:]
	}
	return dst
}

// matchLength returns the length of the match between src[ref:] and src[i:], whose first three bytes are known to be
// equal. A match normally excludes the last two bytes of the input. The exception is a match that starts 19 or 20 bytes
// before the end: it may be 19 bytes long, because liblzf's unrolled loop compares that many bytes without checking the
// limit.
func matchLength(src []byte, ref, i int) int {
	limit := min(len(src)-i-2, lzfMatchMax)
	if limit > 16 {
		limit = max(limit, 19)
	}
	n := lzfMatchMin
	for n < limit && src[ref+n] == src[i+n] {
		n++
	}
	return n
}

// appendMatch appends a back-reference that copies n bytes from offset+1 bytes back.
func appendMatch(dst []byte, offset, n int) []byte {
	n -= 2
	if n < 7 {
		return append(dst, byte(offset>>8+n<<5), byte(offset))
	}
	return append(dst, byte(offset>>8+7<<5), byte(n-7), byte(offset))
}
