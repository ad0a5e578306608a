package listpack

import (
	"encoding/binary"

	"vermilion/internal/base/num"
	"vermilion/internal/base/offheap"
)

// The tags are the first bytes of the encodings, in ascending order. If an encoding keeps data bits in its first byte,
// its tag has those bits set to 0.
const (
	tag6BitStr  = 0x80
	tag13BitInt = 0xC0
	tag12BitStr = 0xE0
	tag32BitStr = 0xF0
	tag16BitInt = 0xF1
	tag24BitInt = 0xF2
	tag32BitInt = 0xF3
	tag64BitInt = 0xF4
)

// skip returns the position after the entry at pos. The result may be the position of the end mark.
func skip(b []byte, pos int) int {
	// Entries in the common encodings are shorter than 128 bytes, so their backlen (the trailing length field) is one
	// byte. Branches are faster than a lookup table here, because with branch prediction the CPU need not wait for
	// b[pos] to be loaded.
	c := b[pos]
	if c < tag6BitStr {
		return pos + 2
	}
	if c < tag13BitInt {
		return pos + 2 + int(c-tag6BitStr)
	}
	if c < tag12BitStr {
		return pos + 3
	}
	return pos + longEntrySize(b, pos)
}

// longEntrySize returns the size of the entry at pos, including its backlen. The entry's first byte must be tag12BitStr
// or higher.
func longEntrySize(b []byte, pos int) int {
	switch c := b[pos]; c {
	case tag32BitStr:
		size := 5 + int(binary.LittleEndian.Uint32(b[pos+1:]))
		return size + backlenSize(size)
	case tag16BitInt:
		return 4
	case tag24BitInt:
		return 5
	case tag32BitInt:
		return 6
	case tag64BitInt:
		return 10
	default:
		if c > tag64BitInt {
			panic("listpack: no element at this position, or damaged bytes")
		}
		size := 2 + int(c&0xF)<<8 + int(b[pos+1])
		return size + backlenSize(size)
	}
}

// getLong implements Get for entries whose first byte is tag13BitInt or higher.
func getLong(b []byte, pos int) (str []byte, n int64, isInt bool) {
	switch c := b[pos]; c {
	case tag32BitStr:
		start := pos + 5
		end := start + int(binary.LittleEndian.Uint32(b[pos+1:]))
		return b[start:end:end], 0, false
	case tag16BitInt:
		return nil, int64(int16(binary.LittleEndian.Uint16(b[pos+1:]))), true
	case tag24BitInt:
		low := int64(binary.LittleEndian.Uint16(b[pos+1:]))
		return nil, int64(int8(b[pos+3]))<<16 | low, true
	case tag32BitInt:
		return nil, int64(int32(binary.LittleEndian.Uint32(b[pos+1:]))), true
	case tag64BitInt:
		return nil, int64(binary.LittleEndian.Uint64(b[pos+1:])), true
	default:
		if c < tag12BitStr {
			u := int64(c&0x1F)<<8 | int64(b[pos+1])
			return nil, u << 51 >> 51, true // the sign is in bit 12
		}
		if c > tag64BitInt {
			panic("listpack: no element at this position, or damaged bytes")
		}
		start := pos + 2
		end := start + int(c&0xF)<<8 + int(b[pos+1])
		return b[start:end:end], 0, false
	}
}

// backlenSize returns the size of the backlen (the trailing length field) for an entry of the given size. The sizes
// 16383, 2097151 and 268435455 get one byte more than they need; see backlen.go.
func backlenSize(size int) int {
	switch {
	case size <= 127:
		return 1
	case size < 16383:
		return 2
	case size < 2097151:
		return 3
	case size < 268435455:
		return 4
	}
	return 5
}

// putBacklen encodes size as a backlen into dst, whose length must be backlenSize(size).
func putBacklen(dst []byte, size int) {
	for i := len(dst) - 1; i > 0; i-- {
		dst[i] = byte(size&127 | 128)
		size >>= 7
	}
	dst[0] = byte(size)
}

// decodeBacklen reads the backlen whose last byte is at pos, or returns -1 if it is
// longer than five bytes.
func decodeBacklen(b []byte, pos int) int {
	if b[pos] < 128 {
		return int(b[pos])
	}
	size := 0
	for shift := 0; shift <= 28; shift += 7 {
		size |= int(b[pos]&127) << shift
		if b[pos] < 128 {
			return size
		}
		pos--
	}
	return -1
}

// element is a value prepared for insertion.
type element struct {
	str   []byte
	n     int64
	size  int // size of the entry, excluding its backlen
	isInt bool
}

func newElement(val []byte) element {
	if n, ok := num.ParseInt(val); ok {
		return intElement(n)
	}
	switch {
	case len(val) < 64:
		return element{str: val, size: 1 + len(val)}
	case len(val) < 4096:
		return element{str: val, size: 2 + len(val)}
	}
	return element{str: val, size: 5 + len(val)}
}

func intElement(n int64) element {
	e := element{n: n, isInt: true}
	switch {
	case n >= 0 && n <= 127:
		e.size = 1
	case n >= -1<<12 && n < 1<<12:
		e.size = 2
	case n >= -1<<15 && n < 1<<15:
		e.size = 3
	case n >= -1<<23 && n < 1<<23:
		e.size = 4
	case n >= -1<<31 && n < 1<<31:
		e.size = 5
	default:
		e.size = 9
	}
	return e
}

// entrySize returns the size of the element's entry with its backlen.
func (e *element) entrySize() int { return e.size + backlenSize(e.size) }

// put writes the entry into dst, whose length must be e.entrySize().
func (e *element) put(dst []byte) {
	putBacklen(dst[e.size:], e.size)
	if e.isInt {
		putInt(dst[:e.size], e.n)
		return
	}
	n := len(e.str)
	switch e.size - n {
	case 1:
		dst[0] = tag6BitStr | byte(n)
	case 2:
		dst[0] = tag12BitStr | byte(n>>8)
		dst[1] = byte(n)
	default:
		dst[0] = tag32BitStr
		binary.LittleEndian.PutUint32(dst[1:], uint32(n))
		offheap.Move(dst[e.size-n:], e.str)
		return
	}
	copy(dst[e.size-n:], e.str)
}

// putInt encodes an integer into dst, whose length selects the encoding.
func putInt(dst []byte, n int64) {
	switch len(dst) {
	case 1:
		dst[0] = byte(n)
	case 2:
		dst[0] = tag13BitInt | byte(n>>8)&0x1F
		dst[1] = byte(n)
	case 3:
		dst[0] = tag16BitInt
		binary.LittleEndian.PutUint16(dst[1:], uint16(n))
	case 4:
		dst[0] = tag24BitInt
		binary.LittleEndian.PutUint16(dst[1:], uint16(n))
		dst[3] = byte(n >> 16)
	case 5:
		dst[0] = tag32BitInt
		binary.LittleEndian.PutUint32(dst[1:], uint32(n))
	default:
		dst[0] = tag64BitInt
		binary.LittleEndian.PutUint64(dst[1:], uint64(n))
	}
}
