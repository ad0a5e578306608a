package filter

import (
	"bytes"

	"vermilion/internal/base/num"
)

// cursor reads JSON from its beginning. What it passes over it does not check.
type cursor struct {
	rest []byte
	m    *Matcher // where lists and texts go
}

// field is the value of a field of the object that is the JSON text. ok is false if there is none, or if it is nothing
// that an expression can use.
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

// next passes over space and is the byte that follows, 0 at the end.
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

// quoted passes over the text that begins here and returns it as it is written.
func (c *cursor) quoted() (written []byte, escaped, ok bool) {
	for i := 1; i < len(c.rest); i++ {
		switch c.rest[i] {
		case '\\':
			escaped = true
			i++
		case '"':
			written, c.rest = c.rest[1:i], c.rest[i+1:]
			return written, escaped, true
		}
	}
	return nil, false, false
}

// skip passes over the value that begins here.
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

// skipNested passes over an object or an array, which begins with opens and ends with closes.
func (c *cursor) skipNested(opens, closes byte) bool {
	for depth := 0; len(c.rest) != 0; {
		switch b := c.rest[0]; b {
		case '"':
			if _, _, ok := c.quoted(); !ok {
				return false
			}
			continue
		case opens:
			depth++
		case closes:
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

// digits passes over all that can be in a number.
func (c *cursor) digits() []byte {
	n := 0
	for n < len(c.rest) && (isDigit(c.rest[n]) || bytes.IndexByte([]byte("-+.eE"), c.rest[n]) >= 0) {
		n++
	}
	d := c.rest[:n]
	c.rest = c.rest[n:]
	return d
}

// value is the value that begins here, unless it is an object.
func (c *cursor) value() (v value, ok bool) {
	if c.next() == '[' {
		return c.array()
	}
	return c.scalar()
}

// scalar is value for one that is no array.
func (c *cursor) scalar() (v value, ok bool) {
	switch b := c.next(); {
	case b == '"':
		written, escaped, ok := c.quoted()
		if escaped {
			written = c.m.unescape(written)
		}
		return value{kind: text, text: written}, ok
	case b == 't':
		return value{num: 1}, c.lastWord("true")
	case b == 'f':
		return value{}, c.lastWord("false")
	case b == 'n':
		return value{kind: null}, c.lastWord("null")
	case isDigit(b) || b == '-' || b == '+':
		v.num, ok = num.ParseFloat(c.digits())
	}
	return v, ok
}

// lastWord is word for one that nothing but the end of a value may follow.
func (c *cursor) lastWord(w string) bool {
	return c.word(w) && (len(c.rest) == 0 || isSpace(c.rest[0]) || bytes.IndexByte([]byte(",]}"), c.rest[0]) >= 0)
}

// array is an array whose elements are scalars or arrays, however deep: what is in these is only checked.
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

// unescape is a text without its backslashes. Those that JSON has for characters by number are no more than dropped.
func (m *Matcher) unescape(written []byte) []byte {
	from := len(m.texts)
	for i := 0; i < len(written); i++ {
		b := written[i]
		if b == '\\' {
			i++
			switch b = written[i]; b {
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
