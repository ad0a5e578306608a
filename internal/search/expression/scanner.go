package expression

import (
	"slices"
	"strings"
)

// kind is the type of a token.
type kind uint8

const (
	eof kind = iota
	number
	text
	property
	symbol
	openParen
	closeParen
	comma
	not
	or
	and
	equals
	notEquals
	less
	lessOrEqual
	greater
	greaterOrEqual
	plus
	minus
	times
	divide
	modulo
	power
)

type punctuation struct {
	text string
	kind kind
}

// punctuationTokens lists the operators and delimiters. Longer tokens come first, so that "<=" is not scanned as "<".
var punctuationTokens = []punctuation{
	{"==", equals}, {"!=", notEquals}, {"<=", lessOrEqual}, {">=", greaterOrEqual}, {"&&", and}, {"||", or},
	{"(", openParen}, {")", closeParen}, {",", comma}, {"!", not}, {"<", less}, {">", greater},
	{"+", plus}, {"-", minus}, {"*", times}, {"/", divide}, {"%", modulo}, {"^", power},
}

// spelling returns the source text of an operator or delimiter.
func (k kind) spelling() string {
	return punctuationTokens[slices.IndexFunc(punctuationTokens, func(m punctuation) bool { return m.kind == k })].text
}

// A token is a lexical unit of an expression.
type token struct {
	kind   kind
	offset int // byte offset in the source
	// text is the source text of the token. For an operator or delimiter, it is the text of the previous token instead,
	// because that is what Redis quotes in error messages.
	text  string
	value float64
}

// scanner splits an expression into tokens. A sign directly before a digit is part of the number, so "1 -1" is two
// numbers.
type scanner struct {
	source string
	pos    int
	last   token
}

// next returns the next token. At the end of the source, it returns the last token with its kind set to eof.
func (s *scanner) next() token {
	for s.pos < len(s.source) && s.source[s.pos] < 0x80 {
		t, n := scan(s.source[s.pos:])
		t.offset = s.pos
		s.pos += n
		if t.kind == eof { // skip white space and unknown punctuation
			continue
		}
		if t.kind >= openParen {
			t.text = s.last.text
		}
		s.last = t
		return t
	}
	s.pos = len(s.source) // a non-ASCII byte outside a token ends the expression
	s.last.kind = eof
	return s.last
}

// scan returns the token at the start of s and its length. If no token starts there, it returns kind eof and length 1.
func scan(s string) (token, int) {
	if n := numberLen(s); n > 0 {
		value, _ := parseNumber(s[:n])
		return token{kind: number, text: s[:n], value: value}, n
	}
	switch c := s[0]; {
	case c == '@':
		if n := propertyLen(s[1:]); n > 0 {
			return token{kind: property, text: s[1 : n+1]}, n + 1
		}
	case isLetter(c):
		n := 1
		for n < len(s) && (isLetter(s[n]) || isDigit(s[n]) || s[n] == '_') {
			n++
		}
		return token{kind: symbol, text: s[:n]}, n
	case c == '"' || c == '\'':
		if n := quotedLen(s); n > 0 {
			return token{kind: text, text: s[:n]}, n
		}
	}
	for _, m := range punctuationTokens {
		if strings.HasPrefix(s, m.text) {
			return token{kind: m.kind}, len(m.text)
		}
	}
	return token{}, 1
}

// numberLen returns the length of a number such as -1.5e3 or +inf at the start of s, or 0.
func numberLen(s string) int {
	n := 0
	if s[0] == '+' || s[0] == '-' {
		n = 1
		if strings.HasPrefix(s[1:], "inf") {
			return 4
		}
	}
	digits := digitsLen(s[n:])
	if digits == 0 {
		return 0
	}
	n += digits
	if n < len(s) && s[n] == '.' {
		if d := digitsLen(s[n+1:]); d > 0 {
			n += 1 + d
		}
	}
	if n < len(s) && s[n]|0x20 == 'e' {
		e := n + 1
		if e < len(s) && (s[e] == '+' || s[e] == '-') {
			e++
		}
		if d := digitsLen(s[e:]); d > 0 {
			n = e + d
		}
	}
	return n
}

func digitsLen(s string) int {
	n := 0
	for n < len(s) && isDigit(s[n]) {
		n++
	}
	return n
}

// propertyLen returns the length of the property name at the start of s. The name may contain escaped punctuation.
func propertyLen(s string) int {
	n := 0
	for n < len(s) {
		switch c := s[n]; {
		case isLetter(c) || isDigit(c) || c == '_' || c >= 0x80:
			n++
		case c == '\\' && n+1 < len(s) && canEscape(s[n+1]):
			n += 2
		default:
			return n
		}
	}
	return n
}

// quotedLen returns the length of the quoted string at the start of s, including the quotes, or 0. If there is no
// unescaped closing quote, the last escaped quote ends the string.
func quotedLen(s string) int {
	length := 0
	for i := 1; i < len(s) && s[i] != '\n'; i++ {
		if s[i] != s[0] {
			continue
		}
		length = i + 1
		if s[i-1] != '\\' {
			break
		}
	}
	return length
}

// unquote removes the enclosing quotes and the escaping backslashes from a string literal.
func unquote(s string) string {
	s = s[1 : len(s)-1]
	if strings.IndexByte(s, '\\') < 0 {
		return s
	}
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+1 < len(s) && canEscape(s[i+1]) {
			i++
		}
		b = append(b, s[i])
	}
	return string(b)
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }

// canEscape reports whether a backslash escapes c.
func canEscape(c byte) bool {
	return c == ' ' || (c >= '\t' && c <= '\r') || (c > ' ' && c < 0x7f && !isDigit(c) && !isLetter(c))
}
