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

// decompress decompresses in into out and returns out. ok is false unless the result fills out exactly; the content of
// out is then undefined.
func decompress(out, in []byte) (_ []byte, ok bool) {
	o := 0
	for i := 0; i < len(in); {
		c := int(in[i])
		i++
		if c < lzfLiteralsMax {
			n := c + 1
			if n > len(in)-i || n > len(out)-o {
				return out, false
			}
			copy(out[o:o+n], in[i:])
			i += n
			o += n
			continue
		}
		n := c >> 5
		if n == 7 {
			if i == len(in) {
				return out, false
			}
			n += int(in[i])
			i++
		}
		n += 2
		if i == len(in) {
			return out, false
		}
		back := (c&0x1F)<<8 + int(in[i]) + 1
		i++
		if back > o || n > len(out)-o {
			return out, false
		}
		copyBack(out, o, back, n)
		o += n
	}
	return out, o == len(out)
}

// copyBack copies n bytes from out[o-back:] to out[o:]. If the ranges overlap, the bytes repeat.
func copyBack(out []byte, o, back, n int) {
	if back >= n {
		copy(out[o:o+n], out[o-back:])
		return
	}
	for done := 0; done < n; { // the copied range doubles in each iteration
		done += copy(out[o+done:o+n], out[o-back:o+done])
	}
}

// compressor is an LZF compressor. Its hash table maps each three-byte sequence to the position where it last occurred.
//
// Positions keep increasing from one string to the next. Entries of earlier strings are recognized by being below the
// current string's start, so the 256 KiB table never needs to be cleared between strings.
type compressor struct {
	table *[1 << lzfTableBits]uint32
	next  uint32 // the start position of the next string
}

// lzfHash returns the table slot for the three bytes at in[i:]. It is liblzf's hash function, so the matches and the
// output are identical to Redis's.
func lzfHash(in []byte, i int) uint32 {
	h := uint32(in[i])<<16 | uint32(in[i+1])<<8 | uint32(in[i+2])
	return (h>>(24-lzfTableBits) - h*5) & (1<<lzfTableBits - 1)
}

// compress appends the compressed form of in to dst. ok is false if that would take maxSize bytes or more.
func (c *compressor) compress(dst, in []byte, maxSize int) (_ []byte, ok bool) {
	if uint64(c.next)+uint64(len(in)) >= 1<<32-1 || c.table == nil {
		c.table, c.next = new([1 << lzfTableBits]uint32), 1
	}
	base := c.next
	c.next += uint32(len(in))
	start := len(dst)
	limit := start + maxSize
	dst = append(dst, 0) // placeholder for the control byte of the first run
	run, i := 0, 0       // length of the current literal run; index of the next input byte
	for i < len(in)-2 {
		slot := &c.table[lzfHash(in, i)]
		ref := int(*slot) - int(base)
		*slot = base + uint32(i)
		// As in liblzf, a match never refers to the first byte.
		if ref <= 0 || i-ref > lzfOffsetMax || in[ref] != in[i] || in[ref+1] != in[i+1] || in[ref+2] != in[i+2] {
			if len(dst) >= limit {
				return dst[:start], false
			}
			dst, run = appendLiteral(dst, in[i], run)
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
		n := matchLength(in, ref, i)
		dst = appendMatch(endRun(dst, run), i-ref-1, n)
		dst, run = append(dst, 0), 0
		i += n
		// Only the last two positions of a match are hashed.
		if i < len(in)-2 {
			c.table[lzfHash(in, i-2)] = base + uint32(i-2)
			c.table[lzfHash(in, i-1)] = base + uint32(i-1)
		}
	}
	if len(dst)+3 > limit {
		return dst[:start], false
	}
	for ; i < len(in); i++ {
		dst, run = appendLiteral(dst, in[i], run)
	}
	return endRun(dst, run), true
}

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

// matchLength returns the length of the match between in[ref:] and in[i:], whose first three bytes are known to be
// equal. As in liblzf, a match excludes the last two bytes of the input, unless it starts 19 or 20 bytes before the
// end.
func matchLength(in []byte, ref, i int) int {
	limit := min(len(in)-i-2, lzfMatchMax)
	if limit > 16 {
		limit = max(limit, 19)
	}
	n := lzfMatchMin
	for n < limit && in[ref+n] == in[i+n] {
		n++
	}
	return n
}

func appendMatch(dst []byte, offset, n int) []byte {
	n -= 2
	if n < 7 {
		return append(dst, byte(offset>>8+n<<5), byte(offset))
	}
	return append(dst, byte(offset>>8+7<<5), byte(n-7), byte(offset))
}
