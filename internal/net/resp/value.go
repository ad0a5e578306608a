package resp

import "strconv"

// Type is the type of a reply: the byte that starts it on the wire.
type Type byte

// The types of replies. TypeNull is RESP3's; RESP2's two nulls are a bulk and an array with Value.Null set.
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

	typeAttribute Type = '|' // comes before a reply and ends up in its Attrs
)

// Value is one reply with everything in it.
type Value struct {
	Type Type
	Null bool // the reply is "_", "$-1" or "*-1"

	// Str is the text of a status, an error, any kind of bulk, a big number, and of a double as it was sent.
	Str    string
	Format string // of a verbatim text: "txt", "mkd"

	Int   int64   // an integer; 1 or 0 for a bool; the length of a bulk string of which Str is only the beginning
	Float float64 // a double

	// Elems are the elements of an array, set or push; of a map its keys and values in turn.
	Elems []Value

	// Attrs are the attributes sent with the value: keys and values in turn.
	Attrs []Value
}

// IsError reports whether the value is an error reply.
func (v Value) IsError() bool { return v.Type == TypeError || v.Type == TypeBulkError }

// String returns the value on one line. Two values have the same text only if they agree in type and content
// everywhere.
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
	if v.Type != TypeBulk && v.Type != TypeArray || v.Null {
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

// appendWord appends s as it is when it is a plain word or number, else quoted.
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
