package command

import (
	"bytes"
	"errors"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
)

// byteRegexp is a POSIX extended regular expression that matches bytes instead of characters. Matching time is bounded
// by the text length times the program length.
//
// Package regexp matches UTF-8 characters, so every byte above 127 in the pattern and in the text is mapped to a
// private-use character; see runeOf.
type byteRegexp struct {
	re   *regexp.Regexp
	wide []byte // scratch buffer for a text that has non-ASCII bytes, after they are mapped by runeOf

	program  *syntax.Prog // the same expression, compiled for the NFA simulation in matchCounting
	prefix   []byte       // literal bytes that every match starts with
	anchored bool         // true if the expression can match only at the start of the text
	threads  threads
}

// compileByteRegexp compiles a pattern and charges the cost to the command's CPU and memory budget b. The text of a
// returned error is sent to the client.
func compileByteRegexp(pattern []byte, nocase bool, b *budget.Budget) (*byteRegexp, error) {
	if len(pattern) == 0 {
		return nil, errors.New("regular expression is empty")
	}
	t := regexpTranslator{rest: pattern, text: []byte("(?s)")}
	if nocase {
		t.text = []byte("(?si)")
	}
	if err := t.translate(); err != nil {
		return nil, err
	}
	tree, err := syntax.Parse(string(t.text), syntax.Perl)
	if err != nil {
		return nil, invalidExpression(redisRegexpError(err))
	}
	// The factor 2 accounts for compiling the pattern twice, into x.re and x.program.
	size := budget.Product(budget.Instructions(tree), 2*budget.InstructionBytes)
	if !b.Alloc(size) || !b.Scan(size) {
		return nil, b.Err()
	}
	x := &byteRegexp{}
	x.re, err = regexp.Compile(string(t.text))
	if err == nil {
		x.program, err = syntax.Compile(tree.Simplify())
	}
	if err != nil {
		return nil, invalidExpression(redisRegexpError(err))
	}
	x.analyzeStart()
	return x, nil
}

// runeOf maps a byte to the character that represents it for package regexp.
func runeOf(c byte) rune {
	const private = 0xE000 // start of the Unicode private use area
	if c < utf8.RuneSelf {
		return rune(c)
	}
	return private + rune(c)
}

// match reports whether text contains a match of the expression.
func (x *byteRegexp) match(text []byte) bool {
	for i, c := range text {
		if c >= utf8.RuneSelf {
			x.wide = append(x.wide[:0], text[:i]...)
			for _, c := range text[i:] {
				x.wide = utf8.AppendRune(x.wide, runeOf(c))
			}
			return x.re.Match(x.wide)
		}
	}
	return x.re.Match(text)
}

func invalidExpression(reason string) error {
	return errors.New("invalid regular expression: " + reason)
}

// redisRegexpError returns Redis's message for a syntax error reported by package regexp.
func redisRegexpError(err error) string {
	var e *syntax.Error
	if !errors.As(err, &e) {
		return err.Error()
	}
	switch e.Code {
	case syntax.ErrMissingParen:
		return "Missing ')'"
	case syntax.ErrMissingBracket:
		return "Missing ']'"
	case syntax.ErrTrailingBackslash:
		return "Trailing backslash"
	case syntax.ErrInvalidRepeatOp, syntax.ErrMissingRepeatArgument:
		return "Invalid use of repetition operators"
	case syntax.ErrInvalidRepeatSize:
		return "Invalid contents of {}"
	case syntax.ErrInvalidCharRange:
		if bytes.Contains([]byte(e.Expr), []byte("[:")) {
			return "Unknown character class name"
		}
		return "Invalid character range"
	}
	return "Invalid regexp"
}

// regexpTranslator translates a POSIX pattern into an equivalent pattern for package regexp.
type regexpTranslator struct {
	rest []byte // remaining input
	text []byte

	open     []int // offsets in t.text of the groups that are still open
	groups   int   // number of capturing groups, for validating backreferences
	atom     int   // offset in t.text of the atom that a repetition operator would apply to
	noAtom   bool  // true at the start of an alternative, where there is nothing to repeat
	repeated bool  // true if the current atom already has a repetition operator
}

// translate translates the whole input and appends the result to t.text.
func (t *regexpTranslator) translate() error {
	t.noAtom = true
	for len(t.rest) > 0 {
		c := t.rest[0]
		if c == '*' || c == '+' || c == '?' || c == '{' {
			if err := t.repeat(); err != nil {
				return err
			}
			continue
		}
		t.atom, t.repeated = len(t.text), false
		t.noAtom = c == '|' || c == '('
		var err error
		switch {
		case c == '(':
			err = t.group()
		case c == ')' && len(t.open) > 0:
			t.atom = t.open[len(t.open)-1]
			t.open = t.open[:len(t.open)-1]
			t.copy()
		case c == ')':
			t.literal()
		case c == '[':
			err = t.bracket()
		case c == '\\' && len(t.rest) > 1:
			err = t.escape()
		default:
			t.copy()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// copy copies one input byte to the output.
func (t *regexpTranslator) copy() {
	t.text = utf8.AppendRune(t.text, runeOf(t.rest[0]))
	t.rest = t.rest[1:]
}

// group translates an opening parenthesis. "(?" may be followed by the flags i and -i. In the form (?i), the flags
// apply to the rest of the enclosing group. In the form (?i:...), they apply to the new group.
func (t *regexpTranslator) group() error {
	t.open = append(t.open, len(t.text))
	t.copy()
	if !bytes.HasPrefix(t.rest, []byte("?")) {
		t.groups++
		return nil
	}
	n := 1
	for n < len(t.rest) && (t.rest[n] == 'i' || t.rest[n] == '-') {
		n++
	}
	if n == len(t.rest) || (t.rest[n] != ':' && t.rest[n] != ')') {
		return invalidExpression("Invalid regexp")
	}
	if t.rest[n] == ')' {
		t.open = t.open[:len(t.open)-1]
	}
	t.text = append(t.text, t.rest[:n+1]...)
	t.rest = t.rest[n+1:]
	return nil
}

// repeat translates a repetition operator: *, +, ? or {n,m}. A further ? after the operator requests lazy matching.
// That ? is dropped, because laziness does not affect whether a text matches.
func (t *regexpTranslator) repeat() error {
	op := string(t.rest[:1])
	if op == "{" {
		var err error
		if op, err = t.bounds(); err != nil {
			return err
		}
	} else {
		t.rest = t.rest[1:]
	}
	if len(t.rest) > 0 {
		switch t.rest[0] {
		case '?':
			t.rest = t.rest[1:]
		case '*', '+':
			return invalidExpression("Invalid use of repetition operators")
		}
	}
	if t.noAtom {
		return nil
	}
	if t.repeated {
		t.text = append(slices.Insert(t.text, t.atom, []byte("(?:")...), ')')
	}
	t.text = append(t.text, op...)
	t.repeated = true
	return nil
}

// literal consumes one input byte and emits it as a literal.
func (t *regexpTranslator) literal() {
	t.emitLiteral(t.rest[0])
	t.rest = t.rest[1:]
}

// escapes maps the character after a backslash to its equivalent for package regexp.
var escapes = [256]string{
	'a': `\a`, 'e': `\x1b`, 'f': `\f`, 'n': `\n`, 'r': `\r`, 't': `\t`,
	'd': `\d`, 'D': `\D`, 'w': `\w`, 'W': `\W`, 's': `[[:space:]]`, 'S': `[^[:space:]]`,
	'<': `\b`, '>': `\b`, 'b': `(?:\b|\A|\z)`, 'B': `\B`,
}

// escape translates a backslash escape sequence.
func (t *regexpTranslator) escape() error {
	c := t.rest[1]
	t.rest = t.rest[2:]
	switch {
	case '0' <= c && c <= '9':
		if int(c-'0') > t.groups {
			return invalidExpression("Invalid back reference")
		}
		return errors.New("regular expression backreferences are not supported")
	case escapes[c] != "":
		t.text = append(t.text, escapes[c]...)
	case c == 'Q': // all bytes up to \E are literals
		quoted, rest, _ := bytes.Cut(t.rest, []byte(`\E`))
		for _, c := range quoted {
			t.emitLiteral(c)
		}
		t.rest = rest
	case c == 'x':
		return t.hex()
	default:
		t.emitLiteral(c)
	}
	return nil
}

// hex translates the operand of \x: up to two hex digits, or any number of digits in braces.
func (t *regexpTranslator) hex() error {
	digits := 0
	for digits < min(2, len(t.rest)) && bytes.IndexByte([]byte("0123456789abcdefABCDEF"), t.rest[digits]) >= 0 {
		digits++
	}
	text, rest := t.rest[:digits], t.rest[digits:]
	if bytes.HasPrefix(t.rest, []byte("{")) {
		var closed bool
		text, rest, closed = bytes.Cut(t.rest[1:], []byte("}"))
		if !closed {
			return invalidExpression("Missing '}'")
		}
	}
	t.rest = rest
	n, err := strconv.ParseUint("0"+string(text), 16, 32)
	if err != nil {
		return invalidExpression("Missing '}'")
	}
	if n > 255 {
		t.text = append(t.text, `[^\x00-\x{10ffff}]`...) // no byte has this value, so emit a class that matches nothing
		return nil
	}
	t.emitLiteral(byte(n))
	return nil
}

// emitLiteral appends the byte c to the output as a literal.
func (t *regexpTranslator) emitLiteral(c byte) {
	t.text = append(t.text, regexp.QuoteMeta(string(runeOf(c)))...)
}

// posixClasses lists the valid names in [[:name:]].
var posixClasses = strings.Fields("alnum alpha ascii blank cntrl digit graph lower print punct space upper xdigit")

// bracket translates a bracket expression such as [a-z]. Inside the brackets, a backslash is an ordinary character. A
// "]" is also an ordinary character if it comes first, as in []a].
func (t *regexpTranslator) bracket() error {
	t.copy()
	if len(t.rest) > 0 && t.rest[0] == '^' {
		t.copy()
	}
	for first := true; len(t.rest) > 0; first = false {
		switch {
		case t.rest[0] == ']' && !first:
			t.copy()
			return nil
		case bytes.HasPrefix(t.rest, []byte("[:")):
			name, rest, _ := bytes.Cut(t.rest[2:], []byte(":]"))
			if !slices.Contains(posixClasses, string(name)) {
				return invalidExpression("Unknown character class name")
			}
			t.text = append(append(append(t.text, "[:"...), name...), ":]"...)
			t.rest = rest
		case bytes.HasPrefix(t.rest, []byte("[=")), bytes.HasPrefix(t.rest, []byte("[.")):
			return invalidExpression("Unknown collating element")
		case t.rest[0] == '-' && !first && t.isRangeDash(0), t.isRangeDash(1) && t.rest[0] > t.rest[2]:
			return invalidExpression("Invalid character range")
		case t.isRangeDash(1):
			t.literal()
			t.copy()
			t.literal()
		default:
			t.literal()
		}
	}
	return nil
}

// isRangeDash reports whether byte i of the remaining input is the dash of a range.
func (t *regexpTranslator) isRangeDash(i int) bool {
	return i+1 < len(t.rest) && t.rest[i] == '-' && t.rest[i+1] != ']'
}

// bounds parses {n}, {n,}, {,n} or {n,m}.
func (t *regexpTranslator) bounds() (text string, err error) {
	const maxRepeat = 255
	end := bytes.IndexByte(t.rest, '}')
	if end < 0 {
		return "", invalidExpression("Missing '}'")
	}
	low, high, ranged := bytes.Cut(t.rest[1:end], []byte(","))
	t.rest = t.rest[end+1:]
	n, m := uint64(0), uint64(0)
	ok := len(low) > 0 || ranged
	if len(low) > 0 {
		n, ok = num.ParseUint(low)
	}
	if ok && len(high) > 0 {
		m, ok = num.ParseUint(high)
		ok = ok && n <= m
	}
	switch {
	case !ok:
		return "", invalidExpression("Invalid contents of {}")
	case max(n, m) > maxRepeat:
		return "", invalidExpression("Maximum repetition in {} larger than 255")
	}
	text = "{" + strconv.FormatUint(n, 10)
	if ranged {
		text += "," + string(high)
	}
	return text + "}", nil
}
