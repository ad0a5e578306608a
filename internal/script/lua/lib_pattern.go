package lua

import "strings"

// This file implements the string functions that use patterns: find, match, gmatch and gsub.

// findOrMatch implements string.find if isFind is true, and string.match otherwise.
func findOrMatch(c Call, isFind bool) int {
	text, pattern := c.Text(1), c.Text(2)
	from := min(max(absolutePosition(c.intOr(3, 1), len(text))-1, 0), len(text))
	if isFind && (c.Arg(4).Truth() || !strings.ContainsAny(cString(pattern), patternSpecials)) {
		i := c.indexOf(text, pattern, from)
		if i < 0 {
			return c.Return(Value{})
		}
		return c.Return(Number(float64(i+1)), Number(float64(i+len(pattern))))
	}
	pattern, anchored := strings.CutPrefix(cString(pattern), "^")
	m := c.newMatcher(text, pattern)
	defer m.release()
	var begin firstClass
	if !anchored {
		begin = m.findFirstClass()
	}
	for s := from; s <= len(text); s++ {
		if !anchored {
			s = m.skip(s, begin)
		}
		if end := m.matchAt(s); end != noMatch {
			if !isFind {
				return m.pushCaptures(s, end)
			}
			n := c.Return(Number(float64(s+1)), Number(float64(end)))
			if m.numCaptures > 0 {
				n += m.pushCaptures(s, end)
			}
			return n
		}
		if anchored {
			break
		}
	}
	return c.Return(Value{})
}

// indexOf returns the offset of the first occurrence of substr in text at or after offset start, or -1. It searches in
// blocks so that the script can be interrupted.
func (c Call) indexOf(text, substr string, start int) int {
	for {
		to := min(start+blockBytes+len(substr), len(text))
		if i := strings.Index(text[start:to], substr); i >= 0 {
			return start + i
		}
		if to == len(text) {
			return -1
		}
		start += blockBytes
		c.Work(blockSteps)
	}
}

// gmatchIterator is the state of a string.gmatch iteration.
type gmatchIterator struct {
	text, pattern string
	at            int // offset at which the next search starts
	first         firstClass
	initialized   bool
}

// gmatch implements string.gmatch, which returns an iterator over the matches.
func gmatch(c Call) int {
	i := &gmatchIterator{text: c.Text(1), pattern: cString(c.Text(2))}
	return c.Return(NewFunction(i.next, c.Arg(1), c.Arg(2)).Value())
}

func (i *gmatchIterator) next(c Call) int {
	m := c.newMatcher(i.text, i.pattern)
	if !i.initialized {
		i.first, i.initialized = m.findFirstClass(), true
	}
	n := 0
	for s := i.at; s <= len(m.text); s++ {
		s = m.skip(s, i.first)
		if end := m.matchAt(s); end != noMatch {
			i.at = end
			if end == s {
				i.at++
			}
			n = m.pushCaptures(s, end)
			break
		}
	}
	m.release() // not deferred; if an error skips this call, the matcher is merely not reused by the next search
	return n
}

// gsub implements string.gsub(text, pattern, replacement [, limit]).
func gsub(c Call) int {
	text := c.Text(1)
	pattern := cString(c.Text(2))
	replacement := c.Arg(3)
	limit := c.Int32Or(4, len(text)+1)
	switch replacement.Type() {
	case TypeString, TypeNumber, TypeTable, TypeFunction:
	default:
		c.FailArg(3, "string/function/table expected")
	}
	pattern, anchored := strings.CutPrefix(pattern, "^")
	m := c.newMatcher(text, pattern)
	defer m.release()
	var begin firstClass
	if limit > 0 {
		begin = m.findFirstClass()
	}
	var out []byte
	s, n := 0, 0
	for n < limit {
		if !anchored {
			next := m.skip(s, begin)
			out = append(out, text[s:next]...)
			s = next
		}
		end := m.matchAt(s)
		if end != noMatch {
			n++
			before := len(out)
			out = m.replace(out, replacement, s, end)
			if len(out) > maxStringLen {
				c.FailPlain("%s", errNoMemory)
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

// replace appends the replacement for the match text[start:end].
func (m *matcher) replace(out []byte, replacement Value, start, end int) []byte {
	var v Value
	switch replacement.Type() {
	case TypeFunction:
		top := m.c.t.top
		m.c.t.push(replacement)
		m.pushCaptures(start, end)
		m.c.t.call(top, 1)
		v = m.c.t.stack[top]
		m.c.t.top = top
	case TypeTable:
		v = m.c.t.index(replacement, m.captureValue(0, start, end), -1)
	default:
		text, _ := replacement.ToString()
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

// expand appends a replacement string, substituting the captures for %1 to %9 and the whole match for %0.
func (m *matcher) expand(out []byte, text string, start, end int) []byte {
	for i := 0; i < len(text); i++ {
		if text[i] != '%' {
			out = append(out, text[i])
			continue
		}
		i++
		switch {
		case i >= len(text):
			out = append(out, 0) // after a trailing %, PUC-Rio's Lua copies the string's terminating NUL
		case text[i] < '0' || text[i] > '9':
			out = append(out, text[i])
		case text[i] == '0':
			out = append(out, m.text[start:end]...)
		default:
			text, _ := m.captureValue(int(text[i]-'1'), start, end).ToString()
			out = append(out, text...)
		}
	}
	return out
}
