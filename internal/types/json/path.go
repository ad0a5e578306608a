package json

import (
	"bytes"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Path is a parsed path that selects nodes of a document. There are two syntaxes:
//
//	$.a[*]..b    JSONPath: selects any number of nodes
//	.a.b  a.b    legacy: commands use only the first match
type Path struct {
	Text   string // the path as the client wrote it
	Legacy bool   // the path uses the legacy syntax
	steps  []pathStep
	// computed is set if the path is an expression that computes a value instead of selecting nodes.
	computed *term
}

// IsComputed reports whether the path is an expression, such as $.a + 1. Such a path is read-only.
func (p *Path) IsComputed() bool { return p.computed != nil }

// pathStep is one segment of a path. It selects children or descendants of a node.
type pathStep struct {
	kind      tokenKind
	names     [][]byte
	indexes   []int // for a slice: start, end and step
	condition condition
}

// Root is the legacy path of the whole document.
var Root = &Path{Text: ".", Legacy: true}

// ParsePath parses a path in either syntax. Its error messages match RedisJSON.
func ParsePath(text string) (*Path, error) {
	if !utf8.ValidString(text) { // names in the path can become keys in a document, which must be valid UTF-8
		return nil, ErrNotUTF8
	}
	p := &Path{Text: text}
	full := text
	p.Legacy = IsLegacy([]byte(text))
	if p.Legacy {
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
			full, p.Legacy = text, false
		}
		t, ok := parseExpression(full)
		if !ok {
			return nil, err
		}
		p.steps = t.steps
		if t.call != nil || !t.fromRoot {
			p.Legacy, p.computed = false, &t
		}
		return p, nil
	}
	if len(tokens) > 0 && tokens[0].kind == elements {
		p.steps = stepsOf(tokens[1:tokens[0].size])
	}
	return p, nil
}

// IsLegacy reports whether path uses the legacy syntax. It examines only the first two bytes.
func IsLegacy(path []byte) bool {
	return len(path) == 0 || path[0] != '$' || (len(path) > 1 && path[1] != '.' && path[1] != '[')
}

// IsRoot reports whether path is "$" or ".", which select the whole document.
func IsRoot(path []byte) bool { return string(path) == "$" || string(path) == "." }

// stepsOf builds the segments of a path from its tokens.
func stepsOf(tokens []token) (steps []pathStep) {
	for len(tokens) > 0 {
		t, inner := tokens[0], tokens[1:tokens[0].size]
		tokens = tokens[t.size:]
		s := pathStep{kind: t.kind}
		switch t.kind {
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
			s.indexes = rangeOf(inner[0].kind, inner[1:])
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

// rangeOf returns the start, the exclusive end and the step of a slice.
func rangeOf(kind tokenKind, numbers []token) []int {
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

// number returns the integer value of t, clamped to the range of int.
func (t token) number() int {
	n, _ := strconv.Atoi(t.text)
	return n
}

// unquoted returns the content of a string token, without escapes.
func (t token) unquoted() []byte {
	b := []byte(t.text)
	if t.kind == quoted || bytes.IndexByte(b, '\\') < 0 {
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

// Errors for a path at which a new member cannot be created.
const (
	errNotStatic = replyError("Err wrong static path")
	errNoKey     = replyError("Err path must end with object key to set")
)

// replyError is an error whose text is sent to the client unchanged.
type replyError string

func (e replyError) Error() string { return string(e) }

// IsStatic reports whether the path consists only of single names and indexes, so that it selects at most one node. RFC
// 9535 calls this a singular query.
func (p *Path) IsStatic() bool {
	for _, s := range p.steps { // a slice has three indexes, so it is never static
		if len(s.names)+len(s.indexes) != 1 {
			return false
		}
	}
	return true
}

// Parent splits the path into the path of the parent object and the final member name, for creating that member. It
// returns an error if the path is not static or is the root. If the path ends with an array index, all results are nil.
func (p *Path) Parent() (parent *Path, key []byte, err error) {
	if !p.IsStatic() {
		return nil, nil, errNotStatic
	}
	if len(p.steps) == 0 {
		return nil, nil, errNoKey
	}
	last := p.steps[len(p.steps)-1]
	if last.kind == indexList {
		return nil, nil, nil
	}
	return &Path{Text: p.Text, Legacy: p.Legacy, steps: p.steps[:len(p.steps)-1]}, last.names[0], nil
}
