package hnsw

import (
	"cmp"
	"math"
	"slices"
	"unsafe"

	"vermilion/internal/base/float16"
)

// encode converts an input vector to the stored format: normalized if the metric is angular, rounded to the element
// type, and followed by a trailer with its scale or sums. It reuses buf if buf is large enough. norm is the
// normalization divisor.
func (l *layout) encode(buf, vector []byte) (code []byte, norm float32) {
	code = slices.Grow(buf[:0], int(l.stride))[:l.stride]
	clear(code)
	scale, o := float32(0), &l.options
	switch norm = 1; o.Type {
	case FP32, Q8, BIN:
		norm, scale = encodeFloats(code, asSlice[float32](vector), o)
	case FP16, BF16:
		norm = encodeHalves(asSlice[uint16](code), asSlice[uint16](vector), o)
	case FP64:
		norm = encodeDoubles(asSlice[float64](code), asSlice[float64](vector), o)
	case INT8, UINT8:
		copy(code, vector)
		if o.Type == UINT8 {
			for i := range vector {
				code[i] ^= 128 // store the value minus 128 as an int8
			}
		}
	}
	l.writeTrailer(code, scale)
	return code, norm
}

// writeTrailer writes the trailer of an encoded vector.
func (l *layout) writeTrailer(code []byte, scale float32) {
	p := unsafe.Pointer(unsafe.SliceData(code))
	switch o := &l.options; o.Type {
	case Q8:
		*l.scale(p) = scale
	case INT8, UINT8:
		*l.sums(p) = sumsOf(asSlice[int8](code[:o.Dim]))
	}
}

// shrink is a factor that brings the norm of any finite vector within the range of a float32.
const shrink = 0x1p-32

// encodeFloats encodes a float32 vector as FP32, Q8 or BIN. scale is set only for Q8.
func encodeFloats(dst []byte, v []float32, o *Options) (norm, scale float32) {
	switch norm = 1; o.Metric {
	case Angle:
		norm = l2Norm(v)
	case Cosine:
		if norm = float32(l2Norm64(v)); norm > math.MaxFloat32 { // dividing by infinity would lose the direction
			v = slices.Clone(v)
			for i := range v {
				v[i] *= shrink
			}
			norm = float32(l2Norm64(v))
		}
	}
	switch o.Type {
	case FP32:
		for i, x := range v {
			asSlice[float32](dst)[i] = x / norm
		}
	case Q8:
		for _, x := range v {
			scale = max(scale, x/norm, -x/norm)
		}
		if scale == 0 {
			break
		}
		f := 127 / scale
		for i, x := range v {
			dst[i] = byte(int8(math.Round(float64(x / norm * f))))
		}
	case BIN:
		for i, x := range v {
			if x/norm > 0 {
				dst[i/8] |= 1 << (i % 8)
			}
		}
	}
	return norm, scale
}

// encodeDoubles encodes an FP64 vector.
func encodeDoubles(dst, v []float64, o *Options) (norm float32) {
	if !o.Metric.isAngular() {
		copy(dst, v)
		return 1
	}
	norm64 := l2Norm64(v)
	for i, x := range v {
		dst[i] = x / norm64
	}
	return float32(norm64)
}

// encodeHalves encodes an FP16 or BF16 vector.
func encodeHalves(dst, v []uint16, o *Options) (norm float32) {
	if !o.Metric.isAngular() {
		copy(dst, v)
		return 1
	}
	read, write := float16.Decode, float16.Encode
	if o.Type == BF16 {
		read, write = float16.DecodeBFloat, float16.EncodeBFloat
	}
	sum := 0.0
	for _, x := range v {
		sum += float64(read(x)) * float64(read(x))
	}
	factor := float32(1)
	if sum > math.MaxFloat32*math.MaxFloat32 {
		factor = shrink
	}
	norm = float32(sqrtOrOne(sum) * float64(factor))
	for i, x := range v {
		dst[i] = write(read(x) * factor / norm)
	}
	return norm
}

// l2Norm returns the Euclidean norm of v. For the zero vector it returns 1, because callers divide by the result. It
// sums the squares in the same order as Redis, so that the result is bit-identical. The float32 conversions keep the
// compiler from using fused multiply-add, which would round differently.
func l2Norm(v []float32) float32 {
	var sum float32
	i := 0
	for ; i+4 <= len(v); i += 4 {
		x := v[i : i+4]
		sum += float32(x[0]*x[0]) + float32(x[1]*x[1]) + float32(x[2]*x[2]) + float32(x[3]*x[3])
	}
	for _, x := range v[i:] {
		sum += float32(x * x)
	}
	return float32(sqrtOrOne(float64(sum)))
}

// l2Norm64 is like l2Norm but computes in float64.
func l2Norm64[F float32 | float64](v []F) float64 {
	sum := 0.0
	for _, x := range v {
		sum += float64(x) * float64(x)
	}
	if sum != 0 && !math.IsInf(sum, 0) {
		return math.Sqrt(sum)
	}
	norm := 0.0 // the squares may have left the range of a float64
	for _, x := range v {
		norm = math.Hypot(norm, float64(x))
	}
	return cmp.Or(norm, 1)
}

// sqrtOrOne returns the square root of sum, or 1 if sum is 0.
func sqrtOrOne(sum float64) float64 {
	if sum == 0 {
		return 1
	}
	return math.Sqrt(sum)
}

// decode appends the components of a stored FP32, Q8 or BIN vector to dst.
func decode(dst []float32, raw []byte, scale float32, o Options) []float32 {
	for i := range o.Dim {
		switch o.Type {
		case FP32:
			dst = append(dst, asSlice[float32](raw)[i])
		case Q8:
			dst = append(dst, float32(int8(raw[i]))*scale/127)
		case BIN:
			dst = append(dst, float32(int(raw[i/8]>>(i%8)&1)*2-1))
		}
	}
	return dst
}
