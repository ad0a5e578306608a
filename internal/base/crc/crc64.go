package crc

import (
	"encoding/binary"
	"math/bits"
)

// jones64 is the polynomial without its leading term, most significant bit first.
const jones64 = 0xad93d23594c935a9

var table64 = func() (t [8][256]uint64) {
	poly := bits.Reverse64(jones64)
	for i := range t[0] {
		crc := uint64(i)
		for range 8 {
			crc = crc>>1 ^ poly&-(crc&1)
		}
		t[0][i] = crc
	}
	for k := 1; k < len(t); k++ {
		for i, crc := range t[k-1] {
			t[k][i] = crc>>8 ^ t[0][byte(crc)]
		}
	}
	return t
}()

// Zeros64 continues the checksum crc over n bytes of 0, in the time of a thousand however many they are. With it a
// checksum follows a change far before the end: CRC64 of two texts that differ in their first bytes only differs by
// Zeros64 of what CRC64 of these bytes differs by.
func Zeros64(crc uint64, n int64) uint64 {
	var m [64]uint64 // what a byte of 0 makes of each bit of a checksum: CRC64 is linear, so that says all
	for i := range m {
		m[i] = CRC64(1<<i, []byte{0})
	}
	for ; n > 0; n >>= 1 {
		if n&1 != 0 {
			crc = times(&m, crc)
		}
		twice := m
		for i, column := range m {
			twice[i] = times(&m, column)
		}
		m = twice
	}
	return crc
}

// times is the sum of those columns of m whose bits are in crc.
func times(m *[64]uint64, crc uint64) (sum uint64) {
	for ; crc != 0; crc &= crc - 1 {
		sum ^= m[bits.TrailingZeros64(crc)]
	}
	return sum
}

// CRC64 continues the checksum crc, which is 0 at the start, over b.
func CRC64(crc uint64, b []byte) uint64 { return byTables(shorten(crc, b)) }

func byTables(crc uint64, b []byte) uint64 {
	t := &table64
	for len(b) >= 8 {
		crc ^= binary.LittleEndian.Uint64(b)
		crc = t[7][byte(crc)] ^ t[6][byte(crc>>8)] ^ t[5][byte(crc>>16)] ^ t[4][byte(crc>>24)] ^
			t[3][byte(crc>>32)] ^ t[2][byte(crc>>40)] ^ t[1][byte(crc>>48)] ^ t[0][crc>>56]
		b = b[8:]
	}
	for _, c := range b {
		crc = crc>>8 ^ t[0][byte(crc)^c]
	}
	return crc
}
