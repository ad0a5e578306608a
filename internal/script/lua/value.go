package lua

import (
	"fmt"
	"math"
	"unsafe"
)

// A Value is a Lua value. It is 16 bytes, and creating one from a number, a boolean or an existing string does not
// allocate. The zero Value is nil.
//
//	nil        p: nil             n: 0
//	boolean    p: a sentinel      n: tag, plus 1 for true
//	number     p: a sentinel      n: the bits of a float64
//	string     p: the first byte  n: tag, plus the length in bytes
//	others     p: the object      n: tag
//
// The tag is in the top 16 bits of n. As in NaN boxing, every tag is a NaN bit pattern that arithmetic never produces,
// so n alone distinguishes a table from a number.
type Value struct {
	p unsafe.Pointer
	n uint64
}

// sentinels provides unique addresses for values that have no object. The functions below compute the addresses inline,
// which is cheaper than loading them from variables.
var sentinels [5]uint64

func falseSentinel() unsafe.Pointer  { return unsafe.Pointer(&sentinels[0]) }
func trueSentinel() unsafe.Pointer   { return unsafe.Pointer(&sentinels[1]) }
func numberSentinel() unsafe.Pointer { return unsafe.Pointer(&sentinels[2]) }
func emptySentinel() unsafe.Pointer  { return unsafe.Pointer(&sentinels[3]) } // the empty string
func nullSentinel() unsafe.Pointer   { return unsafe.Pointer(&sentinels[4]) } // the NULL light userdata

// Layout of Value.n.
const (
	tagShift   = 48
	lengthMask = 1<<tagShift - 1

	tagBoolean  = 0xfff9 << tagShift
	tagString   = 0xfffa << tagShift
	tagTable    = 0xfffb << tagShift
	tagFunction = 0xfffc << tagShift
	tagUserdata = 0xfffd << tagShift
	tagThread   = 0xfffe << tagShift
)

// Type is the type of a value, as reported by Lua's type function.
type Type uint8

// Lua's types.
const (
	TypeNil Type = iota
	TypeBoolean
	TypeNumber
	TypeString
	TypeTable
	TypeFunction
	TypeUserdata
	TypeThread
)

var typeNames = [...]string{"nil", "boolean", "number", "string", "table", "function", "userdata", "thread"}

func (t Type) String() string { return typeNames[t] }

// True and False are the booleans.
var (
	True  = Value{trueSentinel(), tagBoolean | 1}
	False = Value{falseSentinel(), tagBoolean}
)

// Number returns f as a value.
func Number(f float64) Value {
	n := math.Float64bits(f)
	if n >= tagBoolean { // the bits of this NaN would look like a tag, so use the canonical NaN
		n = 0xfff8 << tagShift
	}
	return Value{numberSentinel(), n}
}

// Bool returns b as a value.
func Bool(b bool) Value {
	if b {
		return True
	}
	return False
}

// String returns a string value that shares the bytes of s.
func String(s string) Value {
	if s == "" {
		return Value{emptySentinel(), tagString}
	}
	return Value{unsafe.Pointer(unsafe.StringData(s)), tagString | uint64(len(s))}
}

// Bytes returns a string value that shares the bytes of b. The bytes must not change while the value is in use.
func Bytes(b []byte) Value {
	if len(b) == 0 {
		return Value{emptySentinel(), tagString}
	}
	return Value{unsafe.Pointer(unsafe.SliceData(b)), tagString | uint64(len(b))}
}

// Null is the light userdata NULL. Unlike nil, it can be stored in a table.
var Null = Value{nullSentinel(), tagUserdata}

// IsNil reports whether v is nil.
func (v Value) IsNil() bool { return v.p == nil }

// Truth reports whether v is true as a condition, that is, neither nil nor false.
func (v Value) Truth() bool { return v.p != nil && v.p != falseSentinel() }

// Type returns the type of v.
func (v Value) Type() Type {
	if v.isNumber() {
		return TypeNumber
	}
	switch v.n &^ lengthMask {
	case tagBoolean:
		return TypeBoolean
	case tagString:
		return TypeString
	case tagTable:
		return TypeTable
	case tagFunction:
		return TypeFunction
	case tagUserdata:
		return TypeUserdata
	case tagThread:
		return TypeThread
	}
	return TypeNil
}

func (v Value) float() float64 { return math.Float64frombits(v.n) }

func (v Value) isNumber() bool { return v.p == numberSentinel() }

func (v Value) isString() bool { return v.n&^lengthMask == tagString }

// text returns the content of v, which must be a string.
func (v Value) text() string { return unsafe.String((*byte)(v.p), v.n&lengthMask) }

// AsNumber returns v if it is a number. It does not convert numeric strings.
func (v Value) AsNumber() (f float64, ok bool) { return v.float(), v.isNumber() }

// AsString returns v if it is a string. It does not convert numbers. The result shares the value's memory and must be
// copied with strings.Clone to outlive the current call into Lua.
func (v Value) AsString() (s string, ok bool) {
	if !v.isString() {
		return "", false
	}
	return v.text(), true
}

// AsBytes is like AsString. The caller must not modify the result.
func (v Value) AsBytes() (b []byte, ok bool) {
	if !v.isString() {
		return nil, false
	}
	return unsafe.Slice((*byte)(v.p), v.n&lengthMask), true
}

// AsTable returns v if it is a table, and nil otherwise.
func (v Value) AsTable() *Table {
	if v.n != tagTable {
		return nil
	}
	return (*Table)(v.p)
}

// AsFunction returns v if it is a function, and nil otherwise.
func (v Value) AsFunction() *Function {
	if v.n != tagFunction {
		return nil
	}
	return (*Function)(v.p)
}

func (v Value) asThread() *Thread {
	if v.n != tagThread {
		return nil
	}
	return (*Thread)(v.p)
}

// asProxy returns v if it is a userdata created by Lua's newproxy, and nil otherwise.
func (v Value) asProxy() *proxy {
	if v.n != tagUserdata || v.p == nullSentinel() {
		return nil
	}
	return (*proxy)(v.p)
}

// Value returns t as a value.
func (t *Table) Value() Value { return Value{unsafe.Pointer(t), tagTable} }

// Value returns f as a value.
func (f *Function) Value() Value { return Value{unsafe.Pointer(f), tagFunction} }

// Value returns t as a value.
func (t *Thread) Value() Value { return Value{unsafe.Pointer(t), tagThread} }

func (p *proxy) value() Value { return Value{unsafe.Pointer(p), tagUserdata} }

// ToNumber converts a number or a numeric string to a float64.
func (v Value) ToNumber() (f float64, ok bool) {
	if v.isNumber() {
		return v.float(), true
	}
	if v.isString() {
		return ParseNumber(v.text())
	}
	return 0, false
}

// ToString converts a string or a number to a string. See [Value.AsString] for the lifetime of the result.
func (v Value) ToString() (s string, ok bool) {
	if v.isString() {
		return v.text(), true
	}
	if v.isNumber() {
		var digits [32]byte
		return string(appendNumber(digits[:0], v.float())), true
	}
	return "", false
}

// String formats v like tostring, ignoring metatables.
func (v Value) String() string {
	if s, ok := v.ToString(); ok {
		return s
	}
	switch v.Type() {
	case TypeNil:
		return "nil"
	case TypeBoolean:
		if v == True {
			return "true"
		}
		return "false"
	}
	if v == Null {
		return "userdata: (nil)"
	}
	return fmt.Sprintf("%s: %p", v.Type(), v.p)
}

// Equal reports whether a and b are equal without invoking metamethods, like rawequal.
func Equal(a, b Value) bool {
	if a.isNumber() {
		return b.isNumber() && a.float() == b.float()
	}
	return a.n == b.n && (a.p == b.p || (a.isString() && !b.isNumber() && a.text() == b.text()))
}
