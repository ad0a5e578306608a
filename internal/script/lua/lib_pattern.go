package lua

import (
	"math/bits"
	"strings"
)

// matcher matches a pattern of Lua against a text. It calls itself for what may be shorter or longer, not for each
// byte.
type matcher struct {
	c        Call
	text     string
	pattern  string
	depth    int
	level    int    // captures
	open     uint32 // captures that are not closed yet, by bit
	captures [maxCaptures]captured
}

// newMatcher returns a matcher, which its user gives back by release: it is too large to be made for each short text.
func (c Call) newMatcher(text, pattern string) *matcher {
	s := c.t.state
	m := s.matcher
	s.matcher = nil
	if m == nil { // a function that gsub calls may search, too
		m = &matcher{}
	}
	m.c, m.text, m.pattern, m.depth = c, text, pattern, 0
	return m
}

func (m *matcher) release() {
	m.text, m.pattern = "", ""
	m.c.t.state.matcher = m
}

// start is how a pattern begins: with a class of characters that has to be there, or else there is no match at a place.
type start struct {
	class, end int  // of the class; equal: the pattern can begin with anything
	literal    bool // the class is one character
}

// beginning looks at the first item of the pattern.
func (m *matcher) beginning() (b start) {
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
	return start{p, end, end == p+1 && m.pattern[p] != '.'}
}

// skip is the first place from s on where the pattern can match, or one before it.
func (m *matcher) skip(s int, b start) int {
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
		for s < to && !m.single(s, b.class, b.end) {
			s++
		}
	}
	m.c.Work((s - from) >> 6)
	return s
}

// captured is a part of the text that a pattern has in parentheses.
type captured struct {
	start, length int // length position: "()", which stands for a place
}

const (
	maxCaptures   = 32
	maxMatchDepth = 100_000

	position = -1
	noMatch  = -1
)

const special = "^$*+?.([%-"

// cText is a text up to its first zero byte, where C's functions end.
func cText(s string) string {
	if end := strings.IndexByte(s, 0); end >= 0 {
		return s[:end]
	}
	return s
}

// matchAt matches the whole pattern with the text from s on, and returns where the match ends, or noMatch.
func (m *matcher) matchAt(s int) int {
	m.level, m.open = 0, 0
	return m.match(s, 0)
}

// match matches the pattern from p on. If it does not, the captures are as before.
func (m *matcher) match(s, p int) int {
	m.depth++
	if m.depth > maxMatchDepth {
		m.c.Fail("pattern too complex")
	}
	m.c.Work(1)
	level, open := m.level, m.open
	end := m.items(s, p)
	if end == noMatch {
		m.level, m.open = level, open
	}
	m.depth--
	return end
}

func (m *matcher) items(s, p int) int {
	for p < len(m.pattern) {
		switch m.pattern[p] {
		case '(':
			if m.level >= maxCaptures {
				m.c.Fail("too many captures")
			}
			p++
			if p < len(m.pattern) && m.pattern[p] == ')' {
				m.captures[m.level] = captured{s, position}
				p++
			} else {
				m.captures[m.level] = captured{s, 0}
				m.open |= 1 << m.level
			}
			m.level++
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
			if m.single(s, p, end) {
				if e := m.match(s+1, end+1); e != noMatch {
					return e
				}
			}
			p = end + 1
		case '+', '*':
			return m.longest(s, p, end, repeat == '+')
		case '-':
			return m.shortest(s, p, end)
		default:
			if !m.single(s, p, end) {
				return noMatch
			}
			s, p = s+1, end
		}
	}
	return s
}

// escape deals with %b, %f and %1 at p; done is false for the other escapes, which are classes.
func (m *matcher) escape(s, p int) (next, end int, done bool) {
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
		if i < 0 || i >= m.level || m.open>>i&1 != 0 {
			m.c.Fail("invalid capture index")
		}
		k := m.captures[i]
		if k.length == position || !strings.HasPrefix(m.text[s:], m.text[k.start:][:k.length]) {
			return noMatch, 0, true
		}
		return s + k.length, p + 2, true
	}
	return 0, 0, false
}

// balanced matches %bxy: from an x to the y that belongs to it.
func (m *matcher) balanced(s, p int) int {
	if p+1 >= len(m.pattern) {
		m.c.Fail("unbalanced pattern")
	}
	if s >= len(m.text) || m.text[s] != m.pattern[p] {
		return noMatch
	}
	begin, end, depth := m.pattern[p], m.pattern[p+1], 1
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

func (m *matcher) longest(s, p, end int, atLeastOne bool) int {
	n := m.span(s, p, end)
	m.c.Work(n >> 4)
	least := 0
	if atLeastOne {
		least = 1
	}
	if end+1 == len(m.pattern) { // nothing behind it can fail
		if n < least {
			return noMatch
		}
		return s + n
	}
	for ; n >= least; n-- {
		if e := m.match(s+n, end+1); e != noMatch {
			return e
		}
	}
	return noMatch
}

// span is how many bytes from s on are in the class from p to end.
func (m *matcher) span(s, p, end int) (n int) {
	text := m.text[s:]
	if m.pattern[p] == '%' {
		if bits := patternClasses[m.pattern[p+1]]; bits != 0 { // %w and the like
			for n < len(text) && classes[text[n]]&bits != 0 {
				n++
			}
			return n
		}
	}
	if end-p == 4 && m.pattern[p:p+2] == "[^" && m.pattern[p+2] != '%' { // [^,] and the like, for lists
		n = strings.IndexByte(text, m.pattern[p+2])
		if n < 0 {
			n = len(text)
		}
		return n
	}
	for m.single(s+n, p, end) {
		n++
	}
	return n
}

func (m *matcher) shortest(s, p, end int) int {
	for {
		if e := m.match(s, end+1); e != noMatch {
			return e
		}
		if !m.single(s, p, end) {
			return noMatch
		}
		s++
	}
}

// classEnd is the end of the class of characters that begins at p: a character, an escape, or a set.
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
	for begin := p; ; { // a ']' at the beginning is a character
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

// single says whether the byte at s is in the class from p to end.
func (m *matcher) single(s, p, end int) bool {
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

// inSet says whether b is in the set between the brackets at p and end.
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

// patternClasses are the bits of classes for the letters of patterns.
var patternClasses = [256]uint8{
	'a': lower | upper, 'c': control, 'd': digit, 'l': lower, 'p': punctuation, 's': blank, 'u': upper, 'w': lower | upper | digit, 'x': digit | hexLetter,
}

// InClass says whether b is in a class such as %a; %A is what is not in it, and other characters stand for themselves.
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

// captured is capture i of a match from start to end, which is its own only capture if the pattern has none.
func (m *matcher) captured(i, start, end int) Value {
	if i >= m.level {
		if i > 0 {
			m.c.Fail("invalid capture index")
		}
		return m.c.part(m.text, start, end)
	}
	if m.open>>i&1 != 0 {
		m.c.Fail("unfinished capture")
	}
	k := m.captures[i]
	if k.length == position {
		return Number(float64(k.start + 1))
	}
	return m.c.part(m.text, k.start, k.start+k.length)
}

// give pushes all captures.
func (m *matcher) give(start, end int) int {
	n := max(m.level, 1)
	for i := range n {
		m.c.Push(m.captured(i, start, end))
	}
	return n
}

// search is string.find, or string.match.
func search(c Call, find bool) int {
	text, pattern := c.Text(1), c.Text(2)
	from := min(max(fromEnd(c.intOr(3, 1), len(text))-1, 0), len(text))
	if find && (c.Arg(4).Truth() || !strings.ContainsAny(cText(pattern), special)) {
		i := c.indexOf(text, pattern, from)
		if i < 0 {
			return c.Return(Value{})
		}
		return c.Return(Number(float64(i+1)), Number(float64(i+len(pattern))))
	}
	pattern, anchored := strings.CutPrefix(cText(pattern), "^")
	m := c.newMatcher(text, pattern)
	defer m.release()
	var begin start
	if !anchored {
		begin = m.beginning()
	}
	for s := from; s <= len(text); s++ {
		if !anchored {
			s = m.skip(s, begin)
		}
		if end := m.matchAt(s); end != noMatch {
			if !find {
				return m.give(s, end)
			}
			n := c.Return(Number(float64(s+1)), Number(float64(end)))
			if m.level > 0 {
				n += m.give(s, end)
			}
			return n
		}
		if anchored {
			break
		}
	}
	return c.Return(Value{})
}

// indexOf is where a text has another one from some place on, or -1.
func (c Call) indexOf(text, part string, from int) int {
	for {
		to := min(from+blockBytes+len(part), len(text))
		if i := strings.Index(text[from:to], part); i >= 0 {
			return from + i
		}
		if to == len(text) {
			return -1
		}
		from += blockBytes
		c.Work(blockSteps)
	}
}

// matches goes through the matches of a pattern, one after the other.
type matches struct {
	text, pattern string
	at            int // where the next one may begin
	begin         start
	begun         bool
}

// gmatch returns a function that returns one match after the other.
func gmatch(c Call) int {
	i := &matches{text: c.Text(1), pattern: cText(c.Text(2))}
	return c.Return(NewFunction(i.next, c.Arg(1), c.Arg(2)).Value())
}

func (i *matches) next(c Call) int {
	m := c.newMatcher(i.text, i.pattern)
	if !i.begun {
		i.begin, i.begun = m.beginning(), true
	}
	n := 0
	for s := i.at; s <= len(m.text); s++ {
		s = m.skip(s, i.begin)
		if end := m.matchAt(s); end != noMatch {
			i.at = end
			if end == s {
				i.at++
			}
			n = m.give(s, end)
			break
		}
	}
	m.release() // an error costs the next search a new matcher
	return n
}

// gsub is string.gsub(text, pattern, replacement [, most]).
func gsub(c Call) int {
	text, pattern, with := c.Text(1), cText(c.Text(2)), c.Arg(3)
	most := c.Int32Or(4, len(text)+1)
	switch with.Type() {
	case TypeString, TypeNumber, TypeTable, TypeFunction:
	default:
		c.FailArg(3, "string/function/table expected")
	}
	pattern, anchored := strings.CutPrefix(pattern, "^")
	m := c.newMatcher(text, pattern)
	defer m.release()
	var begin start
	if most > 0 {
		begin = m.beginning()
	}
	var out []byte
	s, n := 0, 0
	for n < most {
		if !anchored {
			next := m.skip(s, begin)
			out = append(out, text[s:next]...)
			s = next
		}
		end := m.matchAt(s)
		if end != noMatch {
			n++
			before := len(out)
			out = m.replace(out, with, s, end)
			if len(out) > maxText {
				c.FailPlain("%s", errNotEnough)
			}
			c.t.state.charge(len(out) - before)
		}
		if end != noMatch && end > s {
			s = end
		} else if s < len(text) {
			out = append(out, text[s])
			s++
		} else {
			break
		}
		if anchored {
			break
		}
	}
	return c.Return(Bytes(c.t.appendText(out, text[s:])), Number(float64(n)))
}

// replace appends what takes the place of a match.
func (m *matcher) replace(out []byte, with Value, start, end int) []byte {
	var v Value
	switch with.Type() {
	case TypeFunction:
		top := m.c.t.top
		m.c.t.push(with)
		m.give(start, end)
		m.c.t.call(top, 1)
		v = m.c.t.stack[top]
		m.c.t.top = top
	case TypeTable:
		v = m.c.t.index(with, m.captured(0, start, end), -1)
	default:
		text, _ := with.ToString()
		return m.expand(out, text, start, end)
	}
	if !v.Truth() {
		return append(out, m.text[start:end]...)
	}
	text, ok := v.ToString()
	if !ok {
		m.c.Fail("invalid replacement value (a %s)", v.Type())
	}
	return append(out, text...)
}

// expand appends a text in which %1 stands for the first capture and %0 for the whole match.
func (m *matcher) expand(out []byte, text string, start, end int) []byte {
	for i := 0; i < len(text); i++ {
		if text[i] != '%' {
			out = append(out, text[i])
			continue
		}
		i++
		switch {
		case i >= len(text):
			out = append(out, 0) // the zero byte behind a text of C
		case text[i] < '0' || text[i] > '9':
			out = append(out, text[i])
		case text[i] == '0':
			out = append(out, m.text[start:end]...)
		default:
			text, _ := m.captured(int(text[i]-'1'), start, end).ToString()
			out = append(out, text...)
		}
	}
	return out
}
