package glob

import (
	"bytes"

	"vermilion/internal/base/budget"
)

// maxStars is the maximum number of runs of '*' in a pattern, not counting a trailing one.
const maxStars = 1000

// Match reports whether all of s matches pattern. If nocase is set, ASCII letters match in either case.
func Match(pattern, s []byte, nocase bool) bool {
	matched, _ := match(pattern, s, nocase, nil)
	return matched
}

// MatchWithin is like Match, but charges its work to b. It returns false if the budget is exceeded.
func MatchWithin(pattern, s []byte, nocase bool, b *budget.Budget) bool {
	matched, uncharged := match(pattern, s, nocase, b)
	return b.Step(1+uncharged/bytesPerStep) && matched
}

const (
	bytesPerStep   = 8    // pattern bytes per budget step
	chargeInterval = 4096 // pattern bytes between charges
)

// match implements MatchWithin. uncharged is the number of pattern bytes that were processed but not yet charged to b.
func match(pattern, s []byte, nocase bool, b *budget.Budget) (matched bool, uncharged int) {
	// star is the position in pattern after the most recent '*'. attemptStart is the position in s at which the current
	// attempt to match pattern[star:] began.
	star := -1
	attemptStart := 0
	stars := 0
	p, i := 0, 0
	for p < len(pattern) && i < len(s) {
		if pattern[p] == '*' {
			for p++; p < len(pattern) && pattern[p] == '*'; p++ {
			}
			if p == len(pattern) {
				return true, uncharged + p
			}
			stars++
			if stars > maxStars {
				return false, uncharged + p
			}
			star, attemptStart = p, i
			continue
		}
		next, ok := p+1, pattern[p] == s[i]
		if !isExact(pattern[p], nocase) {
			next, ok = matchOne(pattern, p, s[i], nocase)
		}
		if ok {
			p = next
			i++
			if i == len(s) {
				for p < len(pattern) && pattern[p] == '*' {
					p++
				}
			}
			if p == len(pattern) && i == len(s) {
				return true, uncharged + p
			}
			if p < len(pattern) && i < len(s) {
				continue
			}
		}
		// On a mismatch, or if only one of pattern and s has ended, backtrack: let the most recent '*' consume one more
		// byte.
		if star < 0 {
			return false, max(p, next)
		}
		skipped := hopelessStarts(pattern[star], s[attemptStart+1:], nocase)
		uncharged += max(p, next) - star + skipped
		if uncharged >= chargeInterval {
			if !b.Step(uncharged / bytesPerStep) {
				return false, 0
			}
			uncharged = 0
		}
		attemptStart += 1 + skipped
		p, i = star, attemptStart
	}
	return len(pattern) == 0 && len(s) == 0, uncharged + p
}

// isExact reports whether a pattern element that begins with first, which is not '*', matches only that byte.
func isExact(first byte, nocase bool) bool {
	return !nocase && first != '?' && first != '[' && first != '\\'
}

// hopelessStarts returns a number of leading bytes of s that cannot match a pattern element that begins with first.
func hopelessStarts(first byte, s []byte, nocase bool) int {
	if !isExact(first, nocase) {
		return 0
	}
	if i := bytes.IndexByte(s, first); i >= 0 {
		return i
	}
	return len(s)
}

// matchOne matches c against the element of pattern at p, which is not '*', and returns
// where the next element begins.
func matchOne(pattern []byte, p int, c byte, nocase bool) (next int, ok bool) {
	switch pattern[p] {
	case '?':
		return p + 1, true
	case '[':
		return matchClass(pattern, p+1, c, nocase)
	case '\\':
		if p+1 < len(pattern) {
			p++
		}
	}
	return p + 1, equal(pattern[p], c, nocase)
}

// matchClass matches c against the class whose '[' is just before p.
func matchClass(pattern []byte, p int, c byte, nocase bool) (next int, ok bool) {
	negated := p < len(pattern) && pattern[p] == '^'
	if negated {
		p++
	}
	found := false
	for ; p < len(pattern) && pattern[p] != ']'; p++ {
		switch {
		case pattern[p] == '\\' && p+1 < len(pattern):
			p++
			found = found || pattern[p] == c
		case p+2 < len(pattern) && pattern[p+1] == '-':
			found = found || inRange(pattern[p], pattern[p+2], c, nocase)
			p += 2
		default:
			found = found || equal(pattern[p], c, nocase)
		}
	}
	return min(p+1, len(pattern)), found != negated
}

// inRange reports whether c is between a and b, which may be in either order. As in Redis, the bounds are sorted before
// their case is folded, so [Z-a] is empty with nocase.
func inRange(a, b, c byte, nocase bool) bool {
	if int8(a) > int8(b) {
		a, b = b, a
	}
	if nocase {
		a = lower(a)
		b = lower(b)
		c = lower(c)
	}
	return int8(a) <= int8(c) && int8(c) <= int8(b)
}

func equal(a, b byte, nocase bool) bool {
	return a == b || (nocase && lower(a) == lower(b))
}

// lower is C's tolower in the "C" locale.
func lower(c byte) byte {
	if c-'A' < 26 {
		c += 'a' - 'A'
	}
	return c
}
