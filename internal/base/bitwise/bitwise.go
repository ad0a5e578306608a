// Package bitwise applies logical operations to byte slices in place.
//
// On amd64 with AVX2, the operations use SIMD assembly. Elsewhere they work on 64-bit words. In all functions, dst must
// be at least as long as src and must not overlap it. The bytes of dst beyond the length of src are left unchanged.
package bitwise

import (
	"crypto/subtle"
	"encoding/binary"
)

// And computes dst &= src.
func And(dst, src []byte) {
	n := andSIMD(dst, src)
	andPortable(dst[n:], src[n:])
}

// Or computes dst |= src.
func Or(dst, src []byte) {
	n := orSIMD(dst, src)
	orPortable(dst[n:], src[n:])
}

// AndNot computes dst &^= src.
func AndNot(dst, src []byte) {
	n := andNotSIMD(dst, src)
	andNotPortable(dst[n:], src[n:])
}

// Xor computes dst ^= src.
func Xor(dst, src []byte) { subtle.XORBytes(dst, dst, src) }

func andPortable(dst, src []byte) {
	for ; len(src) >= 32 && len(dst) >= 32; dst, src = dst[32:], src[32:] {
		store(dst, load(dst)&load(src))
		store(dst[8:], load(dst[8:])&load(src[8:]))
		store(dst[16:], load(dst[16:])&load(src[16:]))
		store(dst[24:], load(dst[24:])&load(src[24:]))
	}
	for i, x := range src {
		dst[i] &= x
	}
}

func orPortable(dst, src []byte) {
	for ; len(src) >= 32 && len(dst) >= 32; dst, src = dst[32:], src[32:] {
		store(dst, load(dst)|load(src))
		store(dst[8:], load(dst[8:])|load(src[8:]))
		store(dst[16:], load(dst[16:])|load(src[16:]))
		store(dst[24:], load(dst[24:])|load(src[24:]))
	}
	for i, x := range src {
		dst[i] |= x
	}
}

func andNotPortable(dst, src []byte) {
	for ; len(src) >= 32 && len(dst) >= 32; dst, src = dst[32:], src[32:] {
		store(dst, load(dst)&^load(src))
		store(dst[8:], load(dst[8:])&^load(src[8:]))
		store(dst[16:], load(dst[16:])&^load(src[16:]))
		store(dst[24:], load(dst[24:])&^load(src[24:]))
	}
	for i, x := range src {
		dst[i] &^= x
	}
}

func load(b []byte) uint64 { return binary.LittleEndian.Uint64(b) }

func store(b []byte, w uint64) { binary.LittleEndian.PutUint64(b, w) }
