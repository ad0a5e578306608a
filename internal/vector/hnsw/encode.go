package hnsw

import (
	"math"
	"slices"
	"unsafe"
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
	read, write := fromFP16, toFP16
	if o.Type == BF16 {
		read, write = fromBF16, toBF16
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

func fromBF16(x uint16) float32 { return math.Float32frombits(uint32(x) << 16) }

// toBF16 rounds to the nearest, halves to the even one.
func toBF16(x float32) uint16 {
	b := math.Float32bits(x)
	if x != x {
		return uint16(b>>16) | 1<<6 // rounded, it could become infinite
	}
	return uint16((b + 0x7FFF + b>>16&1) >> 16)
}

const smallestFP16 = 1.0 / (1 << 24) // above 0

func fromFP16(x uint16) float32 {
	sign, rest := uint32(x>>15)<<31, uint32(x&0x7FFF)
	switch {
	case rest < 1<<10:
		return math.Float32frombits(math.Float32bits(float32(rest)*smallestFP16) | sign)
	case rest >= 31<<10: // infinite, or no number
		rest += (255 - 31 - 112) << 10
	}
	return math.Float32frombits((rest+112<<10)<<13 | sign)
}

// toFP16 rounds to the nearest, halves to the even one.
func toFP16(x float32) uint16 {
	sign, b := uint16(math.Float32bits(x)>>16&0x8000), math.Float32bits(x)&^(1<<31)
	switch {
	case b > 0x7F800000:
		return sign | 0x7E00
	case b < 113<<23: // 2^-14: from here on down the steps are equal
		return sign | uint16(math.RoundToEven(float64(math.Float32frombits(b))/smallestFP16))
	}
	return sign | uint16(min((b+0xFFF+b>>13&1)>>13-112<<10, 31<<10))
}
