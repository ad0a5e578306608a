package script

import (
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"vermilion/internal/base/textfile"
	"vermilion/internal/script/lua"
)

// jsonDecoder is the recursive-descent parser behind cjson.decode. Positions in error messages are 1-based.
type jsonDecoder struct {
	c     call
	cfg   *jsonConfig
	in    string
	pos   int
	depth int

	token   jsonToken
	begin   int       // start offset of the current token
	value   lua.Value // value of a string, number, boolean or null token
	errMsg  string    // description of an invalid token
	strings stringCache
}

// stringCache is a direct-mapped cache of short decoded strings. The objects in a JSON array usually have the same
// keys, and the cache avoids allocating those keys again for each object.
type stringCache [64]lua.Value

func (t *stringCache) value(m *vm, text string) lua.Value {
	if len(text) == 0 || len(text) > 32 {
		return m.Text(text)
	}
	v := &t[(int(text[0])*31+int(text[len(text)-1])*7+len(text))%len(t)]
	if cached, ok := v.AsString(); !ok || cached != text {
		*v = m.Text(text)
	}
	return *v
}

// jsonToken is the kind of a token.
type jsonToken uint8

const (
	invalidToken jsonToken = iota
	objectBegin
	objectEnd
	arrayBegin
	arrayEnd
	stringToken
	numberToken
	boolToken
	nullToken
	colonToken
	commaToken
	endToken
	blankToken
	literalToken // the first byte of a string, number or keyword; not yet validated
)

// jsonTokenNames holds the token names used in error messages.
var jsonTokenNames = [...]string{
	objectBegin: "T_OBJ_BEGIN",
	objectEnd:   "T_OBJ_END",
	arrayBegin:  "T_ARR_BEGIN",
	arrayEnd:    "T_ARR_END",
	stringToken: "T_STRING",
	numberToken: "T_NUMBER",
	boolToken:   "T_BOOLEAN",
	nullToken:   "T_NULL",
	colonToken:  "T_COLON",
	commaToken:  "T_COMMA",
	endToken:    "T_END",
}

// jsonTokenByByte maps the first byte of a token to its kind.
var jsonTokenByByte = func() (tokens [256]jsonToken) {
	for i, token := range map[byte]jsonToken{
		'{': objectBegin, '}': objectEnd, '[': arrayBegin, ']': arrayEnd, ':': colonToken, ',': commaToken, 0: endToken,
	} {
		tokens[i] = token
	}
	for _, b := range []byte(" \t\n\r") {
		tokens[b] = blankToken
	}
	for _, b := range []byte("fiInNt\"+-0123456789") {
		tokens[b] = literalToken
	}
	return tokens
}()

// decodeJSON implements cjson.decode.
func decodeJSON(c call, cfg *jsonConfig) lua.Value {
	if c.Len() != 1 {
		c.FailArg(1, "expected 1 argument")
	}
	d := jsonDecoder{c: c, cfg: cfg, in: c.Text(1)}
	if len(d.in) >= 2 && (d.in[0] == 0 || d.in[1] == 0) {
		c.Fail("JSON parser does not support UTF-16 or UTF-32")
	}
	d.next()
	v := d.parseValue()
	d.next()
	if d.token != endToken {
		d.fail("the end")
	}
	return v
}

func (d *jsonDecoder) fail(expected string) {
	found := jsonTokenNames[d.token]
	if d.token == invalidToken {
		found = d.errMsg
	}
	d.c.Fail("Expected %s but found %s at character %d%s", expected, found, d.begin+1, textfile.Hint(d.in))
}

// parseValue parses the value that starts at the current token.
func (d *jsonDecoder) parseValue() lua.Value {
	d.c.Work(1)
	switch d.token {
	case stringToken, numberToken, boolToken, nullToken:
		return d.value
	case objectBegin:
		return d.object()
	case arrayBegin:
		return d.array()
	}
	d.fail("value")
	return lua.Value{}
}

// beginTable creates a table and keeps it on the Lua stack until endTable. The memory limit counts only values that are
// reachable from Lua, so an unfinished table would otherwise not be counted.
func (d *jsonDecoder) beginTable() *lua.Table {
	d.depth++
	if d.depth > d.cfg.decodeDepth || d.depth > maxResults/2 {
		d.c.Fail("Found too many nested data structures (%d) at character %d", d.depth, d.pos)
	}
	t := d.c.m.NewTable(0, 0)
	d.c.Push(t.Value())
	return t
}

func (d *jsonDecoder) endTable(t *lua.Table) lua.Value {
	d.depth--
	d.c.Pop()
	return t.Value()
}

func (d *jsonDecoder) object() lua.Value {
	t := d.beginTable()
	d.next()
	if d.token == objectEnd {
		return d.endTable(t)
	}
	for {
		if d.token != stringToken {
			d.fail("object key string")
		}
		k := d.value
		d.next()
		if d.token != colonToken {
			d.fail("colon")
		}
		d.next()
		t.Set(k, d.parseValue())
		d.next()
		if d.token == objectEnd {
			return d.endTable(t)
		}
		if d.token != commaToken {
			d.fail("comma or object end")
		}
		d.next()
	}
}

func (d *jsonDecoder) array() lua.Value {
	t := d.beginTable()
	if d.cfg.markArrays {
		t.SetMetatable(arrayMetatable)
	}
	for n := 1; ; n++ {
		d.next()
		if n == 1 && d.token == arrayEnd {
			break
		}
		t.SetIndex(n, d.parseValue())
		d.next()
		if d.token == arrayEnd {
			break
		}
		if d.token != commaToken {
			d.fail("comma or array end")
		}
	}
	return d.endTable(t)
}

// next scans the next token.
func (d *jsonDecoder) next() {
	for ; ; d.pos++ {
		d.begin = d.pos
		if d.pos == len(d.in) {
			d.token = endToken
			return
		}
		d.token = jsonTokenByByte[d.in[d.pos]]
		if d.token != blankToken {
			break
		}
	}
	switch d.token {
	case invalidToken:
		d.setInvalid("invalid token")
	case endToken:
	case literalToken:
		d.scanLiteral()
	default:
		d.pos++
	}
}

// scanLiteral scans a string, a number or a keyword.
func (d *jsonDecoder) scanLiteral() {
	first, rest := d.in[d.pos], d.in[d.pos:]
	switch {
	case first == '"':
		d.scanString()
	case first == '-' || (first >= '0' && first <= '9'):
		if !d.cfg.decodeInvalid && invalidNumber(rest) {
			d.setInvalid("invalid number")
			return
		}
		d.scanNumber()
	case strings.HasPrefix(rest, "true"):
		d.setToken(boolToken, lua.True, 4)
	case strings.HasPrefix(rest, "false"):
		d.setToken(boolToken, lua.False, 5)
	case strings.HasPrefix(rest, "null"):
		d.setToken(nullToken, lua.Null, 4)
	case d.cfg.decodeInvalid && invalidNumber(rest):
		d.scanNumber()
	default:
		d.setInvalid("invalid token")
	}
}

func (d *jsonDecoder) setToken(token jsonToken, v lua.Value, length int) {
	d.token, d.value = token, v
	d.pos += length
}

func (d *jsonDecoder) setInvalid(errMsg string) {
	d.token = invalidToken
	d.errMsg = errMsg
	d.begin = d.pos
}

// invalidNumber reports whether text starts with a number that C's strtod accepts but JSON does not, such as +1, 0x10
// or inf.
func invalidNumber(text string) bool {
	if text[0] == '+' {
		return true
	}
	text = strings.ToLower(strings.TrimPrefix(text[:min(len(text), 4)], "-"))
	if len(text) > 1 && text[0] == '0' {
		return text[1] == 'x' || (text[1] >= '0' && text[1] <= '9')
	}
	return strings.HasPrefix(text, "inf") || strings.HasPrefix(text, "nan")
}

// numberPrefix matches the longest prefix that C's strtod accepts as a number.
var numberPrefix = func() *regexp.Regexp {
	re := regexp.MustCompile(`(?i)^[-+]?(inf(inity)?|nan(\([0-9a-z_]*\))?|` +
		`0x([0-9a-f]+\.?[0-9a-f]*|\.[0-9a-f]+)(p[-+]?[0-9]+)?|([0-9]+\.?[0-9]*|\.[0-9]+)(e[-+]?[0-9]+)?)`)
	re.Longest()
	return re
}()

// scanNumber scans the longest prefix that is a number.
func (d *jsonDecoder) scanNumber() {
	rest := d.in[d.pos:]
	n := 0
	for n < len(rest) && ((rest[n] >= '0' && rest[n] <= '9') || (rest[n]|0x20 >= 'a' && rest[n]|0x20 <= 'z') ||
		strings.IndexByte("+-._()", rest[n]) >= 0) {
		n++
	}
	f, ok := lua.ParseNumber(rest[:n])
	if !ok { // rest[:n] as a whole is not a number, but a prefix of it may be
		n = len(numberPrefix.FindString(rest))
		f, ok = lua.ParseNumber(rest[:n])
	}
	if !ok {
		d.setInvalid("invalid number")
		return
	}
	d.setToken(numberToken, lua.Number(f), n)
}

// scanString scans a string.
func (d *jsonDecoder) scanString() {
	d.pos++
	start := d.pos
	var out []byte // the decoded form of the input before the offset in start; nil until the first escape
	for ; d.pos < len(d.in); d.pos++ {
		if d.pos%(64<<10) == 0 { // allow interruption in long strings
			d.c.Work(1000)
		}
		switch d.in[d.pos] {
		case '"':
			chunk := d.in[start:d.pos]
			d.pos++
			d.token = stringToken
			if out == nil {
				d.value = d.strings.value(d.c.m, chunk)
			} else {
				d.value = d.c.m.Bytes(append(out, chunk...))
			}
			return
		case '\\':
			var errMsg string
			out, errMsg = d.escape(append(out, d.in[start:d.pos]...))
			if errMsg != "" {
				d.setInvalid(errMsg)
				return
			}
			start = d.pos
			d.pos--
		case 0:
			d.setInvalid("unexpected end of string")
			return
		}
	}
	d.setInvalid("unexpected end of string")
}

// escape decodes the escape sequence at the current offset and appends the result to out.
func (d *jsonDecoder) escape(out []byte) (_ []byte, errMsg string) {
	const names, bytes = `"\/btnfr`, "\"\\/\b\t\n\f\r"
	if d.pos+1 < len(d.in) {
		if i := strings.IndexByte(names, d.in[d.pos+1]); i >= 0 {
			d.pos += 2
			return append(out, bytes[i]), ""
		}
		if d.in[d.pos+1] == 'u' {
			r, length := unicodeEscape(d.in[d.pos:])
			if length == 0 {
				return out, "invalid unicode escape code"
			}
			d.pos += length
			return utf8.AppendRune(out, r), ""
		}
	}
	return out, "invalid escape code"
}

// unicodeEscape decodes the \uXXXX escape or surrogate pair at the start of text. length is 0 if the escape is invalid.
func unicodeEscape(text string) (r rune, length int) {
	r, ok := parseHexEscape(text)
	if !ok || r&0xfc00 == 0xdc00 {
		return 0, 0
	}
	if r&0xfc00 != 0xd800 {
		return r, 6
	}
	low, ok := parseHexEscape(text[6:])
	if !ok || low&0xfc00 != 0xdc00 {
		return 0, 0
	}
	return (r&0x3ff<<10 | low&0x3ff) + 0x10000, 12
}

// parseHexEscape parses the \uXXXX escape at the start of text.
func parseHexEscape(text string) (rune, bool) {
	if len(text) < 6 || text[:2] != `\u` {
		return 0, false
	}
	n, err := strconv.ParseUint(text[2:6], 16, 16)
	return rune(n), err == nil
}
