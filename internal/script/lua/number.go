package lua

import (
	"math"
	"strconv"
	"strings"

	"vermilion/internal/base/num"
)

const space = " \t\n\v\f\r"

// ParseNumber reads a number as Lua does: decimal or hexadecimal, with white space around it. A zero byte ends the
// text, as in C.
func ParseNumber(text string) (f float64, ok bool) {
	if end := strings.IndexByte(text, 0); end >= 0 {
		text = text[:end]
	}
	if n := len(text); n > 0 && n < 16 && text[0] >= '1' && text[0] <= '9' { // most are short integers
		integer := int64(text[0] - '0')
		i := 1
		for ; i < n && text[i] >= '0' && text[i] <= '9'; i++ {
			integer = integer*10 + int64(text[i]-'0')
		}
		if i == n {
			return float64(integer), true
		}
	}
	text = strings.Trim(text, space)
	if f, ok = num.ParseFloat([]byte(text)); ok {
		return f, true
	}
	if isNaN, sign := parseNaN(text); isNaN {
		return math.Copysign(invalid, sign), true
	}
	if len(text) < 3 || strings.ContainsAny(text, "_pP") {
		return 0, false
	}
	f, err := strconv.ParseFloat(text, 64) // it is none, too large, or too small
	if err != nil && f == 0 && !strings.ContainsAny(text, "eE") {
		return 0, false
	}
	if err != nil && err.(*strconv.NumError).Err != strconv.ErrRange {
		return 0, false
	}
	return f, true
}

// parseNaN knows what C's strtod takes for no number: "nan" in any case, with a sign, and with letters and digits in
// parentheses.
func parseNaN(text string) (isNaN bool, sign float64) {
	text, negative := strings.CutPrefix(strings.ToLower(text), "-")
	sign = 1
	if negative {
		sign = -1
	} else {
		text = strings.TrimPrefix(text, "+")
	}
	text, isNaN = strings.CutPrefix(text, "nan")
	if text != "" && isNaN {
		inside, closed := strings.CutSuffix(strings.TrimPrefix(text, "("), ")")
		isNaN = text[0] == '(' && closed && !strings.ContainsFunc(inside, func(r rune) bool { return r >= 128 || classes[r]&(letter|digit) == 0 })
	}
	return isNaN, sign
}

// numberDigits is the precision with which Lua shows numbers.
const numberDigits = 14

// appendNumber appends f as Lua shows numbers: C's "%.14g".
func appendNumber(dst []byte, f float64) []byte { return AppendGeneral(dst, f, numberDigits) }

// AppendGeneral appends f as C's "%.*g" does.
func AppendGeneral(dst []byte, f float64, digits int) []byte {
	if f == math.Trunc(f) && math.Abs(f) < 1e10 && digits >= 10 && (f != 0 || !math.Signbit(f)) {
		return strconv.AppendInt(dst, int64(f), 10)
	}
	if text := notFinite(f); text != "" {
		return append(dst, text...)
	}
	return strconv.AppendFloat(dst, f, 'g', digits, 64)
}

// notFinite is what C prints for infinities and for what is not a number, which may have a sign; "" for all others.
func notFinite(f float64) string {
	text := ""
	switch {
	case math.IsNaN(f):
		text = "nan"
	case math.IsInf(f, 0):
		text = "inf"
	default:
		return ""
	}
	if math.Signbit(f) {
		return "-" + text
	}
	return text
}

// Integer is f as C converts a double to a 64-bit integer on x86-64.
func Integer(f float64) int64 {
	if f >= -(1<<63) && f < 1<<63 {
		return int64(f)
	}
	return math.MinInt64
}

// Unsigned is f as C converts a double to an unsigned 64-bit integer on x86-64.
func Unsigned(f float64) uint64 {
	if f >= 1<<63 {
		return uint64(Integer(f-(1<<63))) ^ 1<<63
	}
	return uint64(Integer(f)) // also of NaN
}

// invalid is the NaN of calculations that make no sense, with the sign that it has on x86-64: programs print it.
var invalid = math.Float64frombits(0xfff8 << 48)

// nanOf is the NaN that comes of two operands: the first of them that is one, or a new one.
func nanOf(a, b float64) float64 {
	switch {
	case math.IsNaN(a):
		return a
	case math.IsNaN(b):
		return b
	}
	return invalid
}

// remainder is a % b.
func remainder(a, b float64) float64 {
	if x, y := int64(a), int64(b); y > 0 && x >= 0 && float64(x) == a && float64(y) == b { // as cheap as it is common
		if x|y < 1<<32 {
			return float64(uint32(x) % uint32(y))
		}
		if x < 1<<52 { // beyond, a / b below may round up to an integer
			return float64(x % y)
		}
	}
	return a - math.Floor(a/b)*b
}
