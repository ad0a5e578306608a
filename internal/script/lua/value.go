package lua

import (
	"fmt"
	"math"
	"unsafe"
)

// A Value is any value of Lua, in 16 bytes. Numbers, booleans and texts that exist already need no memory beside it.
// The zero Value is nil.
//
//	nil        p: nil             n: 0
//	boolean    p: one of marks    n: tag, and 1 for true
//	number     p: one of marks    n: the bits of a float64
//	string     p: the first byte  n: tag, and the length in bytes
//	others     p: the object      n: tag
//
// A tag is in the highest 16 bits. As bits of a float64 it would be a NaN that no calculation gives, so n alone tells a
// table from a number.
type Value struct {
	p unsafe.Pointer
	n uint64
}

// marks have addresses that stand for types without an object. They are taken where they are needed, as that costs less
// than to read a variable.
var marks [5]uint64

func falseMark() unsafe.Pointer  { return unsafe.Pointer(&marks[0]) }
func trueMark() unsafe.Pointer   { return unsafe.Pointer(&marks[1]) }
func numberMark() unsafe.Pointer { return unsafe.Pointer(&marks[2]) }
func emptyMark() unsafe.Pointer  { return unsafe.Pointer(&marks[3]) } // the text without a byte
func nullMark() unsafe.Pointer   { return unsafe.Pointer(&marks[4]) } // userdata that is C's NULL

// Tags of Value.n.
const (
	tagShift = 48
	lengths  = 1<<tagShift - 1

	tagBoolean  = 0xfff9 << tagShift
	tagString   = 0xfffa << tagShift
	tagTable    = 0xfffb << tagShift
	tagFunction = 0xfffc << tagShift
	tagUserdata = 0xfffd << tagShift
	tagThread   = 0xfffe << tagShift
)

// Type is the type of a value, as function type names it.
type Type uint8

// The types.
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
	True  = Value{trueMark(), tagBoolean | 1}
	False = Value{falseMark(), tagBoolean}
)

// Number returns a number.
func Number(f float64) Value {
	n := math.Float64bits(f)
	if n >= tagBoolean { // a NaN with unusual bits, which would look like another type
		n = 0xfff8 << tagShift
	}
	return Value{numberMark(), n}
}

// Bool returns a boolean.
func Bool(b bool) Value {
	if b {
		return True
	}
	return False
}

// String returns a text. It shares the bytes of s.
func String(s string) Value {
	if s == "" {
		return Value{emptyMark(), tagString}
	}
	return Value{unsafe.Pointer(unsafe.StringData(s)), tagString | uint64(len(s))}
}

// Bytes returns a text. It shares the bytes of b, which must not change as long as the value is in use.
func Bytes(b []byte) Value {
	if len(b) == 0 {
		return Value{emptyMark(), tagString}
	}
	return Value{unsafe.Pointer(unsafe.SliceData(b)), tagString | uint64(len(b))}
}

// Null is a userdata that stands for nothing and is no nil: tables can hold it.
var Null = Value{nullMark(), tagUserdata}

// IsNil says whether v is nil.
func (v Value) IsNil() bool { return v.p == nil }

// Truth is v as a condition: all but nil and false is true.
func (v Value) Truth() bool { return v.p != nil && v.p != falseMark() }

// Type returns the type of v.
func (v Value) Type() Type {
	if v.isNumber() {
		return TypeNumber
	}
	switch v.n &^ lengths {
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

func (v Value) isNumber() bool { return v.p == numberMark() }

func (v Value) isString() bool { return v.n&^lengths == tagString }

// text is the text of a string.
func (v Value) text() string { return unsafe.String((*byte)(v.p), v.n&lengths) }

// AsNumber is the number that v is; ok is false if it is none, strings of digits included.
func (v Value) AsNumber() (f float64, ok bool) { return v.float(), v.isNumber() }

// AsString is the text that v is; ok is false if it is none, numbers included. The text shares the value's memory: it
// must be copied (strings.Clone) to outlive the run of the code.
func (v Value) AsString() (s string, ok bool) {
	if !v.isString() {
		return "", false
	}
	return v.text(), true
}

// AsTable is the table that v is, or nil.
func (v Value) AsTable() *Table {
	if v.n != tagTable {
		return nil
	}
	return (*Table)(v.p)
}

// AsFunction is the function that v is, or nil.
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

// asProxy is the proxy that v is, or nil.
func (v Value) asProxy() *proxy {
	if v.n != tagUserdata || v.p == nullMark() {
		return nil
	}
	return (*proxy)(v.p)
}

// Value is t as a value.
func (t *Table) Value() Value { return Value{unsafe.Pointer(t), tagTable} }

// Value is f as a value.
func (f *Function) Value() Value { return Value{unsafe.Pointer(f), tagFunction} }

// Value is t as a value.
func (t *Thread) Value() Value { return Value{unsafe.Pointer(t), tagThread} }

func (p *proxy) value() Value { return Value{unsafe.Pointer(p), tagUserdata} }

// ToNumber is v as a number; a string may be one, too.
func (v Value) ToNumber() (f float64, ok bool) {
	if v.isNumber() {
		return v.float(), true
	}
	if v.isString() {
		return ParseNumber(v.text())
	}
	return 0, false
}

// ToString is the text of a string or number. See [Value.AsString] for how long it lasts.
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

// String shows v as tostring does without metatables.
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

// Equal says whether a and b are equal without asking their metatables.
func Equal(a, b Value) bool {
	if a.isNumber() {
		return b.isNumber() && a.float() == b.float()
	}
	return a.n == b.n && (a.p == b.p || a.isString() && !b.isNumber() && a.text() == b.text())
}
