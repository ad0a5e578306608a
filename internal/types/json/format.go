package json

import (
	"math"
	"strconv"
)

// Layout is what stands between the parts of a text. The zero value is the shortest text.
type Layout struct {
	Indent, Newline, Space string
	// Max is the length of the buffer beyond which the text is cut short, because the caller will discard it; 0: none.
	Max int
}

func (l *Layout) full(b []byte) bool { return l.Max != 0 && len(b) > l.Max }

// AppendText appends v as text.
func (v Value) AppendText(b []byte, l *Layout) []byte { return l.Append(b, v, 0) }

// Append appends v as text. depth is the number of containers around it.
func (l *Layout) Append(b []byte, v Value, depth int) []byte {
	switch v.Kind() {
	case Null:
		return append(b, "null"...)
	case Bool:
		return strconv.AppendBool(b, v.Bool())
	case Integer:
		if n, ok := v.Int(); ok {
			return strconv.AppendInt(b, n, 10)
		}
		return strconv.AppendUint(b, v.uint(), 10)
	case Number:
		return AppendFloat(b, v.Float())
	case String:
		return AppendQuoted(b, v.Text())
	}
	ends, n := "[]", 0
	it := v.Elements()
	if it.object {
		ends = "{}"
	}
	b = append(b, ends[0])
	for ; !l.full(b) && it.Next(); n++ {
		b = l.begin(b, n, depth+1)
		if it.object {
			b = append(append(AppendQuoted(b, it.Key), ':'), l.Space...)
		}
		b = l.Append(b, it.Value, depth+1)
	}
	return append(l.end(b, n, depth), ends[1])
}

// AppendList appends parts of a document as an array. depth is the number of containers around that.
func (l *Layout) AppendList(b []byte, parts []Match, depth int) []byte {
	b = append(b, '[')
	for i, m := range parts {
		if l.full(b) {
			break
		}
		b = l.Append(l.begin(b, i, depth+1), m.Value, depth+1)
	}
	return append(l.end(b, len(parts), depth), ']')
}

// AppendNamed appends an object. member appends the value of a name, at the depth 1.
func (l *Layout) AppendNamed(b []byte, names [][]byte, member func(b []byte, i int) []byte) []byte {
	b = append(b, '{')
	for i, name := range names {
		if l.full(b) {
			break
		}
		b = append(append(AppendQuoted(l.begin(b, i, 1), name), ':'), l.Space...)
		b = member(b, i)
	}
	return append(l.end(b, len(names), 0), '}')
}

// begin appends what is in front of element i.
func (l *Layout) begin(b []byte, i, depth int) []byte {
	if i > 0 {
		b = append(b, ',')
	}
	return l.line(b, depth)
}

// end appends what is behind the last one of n elements.
func (l *Layout) end(b []byte, n, depth int) []byte {
	if n > 0 {
		b = l.line(b, depth)
	}
	return b
}

// line begins a line.
func (l *Layout) line(b []byte, depth int) []byte {
	if l.full(b) {
		return b
	}
	b = append(b, l.Newline...)
	if l.Indent != "" {
		for i := 0; i < depth && !l.full(b); i++ {
			b = append(b, l.Indent...)
		}
	}
	return b
}

// AppendQuoted appends a string as text.
func AppendQuoted(b, text []byte) []byte {
	const digits = "0123456789abcdef"
	b = append(b, '"')
	from := 0
	for i, c := range text {
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		b = append(b, text[from:i]...)
		from = i + 1
		switch c {
		case '\b':
			b = append(b, `\b`...)
		case '\f':
			b = append(b, `\f`...)
		case '\n':
			b = append(b, `\n`...)
		case '\r':
			b = append(b, `\r`...)
		case '\t':
			b = append(b, `\t`...)
		case '"', '\\':
			b = append(b, '\\', c)
		default:
			b = append(b, '\\', 'u', '0', '0', digits[c>>4], digits[c&15])
		}
	}
	return append(append(b, text[from:]...), '"')
}

// AppendFloat appends a number with a point or an exponent, in the fewest digits that mean it.
func AppendFloat(b []byte, f float64) []byte {
	var room [32]byte
	digits := strconv.AppendFloat(room[:0], math.Abs(f), 'e', -1, 64) // d.ddde+dd
	exp := 0
	for i, c := range digits {
		if c == 'e' {
			exp, _ = strconv.Atoi(string(digits[i+1:]))
			digits = digits[:i]
			break
		}
	}
	if len(digits) > 1 {
		digits = append(digits[:1], digits[2:]...)
	}
	if math.Signbit(f) {
		b = append(b, '-')
	}
	const most = 16 // digits in front of the point
	switch point := exp + 1; {
	case f == 0:
		return append(b, "0.0"...)
	case point >= len(digits) && point <= most:
		b = append(b, digits...)
		for range point - len(digits) {
			b = append(b, '0')
		}
		return append(b, ".0"...)
	case point > 0 && point <= most:
		return append(append(append(b, digits[:point]...), '.'), digits[point:]...)
	case point > -5 && point <= 0:
		b = append(b, "0."...)
		for range -point {
			b = append(b, '0')
		}
		return append(b, digits...)
	}
	b = append(b, digits[0])
	if len(digits) > 1 {
		b = append(append(b, '.'), digits[1:]...)
	}
	return strconv.AppendInt(append(b, 'e'), int64(exp), 10)
}
