package filter

import (
	"bytes"

	"vermilion/internal/base/num"
)

// cursor is a forward-only JSON reader. It does not validate the values that it skips.
type cursor struct {
	rest []byte
	m    *Matcher // owns the buffers for decoded lists and strings
}

// field returns the value of a top-level field of a JSON object. ok is false if the field is missing, malformed or an
// object.
func (m *Matcher) field(json, name []byte) (v value, ok bool) {
	c := cursor{json, m}
	if c.next() != '{' {
		return v, false
	}
	c.rest = c.rest[1:]
	for c.next() == '"' {
		key, _, ok := c.quoted()
		if !ok || c.next() != ':' {
			return v, false
		}
		c.rest = c.rest[1:]
		if bytes.Equal(key, name) {
			return c.value()
		}
		if !c.skip() || c.next() != ',' {
			return v, false
		}
		c.rest = c.rest[1:]
	}
	return v, false
}

// next skips whitespace and returns the next byte without consuming it, or 0 at the end.
func (c *cursor) next() byte {
	for i, b := range c.rest {
		if !isSpace(b) {
			c.rest = c.rest[i:]
			return b
		}
	}
	c.rest = nil
	return 0
}

// quoted consumes a string and returns its contents without unescaping them.
func (c *cursor) quoted() (raw []byte, escaped, ok bool) {
	for i := 1; i < len(c.rest); i++ {
		switch c.rest[i] {
		case '\\':
			escaped = true
			i++
		case '"':
			raw, c.rest = c.rest[1:i], c.rest[i+1:]
			return raw, escaped, true
		}
	}
	return nil, false, false
}

// skip consumes one value.
func (c *cursor) skip() (ok bool) {
	switch b := c.next(); b {
	case '"':
		_, _, ok = c.quoted()
		return ok
	case '{':
		return c.skipNested('{', '}')
	case '[':
		return c.skipNested('[', ']')
	case 't':
		return c.word("true")
	case 'f':
		return c.word("false")
	case 'n':
		return c.word("null")
	}
	return len(c.digits()) != 0
}

// skipNested consumes an object or array delimited by openDelim and closeDelim.
func (c *cursor) skipNested(openDelim, closeDelim byte) bool {
	for depth := 0; len(c.rest) != 0; {
		switch b := c.rest[0]; b {
		case '"':
			if _, _, ok := c.quoted(); !ok {
				return false
			}
			continue
		case openDelim:
			depth++
		case closeDelim:
			depth--
		}
		c.rest = c.rest[1:]
		if depth == 0 {
			return true
		}
	}
	return false
}

func (c *cursor) word(w string) bool {
	if len(c.rest) < len(w) || string(c.rest[:len(w)]) != w {
		return false
	}
	c.rest = c.rest[len(w):]
	return true
}

// digits consumes and returns all bytes that can be part of a number.
func (c *cursor) digits() []byte {
	n := 0
	for n < len(c.rest) && (isDigit(c.rest[n]) || bytes.IndexByte([]byte("-+.eE"), c.rest[n]) >= 0) {
		n++
	}
	d := c.rest[:n]
	c.rest = c.rest[n:]
	return d
}

// value parses a scalar or an array. It fails on an object.
func (c *cursor) value() (v value, ok bool) {
	if c.next() == '[' {
		return c.array()
	}
	return c.scalar()
}

// scalar parses a string, number, boolean or null.
func (c *cursor) scalar() (v value, ok bool) {
	switch b := c.next(); {
	case b == '"':
		raw, escaped, ok := c.quoted()
		if escaped {
			raw = c.m.unescape(raw)
		}
		return value{kind: text, text: raw}, ok
	case b == 't':
		return value{num: 1}, c.delimitedWord("true")
	case b == 'f':
		return value{}, c.delimitedWord("false")
	case b == 'n':
		return value{kind: null}, c.delimitedWord("null")
	case isDigit(b) || b == '-' || b == '+':
		v.num, ok = num.ParseFloat(c.digits())
	}
	return v, ok
}

// delimitedWord consumes the literal w, which must be followed by a delimiter or the end of the input.
func (c *cursor) delimitedWord(w string) bool {
	return c.word(w) && (len(c.rest) == 0 || isSpace(c.rest[0]) || bytes.IndexByte([]byte(",]}"), c.rest[0]) >= 0)
}

// array parses an array of scalars and arrays. Nested arrays are validated, but their elements are not stored.
func (c *cursor) array() (v value, ok bool) {
	first := len(c.m.lists)
	for depth := 0; ; {
		e := value{kind: list}
		inner := c.next() == '['
		if inner {
			c.rest = c.rest[1:]
		} else if e, ok = c.scalar(); !ok {
			return v, false
		}
		if depth == 1 {
			c.m.lists = append(c.m.lists, e)
		}
		if inner {
			depth++
			if c.next() != ']' {
				continue
			}
		}
		for c.next() == ']' {
			c.rest = c.rest[1:]
			depth--
			if depth == 0 {
				return value{kind: list, list: c.m.lists[first:]}, true
			}
		}
		if c.next() != ',' {
			return v, false
		}
		c.rest = c.rest[1:]
	}
}

// unescape decodes \n, \r and \t in a string. In all other escapes, including \uXXXX, it only drops the backslash.
func (m *Matcher) unescape(raw []byte) []byte {
	from := len(m.texts)
	for i := 0; i < len(raw); i++ {
		b := raw[i]
		if b == '\\' {
			i++
			switch b = raw[i]; b {
			case 'n':
				b = '\n'
			case 'r':
				b = '\r'
			case 't':
				b = '\t'
			}
		}
		m.texts = append(m.texts, b)
	}
	return m.texts[from:len(m.texts):len(m.texts)]
}
