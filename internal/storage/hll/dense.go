package hll

import "encoding/binary"

// This file converts between the 6-bit registers of a dense sketch and the bytes of a Set. The portable functions
// handle eight registers at a time in a 64-bit word. On amd64, mergeDense and packDense use AVX2 instead.

// packedRegisters holds the registers of a dense sketch.
type packedRegisters [denseSize - headerSize]byte

func registersOf(b []byte) *packedRegisters { return (*packedRegisters)(b[headerSize:]) }

// mergePortable raises each register of s to the corresponding register of p.
func mergePortable(s *Set, p *packedRegisters) {
	for i := range registers / 8 {
		src, dst := p[6*i:][:6], s[8*i:][:8]
		packed := uint64(binary.LittleEndian.Uint32(src)) | uint64(binary.LittleEndian.Uint16(src[4:]))<<32
		binary.LittleEndian.PutUint64(dst, maxBytes(binary.LittleEndian.Uint64(dst), spread(packed)))
	}
}

// packPortable overwrites p with the registers of s.
func packPortable(p *packedRegisters, s *Set) {
	for i := range registers / 8 {
		packed, dst := gather(binary.LittleEndian.Uint64(s[8*i:])), p[6*i:][:6]
		binary.LittleEndian.PutUint32(dst, uint32(packed))
		binary.LittleEndian.PutUint16(dst[4:], uint16(packed>>32))
	}
}

// spread moves each of the eight 6-bit fields in the low 48 bits of w to a byte of its own.
func spread(w uint64) uint64 {
	w = w&0x0000000000ffffff | w<<8&0x00ffffff00000000
	w = w&0x00000fff00000fff | w<<4&0x0fff00000fff0000
	return w&0x003f003f003f003f | w<<2&0x3f003f003f003f00
}

// gather is the inverse of spread.
func gather(w uint64) uint64 {
	w = w&0x003f003f003f003f | w&0x3f003f003f003f00>>2
	w = w&0x00000fff00000fff | w&0x0fff00000fff0000>>4
	return w&0x0000000000ffffff | w&0x00ffffff00000000>>8
}

// maxBytes returns the bytewise maximum of x and y, whose bytes must be below 128.
func maxBytes(x, y uint64) uint64 {
	const highBits = 0x8080808080808080
	difference := (x | highBits) - y // a byte keeps its high bit if x >= y there
	xIsMax := difference & highBits
	return y + difference&(xIsMax-xIsMax>>7)
}
