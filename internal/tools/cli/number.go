package cli

import (
	"math"
	"strconv"
	"strings"
)

// scanInt parses a decimal integer at the start of s, like C's strtol: it allows leading white space and a sign, and
// stops at the first non-digit. On overflow, n is the nearest int64 and inRange is false. rest is the unparsed suffix,
// or all of s if there is no number.
func scanInt(s string) (n int64, rest string, inRange bool) {
	i := 0
	for i < len(s) && strings.IndexByte(" \t\n\v\f\r", s[i]) >= 0 {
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

// atoi mimics C's atoi. It returns the integer at the start of s, truncated to 32 bits, or 0 if there is none.
func atoi(s string) int {
	n, _, _ := scanInt(s)
	return int(int32(n))
}

// atof mimics C's atof. It returns the number at the start of s, or 0 if there is none.
func atof(s string) float64 {
	s = strings.TrimLeft(s, " \t\n\v\f\r")
	for end := len(s); end > 0; end-- {
		if f, err := strconv.ParseFloat(s[:end], 64); err == nil {
			return f
		}
	}
	return 0
}

// micros converts seconds to microseconds, clamped to the range of int64.
func micros(seconds float64) int64 {
	us := seconds * 1e6
	switch {
	case us != us:
		return 0
	case us >= math.MaxInt64:
		return math.MaxInt64
	case us <= math.MinInt64:
		return math.MinInt64
	}
	return int64(us)
}
