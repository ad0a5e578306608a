package json

import (
	"math"
	"strconv"
)

// Layout holds the white space options of JSON.GET. The zero value produces compact JSON.
type Layout struct {
	Indent, Newline, Space string
	// Max is the length limit of the output buffer; 0 means no limit. The caller discards longer output, so formatting
	// stops once the limit is exceeded.
	Max int
}

func (l *Layout) full(b []byte) bool { return l.Max != 0 && len(b) > l.Max }

// AppendText appends v to b as JSON text.
func (v Value) AppendText(b []byte, l *Layout) []byte { return l.Append(b, v, 0) }

// Append appends v to b as JSON text. depth is the indentation level.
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

// AppendList appends the matches to b as a JSON array. depth is the indentation level of the array.
func (l *Layout) AppendList(b []byte, matches []Match, depth int) []byte {
	b = append(b, '[')
	for i, m := range matches {
		if l.full(b) {
			break
		}
		b = l.Append(l.begin(b, i, depth+1), m.Value, depth+1)
	}
	return append(l.end(b, len(matches), depth), ']')
}

// AppendNamed appends a JSON object with the given member names. appendValue must append the value for names[i] at
// depth 1.
func (l *Layout) AppendNamed(b []byte, names [][]byte, appendValue func(b []byte, i int) []byte) []byte {
	b = append(b, '{')
	for i, name := range names {
		if l.full(b) {
			break
		}
		b = append(append(AppendQuoted(l.begin(b, i, 1), name), ':'), l.Space...)
		b = appendValue(b, i)
	}
	return append(l.end(b, len(names), 0), '}')
}

// begin appends the comma and white space that precede element i.
func (l *Layout) begin(b []byte, i, depth int) []byte {
	if i > 0 {
		b = append(b, ',')
	}
	return l.line(b, depth)
}

// end appends the white space that follows the last of n elements.
func (l *Layout) end(b []byte, n, depth int) []byte {
	if n > 0 {
		b = l.line(b, depth)
	}
	return b
}

// line starts a new line, indented to depth.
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

// AppendQuoted appends text to b as a JSON string.
func AppendQuoted(b, text []byte) []byte { return append(appendEscaped(append(b, '"'), text), '"') }

// appendEscaped appends text to b as the content of a JSON string.
func appendEscaped(b, text []byte) []byte {
	const digits = "0123456789abcdef"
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
	return append(b, text[from:]...)
}

// AppendFloat appends the shortest decimal representation of f that round-trips. It always has a decimal point or an
// exponent.
func AppendFloat(b []byte, f float64) []byte {
	var buf [32]byte
	digits := strconv.AppendFloat(buf[:0], math.Abs(f), 'e', -1, 64) // d.ddde+dd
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
	const maxIntDigits = 16 // numbers with more digits before the decimal point are written with an exponent
	switch point := exp + 1; {
	case f == 0:
		return append(b, "0.0"...)
	case point >= len(digits) && point <= maxIntDigits:
		b = append(b, digits...)
		for range point - len(digits) {
			b = append(b, '0')
		}
		return append(b, ".0"...)
	case point > 0 && point <= maxIntDigits:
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
