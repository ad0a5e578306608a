package json

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"
	"unsafe"
)

// SyntaxError describes invalid JSON text. Its message matches RedisJSON.
type SyntaxError struct {
	Text         string
	Line, Column int // Line is 1-based; Column is the number of bytes read on that line
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("%s at line %d column %d", e.Text, e.Line, e.Column)
}

// MaxDepth is the maximum nesting depth of a value sent by a client.
const MaxDepth = 127

// MaxStoredDepth is the maximum nesting depth of a stored document, which edits can make deeper than MaxDepth.
const MaxStoredDepth = 10_000

// Syntax error messages.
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
	keyNotString     = "key must be a string"
	loneSurrogate    = "lone leading surrogate in hex escape"
	endOfHexEscape   = "unexpected end of hex escape"
	trailingComma    = "trailing comma"
	trailing         = "trailing characters"
	tooDeep          = "recursion limit exceeded"
)

// ErrNotUTF8 is the error for a text or a path that is not valid UTF-8. Its message matches RedisJSON.
var ErrNotUTF8 = errors.New("Couldn't parse as UTF-8 string")

// Parse parses JSON text (RFC 8259) and appends its binary encoding to b. depth is the maximum nesting depth. The error
// is ErrNotUTF8 or a *SyntaxError. Commands and the RDB loader both use Parse, so any document that a command accepts
// can be loaded again after it is saved.
func Parse(b, text []byte, depth int) (Value, error) {
	if !utf8.Valid(text) {
		return nil, ErrNotUTF8
	}
	p := parser{text: text, b: b, depthLeft: depth}
	if err := p.document(); err != nil {
		return nil, err
	}
	return p.b, nil
}

type parser struct {
	text      []byte
	pos       int
	b         []byte // output
	depthLeft int    // number of nesting levels that are still allowed
	scratch   []byte // scratch buffer for strings with escapes

	pieces *pieceReader // the source of further text; nil if text is the whole document
}

// document parses a value that must extend to the end of the text.
func (p *parser) document() error {
	err := p.value()
	if err == nil && p.peek() != 0 {
		err = p.failNext(trailing)
	}
	return err
}

// skipComma consumes a comma, which is the only place where a piece of the text can end.
func (p *parser) skipComma() {
	p.pos++
	if p.pieces != nil && p.pos == len(p.text) {
		p.nextPiece()
	}
}

// fail returns an error located at the last byte consumed.
func (p *parser) fail(text string) error {
	e := &SyntaxError{Text: text, Line: 1}
	for _, c := range p.text[:min(p.pos, len(p.text))] {
		e.Column++
		if c == '\n' {
			e.Line, e.Column = e.Line+1, 0
		}
	}
	return e
}

// failNext returns an error located at the next byte.
func (p *parser) failNext(text string) error {
	p.pos++
	return p.fail(text)
}

// peek skips white space and returns the next byte, or 0 at the end of the text.
func (p *parser) peek() byte {
	for ; p.pos < len(p.text); p.pos++ {
		if c := p.text[p.pos]; c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			if c == 0 {
				// a result of 0 means the end of the text, so report a NUL byte as 1, which is equally invalid in JSON
				return 1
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
		if c == '-' || (c >= '0' && c <= '9') {
			return p.number()
		}
		return p.failNext(wantValue)
	}
}

func (p *parser) ident(word string, tag byte) error {
	for i := range len(word) {
		if p.pos == len(p.text) {
			return p.fail(endOfValue)
		}
		p.pos++
		if p.text[p.pos-1] != word[i] {
			return p.fail(wantIdent)
		}
	}
	p.b = append(p.b, tag)
	return nil
}

func (p *parser) nested(container func() error) error {
	if p.depthLeft == 0 {
		return p.failNext(tooDeep)
	}
	p.depthLeft--
	p.pos++
	err := container()
	p.depthLeft++
	return err
}

func (p *parser) array() error {
	from := len(p.b)
	p.b = append(p.b, 0, 0)
	for n := 0; ; n++ {
		switch c := p.peek(); {
		case c == ']':
			p.pos++
			p.b = closeContainer(p.b, from, tagArray8, n)
			return nil
		case c == 0:
			return p.failNext(endOfList)
		case n > 0 && c != ',':
			return p.failNext(wantListComma)
		case n > 0:
			p.skipComma()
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
	for n := 0; ; n++ {
		switch c := p.peek(); {
		case c == '}':
			p.pos++
			if mayHaveDuplicates(p.b[from+headerSize[0]:], n) {
				n = p.dropDuplicates(from)
			}
			p.b = closeContainer(p.b, from, tagObject8, n)
			return nil
		case c == 0:
			return p.failNext(endOfObject)
		case n > 0 && c != ',':
			return p.failNext(wantObjectComma)
		case n > 0:
			p.skipComma()
		}
		switch c := p.peek(); {
		case c == 0:
			return p.failNext(endOfValue)
		case c == '}':
			return p.failNext(trailingComma)
		case c != '"':
			return p.failNext(keyNotString)
		}
		key, err := p.string()
		if err != nil {
			return err
		}
		p.b = appendText(p.b, key)
		switch p.peek() {
		case ':':
			p.pos++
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

// mayHaveDuplicates reports whether two of the n encoded members have the same key. It compares hashes, so very rarely
// it reports true for distinct keys.
func mayHaveDuplicates(members []byte, n int) bool {
	if n < 2 {
		return false
	}
	// The hashes of a huge object are checked in several passes, so that they take little memory.
	const hashesPerPass, maxPasses = 1 << 18, 8
	passes := min(1+n/hashesPerPass, maxPasses)
	var few [fewMembers]uint64
	hashes := few[:0]
	if n > fewMembers {
		hashes = make([]uint64, 0, n/passes+n/64)
	}
	for pass := range uint64(passes) {
		hashes = hashes[:0]
		it := Elements{object: true, rest: members}
		for it.Next() {
			if hash := hashOf(it.Key); passes == 1 || hash%uint64(passes) == pass {
				hashes = append(hashes, hash)
			}
		}
		slices.Sort(hashes)
		if len(slices.Compact(hashes)) < len(hashes) {
			return true
		}
	}
	return false
}

// dropDuplicates removes duplicate keys from the object that starts at p.b[start]. Each key keeps its first position
// and its last value. It returns the number of remaining members.
func (p *parser) dropDuplicates(start int) (n int) {
	members := append([]byte(nil), p.b[start+headerSize[0]:]...)
	last := map[string]Value{}
	it := Elements{object: true, rest: members}
	for it.Next() {
		last[string(it.Key)] = it.Value[:it.Value.Size()]
	}
	p.b = p.b[:start+headerSize[0]]
	it = Elements{object: true, rest: members}
	for it.Next() {
		if v, ok := last[string(it.Key)]; ok {
			p.b = append(appendText(p.b, it.Key), v...)
			delete(last, string(it.Key))
			n++
		}
	}
	return n
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// atDigit reports whether the next byte is a digit.
func (p *parser) atDigit() bool { return p.pos < len(p.text) && isDigit(p.text[p.pos]) }

func (p *parser) number() error {
	from, whole := p.pos, true
	if p.text[p.pos] == '-' {
		p.pos++
	}
	switch {
	case p.pos == len(p.text):
		return p.fail(endOfValue)
	case !p.atDigit():
		return p.failNext(badNumber)
	case p.text[p.pos] == '0':
		p.pos++
		if p.atDigit() {
			return p.failNext(badNumber)
		}
	}
	for p.atDigit() {
		p.pos++
	}
	if p.pos < len(p.text) && p.text[p.pos] == '.' {
		whole = false
		p.pos++
		if err := p.digits(); err != nil {
			return err
		}
	}
	if p.pos < len(p.text) && p.text[p.pos]|0x20 == 'e' {
		whole = false
		p.pos++
		if p.pos < len(p.text) && (p.text[p.pos] == '+' || p.text[p.pos] == '-') {
			p.pos++
		}
		if err := p.digits(); err != nil {
			return err
		}
	}
	text := unsafe.String(&p.text[from], p.pos-from)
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

// integer appends text to the output as an integer. It returns false if the number must be stored as a float instead.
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

// digits consumes one or more digits.
func (p *parser) digits() error {
	switch {
	case p.pos == len(p.text):
		return p.fail(endOfValue)
	case !p.atDigit():
		return p.failNext(badNumber)
	}
	for p.atDigit() {
		p.pos++
	}
	return nil
}

// string parses a string and returns it unescaped. The result is valid until the next call.
func (p *parser) string() ([]byte, error) {
	p.pos++
	from := p.pos
	p.scratch = p.scratch[:0]
	if p.pieces != nil {
		p.scratch = p.text[from:from] // unescape in place, because the string may be huge
	}
	for ; p.pos < len(p.text); p.pos++ {
		switch c := p.text[p.pos]; {
		case c == '"':
			text := p.text[from:p.pos]
			p.pos++
			if len(p.scratch) == 0 {
				return text, nil
			}
			p.scratch = append(p.scratch, text...)
			return p.scratch, nil
		case c == '\\':
			p.scratch = append(p.scratch, p.text[from:p.pos]...)
			if err := p.escape(); err != nil {
				return nil, err
			}
			from = p.pos + 1
		case c < ' ':
			return nil, p.failNext(controlCharacter)
		}
	}
	return nil, p.fail(endOfString)
}

var escapes = [256]byte{
	'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t',
}

// escape decodes the escape sequence at the current position. It stops on the last byte of the sequence.
func (p *parser) escape() error {
	p.pos++
	if p.pos == len(p.text) {
		return p.fail(endOfString)
	}
	c := p.text[p.pos]
	if c != 'u' {
		if escapes[c] == 0 {
			return p.failNext(badEscape)
		}
		p.scratch = append(p.scratch, escapes[c])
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
			p.pos++
			if p.pos == len(p.text) {
				return p.fail(endOfString)
			}
			if p.text[p.pos] != want {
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
	p.scratch = utf8.AppendRune(p.scratch, r)
	return nil
}

// hex parses the four hexadecimal digits after \u.
func (p *parser) hex() (rune, error) {
	if p.pos+4 >= len(p.text) {
		p.pos = len(p.text)
		return 0, p.fail(endOfString)
	}
	n, err := strconv.ParseUint(string(p.text[p.pos+1:p.pos+5]), 16, 16)
	p.pos += 4
	if err != nil {
		return 0, p.failNext(badEscape)
	}
	return rune(n), nil
}
