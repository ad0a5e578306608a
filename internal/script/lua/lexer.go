package lua

import (
	"fmt"
	"strings"
)

// token is a token kind: a single character, or one of the constants below.
type token int

const (
	tokenAnd token = iota + 257
	tokenBreak
	tokenDo
	tokenElse
	tokenElseif
	tokenEnd
	tokenFalse
	tokenFor
	tokenFunction
	tokenIf
	tokenIn
	tokenLocal
	tokenNil
	tokenNot
	tokenOr
	tokenRepeat
	tokenReturn
	tokenThen
	tokenTrue
	tokenUntil
	tokenWhile
	tokenConcat
	tokenDots
	tokenEq
	tokenGe
	tokenLe
	tokenNe
	tokenNumber
	tokenName
	tokenString
	tokenEOF
)

var tokenNames = [...]string{
	"and", "break", "do", "else", "elseif", "end", "false", "for", "function", "if", "in", "local", "nil", "not", "or",
	"repeat", "return", "then", "true", "until", "while",
	"..", "...", "==", ">=", "<=", "~=", "<number>", "<name>", "<string>", "<eof>",
}

var reserved = func() map[string]token {
	words := map[string]token{}
	for i, name := range tokenNames[:tokenWhile-tokenAnd+1] {
		words[name] = tokenAnd + token(i)
	}
	return words
}()

func (t token) String() string {
	switch {
	case t >= tokenAnd:
		return tokenNames[t-tokenAnd]
	case t < ' ' || t == 127:
		return fmt.Sprintf("char(%d)", int(t))
	}
	return string([]byte{byte(t)})
}

// lexeme is a token and its value.
type lexeme struct {
	token
	text   string // value of a name or string
	number float64
}

// lexer splits source code into tokens.
type lexer struct {
	source string
	name   string // chunk name for error messages
	pos    int    // offset of the next unread byte
	line   int    // line number of source[pos]

	lexeme           // current token
	ahead     lexeme // lookahead token; tokenEOF if there is none
	lastLine  int    // line of the previous token
	tokenText string // text of the last scanned token, for error messages
	work      func(steps int)
}

// syntaxError is an error raised by the lexer or compiler. It propagates as a Go panic.
type syntaxError string

func (e syntaxError) Error() string { return string(e) }

// fail raises a syntax error at the current line. nearToken is the offending token, or 0.
func (l *lexer) fail(msg string, nearToken token) {
	text := fmt.Sprintf("%s:%d: %s", l.name, l.line, msg)
	switch nearToken {
	case 0:
	case tokenName, tokenString, tokenNumber:
		read, _, _ := strings.Cut(l.tokenText, "\x00")
		text += " near '" + read + "'"
	default:
		text += " near '" + nearToken.String() + "'"
	}
	panic(syntaxError(text))
}

// next advances to the next token.
func (l *lexer) next() {
	l.lastLine = l.line
	if l.ahead.token != tokenEOF {
		l.lexeme, l.ahead.token = l.ahead, tokenEOF
		return
	}
	begin := l.pos
	l.lexeme = l.scan()
	l.work(2 + (l.pos-begin)>>5) // charge the step budget for scanning the token and, approximately, for compiling it
}

// peek returns the token after the current one.
func (l *lexer) peek() token {
	l.ahead = l.scan()
	return l.ahead.token
}

// endOfInput is the value that char returns past the end of the source.
const endOfInput = 0x100

// char returns the byte n positions after the read offset, or endOfInput.
func (l *lexer) char(n int) int {
	if l.pos+n < len(l.source) {
		return int(l.source[l.pos+n])
	}
	return endOfInput
}

// Character classes, as defined by ctype.h in the C locale.
const (
	letter = 1 << iota // includes _
	digit
	blank
	hexLetter
	control
	upper
	lower
	punctuation
)

var classes = func() (c [endOfInput + 1]uint8) {
	for b := range 128 {
		switch {
		case b >= 'a' && b <= 'z':
			c[b] = letter | lower
		case b >= 'A' && b <= 'Z':
			c[b] = letter | upper
		case b >= '0' && b <= '9':
			c[b] = digit
		case b == ' ' || (b >= '\t' && b <= '\r'):
			c[b] = blank
		case b > ' ' && b < 127:
			c[b] = punctuation
		}
		if b|0x20 >= 'a' && b|0x20 <= 'f' && b > '@' {
			c[b] |= hexLetter
		}
		if b < ' ' || b == 127 {
			c[b] |= control
		}
	}
	c['_'] |= letter
	return c
}()

func (l *lexer) scan() lexeme {
	for {
		begin, c := l.pos, l.char(0)
		switch {
		case c == endOfInput:
			return lexeme{token: tokenEOF}
		case c == '\n' || c == '\r':
			l.newline()
		case classes[c]&blank != 0:
			l.pos++
		case classes[c]&letter != 0:
			return l.word()
		case classes[c]&digit != 0 || (c == '.' && classes[l.char(1)]&digit != 0):
			return l.numeral()
		case c == '-' && l.char(1) == '-':
			l.pos += 2
			l.comment()
		case c == '"' || c == '\'':
			return l.quoted(c)
		case c == '[' && (l.char(1) == '[' || l.char(1) == '='):
			level := l.longBracket('[')
			if level < 0 {
				l.tokenText = l.source[begin:l.pos]
				l.fail("invalid long string delimiter", tokenString)
			}
			return lexeme{token: tokenString, text: l.longString(level, begin, "unfinished long string")}
		default:
			return l.symbol(c)
		}
	}
}

// newline consumes a line ending: \n, \r, \r\n or \n\r.
func (l *lexer) newline() {
	first := l.char(0)
	l.pos++
	if second := l.char(0); (second == '\n' || second == '\r') && second != first {
		l.pos++
	}
	l.line++
}

func (l *lexer) word() lexeme {
	begin := l.pos
	for classes[l.char(0)]&(letter|digit) != 0 {
		l.pos++
	}
	l.tokenText = l.source[begin:l.pos]
	if word, ok := reserved[l.tokenText]; ok {
		return lexeme{token: word}
	}
	return lexeme{token: tokenName, text: l.tokenText}
}

func (l *lexer) numeral() lexeme {
	begin := l.pos
	for classes[l.char(0)]&digit != 0 || l.char(0) == '.' {
		l.pos++
	}
	if l.char(0)|0x20 == 'e' {
		l.pos++
		if l.char(0) == '+' || l.char(0) == '-' {
			l.pos++
		}
	}
	for classes[l.char(0)]&(letter|digit) != 0 {
		l.pos++
	}
	l.tokenText = l.source[begin:l.pos]
	f, ok := ParseNumber(l.tokenText)
	if !ok {
		l.fail("malformed number", tokenNumber)
	}
	return lexeme{token: tokenNumber, number: f}
}

func (l *lexer) symbol(c int) lexeme {
	l.pos++
	if next := l.char(0); next != '=' && next != '.' {
		return lexeme{token: token(c)}
	}
	long := token(c)
	switch string([]byte{byte(c), byte(l.char(0))}) {
	case "==":
		long = tokenEq
	case "<=":
		long = tokenLe
	case ">=":
		long = tokenGe
	case "~=":
		long = tokenNe
	case "..":
		long = tokenConcat
		if l.char(1) == '.' {
			l.pos++
			long = tokenDots
		}
	default:
		return lexeme{token: long}
	}
	l.pos++
	return lexeme{token: long}
}

func (l *lexer) comment() {
	if begin := l.pos; l.char(0) == '[' {
		if level := l.longBracket('['); level >= 0 {
			l.longString(level, begin, "unfinished long comment")
			return
		}
	}
	for c := l.char(0); c != '\n' && c != '\r' && c != endOfInput; c = l.char(0) {
		l.pos++
	}
}

// longBracket consumes the first bracket of [==[ or ]==] and the equals signs after it. It returns the number of equals
// signs, or -1 if the second bracket is missing.
func (l *lexer) longBracket(bracket int) (level int) {
	for l.pos++; l.char(0) == '='; l.pos++ {
		level++
	}
	if l.char(0) != bracket {
		return -1
	}
	return level
}

// longString scans a long string or comment that starts at offset begin, and fails with errMsg if it is unterminated.
// The read offset must be at the second opening bracket.
func (l *lexer) longString(level, begin int, errMsg string) string {
	l.pos++
	if c := l.char(0); c == '\n' || c == '\r' {
		l.newline()
	}
	start := l.pos
	// text holds the content scanned so far, up to l.source[start], with line endings converted to \n. It stays nil
	// until a line ending needs converting.
	var text []byte
	for {
		switch c := l.char(0); c {
		case endOfInput:
			l.fail(errMsg, tokenEOF)
		case ']':
			end := l.pos
			if l.longBracket(']') == level {
				l.pos++
				l.tokenText = l.source[begin:l.pos]
				if text == nil {
					return l.source[start:end]
				}
				return string(append(text, l.source[start:end]...))
			}
		case '\n', '\r':
			end := l.pos
			l.newline()
			if l.source[end:l.pos] != "\n" {
				text = append(append(text, l.source[start:end]...), '\n')
				start = l.pos
			}
		default:
			l.pos++
		}
	}
}

const escapeLetters, escapeValues = "abfnrtv", "\a\b\f\n\r\t\v"

// quoted scans a quoted string.
func (l *lexer) quoted(quote int) lexeme {
	begin := l.pos
	for l.pos++; ; l.pos++ { // fast path for strings without escapes
		switch l.char(0) {
		case quote:
			l.pos++
			l.tokenText = l.source[begin:l.pos]
			return lexeme{token: tokenString, text: l.tokenText[1 : len(l.tokenText)-1]}
		case '\\', '\n', '\r', endOfInput:
			return l.escapedString(quote, []byte(l.source[begin:l.pos]))
		}
	}
}

// escapedString scans the rest of a quoted string. text holds the bytes scanned so far, including the opening quote.
func (l *lexer) escapedString(quote int, text []byte) lexeme {
	for {
		c := l.char(0)
		switch c {
		case quote:
			l.pos++
			l.tokenText = string(append(text, byte(c)))
			return lexeme{token: tokenString, text: l.tokenText[1 : len(l.tokenText)-1]}
		case endOfInput:
			l.fail("unfinished string", tokenEOF)
		case '\n', '\r':
			l.tokenText = string(text)
			l.fail("unfinished string", tokenString)
		case '\\':
			l.pos++
			text = l.escape(text)
		default:
			text = append(text, byte(c))
			l.pos++
		}
	}
}

// escape decodes the escape sequence after a backslash and appends the result to text.
func (l *lexer) escape(text []byte) []byte {
	c := l.char(0)
	switch {
	case c == endOfInput:
		return text
	case c == '\n' || c == '\r':
		l.newline()
		return append(text, '\n')
	case classes[c]&digit != 0:
		code := 0
		for range 3 {
			c = l.char(0)
			if classes[c]&digit == 0 {
				break
			}
			code = code*10 + c - '0'
			l.pos++
		}
		if code > 255 {
			l.tokenText = string(text)
			l.fail("escape sequence too large", tokenString)
		}
		return append(text, byte(code))
	}
	l.pos++
	if i := strings.IndexByte(escapeLetters, byte(c)); i >= 0 {
		return append(text, escapeValues[i])
	}
	return append(text, byte(c))
}
