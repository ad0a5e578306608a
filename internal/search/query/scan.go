package query

import (
	"strconv"
	"strings"
)

// kind is what a token is.
type kind uint8

const (
	end kind = iota
	word
	stopWord // in dialect 1 only
	number
	integer // a number without a sign, a point and an exponent; in dialect 1 such a token is a number
	as      // the word AS
	isMissing
	exact     // "several words"
	affix     // a* *a *a*
	pattern   // w'a?b*'
	parameter // $name
	field     // @name
	comparison
	quote // a quotation mark that opens nothing
	colon
	semicolon
	arrow // =>
	or
	openParen
	closeParen
	openBrace
	closeBrace
	openBracket
	closeBracket
	minus
	tilde
	star
	percent
	kinds // their number
)

// marks are the tokens of one character.
var marks = [256]kind{
	':': colon, ';': semicolon, '|': or, '(': openParen, ')': closeParen, '{': openBrace, '}': closeBrace,
	'[': openBracket, ']': closeBracket, '-': minus, '~': tilde, '*': star, '%': percent, '"': quote,
}

// token is a piece of a query.
type token struct {
	kind  kind
	at    int    // where it begins, in bytes
	text  string // without its marks. One that is only marks has the text of the token before it, as in Redis's errors
	value float64

	begin, end bool   // of an affix: the star stands behind the text; in front of it
	isParam    bool   // an affix or a pattern whose text is the name of a parameter
	negative   bool   // a parameter behind a comparison and a minus
	operator   string // of a comparison
}

// scanner cuts a query into tokens. At each place it takes the longest one that is possible, and passes over what
// can't begin any.
type scanner struct {
	text    string
	at      int
	dialect int
	last    token
	rest    []token // of a comparison, which is read as a whole
}

// next returns the next token. After the last one it returns that with the kind end.
func (s *scanner) next() token {
	if len(s.rest) > 0 {
		s.last = s.rest[0]
		s.rest = s.rest[1:]
		return s.last
	}
	for s.at < len(s.text) {
		t, n := s.scan(s.text[s.at:])
		t.at += s.at
		s.at += n
		if t.kind == end {
			continue
		}
		if t.kind >= quote && t.kind != arrow {
			t.text = s.last.text
		}
		s.last = t
		return t
	}
	return token{kind: end, at: s.last.at, text: s.last.text}
}

// scan returns the token at the beginning of text and its length. Its kind is end if text begins with something that
// has no meaning.
func (s *scanner) scan(text string) (token, int) {
	if s.dialect == 1 {
		return scanFirstDialect(text)
	}
	c := text[0]
	switch c {
	case '@':
		return s.scanField(text)
	case '$':
		return scanParameter(text)
	case '*':
		return scanStar(text)
	case '"', '\'':
		return scanQuoted(text)
	case 'w':
		if n := patternLen(text[1:]); n > 0 {
			t := token{kind: pattern, at: 2, text: text[2:n]}
			t.text, t.isParam = strings.CutPrefix(t.text, "$")
			return t, n + 1
		}
	case '=':
		return scanArrow(text)
	}
	if t, n := scanWord(text); n > 0 {
		if n < len(text) && text[n] == '*' {
			return token{kind: affix, text: text[:n], begin: true}, n + 1
		}
		return t, n
	}
	return token{kind: marks[c]}, 1
}

func scanArrow(text string) (token, int) {
	if !strings.HasPrefix(text, "=>") {
		return token{}, 1
	}
	return token{kind: arrow, text: text[1:min(3, len(text))]}, 2
}

// scanWord returns the number or the word at the beginning of text.
func scanWord(text string) (token, int) {
	n, digits := numberLen(text)
	w := wordLen(text)
	if i := infinityLen(text); i >= max(n, w) && i > 0 {
		return token{kind: number, text: text[:i], value: toNumber(text[:i])}, i
	}
	switch {
	case n == 0 && w == 0:
		return token{}, 0
	case n >= w && digits:
		return token{kind: integer, text: text[:n], value: toNumber(text[:n])}, n
	case n >= w:
		return token{kind: number, text: text[:n], value: toNumber(text[:n])}, n
	case strings.EqualFold(text[:w], "as"):
		return token{kind: as, text: text[:w]}, w
	case strings.EqualFold(text[:w], "ismissing"):
		return token{kind: isMissing, text: text[:w]}, w
	}
	return token{kind: word, text: text[:w]}, w
}

// scanParameter reads $name and $name*.
func scanParameter(text string) (token, int) {
	n := wordLen(text[1:]) + 1
	switch {
	case n == 1:
		return token{}, 1
	case n < len(text) && text[n] == '*':
		return token{kind: affix, text: text[1:n], begin: true, isParam: true}, n + 1
	}
	return token{kind: parameter, text: text[1:n]}, n
}

// scanStar reads *word, *word*, the same with a number, a parameter or something in quotes, and the star alone.
func scanStar(text string) (token, int) {
	rest := text[1:]
	number, _ := numberLen(rest)
	t := token{kind: affix, end: true}
	n := max(number, wordLen(rest))
	t.text = rest[:n]
	switch {
	case n > 0:
	case strings.HasPrefix(rest, "$"):
		n = wordLen(rest[1:])
		if n > 0 {
			n++
			t.text, t.isParam = rest[1:n], true
		}
	default:
		n = quotedLen(rest)
		if n > 0 {
			t.text = rest[1 : n-1]
		}
	}
	if n == 0 {
		return token{kind: star}, 1
	}
	if n < len(rest) && rest[n] == '*' {
		t.begin = true
		n++
	}
	return t, n + 1
}

// scanQuoted reads "some words", "some words"* and the empty "".
func scanQuoted(text string) (token, int) {
	n := quotedLen(text)
	switch {
	case n > 0 && n < len(text) && text[n] == '*':
		return token{kind: affix, text: text[1 : n-1], begin: true}, n + 1
	case n > 0:
		return token{kind: exact, text: text[1 : n-1]}, n
	case len(text) > 1 && text[1] == text[0]:
		return token{kind: word}, 2
	}
	return token{kind: marks[text[0]]}, 1
}

// scanField reads @name, and @name > 5 as three tokens.
func (s *scanner) scanField(text string) (token, int) {
	n := wordLen(text[1:]) + 1
	if n == 1 {
		return token{}, 1
	}
	name := token{kind: field, text: text[1:n]}
	at := n + spaces(text[n:])
	var operator string
	for _, o := range []string{"!=", "==", ">=", "<=", ">", "<"} {
		if strings.HasPrefix(text[at:], o) {
			operator = o
			break
		}
	}
	if operator == "" {
		return name, n
	}
	at += len(operator)
	at += spaces(text[at:])
	value, length := scanCompared(text[at:])
	if length == 0 {
		return name, n
	}
	value.at = s.at
	s.rest = append(s.rest[:0], token{kind: comparison, at: s.at, text: operator, operator: operator}, value)
	return name, at + length
}

// scanCompared reads what a field can be compared with: a number or a parameter, which may have a sign.
func scanCompared(text string) (token, int) {
	n, _ := numberLen(text)
	n = max(n, infinityLen(text))
	if n > 0 {
		return token{kind: number, text: text[:n], value: toNumber(text[:n])}, n
	}
	sign := 0
	if text != "" && (text[0] == '+' || text[0] == '-') {
		sign = 1
	}
	if len(text) <= sign || text[sign] != '$' {
		return token{}, 0
	}
	n = wordLen(text[sign+1:])
	if n == 0 {
		return token{}, 0
	}
	n += sign + 1
	return token{kind: parameter, text: text[sign+1 : n], negative: text[0] == '-'}, n
}

// scanFirstDialect is scan for dialect 1, which has no parameters, patterns and comparisons, and takes the words of a
// phrase one by one. Whether a word is a stop word is decided later.
func scanFirstDialect(text string) (token, int) {
	switch text[0] {
	case '@', '$':
		n := wordLen(text[1:]) + 1
		if n == 1 {
			return token{}, 1
		}
		t := token{kind: field, text: text[1:n]}
		if text[0] == '$' {
			t.kind = parameter
		}
		return t, n
	case '=':
		return scanArrow(text)
	}
	begin := 0
	if text[0] == '*' {
		begin = 1
	}
	rest := text[begin:]
	n, w, isInfinity := firstNumberLen(rest), wordLen(rest), false
	if i := firstInfinityLen(rest); i >= max(n, w) && begin == 0 && i > 0 {
		n, isInfinity = i, true
	}
	length := max(n, w)
	if length == 0 {
		return token{kind: marks[text[0]]}, 1
	}
	t := token{kind: word, text: rest[:length]}
	if length < len(rest) && rest[length] == '*' && !(isInfinity && w == 0) {
		t.kind, t.begin, t.end = affix, true, begin == 1
		return t, begin + length + 1
	}
	if begin == 1 {
		t.kind, t.end = affix, true
	} else if n >= w {
		t.kind, t.value = number, toNumber(t.text)
	}
	return t, begin + length
}

// wordLen returns the length of the word at the beginning of s: letters, digits, _, and what stands behind a
// backslash.
func wordLen(s string) int {
	i := 0
	for i < len(s) {
		switch {
		case isWordByte(s[i]):
			i++
		case s[i] == '\\' && i+1 < len(s) && (isPunctuation(s[i+1]) || isSpace(s[i+1])):
			i += 2
		default:
			return i
		}
	}
	return i
}

func isWordByte(c byte) bool { return c == '_' || c > ' ' && c != 0x7f && !isPunctuation(c) }

func isPunctuation(c byte) bool {
	return c > ' ' && c < 0x7f && (c < '0' || c > '9') && (c|0x20 < 'a' || c|0x20 > 'z')
}

func isSpace(c byte) bool { return c == ' ' || c >= '\t' && c <= '\r' }

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func digits(s string) int {
	n := 0
	for n < len(s) && isDigit(s[n]) {
		n++
	}
	return n
}

func spaces(s string) int {
	n := 0
	for n < len(s) && isSpace(s[n]) {
		n++
	}
	return n
}

// numberLen returns the length of the number at the beginning of s, such as -1, .5, 1. or 1.5e-3, and whether it
// consists of digits only.
func numberLen(s string) (n int, onlyDigits bool) {
	if s != "" && (s[0] == '+' || s[0] == '-') {
		n = 1
	}
	whole := digits(s[n:])
	n += whole
	if n < len(s) && s[n] == '.' {
		fraction := digits(s[n+1:])
		if whole+fraction == 0 {
			return 0, false
		}
		n += 1 + fraction
	} else if whole == 0 {
		return 0, false
	} else if whole == n {
		onlyDigits = true
	}
	if e := exponentLen(s[n:], "+-"); e > 0 {
		return n + e, false
	}
	return n, onlyDigits
}

// exponentLen returns the length of an exponent such as e-3 at the beginning of s, or 0.
func exponentLen(s, signs string) int {
	if s == "" || s[0]|0x20 != 'e' {
		return 0
	}
	n := 1
	if n < len(s) && strings.IndexByte(signs, s[n]) >= 0 {
		n++
	}
	d := digits(s[n:])
	if d == 0 {
		return 0
	}
	return n + d
}

// firstNumberLen is numberLen for dialect 1, where a number has no plus and begins and ends with a digit.
func firstNumberLen(s string) int {
	n := 0
	if s != "" && s[0] == '-' {
		n = 1
	}
	d := digits(s[n:])
	if d == 0 {
		return 0
	}
	n += d
	if n < len(s) && s[n] == '.' {
		d = digits(s[n+1:])
		if d > 0 {
			n += 1 + d
		}
	}
	return n + exponentLen(s[n:], "-")
}

// infinityLen returns the length of inf, +inf or -inf at the beginning of s, or 0.
func infinityLen(s string) int {
	n := 0
	if s != "" && (s[0] == '+' || s[0] == '-') {
		n = 1
	}
	if len(s) < n+3 || !strings.EqualFold(s[n:n+3], "inf") {
		return 0
	}
	return n + 3
}

// firstInfinityLen is infinityLen for dialect 1, where the word is in lower case.
func firstInfinityLen(s string) int {
	n := infinityLen(s)
	if n > 0 && s[n-3:n] != "inf" {
		return 0
	}
	return n
}

// toNumber returns the value of what numberLen or infinityLen has found.
func toNumber(s string) float64 {
	value, _ := strconv.ParseFloat(s, 64) // what is too large becomes infinite
	return value
}

// quotedLen returns the length of a text in quotes of either kind at the beginning of s, with them, or 0. A quote with
// a backslash in front ends the text only if no other one does.
func quotedLen(s string) int {
	if s == "" || s[0] != '"' && s[0] != '\'' {
		return 0
	}
	length := 0
	for i := 1; i < len(s); i++ {
		if s[i] != s[0] {
			continue
		}
		if i == 1 {
			return 0
		}
		length = i + 1
		if s[i-1] != '\\' {
			break
		}
	}
	return length
}

// patternLen returns the length of a text in quotes at the beginning of s, with them, or 0. A backslash takes away the
// meaning of the byte behind it.
func patternLen(s string) int {
	if s == "" || s[0] != '"' && s[0] != '\'' {
		return 0
	}
	for i := 1; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case s[0]:
			if i == 1 {
				return 0
			}
			return i + 1
		}
	}
	return 0
}
