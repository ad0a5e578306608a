package json

import (
	"encoding/binary"
	"math"
	"strconv"
	"strings"

	"vermilion/internal/base/float16"
)

// Precision is a floating-point format for storing arrays of numbers. Narrow formats save memory for embeddings.
type Precision struct {
	tag      byte
	mantissa int     // fraction bits, excluding the implicit leading bit
	minExp   int     // exponent of the smallest normal number
	max      float64 // largest finite number
}

// The supported formats.
var (
	fp16 = &Precision{tagFloat16, 10, -14, 65504}
	bf16 = &Precision{tagBFloat16, 7, -126, 0x1.FEp127}
	fp32 = &Precision{tagFloat32, 23, -126, math.MaxFloat32}
	fp64 = &Precision{tagFloat, 52, -1022, math.MaxFloat64}
)

// ParsePrecision returns the format named FP16, BF16, FP32 or FP64, ignoring case. It returns nil for other names.
func ParsePrecision(word []byte) *Precision {
	named := map[string]*Precision{"FP16": fp16, "BF16": bf16, "FP32": fp32, "FP64": fp64}
	return named[strings.ToUpper(string(word))]
}

// InPrecision appends a copy of v to b in which every all-numeric array uses the format p. ok is false if a number is
// out of range for p.
func (v Value) InPrecision(b []byte, p *Precision) (result Value, ok bool) {
	if !v.isContainer() {
		return append(b, v[:v.Size()]...), true
	}
	from := len(b)
	n := 0
	numbers := true
	baseTag := byte(tagArray8)
	if v[0] >= tagObject8 {
		numbers, baseTag = false, tagObject8
	}
	it := v.Elements()
	for ; it.Next(); n++ {
		k := it.Value.Kind()
		numbers = numbers && (k == Integer || k == Number)
	}
	b = append(b, 0, 0)
	it = v.Elements()
	for it.Next() {
		if it.object {
			b = appendText(b, it.Key)
		}
		if !numbers {
			b, ok = it.Value.InPrecision(b, p)
		} else {
			b, ok = p.append(b, it.Value.Float())
		}
		if !ok {
			return nil, false
		}
	}
	return closeContainer(b, from, baseTag, n), true
}

// append appends f as a tagged value in the format p.
func (p *Precision) append(b []byte, f float64) (_ []byte, ok bool) {
	return p.AppendBits(append(b, p.tag), f)
}

// AppendBits appends the little-endian representation of f in the format p. ok is false if f is out of range.
func (p *Precision) AppendBits(b []byte, f float64) (_ []byte, ok bool) {
	f = p.round(f)
	if math.Abs(f) > p.max {
		return nil, false
	}
	switch p.tag {
	case tagFloat16:
		return binary.LittleEndian.AppendUint16(b, float16.Encode(float32(f))), true
	case tagBFloat16:
		return binary.LittleEndian.AppendUint16(b, float16.EncodeBFloat(float32(f))), true
	case tagFloat32:
		return binary.LittleEndian.AppendUint32(b, math.Float32bits(float32(f))), true
	}
	return binary.LittleEndian.AppendUint64(b, math.Float64bits(f)), true
}

// round rounds f to the nearest number representable in p, with ties to even.
func (p *Precision) round(f float64) float64 {
	if f == 0 || p.tag == tagFloat {
		return f
	}
	_, exp := math.Frexp(f) // f = fraction * 2^exp, with 0.5 <= |fraction| < 1
	unit := math.Ldexp(1, max(exp-1, p.minExp)-p.mantissa)
	return math.RoundToEven(f/unit) * unit
}

// shortest returns the number with the fewest decimal digits that rounds to f in the format p, so that 0.1 is read back
// as 0.1.
func (p *Precision) shortest(f float64) float64 {
	for digits := range 9 {
		text := strconv.FormatFloat(f, 'e', digits, 64)
		if g, err := strconv.ParseFloat(text, 64); err == nil && p.round(g) == f {
			return g
		}
	}
	return f
}
