package hnsw

import (
	"math/bits"
	"unsafe"

	"vermilion/internal/base/float16"
	"vermilion/internal/base/race"
)

// A kernel compares a query with n vectors and writes one result per vector to the array at out. The query and the
// vectors are in the stored format, and size is their number of components (for BIN, of 64-bit words). vectors points
// to an array of n addresses.
//
// Vectors are scattered in memory, and a cache miss on a vector costs three times as much as the arithmetic. The
// assembly kernels therefore prefetch vectors before they need them.
type kernel func(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

// kernelOp is the quantity that a kernel computes.
type kernelOp uint8

const (
	dotFP32       kernelOp = iota // dot product
	l2SquaredFP32                 // squared Euclidean distance
	dotFP16
	l2SquaredFP16
	dotBF16
	l2SquaredBF16
	dotFP64 // 1 - dot product; subtracting after the conversion to float32 would lose precision
	l2SquaredFP64
	dotINT8 // dot product, written to out as an int32
	dotQ8   // like dotINT8, but no component may be -128
	hamming // Hamming distance
	numKernelOps
)

// kernelSet holds one kernel per kernelOp.
type kernelSet struct {
	name    string
	kernels [numKernelOps]kernel
}

// portable holds the pure Go kernels, which are also the reference for the assembly kernels.
var portable = kernelSet{"Go", [numKernelOps]kernel{
	dotFP32:       kernelOf(dot[float32]),
	l2SquaredFP32: kernelOf(l2Squared[float32]),
	dotFP16:       kernelOf(func(q, v []uint16) float32 { return dotHalves(q, v, float16.Decode) }),
	l2SquaredFP16: kernelOf(func(q, v []uint16) float32 { return l2SquaredHalves(q, v, float16.Decode) }),
	dotBF16:       kernelOf(func(q, v []uint16) float32 { return dotHalves(q, v, float16.DecodeBFloat) }),
	l2SquaredBF16: kernelOf(func(q, v []uint16) float32 { return l2SquaredHalves(q, v, float16.DecodeBFloat) }),
	dotFP64:       kernelOf(func(q, v []float64) float32 { return float32(1 - dot(q, v)) }),
	l2SquaredFP64: kernelOf(func(q, v []float64) float32 { return float32(l2Squared(q, v)) }),
	dotINT8:       kernelOf(dotBytes), dotQ8: kernelOf(dotBytes), hamming: kernelOf(hammingDistance),
}}

// fastest holds the best kernels for this CPU.
var fastest = func() kernelSet {
	if sets := supported(); len(sets) > 0 && !race.Enabled {
		return sets[0]
	}
	return portable
}()

// minUnrolledDim is the smallest dimension at which kernels use several accumulators. Shorter vectors are summed
// sequentially, as in Redis Search, because the order of summation affects the last digit.
const minUnrolledDim = 16

// kernel returns the kernel for the element type and metric.
func (o *Options) kernel() kernel {
	m := [...]kernelOp{
		FP32: dotFP32, FP16: dotFP16, BF16: dotBF16, FP64: dotFP64,
		Q8: dotQ8, INT8: dotINT8, UINT8: dotINT8, BIN: hamming,
	}[o.Type]
	if o.Metric == L2 && m < dotINT8 {
		m++
	}
	if o.Dim < minUnrolledDim && o.Metric != Angle {
		return portable.kernels[m]
	}
	return fastest.kernels[m]
}

// kernelOf returns a kernel that applies compare to each vector.
func kernelOf[T, N any](compare func(query, vector []T) N) kernel {
	return func(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int) {
		q, to := unsafe.Slice((*T)(query), size), unsafe.Slice((*N)(unsafe.Pointer(out)), n)
		for i, p := range unsafe.Slice(vectors, n) {
			to[i] = compare(q, unsafe.Slice((*T)(p), size))
		}
	}
}

// dot returns the dot product of q and v. The conversions to F keep the compiler from using fused multiply-add, which
// would round differently.
func dot[F float32 | float64](q, v []F) F {
	var a, b, c, d F // four accumulators, so that the additions can overlap
	if len(q) >= minUnrolledDim {
		for ; len(q) >= 4 && len(v) >= 4; q, v = q[4:], v[4:] {
			a += F(q[0] * v[0])
			b += F(q[1] * v[1])
			c += F(q[2] * v[2])
			d += F(q[3] * v[3])
		}
	}
	for i, x := range q {
		a += F(x * v[i])
	}
	return (a + c) + (b + d)
}

// l2Squared returns the squared Euclidean distance between q and v.
func l2Squared[F float32 | float64](q, v []F) F {
	var a, b F
	if len(q) >= minUnrolledDim {
		for ; len(q) >= 2 && len(v) >= 2; q, v = q[2:], v[2:] {
			x, y := q[0]-v[0], q[1]-v[1]
			a += F(x * x)
			b += F(y * y)
		}
	}
	for i, x := range q {
		x -= v[i]
		a += F(x * x)
	}
	return a + b
}

func dotHalves(q, v []uint16, read func(uint16) float32) (sum float32) {
	for i, x := range q {
		sum += float32(read(x) * read(v[i]))
	}
	return sum
}

func l2SquaredHalves(q, v []uint16, read func(uint16) float32) (sum float32) {
	for i, x := range q {
		d := read(x) - read(v[i])
		sum += float32(d * d)
	}
	return sum
}

// dotBytes returns the dot product of q and v. It cannot overflow with up to 65536 dimensions.
func dotBytes(q, v []int8) (sum int32) {
	for i, x := range q {
		sum += int32(x) * int32(v[i])
	}
	return sum
}

func hammingDistance(q, v []uint64) float32 {
	sum := 0
	for i, x := range q {
		sum += bits.OnesCount64(x ^ v[i])
	}
	return float32(sum)
}
