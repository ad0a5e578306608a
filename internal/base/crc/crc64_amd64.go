package crc

import (
	"encoding/binary"
	"math/bits"

	"golang.org/x/sys/cpu"
)

// foldFrom is how many bytes are worth folding.
const foldFrom = 4 * foldSize

// foldSize is how many bytes fold takes in each step.
const foldSize = 64

// foldFactors move the two halves of 16 bytes on by foldSize bytes. The product of two words in reflected order is one
// bit short, which the powers make up for.
var foldFactors = [2]uint64{powerOfX(8*foldSize + 64 - 1), powerOfX(8*foldSize - 1)}

// powerOfX is x to the n, modulo the polynomial, least significant bit first.
func powerOfX(n int) uint64 {
	power, poly := uint64(1)<<63, bits.Reverse64(jones64)
	for range n {
		power = power>>1 ^ poly&-(power&1)
	}
	return power
}

// shorten continues the checksum over as much of b as the processor can do faster than tables, and returns the rest.
// It multiplies without carries, as Intel's paper "Fast CRC Computation for Generic Polynomials Using PCLMULQDQ
// Instruction" describes.
func shorten(crc uint64, b []byte) (uint64, []byte) {
	if len(b) < foldFrom || !cpu.X86.HasPCLMULQDQ {
		return crc, b
	}
	whole := len(b) - len(b)%foldSize
	short := [foldSize]byte(b)
	binary.LittleEndian.PutUint64(short[:], crc^binary.LittleEndian.Uint64(b))
	fold(&short, b[foldSize:whole], &foldFactors)
	return byTables(0, short[:]), b[whole:]
}

// fold makes short a text whose checksum is that of short followed by b. The length of b is a multiple of foldSize,
// and not 0.
//
//go:noescape
func fold(short *[foldSize]byte, b []byte, factors *[2]uint64)
