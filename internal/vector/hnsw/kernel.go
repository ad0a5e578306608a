package hnsw

import (
	"math/bits"
	"unsafe"

	"vermilion/internal/base/float16"
	"vermilion/internal/base/race"
)

// kernel measures a query against many vectors of size dimensions (BIN: words of 64 bits), all in the form in which a
// graph keeps them. vectors are n addresses; out gets a number for each of them.
//
// Vectors lie anywhere in memory, and one that is in no cache costs three times as long to wait for as to multiply. So
// a kernel asks for vectors some time before it multiplies them.
type kernel func(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int)

// measure is what a kernel finds out.
type measure uint8

const (
	productsFP32 measure = iota // the sum of the products
	squaresFP32                 // that of the squares of the differences
	productsFP16
	squaresFP16
	productsBF16
	squaresBF16
	productsFP64 // 1 minus the sum: afterwards it would be too late for the last digits
	squaresFP64
	productsINT8  // an int32
	productsQ8    // the same, of numbers from -127 on
	differingBits // how many bits differ
	measures
)

// kernelSet has a kernel for each measure.
type kernelSet struct {
	name    string
	kernels [measures]kernel
}

// portable are kernels for any processor; the others are judged by them.
var portable = kernelSet{"Go", [measures]kernel{
	productsFP32: each(products[float32]),
	squaresFP32:  each(squares[float32]),
	productsFP16: each(func(q, v []uint16) float32 { return halfProducts(q, v, float16.Decode) }),
	squaresFP16:  each(func(q, v []uint16) float32 { return halfSquares(q, v, float16.Decode) }),
	productsBF16: each(func(q, v []uint16) float32 { return halfProducts(q, v, float16.DecodeBFloat) }),
	squaresBF16:  each(func(q, v []uint16) float32 { return halfSquares(q, v, float16.DecodeBFloat) }),
	productsFP64: each(func(q, v []float64) float32 { return float32(1 - products(q, v)) }),
	squaresFP64:  each(func(q, v []float64) float32 { return float32(squares(q, v)) }),
	productsINT8: each(byteProducts), productsQ8: each(byteProducts), differingBits: each(differing),
}}

// fastest are the kernels that graphs use.
var fastest = func() kernelSet {
	if sets := supported(); len(sets) > 0 && !race.Enabled {
		return sets[0]
	}
	return portable
}()

// short is from how many dimensions on sums are made of several others. Below that, Redis's search adds one number
// after the other; the last digit depends on it.
const short = 16

// kernel is the one that a graph needs.
func (o *Options) kernel() kernel {
	m := [...]measure{
		FP32: productsFP32, FP16: productsFP16, BF16: productsBF16, FP64: productsFP64,
		Q8: productsQ8, INT8: productsINT8, UINT8: productsINT8, BIN: differingBits,
	}[o.Type]
	if o.Metric == L2 && m < productsINT8 {
		m++
	}
	if o.Dim < short && o.Metric != Angle {
		return portable.kernels[m]
	}
	return fastest.kernels[m]
}

// each makes a kernel of a function that compares two vectors.
func each[T, N any](compare func(query, vector []T) N) kernel {
	return func(out *float32, query unsafe.Pointer, vectors *unsafe.Pointer, n, size int) {
		q, to := unsafe.Slice((*T)(query), size), unsafe.Slice((*N)(unsafe.Pointer(out)), n)
		for i, p := range unsafe.Slice(vectors, n) {
			to[i] = compare(q, unsafe.Slice((*T)(p), size))
		}
	}
}

// products adds the products of two vectors. The conversions keep processors from rounding once instead of twice.
func products[F float32 | float64](q, v []F) F {
	var a, b, c, d F // four sums, so that an addition need not wait for the one before
	if len(q) >= short {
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

// squares adds the squares of the differences of two vectors.
func squares[F float32 | float64](q, v []F) F {
	var a, b F
	if len(q) >= short {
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

// byteProducts adds products. 65536 dimensions of 128 times 128 fit.
func byteProducts(q, v []int8) (sum int32) {
	for i, x := range q {
		sum += int32(x) * int32(v[i])
	}
	return sum
}

func differing(q, v []uint64) float32 {
	sum := 0
	for i, x := range q {
		sum += bits.OnesCount64(x ^ v[i])
	}
	return float32(sum)
}
