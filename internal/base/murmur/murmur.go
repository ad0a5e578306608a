// Package murmur implements Austin Appleby's MurmurHash64A, which Redis uses for HyperLogLogs and for Bloom and cuckoo
// filters.
package murmur

import "encoding/binary"

// Sum64 returns the MurmurHash64A of p.
func Sum64(p []byte, seed uint64) uint64 {
	const (
		m = 0xc6a4a7935bd1e995
		r = 47
	)
	h := seed ^ uint64(len(p))*m
	for ; len(p) >= 8; p = p[8:] {
		k := binary.LittleEndian.Uint64(p) * m
		h = (h ^ (k^k>>r)*m) * m
	}
	if len(p) > 0 {
		var rest uint64
		for i, c := range p {
			rest |= uint64(c) << (8 * i)
		}
		h = (h ^ rest) * m
	}
	h = (h ^ h>>r) * m
	return h ^ h>>r
}
