package rdb

import (
	"cmp"
	"math/bits"
)

// A TypeBitmap value is the length of a string, followed by the positions of its set bits in the portable serialization
// format of 64-bit Roaring bitmaps (https://github.com/RoaringBitmap/RoaringFormatSpec). All numbers are little-endian:
//
//	8 bytes          number of 32-bit bitmaps; 0 if no bit is set
//	4 bytes          upper 32 bits of the positions; always 0, because a string has at most 2^32 bits
//	4 bytes          cookie; see roaringCookieNoRuns and roaringCookieRuns
//	per container    2 bytes for the upper 16 bits of its positions, 2 bytes for its cardinality minus 1
//	per container    4 bytes for its offset; omitted in small bitmaps with run containers
//	per container    the lower 16 bits of its positions, as an array, as runs, or as a bitset
const (
	roaringCookieNoRuns = 12346 // followed by the number of containers
	// roaringCookieRuns is the lower half of a cookie whose upper 16 bits hold the number of containers minus 1. Such a
	// cookie is followed by a bitset that marks the run containers.
	roaringCookieRuns = 12347

	// roaringOffsetThreshold is the minimum number of containers at which a bitmap with run containers also stores the
	// container offsets.
	roaringOffsetThreshold = 4
	roaringMaxArraySize    = 4096 // maximum cardinality of an array container
	containerBytes         = 1 << 16 / 8

	bitmapMax = 512 << 20 // size in bytes of the longest string that SETBIT can create
)

// bitmap decodes a TypeBitmap value into the equivalent string.
func (d *Decoder) bitmap(v Visitor) error {
	size, err := d.src.count()
	if err != nil {
		return err
	}
	packed, err := d.str()
	if err != nil {
		return err
	}
	longest := cmp.Or(min(d.MaxBitmapLen, bitmapMax), bitmapMax)
	// Validate first, so that a short invalid input cannot cause a large allocation.
	if size > uint64(longest) || !unpackBitmap(nil, int(size), packed) {
		return d.src.fail(ReasonBitmap)
	}
	text := d.texts[1].Reserve(int(size))[:size]
	clear(text)
	unpackBitmap(text, int(size), packed)
	return v.Text(text)
}

// fieldReader consumes consecutive fields from a byte slice. It sets truncated once a read runs past the end.
type fieldReader struct {
	rest      []byte
	truncated bool
}

// take returns the next n bytes, or nil if fewer remain.
func (f *fieldReader) take(n int) []byte {
	if n > len(f.rest) {
		f.rest, f.truncated = nil, true
		return nil
	}
	b := f.rest[:n]
	f.rest = f.rest[n:]
	return b
}

// number returns the next n bytes as a little-endian integer, or 0 if fewer remain.
func (f *fieldReader) number(n int) (u int) {
	for i, c := range f.take(n) {
		u |= int(c) << (8 * i)
	}
	return u
}

// unpackBitmap decodes the serialized Roaring bitmap in src and sets the corresponding bits in dst, which must be
// zeroed and size bytes long. It returns false if src is malformed or sets a bit outside dst. If dst is nil, it only
// validates src.
func unpackBitmap(dst []byte, size int, src []byte) bool {
	f := fieldReader{rest: src}
	switch bitmaps := f.number(8); {
	case bitmaps == 0:
		return !f.truncated && len(f.rest) == 0
	case bitmaps != 1 || f.number(4) != 0:
		return false
	}
	var runs []byte // bitset that marks the run containers
	containers, cookie := 0, f.number(4)
	switch {
	case cookie == roaringCookieNoRuns:
		containers = f.number(4)
	case cookie&(1<<16-1) == roaringCookieRuns:
		containers = cookie>>16 + 1
		runs = f.take((containers + 7) / 8)
	default:
		return false
	}
	table := fieldReader{rest: f.take(4 * containers)}
	if runs == nil || containers >= roaringOffsetThreshold {
		f.take(4 * containers)
	}
	for i := 0; i < containers && !f.truncated; i++ {
		from, n := table.number(2)*containerBytes, table.number(2)+1
		from, to := min(from, size), min(from+containerBytes, size)
		var container []byte
		if dst != nil {
			container = dst[from:to]
		}
		if !unpackContainer(container, to-from, &f, n, runs != nil && runs[i/8]>>(i%8)&1 != 0) {
			return false
		}
	}
	return !f.truncated && len(f.rest) == 0
}

// unpackContainer is like unpackBitmap for a single container of cardinality n, which it reads from f.
func unpackContainer(dst []byte, size int, f *fieldReader, n int, isRunContainer bool) bool {
	switch {
	case isRunContainer:
		next := 0
		for range f.number(2) {
			first := f.number(2)
			last := first + f.number(2)
			if first < next || last >= 8*size {
				return false
			}
			setBits(dst, first, last)
			next = last + 1
		}
	case n <= roaringMaxArraySize:
		for range n {
			bit := f.number(2)
			if bit >= 8*size {
				return false
			}
			setBits(dst, bit, bit)
		}
	default:
		for i, b := range f.take(containerBytes) {
			if i >= size && b != 0 {
				return false
			}
			if i < len(dst) {
				dst[i] = bits.Reverse8(b) // Redis numbers the bits of a byte from the most significant one
			}
		}
	}
	return true
}

// setBits sets the bits in the inclusive range [first, last]. It does nothing if dst is nil.
func setBits(dst []byte, first, last int) {
	if dst == nil {
		return
	}
	for ; first <= last; first++ {
		if first%8 == 0 && first+7 <= last {
			dst[first/8] = 0xFF
			first += 7
			continue
		}
		dst[first/8] |= 0x80 >> (first % 8)
	}
}
