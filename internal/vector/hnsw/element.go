package hnsw

import (
	"slices"
	"unsafe"
)

// ElementType is the format in which a graph stores the components of its vectors.
type ElementType uint8

// The element types. FP32, Q8 and BIN take float32 input vectors. The RDB files of vector sets store the values of
// these three constants, so the values must not change. For the other types, input vectors have the element type
// itself.
const (
	FP32  ElementType = iota // float32
	Q8                       // int8 scalar quantization: 127 represents the vector's largest absolute value
	BIN                      // binary quantization: one bit per dimension, set if the component is positive
	FP16                     // IEEE 754 half precision
	BF16                     // bfloat16: the upper 2 bytes of a float32
	FP64                     // float64
	INT8                     // integers from -128 to 127
	UINT8                    // integers from 0 to 255
)

// Metric is the distance function of a graph.
type Metric uint8

// The metrics. Angle and Cosine differ only in rounding. Q8 and BIN graphs support only Angle.
const (
	Angle  Metric = iota // cosine distance (1 - cosine similarity), rounded as in Redis vector sets
	Cosine               // cosine distance, rounded as in Redis Search
	L2                   // squared Euclidean distance
	IP                   // 1 - inner product; may be negative
)

// isAngular reports whether the metric ignores the lengths of vectors.
func (m Metric) isAngular() bool { return m <= Cosine }

// Float32Bytes returns v as the byte slice that Graph's methods accept. The result aliases v.
func Float32Bytes(v []float32) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(v))), 4*len(v))
}

// asSlice reinterprets b as a slice of T. It copies b if b is not aligned for T.
func asSlice[T any](b []byte) []T {
	p, size := unsafe.Pointer(unsafe.SliceData(b)), unsafe.Sizeof(*new(T))
	if uintptr(p)%size != 0 {
		p = unsafe.Pointer(unsafe.SliceData(slices.Clone(b)))
	}
	return unsafe.Slice((*T)(p), len(b)/int(size))
}

// vectorBytes returns the size of a stored vector, as returned by Raw.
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

// sums is the trailer (the data stored after the components) of an INT8 or UINT8 vector: the sum of its components and
// the sum of their squares. With these sums, the distance under any metric can be computed from the dot product alone.
type sums struct {
	total   int32
	squares uint32
}

func sumsOf(v []int8) (s sums) {
	for _, x := range v {
		s.total += int32(x)
		s.squares += uint32(int32(x) * int32(x))
	}
	return s
}

// trailerBytes returns the size of the data stored after each vector: the scale for Q8, sums for INT8 and UINT8.
func trailerBytes(c ElementType) int {
	switch c {
	case Q8:
		return 4
	case INT8, UINT8:
		return int(unsafe.Sizeof(sums{}))
	}
	return 0
}

// trailer returns the address of the trailer of the vector at p.
func (l *layout) trailer(p unsafe.Pointer) unsafe.Pointer { return unsafe.Add(p, l.body) }

func (l *layout) scale(p unsafe.Pointer) *float32 { return (*float32)(l.trailer(p)) }

func (l *layout) sums(p unsafe.Pointer) *sums { return (*sums)(l.trailer(p)) }
