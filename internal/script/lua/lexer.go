package lua

import (
	"fmt"
	"strings"
)

// token is a character, or one of those below.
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
	"and", "break", "do", "else", "elseif", "end", "false", "for", "function", "if", "in", "local", "nil", "not", "or", "repeat",
	"return", "then", "true", "until", "while", "..", "...", "==", ">=", "<=", "~=", "<number>", "<name>", "<string>", "<eof>",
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

// lexeme is a token with what it stands for.
type lexeme struct {
	token
	text   string // of a name or string
	number float64
}

// lexer splits source code into tokens.
type lexer struct {
	source string
	name   string // of the source, in errors
	at     int    // what comes next
	line   int    // the line of source[at]

	lexeme        // the present token
	ahead  lexeme // the one behind it; tokenEOF: not read yet
	last   int    // line of the token before the present one
	read   string // the text of the token that was read last, for errors
	work   func(steps int)
}

// syntaxError is an error of the lexer or the compiler. It travels as a panic.
type syntaxError string

func (e syntaxError) Error() string { return string(e) }

// fail raises an error at the present line; near is the token that is wrong, or 0.
func (l *lexer) fail(what string, near token) {
	text := fmt.Sprintf("%s:%d: %s", l.name, l.line, what)
	switch near {
	case 0:
	case tokenName, tokenString, tokenNumber:
		read, _, _ := strings.Cut(l.read, "\x00")
		text += " near '" + read + "'"
	default:
		text += " near '" + near.String() + "'"
	}
	panic(syntaxError(text))
}

// next goes on to the next token.
func (l *lexer) next() {
	l.last = l.line
	if l.ahead.token != tokenEOF {
		l.lexeme, l.ahead.token = l.ahead, tokenEOF
		return
	}
	begin := l.at
	l.lexeme = l.scan()
	l.work(2 + (l.at-begin)>>5) // which is about what compiling the token costs, too
}

// peek returns the token behind the present one.
func (l *lexer) peek() token {
	l.ahead = l.scan()
	return l.ahead.token
}

// end is what char returns behind the source.
const end = 0x100

// char is the character n bytes from here.
func (l *lexer) char(n int) int {
	if l.at+n < len(l.source) {
		return int(l.source[l.at+n])
	}
	return end
}

// Classes of characters, as C has them without a locale.
const (
	letter = 1 << iota // and _
	digit
	blank
	hexLetter
	control
	upper
	lower
	punctuation
)

var classes = func() (c [end + 1]uint8) {
	for b := range 128 {
		switch {
		case b >= 'a' && b <= 'z':
			c[b] = letter | lower
		case b >= 'A' && b <= 'Z':
			c[b] = letter | upper
		case b >= '0' && b <= '9':
			c[b] = digit
		case b == ' ' || b >= '\t' && b <= '\r':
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
		begin, c := l.at, l.char(0)
		switch {
		case c == end:
			return lexeme{token: tokenEOF}
		case c == '\n' || c == '\r':
			l.newline()
		case classes[c]&blank != 0:
			l.at++
		case classes[c]&letter != 0:
			return l.word()
		case classes[c]&digit != 0 || c == '.' && classes[l.char(1)]&digit != 0:
			return l.numeral()
		case c == '-' && l.char(1) == '-':
			l.at += 2
			l.comment()
		case c == '"' || c == '\'':
			return l.quoted(c)
		case c == '[' && (l.char(1) == '[' || l.char(1) == '='):
			level := l.brackets('[')
			if level < 0 {
				l.read = l.source[begin:l.at]
				l.fail("invalid long string delimiter", tokenString)
			}
			return lexeme{token: tokenString, text: l.long(level, begin, "unfinished long string")}
		default:
			return l.symbol(c)
		}
	}
}

// newline takes the end of a line, which may have two characters.
func (l *lexer) newline() {
	first := l.char(0)
	l.at++
	if second := l.char(0); (second == '\n' || second == '\r') && second != first {
		l.at++
	}
	l.line++
}

func (l *lexer) word() lexeme {
	begin := l.at
	for classes[l.char(0)]&(letter|digit) != 0 {
		l.at++
	}
	l.read = l.source[begin:l.at]
	if word, ok := reserved[l.read]; ok {
		return lexeme{token: word}
	}
	return lexeme{token: tokenName, text: l.read}
}

func (l *lexer) numeral() lexeme {
	begin := l.at
	for classes[l.char(0)]&digit != 0 || l.char(0) == '.' {
		l.at++
	}
	if l.char(0)|0x20 == 'e' {
		l.at++
		if l.char(0) == '+' || l.char(0) == '-' {
			l.at++
		}
	}
	for classes[l.char(0)]&(letter|digit) != 0 {
		l.at++
	}
	l.read = l.source[begin:l.at]
	f, ok := ParseNumber(l.read)
	if !ok {
		l.fail("malformed number", tokenNumber)
	}
	return lexeme{token: tokenNumber, number: f}
}

func (l *lexer) symbol(c int) lexeme {
	l.at++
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
			l.at++
			long = tokenDots
		}
	default:
		return lexeme{token: long}
	}
	l.at++
	return lexeme{token: long}
}

func (l *lexer) comment() {
	if begin := l.at; l.char(0) == '[' {
		if level := l.brackets('['); level >= 0 {
			l.long(level, begin, "unfinished long comment")
			return
		}
	}
	for c := l.char(0); c != '\n' && c != '\r' && c != end; c = l.char(0) {
		l.at++
	}
}

// brackets takes the first bracket of [==[ or ]==] and what follows it, and returns the number of =, or -1 if the other
// bracket is missing.
func (l *lexer) brackets(bracket int) (level int) {
	for l.at++; l.char(0) == '='; l.at++ {
		level++
	}
	if l.char(0) != bracket {
		return -1
	}
	return level
}

// long reads a text between long brackets, which began at begin. The second bracket comes next.
func (l *lexer) long(level, begin int, unfinished string) string {
	l.at++
	if c := l.char(0); c == '\n' || c == '\r' {
		l.newline()
	}
	from := l.at
	var text []byte // what lies before from, once a line had another end than \n
	for {
		switch c := l.char(0); c {
		case end:
			l.fail(unfinished, tokenEOF)
		case ']':
			before := l.at
			if l.brackets(']') == level {
				l.at++
				l.read = l.source[begin:l.at]
				if text == nil {
					return l.source[from:before]
				}
				return string(append(text, l.source[from:before]...))
			}
		case '\n', '\r':
			before := l.at
			l.newline()
			if l.source[before:l.at] != "\n" {
				text = append(append(text, l.source[from:before]...), '\n')
				from = l.at
			}
		default:
			l.at++
		}
	}
}

const escapes, escaped = "abfnrtv", "\a\b\f\n\r\t\v"

// quoted reads a text in quotes.
func (l *lexer) quoted(quote int) lexeme {
	begin := l.at
	for l.at++; ; l.at++ { // most have no escapes
		switch l.char(0) {
		case quote:
			l.at++
			l.read = l.source[begin:l.at]
			return lexeme{token: tokenString, text: l.read[1 : len(l.read)-1]}
		case '\\', '\n', '\r', end:
			return l.escapedText(quote, []byte(l.source[begin:l.at]))
		}
	}
}

// escapedText reads the rest of a text in quotes; text is what has been read, with the first quote.
func (l *lexer) escapedText(quote int, text []byte) lexeme {
	for {
		c := l.char(0)
		switch c {
		case quote:
			l.at++
			l.read = string(append(text, byte(c)))
			return lexeme{token: tokenString, text: l.read[1 : len(l.read)-1]}
		case end:
			l.fail("unfinished string", tokenEOF)
		case '\n', '\r':
			l.read = string(text)
			l.fail("unfinished string", tokenString)
		case '\\':
			l.at++
			text = l.escape(text)
		default:
			text = append(text, byte(c))
			l.at++
		}
	}
}

// escape appends what the characters behind a backslash stand for.
func (l *lexer) escape(text []byte) []byte {
	c := l.char(0)
	switch {
	case c == end:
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
			l.at++
		}
		if code > 255 {
			l.read = string(text)
			l.fail("escape sequence too large", tokenString)
		}
		return append(text, byte(code))
	}
	l.at++
	if i := strings.IndexByte(escapes, byte(c)); i >= 0 {
		return append(text, escaped[i])
	}
	return append(text, byte(c))
}
