package arena

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func BenchmarkAllocFree(b *testing.B) {
	for _, size := range []int{16, 56, 1000, 16 << 10, 200 << 10} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			a := newArena(b)
			a.Alloc(size)
			b.ReportAllocs()
			for b.Loop() {
				a.Free(a.Alloc(size))
			}
		})
	}
}

// BenchmarkChurn randomly frees and allocates blocks of many sizes, and reports the memory needed per used byte.
func BenchmarkChurn(b *testing.B) {
	a := newArena(b)
	rng := rand.New(rand.NewPCG(1, 2))
	refs := make([]Ref, 100_000)
	for i := range refs {
		refs[i] = a.Alloc(1 + rng.IntN(300))
	}
	b.ReportAllocs()
	for b.Loop() {
		i := rng.IntN(len(refs))
		a.Free(refs[i])
		refs[i] = a.Alloc(1 + rng.IntN(300))
	}
	b.ReportMetric(float64(a.Mapped())/float64(a.Used()), "mapped/used")
}

func TestAllocatesNothing(t *testing.T) {
	a := newArena(t)
	a.Alloc(56)
	if n := testing.AllocsPerRun(100, func() { a.Free(a.Alloc(56)) }); n != 0 {
		t.Errorf("Alloc and Free of a small block allocate %v times on Go's heap", n)
	}
}
