package json

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"unicode/utf8"
	"unsafe"
)

// SyntaxError says what is wrong with a text, in Redis's words, and where.
type SyntaxError struct {
	Text         string
	Line, Column int // from 1; bytes read of the line
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("%s at line %d column %d", e.Text, e.Line, e.Column)
}

// MaxDepth is how deep arrays and objects that a client sends may be nested in each other.
const MaxDepth = 127

// AnyDepth is how deep they may be nested in a document, which can become deeper than what a client sends at once.
const AnyDepth = 10_000

// What can be wrong with a text.
const (
	endOfList        = "EOF while parsing a list"
	endOfObject      = "EOF while parsing an object"
	endOfString      = "EOF while parsing a string"
	endOfValue       = "EOF while parsing a value"
	wantColon        = "expected `:`"
	wantListComma    = "expected `,` or `]`"
	wantObjectComma  = "expected `,` or `}`"
	wantIdent        = "expected ident"
	wantValue        = "expected value"
	badEscape        = "invalid escape"
	badNumber        = "invalid number"
	hugeNumber       = "number out of range"
	controlCharacter = `control character (\u0000-\u001F) found while parsing a string`
	keyNoString      = "key must be a string"
	loneSurrogate    = "lone leading surrogate in hex escape"
	endOfHexEscape   = "unexpected end of hex escape"
	trailingComma    = "trailing comma"
	trailing         = "trailing characters"
	tooDeep          = "recursion limit exceeded"
)

// ErrNotUTF8 is the error for a text or a path that is not valid UTF-8. Its wording is RedisJSON's.
var ErrNotUTF8 = errors.New("Couldn't parse as UTF-8 string") //lint:ignore ST1005 clients see this text

// Parse appends the value of a text to b. Containers may be nested depth levels deep. The error is ErrNotUTF8 or a
// *SyntaxError. Commands and the loader both use it, so that a document that was accepted can be loaded.
func Parse(b, text []byte, depth int) (Value, error) {
	if !utf8.Valid(text) {
		return nil, ErrNotUTF8
	}
	p := parser{text: text, b: b, left: depth}
	err := p.value()
	if err == nil && p.peek() != 0 {
		err = p.failNext(trailing)
	}
	if err != nil {
		return nil, err
	}
	return p.b, nil
}

type parser struct {
	text []byte
	at   int
	b    []byte // the value so far
	left int    // how many containers may still begin within each other
	key  []byte // scratch for strings with escapes
}

// fail reports an error in what was read.
func (p *parser) fail(text string) error {
	e := &SyntaxError{Text: text, Line: 1}
	for _, c := range p.text[:min(p.at, len(p.text))] {
		e.Column++
		if c == '\n' {
			e.Line, e.Column = e.Line+1, 0
		}
	}
	return e
}

// failNext reports an error in the next byte.
func (p *parser) failNext(text string) error {
	p.at++
	return p.fail(text)
}

// peek is the next byte that is no space; 0 at the end, where atEnd is true.
func (p *parser) peek() byte {
	for ; p.at < len(p.text); p.at++ {
		if c := p.text[p.at]; c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			if c == 0 {
				return 1 // any byte that nothing begins with
			}
			return c
		}
	}
	return 0
}

func (p *parser) value() error {
	switch c := p.peek(); c {
	case 0:
		return p.failNext(endOfValue)
	case 'n':
		return p.ident("null", tagNull)
	case 't':
		return p.ident("true", tagTrue)
	case 'f':
		return p.ident("false", tagFalse)
	case '"':
		text, err := p.string()
		p.b = appendText(p.b, text)
		return err
	case '[':
		return p.nested(p.array)
	case '{':
		return p.nested(p.object)
	default:
		if c == '-' || c >= '0' && c <= '9' {
			return p.number()
		}
		return p.failNext(wantValue)
	}
}

func (p *parser) ident(word string, tag byte) error {
	for i := range len(word) {
		if p.at == len(p.text) {
			return p.fail(endOfValue)
		}
		p.at++
		if p.text[p.at-1] != word[i] {
			return p.fail(wantIdent)
		}
	}
	p.b = append(p.b, tag)
	return nil
}

func (p *parser) nested(container func() error) error {
	if p.left == 0 {
		return p.failNext(tooDeep)
	}
	p.left--
	p.at++
	err := container()
	p.left++
	return err
}

func (p *parser) array() error {
	from := len(p.b)
	p.b = append(p.b, 0, 0)
	for n := 0; ; n++ {
		switch c := p.peek(); {
		case c == ']':
			p.at++
			p.b = closeContainer(p.b, from, tagArray8, n)
			return nil
		case c == 0:
			return p.failNext(endOfList)
		case n > 0 && c != ',':
			return p.failNext(wantListComma)
		case n > 0:
			p.at++
			if p.peek() == ']' {
				return p.failNext(trailingComma)
			}
		}
		if err := p.value(); err != nil {
			return err
		}
	}
}

func (p *parser) object() error {
	from := len(p.b)
	p.b = append(p.b, 0, 0)
	keys, twice := keySet{}, false
	for n := 0; ; n++ {
		switch c := p.peek(); {
		case c == '}':
			p.at++
			if twice {
				n = p.dropFormer(from)
			}
			p.b = closeContainer(p.b, from, tagObject8, n)
			return nil
		case c == 0:
			return p.failNext(endOfObject)
		case n > 0 && c != ',':
			return p.failNext(wantObjectComma)
		case n > 0:
			p.at++
		}
		switch c := p.peek(); {
		case c == 0:
			return p.failNext(endOfValue)
		case c == '}':
			return p.failNext(trailingComma)
		case c != '"':
			return p.failNext(keyNoString)
		}
		key, err := p.string()
		if err != nil {
			return err
		}
		twice = keys.add(key, p.b[from+header[0]:]) || twice
		p.b = appendText(p.b, key)
		switch p.peek() {
		case ':':
			p.at++
		case 0:
			return p.failNext(endOfObject)
		default:
			return p.failNext(wantColon)
		}
		if err := p.value(); err != nil {
			return err
		}
	}
}

// keySet finds out whether a key comes twice in an object.
type keySet struct {
	n    int
	many map[string]struct{} // nil: there are few, which are compared with each other
}

// add adds a key, and says whether it was there. members is what the object has so far.
func (s *keySet) add(key, members []byte) (twice bool) {
	s.n++
	if s.n <= fewMembers {
		it := Elements{object: true, rest: members}
		return it.find(key)
	}
	if s.many == nil {
		s.many = map[string]struct{}{}
		for it := (Elements{object: true, rest: members}); it.Next(); {
			s.many[string(it.Key)] = struct{}{}
		}
	}
	_, twice = s.many[string(key)]
	s.many[string(key)] = struct{}{}
	return twice
}

// dropFormer gives each key of the object at from its last value, in the place of its first one. It returns the number
// of keys.
func (p *parser) dropFormer(from int) (n int) {
	members := append([]byte(nil), p.b[from+header[0]:]...)
	last := map[string]Value{}
	for it := (Elements{object: true, rest: members}); it.Next(); {
		last[string(it.Key)] = it.Value[:it.Value.Size()]
	}
	p.b = p.b[:from+header[0]]
	for it := (Elements{object: true, rest: members}); it.Next(); {
		if v, ok := last[string(it.Key)]; ok {
			p.b = append(appendText(p.b, it.Key), v...)
			delete(last, string(it.Key))
			n++
		}
	}
	return n
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// digit says whether the next byte is one.
func (p *parser) digit() bool { return p.at < len(p.text) && isDigit(p.text[p.at]) }

func (p *parser) number() error {
	from, whole := p.at, true
	if p.text[p.at] == '-' {
		p.at++
	}
	switch {
	case p.at == len(p.text):
		return p.fail(endOfValue)
	case !p.digit():
		return p.failNext(badNumber)
	case p.text[p.at] == '0':
		p.at++
		if p.digit() {
			return p.failNext(badNumber)
		}
	}
	for p.digit() {
		p.at++
	}
	if p.at < len(p.text) && p.text[p.at] == '.' {
		whole = false
		p.at++
		if err := p.digits(); err != nil {
			return err
		}
	}
	if p.at < len(p.text) && p.text[p.at]|0x20 == 'e' {
		whole = false
		p.at++
		if p.at < len(p.text) && (p.text[p.at] == '+' || p.text[p.at] == '-') {
			p.at++
		}
		if err := p.digits(); err != nil {
			return err
		}
	}
	text := unsafe.String(&p.text[from], p.at-from)
	if whole && p.integer(text) {
		return nil
	}
	f, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return p.fail(hugeNumber)
	}
	p.b = appendFloat(p.b, f)
	return nil
}

// integer appends an integer, if it has 64 bits at most.
func (p *parser) integer(text string) bool {
	n, err := strconv.ParseInt(text, 10, 64)
	if err == nil && (n != 0 || text[0] != '-') {
		p.b = appendInt(p.b, n)
		return true
	}
	u, err := strconv.ParseUint(text, 10, 64)
	if err == nil {
		p.b = binary.LittleEndian.AppendUint64(append(p.b, tagUint64), u)
	}
	return err == nil
}

// digits reads one or more.
func (p *parser) digits() error {
	switch {
	case p.at == len(p.text):
		return p.fail(endOfValue)
	case !p.digit():
		return p.failNext(badNumber)
	}
	for p.digit() {
		p.at++
	}
	return nil
}

// string reads a string. The result is valid until the next one is read.
func (p *parser) string() ([]byte, error) {
	p.at++
	from := p.at
	p.key = p.key[:0]
	for ; p.at < len(p.text); p.at++ {
		switch c := p.text[p.at]; {
		case c == '"':
			text := p.text[from:p.at]
			p.at++
			if len(p.key) == 0 {
				return text, nil
			}
			p.key = append(p.key, text...)
			return p.key, nil
		case c == '\\':
			p.key = append(p.key, p.text[from:p.at]...)
			if err := p.escape(); err != nil {
				return nil, err
			}
			from = p.at + 1
		case c < ' ':
			return nil, p.failNext(controlCharacter)
		}
	}
	return nil, p.fail(endOfString)
}

var escapes = [256]byte{
	'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t',
}

// escape reads what a backslash begins, up to the last byte.
func (p *parser) escape() error {
	p.at++
	if p.at == len(p.text) {
		return p.fail(endOfString)
	}
	c := p.text[p.at]
	if c != 'u' {
		if escapes[c] == 0 {
			return p.failNext(badEscape)
		}
		p.key = append(p.key, escapes[c])
		return nil
	}
	r, err := p.hex()
	switch {
	case err != nil:
		return err
	case r >= 0xDC00 && r <= 0xDFFF:
		return p.failNext(loneSurrogate)
	case r >= 0xD800 && r <= 0xDBFF:
		for _, want := range []byte(`\u`) {
			p.at++
			if p.at == len(p.text) {
				return p.fail(endOfString)
			}
			if p.text[p.at] != want {
				return p.failNext(endOfHexEscape)
			}
		}
		low, err := p.hex()
		if err != nil {
			return err
		}
		if low < 0xDC00 || low > 0xDFFF {
			return p.failNext(loneSurrogate)
		}
		r = (r-0xD800)<<10 + (low - 0xDC00) + 0x10000
	}
	p.key = utf8.AppendRune(p.key, r)
	return nil
}

// hex reads the four digits behind an u.
func (p *parser) hex() (rune, error) {
	if p.at+4 >= len(p.text) {
		p.at = len(p.text)
		return 0, p.fail(endOfString)
	}
	n, err := strconv.ParseUint(string(p.text[p.at+1:p.at+5]), 16, 16)
	p.at += 4
	if err != nil {
		return 0, p.failNext(badEscape)
	}
	return rune(n), nil
}
