package popcount

import "golang.org/x/sys/cpu"

// blockSize is the number of bytes that the SIMD implementations process per iteration.
const blockSize = 128

// countBlocks is the fastest implementation for this CPU. Its input length must be a positive multiple of blockSize.
var countBlocks = func() func([]byte) int {
	switch {
	case cpu.X86.HasAVX512F && cpu.X86.HasAVX512VPOPCNTDQ:
		return avx512
	case cpu.X86.HasAVX2:
		return avx2
	}
	return countPortable
}()

//go:noescape
func avx2(b []byte) int

//go:noescape
func avx512(b []byte) int
