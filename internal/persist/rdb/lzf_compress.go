package rdb

import (
	"encoding/binary"
	"slices"

	"github.com/klauspost/compress/s2"
)

// compressor writes LZF. Package s2 finds the matches, faster than Redis's liblzf, so the bytes differ from
// Redis's. They also differ between processors.
type compressor struct {
	snappy []byte
	input  int64 // the bytes that it has been given
}

const (
	// snappyBlockSize gives the smallest output. A larger block has more matches beyond LZF's window, which are wasted.
	snappyBlockSize = 10 << 10
	// snappyOverlap is the end of a block with which the next one begins again, so that its start finds matches.
	snappyOverlap = 1 << 10
	// maxFastInput is the length above which the fastest matcher's output can exceed Redis's by over a tenth.
	maxFastInput = 1536
)

// compress appends the compressed form of src to dst. ok is false if that would take maxSize bytes or more.
func (c *compressor) compress(dst, src []byte, maxSize int) (_ []byte, ok bool) {
	c.input += int64(len(src))
	start := len(dst)
	encode := s2.EncodeSnappy
	if len(src) > maxFastInput {
		encode = s2.EncodeSnappyBetter
	}
	for done := 0; done < len(src); {
		from := max(0, done-snappyOverlap)
		block := src[from:min(from+snappyBlockSize, len(src))]
		c.snappy = encode(c.snappy, block)
		dst = slices.Grow(dst, packedBound(len(block)))
		dst = dst[:len(dst)+snappyToLZF(dst[len(dst):cap(dst)], c.snappy, block, done-from)]
		if len(dst)-start >= maxSize {
			return dst[:start], false
		}
		done = from + len(block)
	}
	return dst, true
}

// packedBound returns the room that compress needs for n bytes. LZF adds a byte to each run of literals.
func packedBound(n int) int {
	return n + n/lzfLiteralsMax + n/(snappyBlockSize-snappyOverlap) + 1 + shortCopy
}

// The kinds of elements in a Snappy block. A block of up to 64 KiB needs no other.
const (
	snappyLiterals = iota
	snappyNearCopy
	snappyCopy
)

// snappyToLZF writes src[done:] to dst as LZF, with the matches in the Snappy block of src, and returns the size.
func snappyToLZF(dst, block, src []byte, done int) (size int) {
	_, i := binary.Uvarint(block)
	at := 0 // the position in src up to which block[:i] reaches
	for i < len(block) {
		tag := int(block[i])
		n, back := tag>>2+1, 0
		switch tag & 3 {
		case snappyLiterals:
			switch n {
			case 61:
				n, i = int(block[i+1])+1, i+1
			case 62:
				n, i = int(binary.LittleEndian.Uint16(block[i+1:]))+1, i+2
			}
			i += 1 + n
			at += n
			continue
		case snappyNearCopy:
			n, back, i = 4+tag>>2&7, tag>>5<<8|int(block[i+1]), i+2
		case snappyCopy:
			back, i = int(binary.LittleEndian.Uint16(block[i+1:])), i+3
			// Snappy splits a match into parts of up to 64 bytes, and LZF into longer ones.
			for i+3 <= len(block) && block[i]&3 == snappyCopy && int(binary.LittleEndian.Uint16(block[i+1:])) == back {
				n, i = n+int(block[i]>>2)+1, i+3
			}
		}
		start := max(at, done)
		at += n
		if back <= lzfOffsetMax && at-start >= lzfMatchMin { // other matches become literals
			size = putLiterals(dst, size, src[done:], start-done)
			size = putMatch(dst, size, back, at-start)
			done = at
		}
	}
	return putLiterals(dst, size, src[done:], len(src)-done)
}

// putLiterals writes src[:n] to dst[o:] as runs of literals, and returns their end.
func putLiterals(dst []byte, o int, src []byte, n int) int {
	if n <= shortCopy && len(src) >= shortCopy {
		dst[o] = byte(n - 1)
		*(*[shortCopy]byte)(dst[o+1:]) = [shortCopy]byte(src)
		return o + min(n, 1) + n
	}
	for run := range slices.Chunk(src[:n], lzfLiteralsMax) {
		dst[o] = byte(len(run) - 1)
		o += 1 + copy(dst[o+1:], run)
	}
	return o
}

// putMatch writes back-references to dst[o:] that copy n bytes from back bytes before, and returns their end.
func putMatch(dst []byte, o, back, n int) int {
	high, low := byte((back-1)>>8), byte(back-1)
	for n > 0 {
		part := n
		if n > lzfMatchMax {
			part = min(lzfMatchMax, n-lzfMatchMin)
		}
		if part < 9 {
			dst[o], dst[o+1] = byte(part-2)<<5|high, low
			o += 2
		} else {
			dst[o], dst[o+1], dst[o+2] = 7<<5|high, byte(part-9), low
			o += 3
		}
		n -= part
	}
	return o
}
