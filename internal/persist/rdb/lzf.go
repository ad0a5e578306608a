package rdb

// LZF, the compression of strings in RDB files: literals and references to what was just there.
//
//	000nnnnn  n+1 bytes                  literals
//	nnnooooo  oooooooo                   n+2 bytes from o+1 bytes back, n from 1 to 6
//	111ooooo  nnnnnnnn  oooooooo         n+9 bytes from o+1 bytes back
const (
	lzfLiteralsMax = 1 << 5
	lzfOffsetMax   = 1 << 13
	lzfMatchMin    = 3
	lzfMatchMax    = 1<<8 + 1<<3
	lzfTableBits   = 16

	// lzfRatioMax is by how much decompression can make a string longer: three bytes stand for at most lzfMatchMax.
	lzfRatioMax = lzfMatchMax / 3
)

// decompress decompresses in into out and returns it. ok is false unless that fills out exactly; out's bytes are
// undefined then.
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

// copyBack copies n bytes from back bytes before o to o. Where both overlap the bytes repeat.
func copyBack(out []byte, o, back, n int) {
	if back >= n {
		copy(out[o:o+n], out[o-back:])
		return
	}
	for done := 0; done < n; { // what is there doubles with each round
		done += copy(out[o+done:o+n], out[o-back:o+done])
	}
}

// compressor compresses strings. It remembers where three bytes were last seen, by their hash.
//
// Positions in the table count on from string to string, so that those of earlier strings are recognised by being below
// the first of this one, and the table, 256 KiB, need not be cleared.
type compressor struct {
	table *[1 << lzfTableBits]uint32
	next  uint32 // the first position that was never given out
}

// lzfHash is the slot of three bytes. It is that of liblzf's: so what is found, and with it the output, is the same as
// Redis's.
func lzfHash(in []byte, i int) uint32 {
	h := uint32(in[i])<<16 | uint32(in[i+1])<<8 | uint32(in[i+2])
	return (h>>(24-lzfTableBits) - h*5) & (1<<lzfTableBits - 1)
}

// compress appends in, compressed, to dst, if that takes less than room bytes.
func (c *compressor) compress(dst, in []byte, room int) (_ []byte, ok bool) {
	if uint64(c.next)+uint64(len(in)) >= 1<<32-1 || c.table == nil {
		c.table, c.next = new([1 << lzfTableBits]uint32), 1
	}
	base := c.next
	c.next += uint32(len(in))
	start := len(dst)
	limit := start + room
	dst = append(dst, 0) // of the first run
	run, i := 0, 0       // literals since the last run's control byte; the next byte
	for i < len(in)-2 {
		slot := &c.table[lzfHash(in, i)]
		ref := int(*slot) - int(base)
		*slot = base + uint32(i)
		// As in liblzf the very first byte is never referred to.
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
		if i < len(in)-2 { // of a match only the last two positions are remembered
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

// endRun completes the control byte before a run of literals, or takes it away if there are none.
func endRun(dst []byte, run int) []byte {
	if run == 0 {
		return dst[:len(dst)-1]
	}
	dst[len(dst)-run-1] = byte(run - 1)
	return dst
}

// matchLength is how many bytes from ref and from i on are the same, of which the first three are known to be. Like
// liblzf it leaves the last two bytes of the input out, but for a match that begins 19 bytes before the end or one or
// two earlier.
func matchLength(in []byte, ref, i int) int {
	most := min(len(in)-i-2, lzfMatchMax)
	if most > 16 {
		most = max(most, 19)
	}
	n := lzfMatchMin
	for n < most && in[ref+n] == in[i+n] {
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
