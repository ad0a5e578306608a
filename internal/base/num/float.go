package num

import (
	"bytes"
	"math"
	"math/bits"
	"strconv"
	"unsafe"
)

// ParseFloat parses a double as Redis parses scores. It accepts decimal and hexadecimal ("0x1.8p3") numbers, an
// optional sign, and case-insensitive "inf" and "infinity". It rejects empty input, leading or trailing characters
// (including spaces), NaN, overflow, and underflow to zero.
func ParseFloat(b []byte) (f float64, ok bool) {
	if f, ok = parseShort(b); ok {
		return f, true
	}
	t, ok := scanFloat(b)
	if !ok {
		return 0, false
	}
	switch {
	case t.inf:
		f = math.Inf(1)
	case t.zero:
		f = 0
	case t.hex:
		f = t.hexFloat64()
	default:
		f = t.decimalFloat64(b)
	}
	if t.neg {
		f = -f
	}
	if (!t.inf && math.IsInf(f, 0)) || (!t.zero && f == 0) {
		return 0, false
	}
	return f, true
}

// parseShort is the fast path for up to 19 digits with an optional decimal point. Such digits fit in a uint64.
func parseShort(b []byte) (f float64, ok bool) {
	digits := b
	if len(b) > 0 && b[0] == '-' {
		digits = b[1:]
	}
	const maxDigits = 19
	if len(digits) > maxDigits+1 {
		return 0, false
	}
	u := uint64(0)
	n := 0
	point := -1
	for _, c := range digits {
		d := c - '0'
		if d > 9 {
			if c != '.' || point >= 0 {
				return 0, false
			}
			point = n
			continue
		}
		u = u*10 + uint64(d)
		n++
	}
	if n == 0 || n > maxDigits {
		return 0, false
	}
	if point >= 0 {
		f = quotient(u, pow10[n-point])
	} else {
		f = float64(u)
	}
	if len(digits) != len(b) {
		f = -f // negate the float, so that "-0" gives negative zero
	}
	return f, true
}

// quotient returns the double nearest to u/d, where d is a power of ten.
func quotient(u, d uint64) float64 {
	if u <= 1<<53 { // both operands are exact doubles, so their quotient is correctly rounded (Clinger's fast path)
		return float64(u) / float64(d)
	}
	// Scale the operands so that the integer quotient has 62 or 63 bits. A remainder sets the lowest bit, so that the
	// conversion to 53 bits does not mistake an inexact quotient for a tie.
	uShift, dShift := bits.LeadingZeros64(u), bits.LeadingZeros64(d)
	u, d = u<<uShift, d<<dShift
	q, remainder := bits.Div64(u>>2, u<<62, d)
	if remainder != 0 {
		q |= 1
	}
	const exponentBias, mantissaBits = 1023, 52
	scale := math.Float64frombits(uint64(exponentBias+dShift-uShift-62) << mantissaBits)
	return float64(int64(q)) * scale
}

// floatText holds the components of a floating-point literal.
type floatText struct {
	mant []byte // digits starting at the first nonzero digit, with at most one '.'
	exp  int64  // place value of the first digit of mant, as an exponent of 10, or of 2 for a hexadecimal literal
	neg  bool
	hex  bool
	inf  bool
	zero bool // all digits are zero; mant is empty
}

// expLimit caps the parsed exponent, far above any meaningful value, so that adding the digit count cannot overflow.
const expLimit = 1 << 48

// scanFloat splits b into its components. All of b must match strtod's grammar, excluding NaN.
func scanFloat(b []byte) (t floatText, ok bool) {
	if len(b) > 0 && (b[0] == '-' || b[0] == '+') {
		t.neg = b[0] == '-'
		b = b[1:]
	}
	if equalFold(b, "inf") || equalFold(b, "infinity") {
		t.inf = true
		return t, true
	}
	digitExp := int64(1) // change of exp per digit
	if len(b) > 2 && b[0] == '0' && b[1]|0x20 == 'x' {
		t.hex, digitExp = true, 4
		b = b[2:]
	}
	rest, scale, ok := t.scanMantissa(b)
	if !ok {
		return t, false
	}
	exp, ok := scanExponent(rest, t.hex)
	t.exp = exp + scale*digitExp
	return t, ok
}

// scanMantissa sets t.mant and t.zero from the start of b. It returns the rest of b and the position of the first digit
// of t.mant relative to the units digit.
func (t *floatText) scanMantissa(b []byte) (rest []byte, scale int64, ok bool) {
	first := -1
	dot := -1
	digits := 0
	i := 0
	for ; i < len(b); i++ {
		c := b[i]
		if c == '.' && dot < 0 {
			dot = i
			continue
		}
		if !isDigit(c, t.hex) {
			break
		}
		digits++
		if c != '0' && first < 0 {
			first = i
		}
	}
	if dot < 0 {
		dot = i
	}
	if first < 0 {
		t.zero = true
		return b[i:], 0, digits > 0
	}
	t.mant = b[first:i]
	if first < dot {
		return b[i:], int64(dot - first - 1), true
	}
	return b[i:], int64(dot - first), true
}

// scanExponent reads the optional exponent, which must end the text.
func scanExponent(b []byte, hex bool) (exp int64, ok bool) {
	if len(b) == 0 {
		return 0, true
	}
	mark := byte('e')
	if hex {
		mark = 'p'
	}
	if b[0]|0x20 != mark {
		return 0, false
	}
	b = b[1:]
	neg := false
	if len(b) > 0 && (b[0] == '-' || b[0] == '+') {
		neg = b[0] == '-'
		b = b[1:]
	}
	if len(b) == 0 {
		return 0, false
	}
	for _, c := range b {
		d := c - '0'
		if d > 9 {
			return 0, false
		}
		exp = min(exp*10+int64(d), expLimit)
	}
	if neg {
		exp = -exp
	}
	return exp, true
}

// longText is the length above which a literal is rewritten in scientific notation before it is passed to strconv.
// strconv caps exponents at 10000 and counts only 800 digits before the point, so it would misparse "0.000...1e12345"
// and "1000...e-4000".
const longText = 700

// decimalFloat64 returns the double nearest to |t|, or 0 or +Inf if |t| is out of range. b is the whole literal.
func (t *floatText) decimalFloat64(b []byte) float64 {
	switch {
	case t.exp > 400:
		return math.Inf(1)
	case t.exp < -400:
		return 0
	}
	if b[0] == '-' {
		b = b[1:]
	}
	if len(b) > longText {
		b = t.appendScientific(nil)
	}
	// the syntax is valid, so only a range error is possible
	f, _ := strconv.ParseFloat(unsafe.String(&b[0], len(b)), 64)
	return f
}

// appendScientific appends |t| as d.ddde±x.
func (t *floatText) appendScientific(dst []byte) []byte {
	dst = append(dst, t.mant[0], '.')
	for _, c := range t.mant[1:] {
		if c != '.' {
			dst = append(dst, c)
		}
	}
	dst = append(dst, 'e')
	return strconv.AppendInt(dst, t.exp, 10)
}

// hexFloat64 returns the double nearest to |t|, or 0 or +Inf if |t| is out of range.
func (t *floatText) hexFloat64() float64 {
	switch {
	case t.exp > 2000:
		return math.Inf(1)
	case t.exp < -2000:
		return 0
	}
	w, exp := t.hexBits()
	w, exp = w.normalize(exp)
	// Keep 53 bits, or fewer for a denormal result.
	drop := max(64+11, -1074-exp)
	return math.Ldexp(float64(w.roundOff(uint(min(drop, 129)))), int(exp+drop))
}

// hexBits returns the digits of a hexadecimal t as an integer, so that |t| = w * 2^exp. Digits that do not fit set the
// sticky bit, the lowest bit of w.
func (t *floatText) hexBits() (w wide, exp int64) {
	exp = t.exp + 4
	for _, c := range t.mant {
		if c == '.' {
			continue
		}
		d := uint64(hexValue(c))
		if w.hi>>60 == 0 {
			w.hi, w.lo = w.hi<<4|w.lo>>60, w.lo<<4|d
			exp -= 4
		} else if d != 0 {
			w.lo |= 1
		}
	}
	return w, exp
}

// isDigit reports whether c is a decimal digit or, if hex is set, a hexadecimal digit.
func isDigit(c byte, hex bool) bool {
	return c-'0' <= 9 || (hex && (c|0x20)-'a' <= 5)
}

// hexValue returns the value of a hexadecimal digit.
func hexValue(c byte) byte {
	if c <= '9' {
		return c - '0'
	}
	return c&0xf + 9
}

// equalFold reports whether b equals the lower-case word lower, ignoring case.
func equalFold(b []byte, lower string) bool {
	if len(b) != len(lower) {
		return false
	}
	for i := range b {
		if b[i]|0x20 != lower[i] {
			return false
		}
	}
	return true
}

// AppendDouble appends f as Redis formats doubles in replies and listpacks: as an integer if FloatInt accepts it, and
// otherwise as AppendShortest does.
func AppendDouble(dst []byte, f float64) []byte {
	if n, ok := FloatInt(f); ok && n != 0 {
		return strconv.AppendInt(dst, n, 10)
	}
	return AppendShortest(dst, f)
}

// AppendDecimal appends a finite f with the fewest digits that round-trip, always with a decimal point and never with
// an exponent.
func AppendDecimal(dst []byte, f float64) []byte {
	start := len(dst)
	dst = strconv.AppendFloat(dst, f, 'f', -1, 64)
	if bytes.IndexByte(dst[start:], '.') < 0 {
		dst = append(dst, ".0"...)
	}
	return dst
}

// AppendShortest appends f with the fewest digits that round-trip, or as "inf", "-inf", "nan" or "-0". It uses an
// exponent in two cases:
//
//   - More than seven zeros would follow the digits (100000000 is "1e+8").
//   - There would be more than six decimal places, and f is outside the range 0.001 to 10000.
func AppendShortest(dst []byte, f float64) []byte {
	if f != f {
		return append(dst, "nan"...)
	}
	if math.Signbit(f) {
		dst, f = append(dst, '-'), -f
	}
	switch {
	case f == 0:
		return append(dst, '0')
	case math.IsInf(f, 0):
		return append(dst, "inf"...)
	}
	var buf [20]byte
	digits, scale := shortestDigits(buf[:0], f)
	exponent := scale + len(digits) - 1 // exponent of the first digit
	switch {
	case scale >= 0 && scale <= 7:
		dst = append(dst, digits...)
		return appendZeros(dst, scale)
	case scale < 0 && (scale > -7 || (-4 < exponent && exponent < 4)):
		if whole := exponent + 1; whole > 0 {
			dst = append(dst, digits[:whole]...)
			dst = append(dst, '.')
			return append(dst, digits[whole:]...)
		}
		dst = appendZeros(append(dst, "0."...), -exponent-1)
		return append(dst, digits...)
	}
	dst = append(dst, digits[0])
	if len(digits) > 1 {
		dst = append(dst, '.')
		dst = append(dst, digits[1:]...)
	}
	dst = append(dst, 'e')
	if exponent > 0 {
		dst = append(dst, '+')
	}
	return strconv.AppendInt(dst, int64(exponent), 10)
}

func appendZeros(dst []byte, n int) []byte { return append(dst, "00000000"[:n]...) }

// FloatInt converts f to an integer if Redis would store it as one, that is, if it is a whole number from -2^62 to
// 2^62. Negative zero converts to 0.
func FloatInt(f float64) (n int64, ok bool) {
	const limit = 1 << 62
	if !(f >= -limit && f <= limit) {
		return 0, false
	}
	n = int64(f)
	return n, float64(n) == f
}
