package hnsw

import (
	"slices"
	"unsafe"
)

// ElementType is how a graph takes and keeps its vectors.
type ElementType uint8

// The codes. Files of vector sets have the numbers of the first three, for which vectors are given as 32-bit floats;
// for the others they are given as they are kept.
const (
	FP32  ElementType = iota // 4 bytes a dimension
	Q8                       // a byte a dimension: steps of a 127th of the vector's largest absolute value
	BIN                      // a bit a dimension: whether it is above zero
	FP16                     // 2 bytes a dimension, 5 bits of which are the exponent
	BF16                     // the upper 2 bytes of FP32
	FP64                     // 8 bytes a dimension
	INT8                     // a whole number from -128 to 127
	UINT8                    // a whole number from 0 to 255
)

// Metric says which vectors are near each other.
type Metric uint8

// The metrics. Angle and Cosine differ in the last digit only. Graphs of Q8 and BIN have Angle alone.
const (
	Angle  Metric = iota // 1 minus the cosine of the angle between the vectors, rounded as Redis's vector sets do
	Cosine               // the same, rounded as Redis's search does
	L2                   // the sum of the squares of the differences
	IP                   // 1 minus the sum of the products, which may be negative
)

// isAngle says that the lengths of vectors do not matter.
func (m Metric) isAngle() bool { return m <= Cosine }

// Float32Bytes are the bytes of v, as which graphs take vectors. They change with v.
func Float32Bytes(v []float32) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(v))), 4*len(v))
}

// numbers are those in b, which may lie at any address and are copied if need be.
func numbers[T any](b []byte) []T {
	p, size := unsafe.Pointer(unsafe.SliceData(b)), unsafe.Sizeof(*new(T))
	if uintptr(p)%size != 0 {
		p = unsafe.Pointer(unsafe.SliceData(slices.Clone(b)))
	}
	return unsafe.Slice((*T)(p), len(b)/int(size))
}

// vectorBytes is the size of a vector in bytes, as Raw returns it.
func vectorBytes(o Options) int {
	switch o.Type {
	case Q8, INT8, UINT8:
		return o.Dim
	case BIN:
		return (o.Dim + 63) / 64 * 8
	case FP16, BF16:
		return o.Dim * 2
	case FP64:
		return o.Dim * 8
	}
	return o.Dim * 4
}

// sums follow a vector of INT8 or UINT8. They and the products with another vector tell the distance by each metric.
type sums struct {
	plain   int32
	squares uint32
}

func sumsOf(v []int8) (s sums) {
	for _, x := range v {
		s.plain += int32(x)
		s.squares += uint32(int32(x) * int32(x))
	}
	return s
}

// trailerBytes is the size of what follows a vector: the scale of Q8, or sums.
func trailerBytes(c ElementType) int {
	switch c {
	case Q8:
		return 4
	case INT8, UINT8:
		return int(unsafe.Sizeof(sums{}))
	}
	return 0
}

// trailer is where what follows the vector at p begins.
func (l *layout) trailer(p unsafe.Pointer) unsafe.Pointer { return unsafe.Add(p, l.body) }

func (l *layout) scale(p unsafe.Pointer) *float32 { return (*float32)(l.trailer(p)) }

func (l *layout) sums(p unsafe.Pointer) *sums { return (*sums)(l.trailer(p)) }
