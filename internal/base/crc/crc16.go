package crc

import "bytes"

// Slots is the number of hash slots in a cluster.
const Slots = 1 << 14

// xmodem16 is the polynomial without its leading term, most significant bit first.
const xmodem16 = 0x1021

var table16 = func() (t [8][256]uint16) {
	for i := range t[0] {
		crc := uint16(i) << 8
		for range 8 {
			crc = crc<<1 ^ xmodem16&-(crc>>15)
		}
		t[0][i] = crc
	}
	for k := 1; k < len(t); k++ {
		for i, crc := range t[k-1] {
			t[k][i] = crc<<8 ^ t[0][crc>>8]
		}
	}
	return t
}()

// CRC16 returns the checksum of b.
func CRC16(b []byte) uint16 {
	t := &table16
	crc := uint16(0)
	for len(b) >= 8 {
		crc = t[7][b[0]^byte(crc>>8)] ^ t[6][b[1]^byte(crc)] ^ t[5][b[2]] ^ t[4][b[3]] ^
			t[3][b[4]] ^ t[2][b[5]] ^ t[1][b[6]] ^ t[0][b[7]]
		b = b[8:]
	}
	for _, c := range b {
		crc = crc<<8 ^ t[0][byte(crc>>8)^c]
	}
	return crc
}

// Slot returns the hash slot of key, from 0 to 16383. If key has a hash tag, which is a non-empty substring between the
// first '{' and the next '}', only the tag is hashed.
func Slot(key []byte) int {
	if open := bytes.IndexByte(key, '{'); open >= 0 {
		if size := bytes.IndexByte(key[open+1:], '}'); size > 0 {
			key = key[open+1 : open+1+size]
		}
	}
	return int(CRC16(key) % Slots)
}

// PatternSlot returns the hash slot shared by all keys that match a glob pattern, or -1 if the matching keys can be in
// different slots.
func PatternSlot(pattern []byte) int {
	wild := bytes.IndexAny(pattern, `*?[\`)
	if wild < 0 {
		return Slot(pattern)
	}
	fixed := pattern[:wild]
	if open := bytes.IndexByte(fixed, '{'); open < 0 || bytes.IndexByte(fixed[open+1:], '}') <= 0 {
		return -1
	}
	return Slot(fixed)
}
