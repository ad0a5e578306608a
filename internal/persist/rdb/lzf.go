package rdb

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

// lzfHash returns the table slot for the three bytes at src[i:]. It is liblzf's hash function, so the matches and the
// output are identical to Redis's.
func lzfHash(src []byte, i int) uint32 {
	h := uint32(src[i])<<16 | uint32(src[i+1])<<8 | uint32(src[i+2])
	return (h>>(24-lzfTableBits) - h*5) & (1<<lzfTableBits - 1)
}

// compress appends the compressed form of src to dst. ok is false if that would take maxSize bytes or more.
func (c *compressor) compress(dst, src []byte, maxSize int) (_ []byte, ok bool) {
	if uint64(c.next)+uint64(len(src)) >= 1<<32-1 || c.table == nil {
		c.table, c.next = new([1 << lzfTableBits]uint32), 1
	}
	base := c.next
	c.next += uint32(len(src))
	start := len(dst)
	limit := start + maxSize
	dst = append(dst, 0) // placeholder for the control byte of the first run
	run, i := 0, 0       // length of the current literal run; index of the next input byte
	for i < len(src)-2 {
		slot := &c.table[lzfHash(src, i)]
		ref := int(*slot) - int(base)
		*slot = base + uint32(i)
		// As in liblzf, a match never refers to the first byte.
		if ref <= 0 || i-ref > lzfOffsetMax || src[ref] != src[i] || src[ref+1] != src[i+1] || src[ref+2] != src[i+2] {
			if len(dst) >= limit {
				return dst[:start], false
			}
			dst, run = appendLiteral(dst, src[i], run)
			i++
			continue
		}
		end := len(dst)
		if run == 0 {
			end-- // endRun drops the control byte of an empty literal run
		}
		if end+4 >= limit {
			return dst[:start], false
		}
		n := matchLength(src, ref, i)
		dst = appendMatch(endRun(dst, run), i-ref-1, n)
		dst, run = append(dst, 0), 0
		i += n
		// Only the last two positions of a match are hashed.
		if i < len(src)-2 {
			c.table[lzfHash(src, i-2)] = base + uint32(i-2)
			c.table[lzfHash(src, i-1)] = base + uint32(i-1)
		}
	}
	if len(dst)+3 > limit {
		return dst[:start], false
	}
	for ; i < len(src); i++ {
		dst, run = appendLiteral(dst, src[i], run)
	}
	return endRun(dst, run), true
}

// appendLiteral adds c to the literal run at the end of dst. The argument run is the current length of that run.
// appendLiteral returns the extended output and the new run length.
func appendLiteral(dst []byte, c byte, run int) ([]byte, int) {
	dst = append(dst, c)
	run++
	if run == lzfLiteralsMax {
		dst[len(dst)-run-1] = byte(run - 1)
		return append(dst, 0), 0
	}
	return dst, run
}

// endRun fills in the control byte of a literal run, or removes that byte if the run is empty.
func endRun(dst []byte, run int) []byte {
	if run == 0 {
		return dst[:len(dst)-1]
	}
	dst[len(dst)-run-1] = byte(run - 1)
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
