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
