package popcount

import (
	"math/bits"
	"math/rand/v2"
	"testing"
)

func TestCount(t *testing.T) {
	random := rand.NewChaCha8([32]byte{1})
	b := make([]byte, 3000)
	_, _ = random.Read(b)
	for _, from := range []int{0, 1, 7, 31} {
		want := int64(0)
		for to := from; ; to++ {
			if n := Count(b[from:to]); n != want {
				t.Fatalf("bytes %d to %d: %d, want %d", from, to, n, want)
			}
			if to == len(b) {
				break
			}
			want += int64(bits.OnesCount8(b[to]))
		}
	}
	for i := range b {
		b[i] = 0xff
	}
	if n := Count(b); n != 8*int64(len(b)) {
		t.Errorf("%d of all", n)
	}
}

func BenchmarkCount(b *testing.B) {
	for name, n := range map[string]int{"100": 100, "64KB": 64 << 10} {
		bitmap := make([]byte, n)
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(n))
			for b.Loop() {
				Count(bitmap)
			}
		})
		b.Run(name+"/words", func(b *testing.B) {
			b.SetBytes(int64(n))
			for b.Loop() {
				countPortable(bitmap)
			}
		})
	}
}
