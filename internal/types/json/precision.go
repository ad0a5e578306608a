package json

import (
	"encoding/binary"
	"math"
	"strconv"
	"strings"

	"vermilion/internal/base/float16"
)

// Precision is in how many bits the numbers of an array are kept. Embeddings need few.
type Precision struct {
	tag      byte
	mantissa int     // bits behind the first one
	least    int     // exponent of the smallest number that has them all
	max      float64 // largest number
}

// The precisions that there are.
var (
	half   = &Precision{tagHalf, 10, -14, 65504}
	brain  = &Precision{tagBrain, 7, -126, 0x1.FEp127}
	single = &Precision{tagSingle, 23, -126, math.MaxFloat32}
	double = &Precision{tagFloat, 52, -1022, math.MaxFloat64}
)

// PrecisionOf is the precision that a word names, in any case. nil: it names none.
func PrecisionOf(word []byte) *Precision {
	named := map[string]*Precision{"FP16": half, "BF16": brain, "FP32": single, "FP64": double}
	return named[strings.ToUpper(string(word))]
}

// InPrecision appends v to b, with a precision for the numbers of all arrays that have nothing else. ok is false if one
// is too large for that.
func (v Value) InPrecision(b []byte, p *Precision) (result Value, ok bool) {
	if !v.isContainer() {
		return append(b, v[:v.Size()]...), true
	}
	from, n, numbers, first := len(b), 0, true, byte(tagArray8)
	if v[0] >= tagObject8 {
		numbers, first = false, tagObject8
	}
	for it := v.Elements(); it.Next(); n++ {
		k := it.Value.Kind()
		numbers = numbers && (k == Integer || k == Number)
	}
	b = append(b, 0, 0)
	for it := v.Elements(); it.Next(); {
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
	return closeContainer(b, from, first, n), true
}

// append appends a number as a value.
func (p *Precision) append(b []byte, f float64) (_ []byte, ok bool) {
	return p.AppendBits(append(b, p.tag), f)
}

// AppendBits appends the bits that f has in this precision, the lowest byte first. ok is false if it is too large.
func (p *Precision) AppendBits(b []byte, f float64) (_ []byte, ok bool) {
	f = p.round(f)
	if math.Abs(f) > p.max {
		return nil, false
	}
	switch p.tag {
	case tagHalf:
		return binary.LittleEndian.AppendUint16(b, float16.Encode(float32(f))), true
	case tagBrain:
		return binary.LittleEndian.AppendUint16(b, float16.EncodeBFloat(float32(f))), true
	case tagSingle:
		return binary.LittleEndian.AppendUint32(b, math.Float32bits(float32(f))), true
	}
	return binary.LittleEndian.AppendUint64(b, math.Float64bits(f)), true
}

// round is the nearest number that p has.
func (p *Precision) round(f float64) float64 {
	if f == 0 || p.tag == tagFloat {
		return f
	}
	_, exp := math.Frexp(f) // f is a half to one times 2 to the power of exp
	unit := math.Ldexp(1, max(exp-1, p.least)-p.mantissa)
	return math.RoundToEven(f/unit) * unit
}

// short is the number with the fewest digits that p keeps as f: what was written as 0.1 is read as 0.1.
func (p *Precision) short(f float64) float64 {
	for digits := range 9 {
		text := strconv.FormatFloat(f, 'e', digits, 64)
		if g, err := strconv.ParseFloat(text, 64); err == nil && p.round(g) == f {
			return g
		}
	}
	return f
}
