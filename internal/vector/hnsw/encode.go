package hnsw

import (
	"math"
	"slices"
	"unsafe"

	"vermilion/internal/base/float16"
)

// encode makes of a vector from outside what a graph keeps: brought to length 1 if the metric is an angle, rounded, and
// with its trailer. room is where it is put if that is large enough. norm is the number by which it was divided.
func (l *layout) encode(room, vector []byte) (code []byte, norm float32) {
	code = slices.Grow(room[:0], int(l.stride))[:l.stride]
	clear(code)
	scale, o := float32(0), &l.options
	switch norm = 1; o.Type {
	case FP32, Q8, BIN:
		norm, scale = encodeFloats(code, numbers[float32](vector), o)
	case FP16, BF16:
		norm = encodeHalves(numbers[uint16](code), numbers[uint16](vector), o)
	case FP64:
		norm = encodeDoubles(numbers[float64](code), numbers[float64](vector), o)
	case INT8, UINT8:
		copy(code, vector)
		if o.Type == UINT8 {
			for i := range vector {
				code[i] ^= 128 // 128 less, as a signed number
			}
		}
	}
	l.finish(code, scale)
	return code, norm
}

// finish writes what follows a vector.
func (l *layout) finish(code []byte, scale float32) {
	p := unsafe.Pointer(unsafe.SliceData(code))
	switch o := &l.options; o.Type {
	case Q8:
		*l.scale(p) = scale
	case INT8, UINT8:
		*l.sums(p) = sumsOf(numbers[int8](code[:o.Dim]))
	}
}

func encodeFloats(to []byte, v []float32, o *Options) (norm, scale float32) {
	switch norm = 1; o.Metric {
	case Angle:
		norm = length(v)
	case Cosine:
		norm = float32(exactLength(v))
	}
	switch o.Type {
	case FP32:
		for i, x := range v {
			numbers[float32](to)[i] = x / norm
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
			to[i] = byte(int8(math.Round(float64(x / norm * f))))
		}
	case BIN:
		for i, x := range v {
			if x/norm > 0 {
				to[i/8] |= 1 << (i % 8)
			}
		}
	}
	return norm, scale
}

func encodeDoubles(to, v []float64, o *Options) (norm float32) {
	if !o.Metric.isAngle() {
		copy(to, v)
		return 1
	}
	all := exactLength(v)
	for i, x := range v {
		to[i] = x / all
	}
	return float32(all)
}

func encodeHalves(to, v []uint16, o *Options) (norm float32) {
	if !o.Metric.isAngle() {
		copy(to, v)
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
	norm = float32(rootOf(sum))
	for i, x := range v {
		to[i] = write(read(x) / norm)
	}
	return norm
}

// length is that of a vector; 1 if it is all zero, because others are divided by it. The squares are summed in Redis's
// order, so that the last digit is the same, too. The conversions keep processors from rounding once instead of twice.
func length(v []float32) float32 {
	var sum float32
	i := 0
	for ; i+4 <= len(v); i += 4 {
		x := v[i : i+4]
		sum += float32(x[0]*x[0]) + float32(x[1]*x[1]) + float32(x[2]*x[2]) + float32(x[3]*x[3])
	}
	for _, x := range v[i:] {
		sum += float32(x * x)
	}
	return float32(rootOf(float64(sum)))
}

// exactLength is length with more digits.
func exactLength[F float32 | float64](v []F) float64 {
	sum := 0.0
	for _, x := range v {
		sum += float64(x) * float64(x)
	}
	return rootOf(sum)
}

func rootOf(sum float64) float64 {
	if sum == 0 {
		return 1
	}
	return math.Sqrt(sum)
}

// decode appends the vector for which raw and scale stand, in one of the codes that take 32-bit floats.
func decode(dst []float32, raw []byte, scale float32, o Options) []float32 {
	for i := range o.Dim {
		switch o.Type {
		case FP32:
			dst = append(dst, numbers[float32](raw)[i])
		case Q8:
			dst = append(dst, float32(int8(raw[i]))*scale/127)
		case BIN:
			dst = append(dst, float32(int(raw[i/8]>>(i%8)&1)*2-1))
		}
	}
	return dst
}
