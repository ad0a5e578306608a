package popcount

import (
	"math/rand/v2"
	"testing"

	"golang.org/x/sys/cpu"
)

// TestKernels checks that all implementations agree.
func TestKernels(t *testing.T) {
	b := make([]byte, 64*blockSize)
	_, _ = rand.NewChaCha8([32]byte{2}).Read(b)
	want := countPortable(b)
	if cpu.X86.HasAVX2 && avx2(b) != want {
		t.Errorf("avx2: %d, want %d", avx2(b), want)
	}
	if cpu.X86.HasAVX512F && cpu.X86.HasAVX512VPOPCNTDQ && avx512(b) != want {
		t.Errorf("avx512: %d, want %d", avx512(b), want)
	}
}
