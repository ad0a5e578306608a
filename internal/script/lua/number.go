package lua

import (
	"errors"
	"math"
	"strconv"
	"strings"

	"vermilion/internal/base/num"
)

const space = " \t\n\v\f\r"

// ParseNumber parses a number as Lua does: decimal or hexadecimal, with optional surrounding white space. As in C, a
// NUL byte ends the input.
func ParseNumber(text string) (f float64, ok bool) {
	if end := strings.IndexByte(text, 0); end >= 0 {
		text = text[:end]
	}
	if n := len(text); n > 0 && n < 16 && text[0] >= '1' && text[0] <= '9' { // fast path for short integers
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
		return math.Copysign(defaultNaN, sign), true
	}
	if len(text) < 3 || strings.ContainsAny(text, "_pP") {
		return 0, false
	}
	f, err := strconv.ParseFloat(text, 64) // reached only for input that is invalid, overflows or underflows
	if err != nil && f == 0 && !strings.ContainsAny(text, "eE") {
		return 0, false
	}
	if err != nil && !errors.Is(err, strconv.ErrRange) {
		return 0, false
	}
	return f, true
}

// parseNaN recognizes the spellings of NaN that C's strtod accepts: "nan" in any case, with an optional sign and an
// optional alphanumeric suffix in parentheses.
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
		isNaN = text[0] == '(' && closed && !strings.ContainsFunc(inside, func(r rune) bool {
			return r >= 128 || classes[r]&(letter|digit) == 0
		})
	}
	return isNaN, sign
}

// numberDigits is the number of significant digits with which Lua formats numbers.
const numberDigits = 14

// appendNumber appends f in Lua's number format, C's "%.14g".
func appendNumber(dst []byte, f float64) []byte { return AppendGeneral(dst, f, numberDigits) }

// AppendGeneral appends f as C's "%.*g" does.
func AppendGeneral(dst []byte, f float64, digits int) []byte {
	if f == math.Trunc(f) && math.Abs(f) < 1e10 && digits >= 10 && (f != 0 || !math.Signbit(f)) {
		return strconv.AppendInt(dst, int64(f), 10)
	}
	if text := formatNonFinite(f); text != "" {
		return append(dst, text...)
	}
	return strconv.AppendFloat(dst, f, 'g', digits, 64)
}

// formatNonFinite formats an infinity or NaN as C does, including the sign of a NaN. It returns "" for finite numbers.
func formatNonFinite(f float64) string {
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

// Integer converts f to an int64 as C does on x86-64: NaN and out-of-range values become math.MinInt64.
func Integer(f float64) int64 {
	if f >= -(1<<63) && f < 1<<63 {
		return int64(f)
	}
	return math.MinInt64
}

// Unsigned converts f to a uint64 as C does on x86-64.
func Unsigned(f float64) uint64 {
	if f >= 1<<63 {
		return uint64(Integer(f-(1<<63))) ^ 1<<63
	}
	return uint64(Integer(f)) // NaN also takes this path
}

// defaultNaN is the NaN that invalid operations produce on x86-64. Its sign bit is set, and programs can observe the
// sign by printing it.
var defaultNaN = math.Float64frombits(0xfff8 << 48)

// nanResult returns the NaN that an operation on a and b produces: the first operand that is a NaN, or else defaultNaN.
func nanResult(a, b float64) float64 {
	switch {
	case math.IsNaN(a):
		return a
	case math.IsNaN(b):
		return b
	}
	return defaultNaN
}

// remainder returns Lua's a % b.
func remainder(a, b float64) float64 {
	if x, y := int64(a), int64(b); y > 0 && x >= 0 && float64(x) == a && float64(y) == b { // fast path for integers
		if x|y < 1<<32 {
			return float64(uint32(x) % uint32(y))
		}
		// for larger x, the general formula below may round a/b up and give a different result, which must be preserved
		if x < 1<<52 {
			return float64(x % y)
		}
	}
	return a - math.Floor(a/b)*b
}
