// Package popcount counts the set bits of a bitmap (population count).
//
// Go's compiler counts 8 bytes per instruction. On amd64 this package uses SIMD assembly for 32 or 64 bytes at a time:
// a nibble lookup table with AVX2, or VPOPCNTQ with AVX-512. The implementation is selected at startup.
package popcount

import (
	"encoding/binary"
	"math/bits"
)

// Count returns the number of set bits in b.
func Count(b []byte) (n int64) {
	if len(b) >= blockSize {
		whole := len(b) &^ (blockSize - 1)
		n = int64(countBlocks(b[:whole]))
		b = b[whole:]
	}
	return n + int64(countPortable(b))
}

// countPortable counts the set bits of b without assembly.
func countPortable(b []byte) (n int) {
	for ; len(b) >= 32; b = b[32:] {
		n += bits.OnesCount64(binary.LittleEndian.Uint64(b)) +
			bits.OnesCount64(binary.LittleEndian.Uint64(b[8:])) +
			bits.OnesCount64(binary.LittleEndian.Uint64(b[16:])) +
			bits.OnesCount64(binary.LittleEndian.Uint64(b[24:]))
	}
	for ; len(b) >= 8; b = b[8:] {
		n += bits.OnesCount64(binary.LittleEndian.Uint64(b))
	}
	for _, c := range b {
		n += bits.OnesCount8(c)
	}
	return n
}
