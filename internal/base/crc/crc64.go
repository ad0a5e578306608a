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

// Zeros64 returns the checksum that results from updating crc with n zero bytes. It takes O(log n) time, like zlib's
// crc32_combine.
//
// Zeros64 allows a file's checksum to be corrected after the file's header has been rewritten. To do so, XOR the
// checksums of the old and the new header, pass the result to Zeros64 with the length of the data after the header, and
// XOR the returned value into the file's old checksum.
func Zeros64(crc uint64, n int64) uint64 {
	var m [64]uint64 // GF(2) matrix of the linear map that appends one zero byte
	for i := range m {
		m[i] = CRC64(1<<i, []byte{0})
	}
	for ; n > 0; n >>= 1 {
		if n&1 != 0 {
			crc = multiply(&m, crc)
		}
		squared := m
		for i, column := range m {
			squared[i] = multiply(&m, column)
		}
		m = squared
	}
	return crc
}

// multiply multiplies the GF(2) matrix m by the bit vector crc.
func multiply(m *[64]uint64, crc uint64) (sum uint64) {
	for ; crc != 0; crc &= crc - 1 {
		sum ^= m[bits.TrailingZeros64(crc)]
	}
	return sum
}

// CRC64 updates the checksum crc with b. The initial checksum is 0.
func CRC64(crc uint64, b []byte) uint64 { return updateByTables(updateFolded(crc, b)) }

func updateByTables(crc uint64, b []byte) uint64 {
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
