package popcount

import "golang.org/x/sys/cpu"

// block is the granularity of blocks, in bytes.
const block = 128

// blocks is the fastest implementation for this CPU. Its input length must be a positive multiple of block.
var blocks = func() func([]byte) int {
	switch {
	case cpu.X86.HasAVX512F && cpu.X86.HasAVX512VPOPCNTDQ:
		return avx512
	case cpu.X86.HasAVX2:
		return avx2
	}
	return words
}()

//go:noescape
func avx2(b []byte) int

//go:noescape
func avx512(b []byte) int
