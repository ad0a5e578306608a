package listpack

import (
	"encoding/binary"
	"math"
)

// An entry of 16,383, 2,097,151 or 268,435,455 bytes has a backlen of either of two widths. This package, like most
// releases of Redis, uses the long one. Redis 8.8.0 and Valkey 9.1.0, among others, write and read only the short one.
//
//	long   00 ff ff
//	short     7f ff

const minAmbiguousSize = 1<<14 - 1

// ambiguousEnd returns the position of the backlen if the entry at pos has one of those sizes, and otherwise 0. b may
// be arbitrary bytes.
func ambiguousEnd(b []byte, pos int) int {
	if b[pos] != tag32BitStr || len(b)-pos < minAmbiguousSize {
		return 0
	}
	size := 5 + uint64(binary.LittleEndian.Uint32(b[pos+1:]))
	if (size != minAmbiguousSize && size != 1<<21-1 && size != 1<<28-1) || size >= uint64(len(b)-pos) {
		return 0
	}
	return pos + int(size)
}

// HasAmbiguousEntry reports whether a valid listpack has an entry on whose backlen the releases of Redis disagree.
func HasAmbiguousEntry(b []byte) bool {
	for pos := headerSize; len(b)-pos > minAmbiguousSize; pos = skip(b, pos) {
		if ambiguousEnd(b, pos) != 0 {
			return true
		}
	}
	return false
}

// WidenBacklens returns a copy of b in which all backlens have the long form, or b itself if there is no short one. b
// may be arbitrary bytes, and the result still needs a deep Validate.
func WidenBacklens(b []byte) []byte {
	if len(b) <= minAmbiguousSize || Validate(b, false) != nil {
		return b
	}
	var wide []byte
	copied := 0
	for pos := headerSize; len(b)-pos > minAmbiguousSize; {
		if end := ambiguousEnd(b, pos); end != 0 && b[end] == 0x7f {
			wide = append(append(wide, b[copied:end]...), 0x00, 0xff)
			copied, pos = end+1, end+backlenSize(end-pos)-1
			continue
		}
		size, err := validateEntry(b, pos)
		if err != nil {
			return b
		}
		pos += size
	}
	if wide == nil || uint64(len(wide)+len(b)-copied) > math.MaxUint32 {
		return b
	}
	wide = append(wide, b[copied:]...)
	binary.LittleEndian.PutUint32(wide, uint32(len(wide)))
	return wide
}
