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
	productsFP32 kernelOp = iota // dot product
	squaresFP32                  // squared Euclidean distance
	productsFP16
	squaresFP16
	productsBF16
	squaresBF16
	productsFP64 // 1 - dot product; subtracting after the conversion to float32 would lose precision
	squaresFP64
	productsINT8  // dot product, stored in out as an int32
	productsQ8    // like productsINT8, but no component may be -128
	differingBits // Hamming distance
	numKernelOps
)

// kernelSet holds one kernel per kernelOp.
type kernelSet struct {
	name    string
	kernels [numKernelOps]kernel
}

// portable holds the pure Go kernels, which are also the reference for the assembly kernels.
var portable = kernelSet{"Go", [numKernelOps]kernel{
	productsFP32: kernelOf(products[float32]),
	squaresFP32:  kernelOf(squares[float32]),
	productsFP16: kernelOf(func(q, v []uint16) float32 { return halfProducts(q, v, float16.Decode) }),
	squaresFP16:  kernelOf(func(q, v []uint16) float32 { return halfSquares(q, v, float16.Decode) }),
	productsBF16: kernelOf(func(q, v []uint16) float32 { return halfProducts(q, v, float16.DecodeBFloat) }),
	squaresBF16:  kernelOf(func(q, v []uint16) float32 { return halfSquares(q, v, float16.DecodeBFloat) }),
	productsFP64: kernelOf(func(q, v []float64) float32 { return float32(1 - products(q, v)) }),
	squaresFP64:  kernelOf(func(q, v []float64) float32 { return float32(squares(q, v)) }),
	productsINT8: kernelOf(byteProducts), productsQ8: kernelOf(byteProducts), differingBits: kernelOf(hammingDistance),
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
		FP32: productsFP32, FP16: productsFP16, BF16: productsBF16, FP64: productsFP64,
		Q8: productsQ8, INT8: productsINT8, UINT8: productsINT8, BIN: differingBits,
	}[o.Type]
	if o.Metric == L2 && m < productsINT8 {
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

// products returns the dot product of q and v. The conversions prevent fused multiply-add.
func products[F float32 | float64](q, v []F) F {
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

// squares returns the squared Euclidean distance between q and v.
func squares[F float32 | float64](q, v []F) F {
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

func halfProducts(q, v []uint16, read func(uint16) float32) (sum float32) {
	for i, x := range q {
		sum += float32(read(x) * read(v[i]))
	}
	return sum
}

func halfSquares(q, v []uint16, read func(uint16) float32) (sum float32) {
	for i, x := range q {
		d := read(x) - read(v[i])
		sum += float32(d * d)
	}
	return sum
}

// byteProducts returns the dot product of q and v. It cannot overflow with up to 65536 dimensions.
func byteProducts(q, v []int8) (sum int32) {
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
