package script

import (
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"vermilion/internal/script/lua"
)

// jsonDecoder reads JSON token by token. Positions in errors count from one.
type jsonDecoder struct {
	c     call
	cfg   *jsonConfig
	in    string
	at    int
	depth int

	token jsonToken
	begin int       // of the token
	value lua.Value // of a string, number, bool or null
	wrong string    // what is wrong with a token that is none
	texts textCache
}

// textCache has the last short texts that were read: the objects of a list mostly have the same keys.
type textCache [64]lua.Value

func (t *textCache) value(m *machine, text string) lua.Value {
	if len(text) == 0 || len(text) > 32 {
		return m.Text(text)
	}
	v := &t[(int(text[0])*31+int(text[len(text)-1])*7+len(text))%len(t)]
	if known, ok := v.AsString(); !ok || known != text {
		*v = m.Text(text)
	}
	return *v
}

// jsonToken is the kind of a token.
type jsonToken uint8

const (
	noToken jsonToken = iota
	objectBegin
	objectEnd
	arrayBegin
	arrayEnd
	textToken
	numberToken
	boolToken
	nullToken
	colonToken
	commaToken
	endToken
	blankToken
	longToken // one of several characters, or none
)

// jsonTokens are the names of tokens in errors.
var jsonTokens = [...]string{
	objectBegin: "T_OBJ_BEGIN", objectEnd: "T_OBJ_END", arrayBegin: "T_ARR_BEGIN", arrayEnd: "T_ARR_END", textToken: "T_STRING",
	numberToken: "T_NUMBER", boolToken: "T_BOOLEAN", nullToken: "T_NULL", colonToken: "T_COLON", commaToken: "T_COMMA", endToken: "T_END",
}

// jsonBytes are the tokens that bytes begin.
var jsonBytes = func() (tokens [256]jsonToken) {
	for i, token := range map[byte]jsonToken{
		'{': objectBegin, '}': objectEnd, '[': arrayBegin, ']': arrayEnd, ':': colonToken, ',': commaToken, 0: endToken,
	} {
		tokens[i] = token
	}
	for _, b := range []byte(" \t\n\r") {
		tokens[b] = blankToken
	}
	for _, b := range []byte("fiInNt\"+-0123456789") {
		tokens[b] = longToken
	}
	return tokens
}()

func decodeJSON(c call, cfg *jsonConfig) lua.Value {
	if c.Len() != 1 {
		c.FailArg(1, "expected 1 argument")
	}
	d := jsonDecoder{c: c, cfg: cfg, in: c.Text(1)}
	if len(d.in) >= 2 && (d.in[0] == 0 || d.in[1] == 0) {
		c.Fail("JSON parser does not support UTF-16 or UTF-32")
	}
	d.next()
	v := d.read()
	d.next()
	if d.token != endToken {
		d.fail("the end")
	}
	return v
}

func (d *jsonDecoder) fail(expected string) {
	found := jsonTokens[d.token]
	if d.token == noToken {
		found = d.wrong
	}
	d.c.Fail("Expected %s but found %s at character %d", expected, found, d.begin+1)
}

// read returns the value that begins with the present token.
func (d *jsonDecoder) read() lua.Value {
	d.c.Work(1)
	switch d.token {
	case textToken, numberToken, boolToken, nullToken:
		return d.value
	case objectBegin:
		return d.object()
	case arrayBegin:
		return d.array()
	}
	d.fail("value")
	return lua.Value{}
}

// table makes a table. It lies on the stack until it is part of another one, so that its memory is counted.
func (d *jsonDecoder) table() *lua.Table {
	d.depth++
	if d.depth > d.cfg.decodeDepth || d.depth > maxResults/2 {
		d.c.Fail("Found too many nested data structures (%d) at character %d", d.depth, d.at)
	}
	t := d.c.m.NewTable(0, 0)
	d.c.Push(t.Value())
	return t
}

func (d *jsonDecoder) finish(t *lua.Table) lua.Value {
	d.depth--
	d.c.Pop()
	return t.Value()
}

func (d *jsonDecoder) object() lua.Value {
	t := d.table()
	d.next()
	if d.token == objectEnd {
		return d.finish(t)
	}
	for {
		if d.token != textToken {
			d.fail("object key string")
		}
		k := d.value
		d.next()
		if d.token != colonToken {
			d.fail("colon")
		}
		d.next()
		t.Set(k, d.read())
		d.next()
		if d.token == objectEnd {
			return d.finish(t)
		}
		if d.token != commaToken {
			d.fail("comma or object end")
		}
		d.next()
	}
}

func (d *jsonDecoder) array() lua.Value {
	t := d.table()
	if d.cfg.markArrays {
		t.SetMetatable(arrayMark)
	}
	for n := 1; ; n++ {
		d.next()
		if n == 1 && d.token == arrayEnd {
			break
		}
		t.SetIndex(n, d.read())
		d.next()
		if d.token == arrayEnd {
			break
		}
		if d.token != commaToken {
			d.fail("comma or array end")
		}
	}
	return d.finish(t)
}

// next reads the next token.
func (d *jsonDecoder) next() {
	for ; ; d.at++ {
		d.begin = d.at
		if d.at == len(d.in) {
			d.token = endToken
			return
		}
		d.token = jsonBytes[d.in[d.at]]
		if d.token != blankToken {
			break
		}
	}
	switch d.token {
	case noToken:
		d.none("invalid token")
	case endToken:
	case longToken:
		d.long()
	default:
		d.at++
	}
}

// long reads a token of several characters.
func (d *jsonDecoder) long() {
	first, rest := d.in[d.at], d.in[d.at:]
	switch {
	case first == '"':
		d.text()
	case first == '-' || first >= '0' && first <= '9':
		if !d.cfg.decodeInvalid && invalidNumber(rest) {
			d.none("invalid number")
			return
		}
		d.number()
	case strings.HasPrefix(rest, "true"):
		d.word(boolToken, lua.True, 4)
	case strings.HasPrefix(rest, "false"):
		d.word(boolToken, lua.False, 5)
	case strings.HasPrefix(rest, "null"):
		d.word(nullToken, lua.Null, 4)
	case d.cfg.decodeInvalid && invalidNumber(rest):
		d.number()
	default:
		d.none("invalid token")
	}
}

func (d *jsonDecoder) word(token jsonToken, v lua.Value, length int) {
	d.token, d.value = token, v
	d.at += length
}

func (d *jsonDecoder) none(wrong string) {
	d.token, d.wrong, d.begin = noToken, wrong, d.at
}

// invalidNumber says that a text begins with what C takes for a number and JSON does not.
func invalidNumber(text string) bool {
	if text[0] == '+' {
		return true
	}
	text = strings.ToLower(strings.TrimPrefix(text[:min(len(text), 4)], "-"))
	if len(text) > 1 && text[0] == '0' {
		return text[1] == 'x' || text[1] >= '0' && text[1] <= '9'
	}
	return strings.HasPrefix(text, "inf") || strings.HasPrefix(text, "nan")
}

// numberStart is the longest beginning of a text that C's strtod takes for a number.
var numberStart = func() *regexp.Regexp {
	re := regexp.MustCompile(`(?i)^[-+]?(inf(inity)?|nan(\([0-9a-z_]*\))?|` +
		`0x([0-9a-f]+\.?[0-9a-f]*|\.[0-9a-f]+)(p[-+]?[0-9]+)?|([0-9]+\.?[0-9]*|\.[0-9]+)(e[-+]?[0-9]+)?)`)
	re.Longest()
	return re
}()

// number reads the longest text that is a number.
func (d *jsonDecoder) number() {
	rest := d.in[d.at:]
	n := 0
	for n < len(rest) && (rest[n] >= '0' && rest[n] <= '9' || rest[n]|0x20 >= 'a' && rest[n]|0x20 <= 'z' ||
		strings.IndexByte("+-._()", rest[n]) >= 0) {
		n++
	}
	f, ok := lua.ParseNumber(rest[:n])
	if !ok { // not all of this is one
		n = len(numberStart.FindString(rest))
		f, ok = lua.ParseNumber(rest[:n])
	}
	if !ok {
		d.none("invalid number")
		return
	}
	d.word(numberToken, lua.Number(f), n)
}

// text reads a string.
func (d *jsonDecoder) text() {
	d.at++
	from := d.at
	var out []byte // what lies before from, once there was an escape
	for ; d.at < len(d.in); d.at++ {
		if d.at%(64<<10) == 0 { // a text can be long
			d.c.Work(1000)
		}
		switch d.in[d.at] {
		case '"':
			part := d.in[from:d.at]
			d.at++
			d.token = textToken
			if out == nil {
				d.value = d.texts.value(d.c.m, part)
			} else {
				d.value = d.c.m.Bytes(append(out, part...))
			}
			return
		case '\\':
			var wrong string
			out, wrong = d.escape(append(out, d.in[from:d.at]...))
			if wrong != "" {
				d.none(wrong)
				return
			}
			from = d.at
			d.at--
		case 0:
			d.none("unexpected end of string")
			return
		}
	}
	d.none("unexpected end of string")
}

// escape appends what an escape stands for.
func (d *jsonDecoder) escape(out []byte) (_ []byte, wrong string) {
	const names, bytes = `"\/btnfr`, "\"\\/\b\t\n\f\r"
	if d.at+1 < len(d.in) {
		if i := strings.IndexByte(names, d.in[d.at+1]); i >= 0 {
			d.at += 2
			return append(out, bytes[i]), ""
		}
		if d.in[d.at+1] == 'u' {
			r, length := unicodeEscape(d.in[d.at:])
			if length == 0 {
				return out, "invalid unicode escape code"
			}
			d.at += length
			return utf8.AppendRune(out, r), ""
		}
	}
	return out, "invalid escape code"
}

// unicodeEscape reads \uXXXX, or two of them that stand for one character; length is 0 if that is not what the text
// begins with.
func unicodeEscape(text string) (r rune, length int) {
	r, ok := fourDigits(text)
	if !ok || r&0xfc00 == 0xdc00 {
		return 0, 0
	}
	if r&0xfc00 != 0xd800 {
		return r, 6
	}
	low, ok := fourDigits(text[6:])
	if !ok || low&0xfc00 != 0xdc00 {
		return 0, 0
	}
	return (r&0x3ff<<10 | low&0x3ff) + 0x10000, 12
}

func fourDigits(text string) (rune, bool) {
	if len(text) < 6 || text[:2] != `\u` {
		return 0, false
	}
	n, err := strconv.ParseUint(text[2:6], 16, 16)
	return rune(n), err == nil
}
