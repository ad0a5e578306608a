package crc

import (
	"encoding/binary"
	"math/bits"

	"golang.org/x/sys/cpu"
)

// minFoldLen is the minimum input length at which folding (see fold) is faster than table lookup.
const minFoldLen = 4 * foldSize

// foldSize is the number of bytes that fold consumes per step.
const foldSize = 64

// foldFactors are the multipliers that move the two 8-byte halves of a 16-byte lane forward by foldSize bytes without
// changing the checksum. Each exponent is reduced by 1 to compensate for the one-bit shift in the carry-less product of
// two bit-reflected words.
var foldFactors = [2]uint64{powerOfX(8*foldSize + 64 - 1), powerOfX(8*foldSize - 1)}

// powerOfX returns x^n modulo the polynomial, least significant bit first.
func powerOfX(n int) uint64 {
	power, poly := uint64(1)<<63, bits.Reverse64(jones64)
	for range n {
		power = power>>1 ^ poly&-(power&1)
	}
	return power
}

// updateFolded updates the checksum with the whole 64-byte blocks of b, and returns the rest of b. It consumes nothing
// if b is short or the CPU lacks PCLMULQDQ. It uses carry-less multiplication, as described in Intel's paper "Fast CRC
// Computation for Generic Polynomials Using PCLMULQDQ Instruction".
func updateFolded(crc uint64, b []byte) (uint64, []byte) {
	if len(b) < minFoldLen || !cpu.X86.HasPCLMULQDQ {
		return crc, b
	}
	whole := len(b) - len(b)%foldSize
	acc := [foldSize]byte(b)
	binary.LittleEndian.PutUint64(acc[:], crc^binary.LittleEndian.Uint64(b))
	fold(&acc, b[foldSize:whole], &foldFactors)
	return updateByTables(0, acc[:]), b[whole:]
}

// fold replaces acc with 64 bytes that have the same checksum as the concatenation of acc and b. The length of b must
// be a positive multiple of foldSize.
//
//go:noescape
func fold(acc *[foldSize]byte, b []byte, factors *[2]uint64)
