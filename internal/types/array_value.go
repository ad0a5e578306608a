package types

import (
	"bytes"
	"encoding/binary"
	"math"

	"vermilion/internal/base/num"
	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/arena"
)

// slot is a tagged 8-byte representation of an array value. Numbers and short strings are stored inline. The zero slot
// is empty. The two low bits are the tag:
//
//	0  arena.Ref of a block that holds a 4-byte length and the string
//	1  62-bit integer
//	2  float64 whose two low bits are 0
//	3  string of up to seven bytes; the length is in the low byte and the data follows
type slot uint64

const (
	slotText = iota
	slotInteger
	slotFloat
	slotShort

	slotKind     = 3
	slotIntMax   = 1<<61 - 1
	slotShortMax = 7
)

// ArrayValue is a view of an array value. It is valid until the array is modified.
type ArrayValue struct {
	a *arena.Arena
	s slot
}

// IsNil reports whether the value is absent.
func (v ArrayValue) IsNil() bool { return v.s == 0 }

// Text returns the value as a string. Inline values are formatted into buf.
func (v ArrayValue) Text(buf *[32]byte) []byte {
	switch v.s & slotKind {
	case slotText:
		return slotBlock(v.a, v.s)
	case slotInteger:
		return num.AppendInt(buf[:0], v.integer())
	case slotFloat:
		return num.AppendDecimal(buf[:0], v.float())
	default:
		binary.LittleEndian.PutUint64(buf[:], uint64(v.s>>8))
		return buf[:v.s>>2&7]
	}
}

// Integer returns the value if it is stored as an integer.
func (v ArrayValue) Integer() (n int64, ok bool) { return v.integer(), v.s&slotKind == slotInteger }

// Float returns the value if it is stored as a float.
func (v ArrayValue) Float() (f float64, ok bool) { return v.float(), v.s&slotKind == slotFloat }

func (v ArrayValue) integer() int64 { return int64(v.s) >> 2 }
func (v ArrayValue) float() float64 { return math.Float64frombits(uint64(v.s &^ slotKind)) }

// makeSlot encodes a value as a slot, allocating a block if the value does not fit inline.
func (b *arrayRoot) makeSlot(a *arena.Arena, value []byte) slot {
	if n, ok := num.ParseInt(value); ok && n >= -slotIntMax-1 && n <= slotIntMax {
		return slot(n)<<2 | slotInteger
	}
	if f, ok := exactFloat(value); ok {
		return slot(math.Float64bits(f)) | slotFloat
	}
	if len(value) <= slotShortMax {
		var text [8]byte
		copy(text[1:], value)
		return slot(binary.LittleEndian.Uint64(text[:])) | slot(len(value))<<2 | slotShort
	}
	r := a.Alloc(4 + len(value))
	p := a.View(r, 4+len(value))
	binary.LittleEndian.PutUint32(p, uint32(len(value)))
	offheap.Move(p[4:], value)
	b.stringBytes += uint64(a.Size(r))
	return slot(r) << 2
}

// exactFloat parses a number with a decimal point. It succeeds only if a slot can store the number without loss. This
// requires that the number formats back to the same text, and that the two low bits of the float64 are 0, because the
// tag overwrites them.
func exactFloat(text []byte) (f float64, ok bool) {
	const longest = 24 // maximum length of a formatted float64
	if len(text) > longest || bytes.IndexByte(text, '.') < 0 {
		return 0, false
	}
	for _, c := range text {
		if (c < '0' || c > '9') && c != '.' && c != '-' {
			return 0, false
		}
	}
	f, ok = num.ParseFloat(text)
	if !ok || math.Float64bits(f)&slotKind != 0 {
		return 0, false
	}
	var buf [400]byte // large enough for any float64 without an exponent
	return f, bytes.Equal(num.AppendDecimal(buf[:0], f), text)
}

// slotBlock returns the string in a slot's out-of-line block.
func slotBlock(a *arena.Arena, s slot) []byte {
	r := arena.Ref(s >> 2)
	n := int(binary.LittleEndian.Uint32(a.View(r, 4)))
	return a.View(r, 4+n)[4:]
}

// freeSlot frees a slot's out-of-line block, if it has one.
func (b *arrayRoot) freeSlot(a *arena.Arena, s slot) {
	if s != 0 && s&slotKind == slotText {
		r := arena.Ref(s >> 2)
		b.stringBytes -= uint64(a.Size(r))
		a.Free(r)
	}
}
