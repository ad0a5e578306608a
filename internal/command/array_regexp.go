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

// byteExpression is a regular expression for bytes, in the extended syntax of POSIX. Its time is bounded by the length
// of the text times that of its program.
//
// Package regexp is about characters of UTF-8. So each byte above 127, of the expression and of the text, is given to
// it as a character that is no letter, see runeOf.
type byteExpression struct {
	re   *regexp.Regexp
	wide []byte // the last text that had such bytes, as characters

	program  *syntax.Prog // the same expression, for matchCounting
	prefix   []byte       // of each match
	anchored bool         // a match begins where the text does
	threads  threads
}

// compileBytes compiles an expression. The texts of errors are for the client.
func compileBytes(pattern []byte, nocase bool, b *budget.Budget) (*byteExpression, error) {
	if len(pattern) == 0 {
		return nil, errors.New("regular expression is empty")
	}
	t := expressionText{left: pattern, text: []byte("(?s)")}
	if nocase {
		t.text = []byte("(?si)")
	}
	if err := t.translate(); err != nil {
		return nil, err
	}
	tree, err := syntax.Parse(string(t.text), syntax.Perl)
	if err != nil {
		return nil, invalidExpression(reasonOf(err))
	}
	size := budget.Product(budget.Instructions(tree), 2*budget.InstructionBytes) // of both programs
	if !b.Alloc(size) || !b.Scan(size) {
		return nil, b.Err()
	}
	x := &byteExpression{}
	x.re, err = regexp.Compile(string(t.text))
	if err == nil {
		x.program, err = syntax.Compile(tree.Simplify())
	}
	if err != nil {
		return nil, invalidExpression(reasonOf(err))
	}
	x.findStart()
	return x, nil
}

func runeOf(c byte) rune {
	const private = 0xE000 // from there on characters have no meaning
	if c < utf8.RuneSelf {
		return rune(c)
	}
	return private + rune(c)
}

func (x *byteExpression) match(text []byte) bool {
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

// reasonOf is what Redis says of an expression for which package regexp has this error.
func reasonOf(err error) string {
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

// expressionText turns an expression into one that package regexp understands in the same way.
type expressionText struct {
	left []byte // what was not translated yet
	text []byte

	open     []int // where in text the groups begin that have not ended
	groups   int   // that \1 and the like could mean
	atom     int   // where in text begins what can be repeated now
	nothing  bool  // there is nothing to repeat: an alternative begins
	repeated bool  // the atom is a repetition itself
}

func (t *expressionText) translate() error {
	t.nothing = true
	for len(t.left) > 0 {
		c := t.left[0]
		if c == '*' || c == '+' || c == '?' || c == '{' {
			if err := t.repeat(); err != nil {
				return err
			}
			continue
		}
		t.atom, t.repeated = len(t.text), false
		t.nothing = c == '|' || c == '('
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
		case c == '\\' && len(t.left) > 1:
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

// copy takes over a byte.
func (t *expressionText) copy() {
	t.text = utf8.AppendRune(t.text, runeOf(t.left[0]))
	t.left = t.left[1:]
}

// group begins a group. Behind (? may be i and -i, for the rest of the group around it or, with a colon, for this one.
func (t *expressionText) group() error {
	t.open = append(t.open, len(t.text))
	t.copy()
	if !bytes.HasPrefix(t.left, []byte("?")) {
		t.groups++
		return nil
	}
	n := 1
	for n < len(t.left) && (t.left[n] == 'i' || t.left[n] == '-') {
		n++
	}
	if n == len(t.left) || t.left[n] != ':' && t.left[n] != ')' {
		return invalidExpression("Invalid regexp")
	}
	if t.left[n] == ')' {
		t.open = t.open[:len(t.open)-1]
	}
	t.text = append(t.text, t.left[:n+1]...)
	t.left = t.left[n+1:]
	return nil
}

// repeat takes over *, +, ? or bounds. A ? behind them asks for few repetitions, which makes no difference here.
func (t *expressionText) repeat() error {
	op := string(t.left[:1])
	if op == "{" {
		var err error
		if op, err = t.bounds(); err != nil {
			return err
		}
	} else {
		t.left = t.left[1:]
	}
	if len(t.left) > 0 {
		switch t.left[0] {
		case '?':
			t.left = t.left[1:]
		case '*', '+':
			return invalidExpression("Invalid use of repetition operators")
		}
	}
	if t.nothing {
		return nil
	}
	if t.repeated {
		t.text = append(slices.Insert(t.text, t.atom, []byte("(?:")...), ')')
	}
	t.text = append(t.text, op...)
	t.repeated = true
	return nil
}

// literal takes over a byte that means itself.
func (t *expressionText) literal() {
	t.plain(t.left[0])
	t.left = t.left[1:]
}

// escapes are what a letter behind \ stands for, where package regexp sees it in another way.
var escapes = [256]string{
	'a': `\a`, 'e': `\x1b`, 'f': `\f`, 'n': `\n`, 'r': `\r`, 't': `\t`,
	'd': `\d`, 'D': `\D`, 'w': `\w`, 'W': `\W`, 's': `[[:space:]]`, 'S': `[^[:space:]]`,
	'<': `\b`, '>': `\b`, 'b': `(?:\b|\A|\z)`, 'B': `\B`,
}

func (t *expressionText) escape() error {
	c := t.left[1]
	t.left = t.left[2:]
	switch {
	case '0' <= c && c <= '9':
		if int(c-'0') > t.groups {
			return invalidExpression("Invalid back reference")
		}
		return errors.New("regular expression backreferences are not supported")
	case escapes[c] != "":
		t.text = append(t.text, escapes[c]...)
	case c == 'Q': // up to \E all bytes mean themselves
		quoted, rest, _ := bytes.Cut(t.left, []byte(`\E`))
		for _, c := range quoted {
			t.plain(c)
		}
		t.left = rest
	case c == 'x':
		return t.hex()
	default:
		t.plain(c)
	}
	return nil
}

// hex reads what is behind \x: up to two digits, or any number of them in braces.
func (t *expressionText) hex() error {
	digits := 0
	for digits < min(2, len(t.left)) && bytes.IndexByte([]byte("0123456789abcdefABCDEF"), t.left[digits]) >= 0 {
		digits++
	}
	text, rest := t.left[:digits], t.left[digits:]
	if bytes.HasPrefix(t.left, []byte("{")) {
		var closed bool
		text, rest, closed = bytes.Cut(t.left[1:], []byte("}"))
		if !closed {
			return invalidExpression("Missing '}'")
		}
	}
	t.left = rest
	n, err := strconv.ParseUint("0"+string(text), 16, 32)
	if err != nil {
		return invalidExpression("Missing '}'")
	}
	if n > 255 {
		t.text = append(t.text, `[^\x00-\x{10ffff}]`...) // no byte
		return nil
	}
	t.plain(byte(n))
	return nil
}

// plain adds a byte that means itself.
func (t *expressionText) plain(c byte) {
	t.text = append(t.text, regexp.QuoteMeta(string(runeOf(c)))...)
}

// classes are the names that [[:name:]] may have.
var classes = strings.Fields("alnum alpha ascii blank cntrl digit graph lower print punct space upper xdigit")

// bracket takes over a set of bytes, in which \ is one of them and ] as well if it comes first.
func (t *expressionText) bracket() error {
	t.copy()
	if len(t.left) > 0 && t.left[0] == '^' {
		t.copy()
	}
	for first := true; len(t.left) > 0; first = false {
		switch {
		case t.left[0] == ']' && !first:
			t.copy()
			return nil
		case bytes.HasPrefix(t.left, []byte("[:")):
			name, rest, _ := bytes.Cut(t.left[2:], []byte(":]"))
			if !slices.Contains(classes, string(name)) {
				return invalidExpression("Unknown character class name")
			}
			t.text = append(append(append(t.text, "[:"...), name...), ":]"...)
			t.left = rest
		case bytes.HasPrefix(t.left, []byte("[=")), bytes.HasPrefix(t.left, []byte("[.")):
			return invalidExpression("Unknown collating element")
		case t.left[0] == '-' && !first && t.ranges(0), t.ranges(1) && t.left[0] > t.left[2]:
			return invalidExpression("Invalid character range")
		case t.ranges(1):
			t.literal()
			t.copy()
			t.literal()
		default:
			t.literal()
		}
	}
	return nil
}

// ranges says whether at position i of what is left is the - of a range.
func (t *expressionText) ranges(i int) bool {
	return i+1 < len(t.left) && t.left[i] == '-' && t.left[i+1] != ']'
}

// bounds reads {n}, {n,} , {,n} or {n,m}.
func (t *expressionText) bounds() (text string, err error) {
	const most = 255
	end := bytes.IndexByte(t.left, '}')
	if end < 0 {
		return "", invalidExpression("Missing '}'")
	}
	low, high, ranged := bytes.Cut(t.left[1:end], []byte(","))
	t.left = t.left[end+1:]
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
	case max(n, m) > most:
		return "", invalidExpression("Maximum repetition in {} larger than 255")
	}
	text = "{" + strconv.FormatUint(n, 10)
	if ranged {
		text += "," + string(high)
	}
	return text + "}", nil
}
