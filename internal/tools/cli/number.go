package cli

import (
	"math"
	"strconv"
	"strings"
)

// scanInt reads a decimal integer at the start of s as C's strtol does: white space and a sign may precede it, anything
// may follow it. What does not fit becomes the nearest number that does, and fits is false. rest is what follows, all
// of s if there is no number.
func scanInt(s string) (n int64, rest string, fits bool) {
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
	n, err := strconv.ParseInt(s[start:i], 10, 64) // at the limits of int64, n is the nearest
	return n, s[i:], err == nil
}

// atoi is C's: the integer at the start of s, cut to 32 bits; 0 if there is none.
func atoi(s string) int {
	n, _, _ := scanInt(s)
	return int(int32(n))
}

// atof is C's: the decimal number at the start of s; 0 if there is none.
func atof(s string) float64 {
	s = strings.TrimLeft(s, " \t\n\v\f\r")
	for end := len(s); end > 0; end-- {
		if f, err := strconv.ParseFloat(s[:end], 64); err == nil {
			return f
		}
	}
	return 0
}

// micros converts seconds to microseconds without leaving the range of int64.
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
