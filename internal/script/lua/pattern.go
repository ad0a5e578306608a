package lua

import (
	"math/bits"
	"strings"
)

// matcher is a backtracking matcher for Lua patterns, like the one in PUC-Rio's lstrlib.c. It recurses only at
// quantifiers, not for each byte. In its methods, s is an offset in the text and p is an offset in the pattern.
type matcher struct {
	c           Call
	text        string
	pattern     string
	depth       int
	numCaptures int    // number of captures
	open        uint32 // bitmask of the captures that are not closed yet
	captures    [maxCaptures]captureRange
}

// newMatcher returns a matcher, which the caller must release. The state caches one matcher, because allocating one for
// every short match would be expensive.
func (c Call) newMatcher(text, pattern string) *matcher {
	s := c.t.state
	m := s.matcher
	s.matcher = nil
	if m == nil { // another match may be using the cached matcher: a gsub callback can start a nested match
		m = &matcher{}
	}
	m.c = c
	m.text = text
	m.pattern = pattern
	m.depth = 0
	return m
}

func (m *matcher) release() {
	m.text, m.pattern = "", ""
	m.c.t.state.matcher = m
}

// firstClass is the character class that every match of a pattern must start with. It is used to skip positions that
// cannot match.
type firstClass struct {
	class, end int  // offsets of the class in the pattern; they are equal if a match can start with any byte
	literal    bool // the class is a single character
}

// findFirstClass returns the class that the first item of the pattern requires, if any.
func (m *matcher) findFirstClass() (b firstClass) {
	p := 0
	if strings.HasPrefix(m.pattern, "(") {
		p = 1
	}
	if p >= len(m.pattern) || strings.IndexByte("()$", m.pattern[p]) >= 0 {
		return b
	}
	if m.pattern[p] == '%' && (p+1 == len(m.pattern) || strings.IndexByte("bf0123456789", m.pattern[p+1]) >= 0) {
		return b
	}
	end := m.classEnd(p)
	if end < len(m.pattern) && strings.IndexByte("?*-", m.pattern[end]) >= 0 {
		return b
	}
	return firstClass{p, end, end == p+1 && m.pattern[p] != '.'}
}

// skip returns the next offset, at or after s, at which to attempt a match. It scans at most blockBytes bytes, so the
// byte at the returned offset is not guaranteed to be in the class b.
func (m *matcher) skip(s int, b firstClass) int {
	if b.class == b.end || s >= len(m.text) {
		return s
	}
	from, to := s, min(s+blockBytes, len(m.text))
	if b.literal {
		s = strings.IndexByte(m.text[from:to], m.pattern[b.class])
		if s < 0 {
			s = to
		} else {
			s += from
		}
	} else {
		for s < to && !m.matchByte(s, b.class, b.end) {
			s++
		}
	}
	m.c.Work((s - from) >> 6)
	return s
}

// captureRange is the substring matched by a parenthesized part of the pattern.
type captureRange struct {
	start, length int // length is positionCapture for "()"
}

const (
	maxCaptures   = 32
	maxMatchDepth = 100_000

	positionCapture = -1
	noMatch         = -1
)

const patternSpecials = "^$*+?.([%-"

// cString truncates s at its first NUL byte, as C's string functions do.
func cString(s string) string {
	if end := strings.IndexByte(s, 0); end >= 0 {
		return s[:end]
	}
	return s
}

// matchAt matches the whole pattern at offset s. It returns the end offset of the match, or noMatch.
func (m *matcher) matchAt(s int) int {
	m.numCaptures, m.open = 0, 0
	return m.match(s, 0)
}

// match matches pattern[p:] at offset s. On failure it restores the capture state.
func (m *matcher) match(s, p int) int {
	m.depth++
	if m.depth > maxMatchDepth {
		m.c.Fail("pattern too complex")
	}
	m.c.Work(1)
	level, open := m.numCaptures, m.open
	end := m.matchItems(s, p)
	if end == noMatch {
		m.numCaptures, m.open = level, open
	}
	m.depth--
	return end
}

// matchItems matches pattern[p:] against the text at offset s. It returns the end offset of the match, or noMatch.
func (m *matcher) matchItems(s, p int) int {
	for p < len(m.pattern) {
		switch m.pattern[p] {
		case '(':
			if m.numCaptures >= maxCaptures {
				m.c.Fail("too many captures")
			}
			p++
			if p < len(m.pattern) && m.pattern[p] == ')' {
				m.captures[m.numCaptures] = captureRange{s, positionCapture}
				p++
			} else {
				m.captures[m.numCaptures] = captureRange{s, 0}
				m.open |= 1 << m.numCaptures
			}
			m.numCaptures++
			continue
		case ')':
			if m.open == 0 {
				m.c.Fail("invalid pattern capture")
			}
			last := bits.Len32(m.open) - 1
			m.open &^= 1 << last
			m.captures[last].length = s - m.captures[last].start
			p++
			continue
		case '$':
			if p+1 == len(m.pattern) {
				if s == len(m.text) {
					return s
				}
				return noMatch
			}
		case '%':
			if p+1 < len(m.pattern) {
				next, end, done := m.escape(s, p)
				if done {
					if next == noMatch {
						return noMatch
					}
					s, p = next, end
					continue
				}
			}
		}
		end := m.classEnd(p)
		repeat := byte(0)
		if end < len(m.pattern) {
			repeat = m.pattern[end]
		}
		switch repeat {
		case '?':
			if m.matchByte(s, p, end) {
				if e := m.match(s+1, end+1); e != noMatch {
					return e
				}
			}
			p = end + 1
		case '+', '*':
			return m.matchGreedy(s, p, end, repeat == '+')
		case '-':
			return m.matchLazy(s, p, end)
		default:
			if !m.matchByte(s, p, end) {
				return noMatch
			}
			s, p = s+1, end
		}
	}
	return s
}

// escape matches the item at pattern offset p if it is %b, %f or a back reference. next is the text offset after the
// match, or noMatch, and end is the pattern offset after the item. handled is false for all other escapes, which are
// character classes.
func (m *matcher) escape(s, p int) (next, end int, handled bool) {
	switch kind := m.pattern[p+1]; {
	case kind == 'b':
		return m.balanced(s, p+2), p + 4, true
	case kind == 'f':
		p += 2
		if p >= len(m.pattern) || m.pattern[p] != '[' {
			m.c.Fail("missing '[' after '%%f' in pattern")
		}
		end = m.classEnd(p)
		before, at := byte(0), byte(0)
		if s > 0 {
			before = m.text[s-1]
		}
		if s < len(m.text) {
			at = m.text[s]
		}
		if m.inSet(before, p, end-1) || !m.inSet(at, p, end-1) {
			return noMatch, end, true
		}
		return s, end, true
	case kind >= '0' && kind <= '9':
		i := int(kind) - '1'
		if i < 0 || i >= m.numCaptures || m.open>>i&1 != 0 {
			m.c.Fail("invalid capture index")
		}
		k := m.captures[i]
		if k.length == positionCapture || !strings.HasPrefix(m.text[s:], m.text[k.start:][:k.length]) {
			return noMatch, 0, true
		}
		return s + k.length, p + 2, true
	}
	return 0, 0, false
}

// balanced matches %bxy: an x and everything up to the matching y.
func (m *matcher) balanced(s, p int) int {
	if p+1 >= len(m.pattern) {
		m.c.Fail("unbalanced pattern")
	}
	if s >= len(m.text) || m.text[s] != m.pattern[p] {
		return noMatch
	}
	begin := m.pattern[p]
	end := m.pattern[p+1]
	depth := 1
	for s++; s < len(m.text); s++ {
		switch m.text[s] {
		case end:
			depth--
			if depth == 0 {
				return s + 1
			}
		case begin:
			depth++
		}
	}
	return noMatch
}

// matchGreedy matches the class pattern[p:end] with the quantifier * or +, and then the rest of the pattern.
func (m *matcher) matchGreedy(s, p, end int, atLeastOne bool) int {
	n := m.span(s, p, end)
	m.c.Work(n >> 4)
	minCount := 0
	if atLeastOne {
		minCount = 1
	}
	if end+1 == len(m.pattern) { // last item of the pattern, so no backtracking is needed
		if n < minCount {
			return noMatch
		}
		return s + n
	}
	for ; n >= minCount; n-- {
		if e := m.match(s+n, end+1); e != noMatch {
			return e
		}
	}
	return noMatch
}

// span returns the number of consecutive bytes at offset s that are in the class pattern[p:end].
func (m *matcher) span(s, p, end int) (n int) {
	text := m.text[s:]
	if m.pattern[p] == '%' {
		if bits := patternClasses[m.pattern[p+1]]; bits != 0 { // fast path for classes such as %w
			for n < len(text) && classes[text[n]]&bits != 0 {
				n++
			}
			return n
		}
	}
	if end-p == 4 && m.pattern[p:p+2] == "[^" && m.pattern[p+2] != '%' { // fast path for sets such as [^,]
		n = strings.IndexByte(text, m.pattern[p+2])
		if n < 0 {
			n = len(text)
		}
		return n
	}
	for m.matchByte(s+n, p, end) {
		n++
	}
	return n
}

// matchLazy matches the class pattern[p:end] with the non-greedy quantifier "-", and then the rest of the pattern.
func (m *matcher) matchLazy(s, p, end int) int {
	for {
		if e := m.match(s, end+1); e != noMatch {
			return e
		}
		if !m.matchByte(s, p, end) {
			return noMatch
		}
		s++
	}
}

// classEnd returns the end offset of the character class that starts at p: a character, an escape or a set.
func (m *matcher) classEnd(p int) int {
	first := m.pattern[p]
	p++
	if first == '%' {
		if p >= len(m.pattern) {
			m.c.Fail("malformed pattern (ends with '%%')")
		}
		return p + 1
	}
	if first != '[' {
		return p
	}
	if p < len(m.pattern) && m.pattern[p] == '^' {
		p++
	}
	for begin := p; ; { // a leading ']' is a literal
		if p >= len(m.pattern) {
			m.c.Fail("malformed pattern (missing ']')")
		}
		b := m.pattern[p]
		if b == ']' && p > begin {
			return p + 1
		}
		p++
		if b == '%' && p < len(m.pattern) {
			p++
		}
	}
}

// matchByte reports whether the byte at offset s is in the class pattern[p:end].
func (m *matcher) matchByte(s, p, end int) bool {
	if s >= len(m.text) {
		return false
	}
	b := m.text[s]
	switch m.pattern[p] {
	case '.':
		return true
	case '%':
		return InClass(b, m.pattern[p+1])
	case '[':
		return m.inSet(b, p, end-1)
	}
	return m.pattern[p] == b
}

// inSet reports whether b is in the set whose brackets are at offsets p and end.
func (m *matcher) inSet(b byte, p, end int) bool {
	in := true
	p++
	if m.pattern[p] == '^' {
		in = false
		p++
	}
	for ; p < end; p++ {
		switch {
		case m.pattern[p] == '%':
			p++
			if InClass(b, m.pattern[p]) {
				return in
			}
		case m.pattern[p+1] == '-' && p+2 < end:
			if m.pattern[p] <= b && b <= m.pattern[p+2] {
				return in
			}
			p += 2
		case m.pattern[p] == b:
			return in
		}
	}
	return !in
}

// patternClasses maps a class letter, such as the a in %a, to the corresponding bits of the lexer's classes table.
var patternClasses = [256]uint8{
	'a': lower | upper, 'c': control, 'd': digit, 'l': lower, 'p': punctuation, 's': blank, 'u': upper,
	'w': lower | upper | digit, 'x': digit | hexLetter,
}

// InClass reports whether b is in the pattern class %class, for example %a. An uppercase letter selects the complement,
// and a character that names no class matches itself.
func InClass(b, class byte) bool {
	bits := patternClasses[class|0x20]
	if bits == 0 || class < 'A' {
		if class|0x20 != 'z' {
			return class == b
		}
		return (b == 0) == (class == 'z')
	}
	return (classes[b]&bits != 0) == (class&0x20 != 0)
}

// captureValue returns capture i of the match text[start:end]. If the pattern has no captures, capture 0 is the whole
// match.
func (m *matcher) captureValue(i, start, end int) Value {
	if i >= m.numCaptures {
		if i > 0 {
			m.c.Fail("invalid capture index")
		}
		return m.c.slice(m.text, start, end)
	}
	if m.open>>i&1 != 0 {
		m.c.Fail("unfinished capture")
	}
	k := m.captures[i]
	if k.length == positionCapture {
		return Number(float64(k.start + 1))
	}
	return m.c.slice(m.text, k.start, k.start+k.length)
}

// pushCaptures pushes all captures and returns their count.
func (m *matcher) pushCaptures(start, end int) int {
	n := max(m.numCaptures, 1)
	for i := range n {
		m.c.Push(m.captureValue(i, start, end))
	}
	return n
}
