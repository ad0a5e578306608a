package json

import (
	"bytes"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Path says which parts of a document are meant. There are two kinds:
//
//	$.a[*]..b    any number of parts
//	.a.b  a.b    one part: the first one that there is
type Path struct {
	Text  string // as it was given
	One   bool   // it is of the second kind
	steps []pathStep
	// calculation is what the path stands for if that is no part of a document, but calculated from some.
	calculation *term
}

// IsCalculated says that a path stands for something calculated, such as $.a + 1, which can be read only.
func (p *Path) IsCalculated() bool { return p.calculation != nil }

// pathStep leads from a value to some that it has.
type pathStep struct {
	part      part
	names     [][]byte
	indexes   []int // of an indexRange: from, to and step
	condition condition
}

// Root is the path of a whole document.
var Root = &Path{Text: ".", One: true}

// ParsePath understands a path. Its errors are those of Redis.
func ParsePath(text string) (*Path, error) {
	if !utf8.ValidString(text) { // its names may become members of a document
		return nil, ErrNotUTF8
	}
	p := &Path{Text: text}
	full := text
	p.One = IsOne([]byte(text))
	if p.One {
		switch {
		case text == ".":
			full = "$"
		case strings.HasPrefix(text, "."):
			full = "$" + text
		default:
			full = "$." + text
		}
	}
	tokens, err := parsePath(full)
	if err != nil {
		if isExpression(text) {
			full, p.One = text, false
		}
		t, ok := parseExpression(full)
		if !ok {
			return nil, err
		}
		p.steps = t.steps
		if t.calculation != nil || !t.fromRoot {
			p.One, p.calculation = false, &t
		}
		return p, nil
	}
	if len(tokens) > 0 && tokens[0].part == elements {
		p.steps = stepsOf(tokens[1:tokens[0].size])
	}
	return p, nil
}

// IsOne says of a text that is a path whether that means one part, without looking at the rest.
func IsOne(path []byte) bool {
	return len(path) == 0 || path[0] != '$' || len(path) > 1 && path[1] != '.' && path[1] != '['
}

// IsRoot says whether a text is the path of a whole document.
func IsRoot(path []byte) bool { return string(path) == "$" || string(path) == "." }

func stepsOf(tokens []token) (steps []pathStep) {
	for len(tokens) > 0 {
		t, inner := tokens[0], tokens[1:tokens[0].size]
		tokens = tokens[t.size:]
		s := pathStep{part: t.part}
		switch t.part {
		case name:
			s.names = [][]byte{[]byte(t.text)}
		case nameList:
			for _, n := range inner {
				s.names = append(s.names, n.unquoted())
			}
		case indexList:
			for _, n := range inner {
				s.indexes = append(s.indexes, n.number())
			}
		case indexRange:
			s.indexes = rangeOf(inner[0].part, inner[1:])
		case filter:
			s.condition = t.condition
			if s.condition == nil {
				s.condition = conditionOf(inner)
			}
		}
		steps = append(steps, s)
	}
	return steps
}

// rangeOf is the first index of a range, the one behind its last, and the step.
func rangeOf(kind part, numbers []token) []int {
	r := []int{0, math.MaxInt, 1}
	if kind == rangeFrom || kind == rangeBoth {
		r[0], numbers = numbers[0].number(), numbers[1:]
	}
	if kind == rangeTo || kind == rangeBoth {
		r[1], numbers = numbers[0].number(), numbers[1:]
	}
	if len(numbers) > 0 {
		r[2] = numbers[0].number()
	}
	return r
}

// number is that of a token; one that is too large is the largest.
func (t token) number() int {
	n, _ := strconv.Atoi(t.text)
	return n
}

// unquoted is the text of a string.
func (t token) unquoted() []byte {
	b := []byte(t.text)
	if t.part == quoted || bytes.IndexByte(b, '\\') < 0 {
		return b
	}
	to := b[:0]
	for i := 0; i < len(b); i++ {
		if b[i] == '\\' {
			i++
		}
		to = append(to, b[i])
	}
	return to
}

// What is wrong with a path at which something is to be added.
const (
	errNotStatic = replyError("Err wrong static path")
	errNoKey     = replyError("Err path must end with object key to set")
)

// replyError is the reply that a client gets.
type replyError string

func (e replyError) Error() string { return string(e) }

// IsStatic reports whether a path consists of single names and indexes, so that it finds one part at most.
func (p *Path) IsStatic() bool {
	for _, s := range p.steps { // a range has three indexes
		if len(s.names)+len(s.indexes) != 1 {
			return false
		}
	}
	return true
}

// Parent says what an object must get for a path to mean something: a member with this name, in the parts that the
// parent path means. It fails if the path may mean several things, or does not end with a name.
func (p *Path) Parent() (parent *Path, key []byte, err error) {
	if !p.IsStatic() {
		return nil, nil, errNotStatic
	}
	if len(p.steps) == 0 {
		return nil, nil, errNoKey
	}
	last := p.steps[len(p.steps)-1]
	if last.part == indexList {
		return nil, nil, nil
	}
	return &Path{Text: p.Text, One: p.One, steps: p.steps[:len(p.steps)-1]}, last.names[0], nil
}
