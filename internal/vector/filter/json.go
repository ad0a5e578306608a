package filter

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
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
		key, escaped, ok := c.quoted()
		if !ok || c.next() != ':' {
			return v, false
		}
		c.rest = c.rest[1:]
		if escaped {
			key = unescape(m.texts[len(m.texts):], key)
		}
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
			from := len(c.m.texts)
			c.m.texts = unescape(c.m.texts, raw)
			raw = slices.Clip(c.m.texts[from:])
		}
		return value{kind: text, text: raw}, ok
	case b == 't':
		return value{num: 1}, c.delimitedWord("true")
	case b == 'f':
		return value{}, c.delimitedWord("false")
	case b == 'n':
		return value{kind: null}, c.delimitedWord("null")
	case isDigit(b) || b == '-' || b == '+':
		return parseNumber(c.digits())
	}
	return v, ok
}

// delimitedWord consumes the literal w, which must be followed by a delimiter or the end of the input.
func (c *cursor) delimitedWord(w string) bool {
	return c.word(w) && (len(c.rest) == 0 || isSpace(c.rest[0]) || bytes.IndexByte([]byte(",]}"), c.rest[0]) >= 0)
}

// array parses an array.
func (c *cursor) array() (v value, ok bool) {
	first := len(c.m.lists)
	for depth := 0; ; {
		e := value{kind: listStart}
		switch c.next() {
		case '[':
			c.rest, ok = c.rest[1:], true
			depth++
		case '{':
			e.kind, ok = object, c.skip()
		default:
			e, ok = c.scalar()
		}
		if !ok {
			return v, false
		}
		c.m.lists = append(c.m.lists, e)
		if e.kind == listStart && c.next() != ']' {
			continue
		}
		for c.next() == ']' {
			c.rest = c.rest[1:]
			if depth--; depth == 0 {
				return value{kind: list, list: c.m.lists[first+1:]}, true
			}
			c.m.lists = append(c.m.lists, value{kind: listEnd})
		}
		if c.next() != ',' {
			return v, false
		}
		c.rest = c.rest[1:]
	}
}

// unescape appends the contents of a string to dst. It decodes the escapes of JSON and \', and keeps any other
// backslash.
func unescape(dst, raw []byte) []byte {
	const escapes, meanings = `"'\/bfnrt`, "\"'\\/\b\f\n\r\t"
	for len(raw) != 0 {
		escape := -1
		if raw[0] == '\\' && len(raw) > 1 {
			escape = strings.IndexByte(escapes, raw[1])
		}
		if escape >= 0 {
			dst, raw = append(dst, meanings[escape]), raw[2:]
		} else if r, size := escapedRune(raw); size != 0 {
			dst, raw = utf8.AppendRune(dst, r), raw[size:]
		} else {
			dst, raw = append(dst, raw[0]), raw[1:]
		}
	}
	return dst
}

// escapedRune decodes \uXXXX, or a surrogate pair of them, at the start of raw. size is 0 if there is neither.
func escapedRune(raw []byte) (r rune, size int) {
	const unitSize = len(`\u0000`)
	unit := func(b []byte) rune {
		var code [2]byte
		if len(b) < unitSize || b[0] != '\\' || b[1] != 'u' {
			return -1
		}
		if _, err := hex.Decode(code[:], b[2:unitSize]); err != nil {
			return -1
		}
		return rune(code[0])<<8 | rune(code[1])
	}
	if r = unit(raw); r < 0 {
		return 0, 0
	}
	if !utf16.IsSurrogate(r) {
		return r, unitSize
	}
	if r = utf16.DecodeRune(r, unit(raw[unitSize:])); r == utf8.RuneError {
		return 0, 0
	}
	return r, 2 * unitSize
}
