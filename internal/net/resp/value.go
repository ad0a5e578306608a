package resp

import "strconv"

// Type is the type of a reply, which is its first byte on the wire.
type Type byte

// The reply types. TypeNull exists only in RESP3; the RESP2 nulls are a TypeBulk or TypeArray with Value.Null set.
const (
	TypeStatus    Type = '+'
	TypeError     Type = '-'
	TypeInt       Type = ':'
	TypeBulk      Type = '$'
	TypeArray     Type = '*'
	TypeNull      Type = '_'
	TypeDouble    Type = ','
	TypeBool      Type = '#'
	TypeBulkError Type = '!'
	TypeVerbatim  Type = '='
	TypeBigNumber Type = '('
	TypeMap       Type = '%'
	TypeSet       Type = '~'
	TypePush      Type = '>'

	typeAttribute Type = '|' // marks RESP3 attributes, which the Reader stores in the Attrs of the next value
)

// Value is a parsed reply, including any nested values.
type Value struct {
	Type Type
	Null bool // the reply is "_", "$-1" or "*-1"

	// Str is the text of a status, error, bulk string, verbatim string or big number, or the original text of a double.
	Str    string
	Format string // format of a verbatim string, such as "txt" or "mkd"

	// Int is the value of an integer, or 1 or 0 for a bool. For a bulk string that was truncated because of
	// ReadLimits.KeepBulk, it is the original length.
	Int   int64
	Float float64 // a double

	// Elems holds the elements of an array, set or push, or the alternating keys and values of a map.
	Elems []Value

	// Attrs holds the value's attributes, as alternating keys and values.
	Attrs []Value
}

// IsError reports whether the value is an error reply.
func (v Value) IsError() bool { return v.Type == TypeError || v.Type == TypeBulkError }

// String formats the value on one line. Two values have the same text only if all their types and contents are equal.
//
//	+OK  -"ERR syntax error"  :5  "bulk"  =txt:"text"  !"ERR text"  ,1.5  #t  (123
//	_  $nil  *nil                                nulls of RESP3 and RESP2
//	["a" :1]  %["key" => :1]  ~["a"]  >["a"]     array, map, set, push
//	|["key" => :1] "a"                           a value with attributes
func (v Value) String() string { return string(v.appendText(nil)) }

func (v Value) appendText(dst []byte) []byte {
	if len(v.Attrs) > 0 {
		dst = append(appendPairs(append(dst, byte(typeAttribute)), v.Attrs), ' ')
	}
	if (v.Type != TypeBulk && v.Type != TypeArray) || v.Null {
		dst = append(dst, byte(v.Type))
	}
	switch {
	case v.Type == TypeNull:
		return dst
	case v.Null:
		return append(dst, "nil"...)
	}
	switch v.Type {
	case TypeStatus, TypeError, TypeDouble, TypeBigNumber:
		return appendWord(dst, v.Str)
	case TypeInt:
		return strconv.AppendInt(dst, v.Int, 10)
	case TypeBool:
		return append(dst, "ft"[v.Int])
	case TypeArray, TypeSet, TypePush:
		return appendElems(dst, v.Elems)
	case TypeMap:
		return appendPairs(dst, v.Elems)
	case TypeVerbatim:
		dst = append(appendWord(dst, v.Format), ':')
	}
	return strconv.AppendQuoteToASCII(dst, v.Str)
}

func appendElems(dst []byte, elems []Value) []byte {
	dst = append(dst, '[')
	for i, e := range elems {
		if i > 0 {
			dst = append(dst, ' ')
		}
		dst = e.appendText(dst)
	}
	return append(dst, ']')
}

func appendPairs(dst []byte, pairs []Value) []byte {
	dst = append(dst, '[')
	for i, e := range pairs {
		switch {
		case i%2 == 1:
			dst = append(dst, " => "...)
		case i > 0:
			dst = append(dst, ' ')
		}
		dst = e.appendText(dst)
	}
	return append(dst, ']')
}

// appendWord appends s, quoted unless it is a simple word or number.
func appendWord(dst []byte, s string) []byte {
	for i := range len(s) {
		c := s[i]
		letter := c|0x20 >= 'a' && c|0x20 <= 'z'
		digit := c >= '0' && c <= '9'
		if !letter && !digit && c != '.' && c != '-' && c != '+' {
			return strconv.AppendQuoteToASCII(dst, s)
		}
	}
	if s == "" {
		return append(dst, `""`...)
	}
	return append(dst, s...)
}
