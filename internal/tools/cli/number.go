package cli

import (
	"errors"
	"math"
	"strconv"
	"strings"
)

const blanks = " \t\n\v\f\r"

// scanInt parses a decimal integer at the start of s, like C's strtol: it allows leading white space and a sign, and
// stops at the first non-digit. On overflow, n is the nearest int64 and inRange is false. rest is the unparsed suffix,
// or all of s if there is no number.
func scanInt(s string) (n int64, rest string, inRange bool) {
	i := 0
	for i < len(s) && strings.IndexByte(blanks, s[i]) >= 0 {
		i++
	}
	start := i
	if i < len(s) && (s[i] == '-' || s[i] == '+') {
		i++
	}
	digits := i
	for i < len(s) && s[i] >= '0' && s[i] <= '9' {
		i++
	}
	if i == digits {
		return 0, s, true
	}
	n, err := strconv.ParseInt(s[start:i], 10, 64) // on overflow, ParseInt returns the nearest int64
	return n, s[i:], err == nil
}

// atoi returns the integer at the start of s, truncated to 32 bits, or 0 if there is none. It is for texts that a
// server has sent or accepted.
func atoi(s string) int {
	n, _, _ := scanInt(s)
	return int(int32(n))
}

// errNumber means that the argument of an option is not a number in the option's range.
var errNumber = errors.New("invalid number")

// parseInt sets *to to the integer that is all of text, apart from white space. It must be from low to high.
func parseInt[N int | int64](to *N, text string, low, high N) error {
	n, err := strconv.ParseInt(strings.Trim(text, blanks), 10, 64)
	if err != nil || n < int64(low) || n > int64(high) {
		return errNumber
	}
	*to = N(n)
	return nil
}

// parseFloat is like parseInt for any finite number.
func parseFloat(to *float64, text string) error {
	f, err := strconv.ParseFloat(strings.Trim(text, blanks), 64)
	if err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
		return errNumber
	}
	*to = f
	return nil
}

// micros converts seconds to microseconds, clamped to the range of int64.
func micros(seconds float64) int64 {
	us := seconds * 1e6
	switch {
	case us >= math.MaxInt64:
		return math.MaxInt64
	case us <= math.MinInt64:
		return math.MinInt64
	}
	return int64(us)
}
