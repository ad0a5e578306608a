package num

import (
	"math"
	"math/bits"
	"strconv"
)

// maxIntLen is the length of the longest int64 text, "-9223372036854775808".
const maxIntLen = 20

// ParseInt parses b as a decimal int64. It accepts exactly the texts that AppendInt writes, so it rejects spaces, '+',
// leading zeros and "-0".
func ParseInt(b []byte) (n int64, ok bool) {
	if len(b) == 0 || len(b) > maxIntLen {
		return 0, false
	}
	if b[0] == '-' {
		u, ok := parseDigits(b[1:])
		if !ok || u == 0 || u > 1<<63 {
			return 0, false
		}
		return -int64(u), true
	}
	u, ok := parseDigits(b)
	if !ok || u > math.MaxInt64 {
		return 0, false
	}
	return int64(u), true
}

// parseDigits parses 1 to 19 digits without leading zeros. Nineteen digits always fit in a uint64 and twenty exceed
// int64, so no per-digit overflow check is needed.
func parseDigits(b []byte) (u uint64, ok bool) {
	if len(b) == 0 || len(b) > 19 || (b[0] == '0' && len(b) > 1) {
		return 0, false
	}
	for _, c := range b {
		d := c - '0'
		if d > 9 {
			return 0, false
		}
		u = u*10 + uint64(d)
	}
	return u, true
}

// ParseUint parses a decimal uint64 as Redis parses the two parts of a stream ID. A negative int64 in canonical form,
// such as -1, is rejected. Other input, such as -01, is parsed as by C's strtoull: leading white space, a sign and
// leading zeros are allowed, a negative number wraps around modulo 2^64, and the input ends at a zero byte. Values of
// 2^64 and more are rejected.
func ParseUint(b []byte) (u uint64, ok bool) {
	b = cString(b)
	if n, ok := ParseInt(b); ok {
		return uint64(n), n >= 0
	}
	for len(b) > 0 && isSpace(b[0]) {
		b = b[1:]
	}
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
		hi, lo := bits.Mul64(u, 10)
		sum, carry := bits.Add64(lo, uint64(d), 0)
		if hi != 0 || carry != 0 {
			return 0, false
		}
		u = sum
	}
	if neg {
		u = -u
	}
	return u, true
}

// AppendInt appends the decimal text of n to dst.
func AppendInt(dst []byte, n int64) []byte { return strconv.AppendInt(dst, n, 10) }

// AppendUint appends the decimal text of u to dst.
func AppendUint(dst []byte, u uint64) []byte { return strconv.AppendUint(dst, u, 10) }

// pow10 holds the powers of ten that fit a uint64.
var pow10 = func() (p [20]uint64) {
	p[0] = 1
	for i := 1; i < len(p); i++ {
		p[i] = p[i-1] * 10
	}
	return p
}()

// Len returns the number of bytes that AppendInt writes for n, 1 to 20.
func Len(n int64) int {
	u, size := uint64(n), 0
	if n < 0 {
		u, size = -u, 1
	}
	// 1233/4096 approximates log10(2), so guess is the number of digits or one less.
	guess := bits.Len64(u|1) * 1233 >> 12
	if u >= pow10[guess] {
		guess++
	}
	return size + max(guess, 1)
}

// cString truncates b at its first zero byte, as C would.
func cString(b []byte) []byte {
	for i, c := range b {
		if c == 0 {
			return b[:i]
		}
	}
	return b
}

// isSpace is C's isspace in the "C" locale.
func isSpace(c byte) bool { return c == ' ' || (c >= '\t' && c <= '\r') }
