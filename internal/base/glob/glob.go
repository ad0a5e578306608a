package glob

import "vermilion/internal/base/budget"

// maxStars is the number of groups of '*' that may precede the rest of a pattern.
const maxStars = 1000

// Match tells whether the whole of s matches pattern. If nocase is set, ASCII letters
// match in either case.
func Match(pattern, s []byte, nocase bool) bool {
	matched, _ := match(pattern, s, nocase, nil)
	return matched
}

// MatchWithin is Match that charges its steps to a budget. It returns false if they
// exceed it.
func MatchWithin(pattern, s []byte, nocase bool, b *budget.Budget) bool {
	matched, read := match(pattern, s, nocase, b)
	return b.Step(1+read/readPerStep) && matched
}

const (
	readPerStep   = 8    // bytes of the pattern
	chargedAtOnce = 4096 // likewise
)

// match also returns how many bytes of the pattern it has read but not charged to b.
func match(pattern, s []byte, nocase bool, b *budget.Budget) (matched bool, read int) {
	// The last '*': where the pattern goes on after it and where in s it was tried.
	star, from, stars := -1, 0, 0
	p, i := 0, 0
	for p < len(pattern) && i < len(s) {
		if pattern[p] == '*' {
			for p++; p < len(pattern) && pattern[p] == '*'; p++ {
			}
			if p == len(pattern) {
				return true, read + p
			}
			stars++
			if stars > maxStars {
				return false, read + p
			}
			star, from = p, i
			continue
		}
		next, ok := matchOne(pattern, p, s[i], nocase)
		if ok {
			p = next
			i++
			if i == len(s) {
				for p < len(pattern) && pattern[p] == '*' {
					p++
				}
			}
			if p == len(pattern) && i == len(s) {
				return true, read + p
			}
			if p < len(pattern) && i < len(s) {
				continue
			}
		}
		// A mismatch, or one side ended before the other: widen the last '*'.
		if star < 0 {
			return false, max(p, next)
		}
		read += max(p, next) - star
		if read >= chargedAtOnce {
			if !b.Step(read / readPerStep) {
				return false, 0
			}
			read = 0
		}
		from++
		p, i = star, from
	}
	return len(pattern) == 0 && len(s) == 0, read + p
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

// inRange tells whether c is between a and b, in whichever order they are. The bounds
// are put in order before their case is folded, as in Redis: with nocase [Z-a] is empty.
func inRange(a, b, c byte, nocase bool) bool {
	if int8(a) > int8(b) {
		a, b = b, a
	}
	if nocase {
		a, b, c = lower(a), lower(b), lower(c)
	}
	return int8(a) <= int8(c) && int8(c) <= int8(b)
}

func equal(a, b byte, nocase bool) bool {
	return a == b || nocase && lower(a) == lower(b)
}

// lower is C's tolower in the "C" locale.
func lower(c byte) byte {
	if c-'A' < 26 {
		c += 'a' - 'A'
	}
	return c
}
