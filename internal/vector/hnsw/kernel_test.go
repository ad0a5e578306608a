package hnsw

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"unsafe"

	"vermilion/internal/base/float16"
)

// TestKernelsAgree compares each assembly kernel with the portable one, at all sizes around its loop boundaries and
// with unaligned vectors.
func TestKernelsAgree(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	const limit, n = 300, 13
	buf := make([]byte, (n+1)*(limit*8+64))
	for i := range buf {
		buf[i] = byte(r.Uint32())
	}
	for _, set := range supported() {
		for size := 1; size <= limit; size++ {
			compareKernels(t, r, set, buf, size, 1+size%n)
		}
	}
}

func compareKernels(t *testing.T, r *rand.Rand, set kernelSet, buf []byte, size, n int) {
	t.Helper()
	var at []unsafe.Pointer
	for i := range n + 1 {
		at = append(at, unsafe.Pointer(&buf[i*(len(buf)/(n+1))+r.IntN(8)*8]))
	}
	for m := range numKernelOps {
		for _, p := range at {
			for i := range size {
				x := r.NormFloat64()
				switch m {
				case dotFP32, l2SquaredFP32:
					*(*float32)(unsafe.Add(p, i*4)) = float32(x)
				case dotFP16, l2SquaredFP16:
					*(*uint16)(unsafe.Add(p, i*2)) = float16.Encode(float32(x))
				case dotBF16, l2SquaredBF16:
					*(*uint16)(unsafe.Add(p, i*2)) = float16.EncodeBFloat(float32(x))
				case dotFP64, l2SquaredFP64:
					*(*float64)(unsafe.Add(p, i*8)) = x
				case dotQ8:
					*(*int8)(unsafe.Add(p, i)) = int8(min(max(100*x, -127), 127))
				default:
					*(*byte)(unsafe.Add(p, i)) = byte(r.Uint32())
				}
			}
		}
		words := size
		if m == hamming {
			words = (size + 7) / 8
		}
		want, got := make([]float32, n+1), make([]float32, n+1)
		portable.kernels[m](&want[0], at[0], &at[1], n, words)
		set.kernels[m](&got[0], at[0], &at[1], n, words)
		for i := range want {
			same := math.Abs(float64(want[i]-got[i])) <= 4e-6*max(float64(size), 20)
			if m == dotINT8 || m == dotQ8 {
				same = math.Float32bits(want[i]) == math.Float32bits(got[i])
			}
			if !same {
				t.Fatalf("%s, measure %d, size %d: %v instead of %v", set.name, m, words, got, want)
			}
		}
	}
}

func BenchmarkKernel(b *testing.B) {
	const n = 16
	for _, set := range append(supported(), portable) {
		for m, k := range set.kernels {
			for _, size := range []int{128, 768} {
				words := size
				if kernelOp(m) == hamming {
					words /= 64
				}
				var at []unsafe.Pointer
				for range n + 1 {
					at = append(at, unsafe.Pointer(&make([]float64, size)[0]))
				}
				b.Run(fmt.Sprintf("%s/%d/%d", set.name, m, size), func(b *testing.B) {
					var out [n]float32
					for b.Loop() {
						k(&out[0], at[0], &at[1], n, words)
					}
					b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/n, "ns/vector")
				})
			}
		}
	}
}
