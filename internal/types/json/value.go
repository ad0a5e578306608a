package json

import (
	"encoding/binary"
	"math"
	"slices"

	"vermilion/internal/base/float16"
	"vermilion/internal/base/offheap"
)

// Value is an encoded JSON value. The slice may extend past the end of the value; Size returns the actual length.
type Value []byte

// Kind is the type of a Value.
type Kind uint8

// Value types. An Integer is a number without a fraction or an exponent that fits in 64 bits.
const (
	Null Kind = iota
	Bool
	Integer
	Number
	String
	Array
	Object
)

// Tags, which are the first byte of each value. A tag of at least tagText embeds the length of a string. A tag from
// tagInteger to tagText-1 embeds a small integer.
const (
	tagNull = iota
	tagFalse
	tagTrue
	tagInt8
	tagInt16
	tagInt32
	tagInt64
	tagUint64 // greater than math.MaxInt64
	tagFloat
	tagLongText
	tagArray8 // 8-bit size
	tagArray16
	tagArray32 // 32-bit size followed by a 32-bit element count
	tagArrayChunked
	tagObject8
	tagObject16
	tagObject32
	tagObjectChunked
	tagFloat16 // this tag and the next two are for reduced-precision numbers; see Precision
	tagBFloat16
	tagFloat32

	tagInteger = 0x40
	tagText    = 0x80

	integerMax = tagText - tagInteger - 1
	textMax    = 0xFF - tagText
)

var kinds = [...]Kind{
	Null, Bool, Bool, Integer, Integer, Integer, Integer, Integer, Number, String, Array, Array, Array, Array,
	Object, Object, Object, Object, Number, Number, Number,
}

// Kind returns the type of v.
func (v Value) Kind() Kind {
	switch t := v[0]; {
	case t >= tagText:
		return String
	case t >= tagInteger:
		return Integer
	default:
		return kinds[t]
	}
}

// Size returns the length of the encoding of v in bytes.
func (v Value) Size() int {
	switch t := v[0]; {
	case t >= tagText:
		return 1 + int(t-tagText)
	case t >= tagInteger || t <= tagTrue:
		return 1
	case t == tagInt8:
		return 2
	case t == tagInt16:
		return 3
	case t == tagInt32:
		return 5
	case t <= tagFloat:
		return 9
	case t == tagFloat16 || t == tagBFloat16:
		return 3
	case t == tagFloat32:
		return 5
	case t == tagLongText:
		return 5 + int(binary.LittleEndian.Uint32(v[1:]))
	}
	at, size := v.content()
	return at + size
}

// Bool returns the value of a Bool.
func (v Value) Bool() bool { return v[0] == tagTrue }

// Int returns the value of an Integer. ok is false if the value does not fit in an int64.
func (v Value) Int() (n int64, ok bool) {
	switch t := v[0]; t {
	case tagInt8:
		return int64(int8(v[1])), true
	case tagInt16:
		return int64(int16(binary.LittleEndian.Uint16(v[1:]))), true
	case tagInt32:
		return int64(int32(binary.LittleEndian.Uint32(v[1:]))), true
	case tagInt64:
		return int64(binary.LittleEndian.Uint64(v[1:])), true
	case tagUint64:
		return 0, false
	default:
		return int64(t - tagInteger), true
	}
}

// Float returns the value of an Integer or a Number.
func (v Value) Float() float64 {
	switch v[0] {
	case tagFloat:
		return math.Float64frombits(binary.LittleEndian.Uint64(v[1:]))
	case tagUint64:
		return float64(v.uint())
	case tagFloat16:
		return fp16.shortest(float64(float16.Decode(binary.LittleEndian.Uint16(v[1:]))))
	case tagBFloat16:
		return bf16.shortest(float64(float16.DecodeBFloat(binary.LittleEndian.Uint16(v[1:]))))
	case tagFloat32:
		return fp32.shortest(float64(math.Float32frombits(binary.LittleEndian.Uint32(v[1:]))))
	}
	n, _ := v.Int()
	return float64(n)
}

func (v Value) uint() uint64 { return binary.LittleEndian.Uint64(v[1:]) }

// Text returns the UTF-8 bytes of a String. The result aliases v.
func (v Value) Text() []byte {
	if v[0] == tagLongText {
		return v[5 : 5+binary.LittleEndian.Uint32(v[1:])]
	}
	return v[1 : 1+int(v[0]-tagText)]
}

// Equal reports whether two values are deeply equal. The order of object members is ignored, and 1 differs from 1.0.
func (v Value) Equal(other Value) bool {
	k := v.Kind()
	if k != other.Kind() {
		return false
	}
	switch k {
	case Null:
		return true
	case Bool:
		return v[0] == other[0]
	case Integer:
		a, aOK := v.Int()
		b, bOK := other.Int()
		return a == b && aOK == bOK && (aOK || v.uint() == other.uint())
	case Number:
		return v.Float() == other.Float()
	case String:
		return string(v.Text()) == string(other.Text())
	case Array:
		a, b := v.Elements(), other.Elements()
		for a.Next() {
			if !b.Next() || !a.Value.Equal(b.Value) {
				return false
			}
		}
		return !b.Next()
	}
	n, member := 0, other.members()
	it := v.Elements()
	for ; it.Next(); n++ {
		if otherMember, ok := member(it.Key); !ok || !it.Value.Equal(otherMember) {
			return false
		}
	}
	return n == other.Len()
}

func appendInt(b []byte, n int64) []byte {
	switch {
	case n >= 0 && n <= integerMax:
		return append(b, tagInteger+byte(n))
	case n == int64(int8(n)):
		return append(b, tagInt8, byte(n))
	case n == int64(int16(n)):
		return binary.LittleEndian.AppendUint16(append(b, tagInt16), uint16(n))
	case n == int64(int32(n)):
		return binary.LittleEndian.AppendUint32(append(b, tagInt32), uint32(n))
	}
	return binary.LittleEndian.AppendUint64(append(b, tagInt64), uint64(n))
}

func appendFloat(b []byte, f float64) []byte {
	return binary.LittleEndian.AppendUint64(append(b, tagFloat), math.Float64bits(f))
}

// appendText appends the encoding of a string.
func appendText(b, text []byte) []byte {
	if len(text) <= textMax {
		return append(append(b, tagText+byte(len(text))), text...)
	}
	b = binary.LittleEndian.AppendUint32(append(b, tagLongText), uint32(len(text)))
	b = slices.Grow(b, len(text))
	return b[:len(b)+offheap.Move(b[len(b):cap(b)], text)]
}

// NullValue returns the JSON value null.
func NullValue() Value { return Value{tagNull} }

// BoolValue returns b as a Value.
func BoolValue(b bool) Value {
	if b {
		return Value{tagTrue}
	}
	return Value{tagFalse}
}

// StringValue returns text as a Value of kind String.
func StringValue(text []byte) Value { return appendText(nil, text) }

// Cleared returns the result of JSON.CLEAR for v: an empty container or 0. It returns nil if v would not change.
func (v Value) Cleared() Value {
	switch v.Kind() {
	case Array:
		if !v.IsEmpty() {
			return Value{tagArray8, 0}
		}
	case Object:
		if !v.IsEmpty() {
			return Value{tagObject8, 0}
		}
	case Integer, Number:
		if v.Float() != 0 {
			return Value{tagInteger}
		}
	}
	return nil
}
