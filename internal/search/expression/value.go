package expression

import (
	"math"
	"strconv"
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/net/resp"
)

// Value is what a property has, or what an expression makes of it. The zero Value is Missing.
type Value struct {
	Kind   Kind
	Number float64
	Text   string
	List   []Value
	// Source is the list of which the value is the first one, as replies show it; "": it is from no list.
	Source string
}

// Kind is what a value is.
type Kind uint8

// The kinds of values.
const (
	Missing Kind = iota // the property has none
	Null
	Number
	Text
	List
	Map // List holds names and values in turn
)

// NumberValue returns a number as a value.
func NumberValue(f float64) Value { return Value{Kind: Number, Number: f} }

// TextValue returns a text as a value.
func TextValue(s string) Value { return Value{Kind: Text, Text: s} }

func ofBool(b bool) Value {
	if b {
		return NumberValue(1)
	}
	return NumberValue(0)
}

// null is what functions return whose arguments are of no use.
var null = Value{Kind: Null}

// Reply writes the value as replies show it: numbers are texts, too.
func (v Value) Reply(to *resp.Writer) {
	if v.Source != "" {
		to.BulkString(v.Source)
		return
	}
	switch v.Kind {
	case Text:
		to.BulkString(v.Text)
	case Number:
		to.Bulk(AppendNumber(nil, v.Number))
	case List:
		to.Array(len(v.List))
		for _, part := range v.List {
			part.Reply(to)
		}
	case Map:
		to.Map(len(v.List) / 2)
		for _, part := range v.List {
			part.Reply(to)
		}
	default:
		to.Null()
	}
}

// AppendNumber appends a number as replies show it: all digits of an integer, up to twelve of others.
func AppendNumber(b []byte, f float64) []byte {
	switch {
	case math.IsNaN(f):
		if math.Signbit(f) {
			b = append(b, '-')
		}
		return append(b, "nan"...)
	case math.IsInf(f, 0):
		if f < 0 {
			b = append(b, '-')
		}
		return append(b, "inf"...)
	case f == math.Trunc(f) && math.Abs(f) < 1<<63:
		return strconv.AppendInt(b, int64(f), 10)
	}
	return strconv.AppendFloat(b, f, 'g', 12, 64)
}

// IsTrue says whether a value counts as true: numbers but 0, and texts and lists that are not empty.
func (v Value) IsTrue() bool { return v.Number != 0 || v.Text != "" || len(v.List) > 0 }

// ToNumber returns the number that a value is, or that a text consists of.
func (v Value) ToNumber() (f float64, ok bool) {
	switch v.Kind {
	case Number:
		return v.Number, true
	case Text:
		return parseNumber(v.Text)
	}
	return 0, false
}

// parseNumber reads a number as C does: the empty text is 0, and spaces may stand in front.
func parseNumber(s string) (f float64, ok bool) {
	if s == "" {
		return 0, true
	}
	s = strings.TrimLeft(s, " \t\n\v\f\r")
	if f, ok = num.ParseFloat([]byte(s)); ok {
		return f, true
	}
	if unsigned := strings.TrimLeft(s, "+-"); len(s)-len(unsigned) <= 1 && strings.EqualFold(unsigned, "nan") {
		return math.NaN(), true
	}
	return 0, false
}

func (v Value) isNull() bool { return v.Kind <= Null }

// Compare orders two values: those that are missing or null come first, and a text beside a number counts as a number
// if it is one.
func Compare(a, b Value) int {
	if n, problem := compare(a, b); problem == "" {
		return n
	}
	return strings.Compare(a.plain(), b.plain())
}

// compare is Compare for expressions, where a text that is no number can't be compared with one. problem is that text.
func compare(a, b Value) (n int, problem string) {
	switch {
	case a.isNull() && b.isNull():
		return 0, ""
	case a.isNull():
		return -1, ""
	case b.isNull():
		return 1, ""
	case a.Kind != Number && b.Kind != Number:
		return strings.Compare(a.Text, b.Text), ""
	}
	x, ok := a.ToNumber()
	if !ok {
		return 0, a.shown()
	}
	y, ok := b.ToNumber()
	if !ok {
		return 0, b.shown()
	}
	switch {
	case x < y:
		return -1, ""
	case x > y:
		return 1, ""
	}
	return 0, "" // also if one is not a number at all
}

// plain returns the text by which values are compared that can't be compared otherwise.
func (v Value) plain() string {
	if v.Kind == Number {
		return strconv.FormatFloat(v.Number, 'f', 6, 64)
	}
	return v.Text
}

// shown returns the text that errors and format have for a value.
func (v Value) shown() string {
	switch v.Kind {
	case Text:
		return v.Text
	case Number:
		return string(AppendNumber(nil, v.Number))
	}
	return "(null)"
}

// equal says whether two values are the same. A text that is no number differs from all numbers.
func equal(a, b Value) bool {
	if a.isNull() != b.isNull() {
		return false
	}
	n, problem := compare(a, b)
	return n == 0 && problem == ""
}
