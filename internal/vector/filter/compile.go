package filter

import (
	"bytes"
	"strings"

	"vermilion/internal/base/num"
)

// Program is a compiled expression. Any number of Matchers may use it at once.
type Program struct{ steps []step }

// comparedPerStep is how many elements of a list, or bytes of a text, are compared in the time of one step.
const comparedPerStep = 16

// Cost estimates the work for one element: so many steps of package budget, and so many passes over its attributes.
func (p *Program) Cost() (steps, passes int) {
	steps = len(p.steps)
	for i := range p.steps {
		v := &p.steps[i].value
		steps += (len(v.list) + len(v.text)) / comparedPerStep
		if p.steps[i].op == opField {
			passes++
		}
	}
	return steps, passes
}

// step puts a value on the stack, or replaces the last ones there by what an operator makes of them.
type step struct {
	op    op
	value value
	field []byte // its name
}

// op is what a step does.
type op uint8

const (
	opValue op = iota
	opField
	opOpen // these two are in no program
	opClose
	opNot
	opPower
	opTimes
	opOver
	opModulo
	opPlus
	opMinus
	opGreater
	opAtLeast
	opLess
	opAtMost
	opEqual
	opUnequal
	opIn
	opAnd
	opOr
)

// strength says which of two operators binds more strongly.
var strength = [...]int{
	opNot: 6, opPower: 5, opTimes: 4, opOver: 4, opModulo: 4, opPlus: 3, opMinus: 3,
	opGreater: 2, opAtLeast: 2, opLess: 2, opAtMost: 2, opEqual: 2, opUnequal: 2, opIn: 2, opAnd: 1, opOr: 0,
}

// operators are the words of the operators.
var operators = []struct {
	word string
	op   op
}{
	{"(", opOpen}, {")", opClose}, {"!", opNot}, {"not", opNot}, {"**", opPower}, {"*", opTimes}, {"/", opOver},
	{"%", opModulo}, {"+", opPlus}, {"-", opMinus}, {">", opGreater}, {">=", opAtLeast}, {"<", opLess},
	{"<=", opAtMost}, {"==", opEqual}, {"!=", opUnequal}, {"in", opIn}, {"and", opAnd}, {"&&", opAnd}, {"or", opOr},
	{"||", opOr},
}

// operands is how many values an operator takes from the stack.
func (o op) operands() int {
	if o == opNot {
		return 1
	}
	return 2
}

// SyntaxError is why a text is no expression.
type SyntaxError struct{ Near string }

func (e *SyntaxError) Error() string { return "syntax error in FILTER expression near: " + e.Near }

// Compile reads an expression, which ends at its first zero byte. The error is a *SyntaxError.
func Compile(text []byte) (*Program, error) {
	if i := bytes.IndexByte(text, 0); i >= 0 {
		text = text[:i]
	}
	s := scanner{text: bytes.Clone(text)}
	steps, ok := s.all()
	if !ok {
		if s.at == len(text) {
			s.at = 0
		}
		return nil, &SyntaxError{string(text[s.at:])}
	}
	if steps, ok = arrange(steps); !ok {
		return nil, &SyntaxError{string(text)}
	}
	return &Program{steps}, nil
}

// arrange puts each operator behind its operands. It says false if there are too few or too many of them.
func arrange(in []step) (out []step, ok bool) {
	var waiting []op // operators whose second operand is not complete
	height := 0      // of the stack
	emit := func() bool {
		o := waiting[len(waiting)-1]
		waiting = waiting[:len(waiting)-1]
		if o == opOpen || height < o.operands() {
			return false
		}
		height -= o.operands() - 1
		out = append(out, step{op: o})
		return true
	}
	for _, s := range in {
		switch s.op {
		case opValue, opField:
			out = append(out, s)
			height++
		case opOpen:
			waiting = append(waiting, opOpen)
		case opClose:
			for len(waiting) != 0 && waiting[len(waiting)-1] != opOpen {
				if !emit() {
					return nil, false
				}
			}
			if len(waiting) == 0 {
				return nil, false
			}
			waiting = waiting[:len(waiting)-1]
		default:
			for len(waiting) != 0 && goesFirst(waiting[len(waiting)-1], s.op) {
				if !emit() {
					return nil, false
				}
			}
			waiting = append(waiting, s.op)
		}
	}
	for len(waiting) != 0 {
		if !emit() {
			return nil, false
		}
	}
	return out, height == 1
}

// goesFirst says that of two operators in a row the first one is applied before the second. Powers are applied from
// right to left.
func goesFirst(first, second op) bool {
	if first == opOpen {
		return false
	}
	return strength[first] > strength[second] || strength[first] == strength[second] && second != opPower
}

// scanner cuts an expression into values, fields and operators.
type scanner struct {
	text []byte
	at   int // what was read; after a mistake, where it is
}

// peek is the byte that is so many behind the present one, 0 behind the end.
func (s *scanner) peek(n int) byte {
	if s.at+n < len(s.text) {
		return s.text[s.at+n]
	}
	return 0
}

// take moves over all bytes that belong to a word and returns them.
func (s *scanner) take(belongs func(c byte) bool) []byte {
	from := s.at
	for s.at < len(s.text) && belongs(s.text[s.at]) {
		s.at++
	}
	return s.text[from:s.at]
}

func isSpace(c byte) bool  { return c == ' ' || c >= '\t' && c <= '\r' }
func isDigit(c byte) bool  { return c >= '0' && c <= '9' }
func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }
func inField(c byte) bool  { return isLetter(c) || isDigit(c) || c == '_' || c == '-' }
func inOperator(c byte) bool {
	return isLetter(c) || c != 0 && strings.IndexByte("+-*%/!()<>=|&", c) >= 0
}

func (s *scanner) all() (steps []step, ok bool) {
	for {
		s.take(isSpace)
		if s.at == len(s.text) {
			return steps, true
		}
		// A minus behind a value or a closing parenthesis is an operator.
		signed := len(steps) == 0 || steps[len(steps)-1].op > opField && steps[len(steps)-1].op != opClose
		next, ok := s.next(signed)
		if !ok {
			return nil, false
		}
		steps = append(steps, next)
	}
}

func (s *scanner) next(signed bool) (next step, ok bool) {
	switch c := s.peek(0); {
	case isDigit(c) || signed && c == '-' && isDigit(s.peek(1)), c == '"' || c == '\'':
		next.value, ok = s.scalar()
	case c == '.' && inField(s.peek(1)):
		s.at++
		next.op, next.field, ok = opField, s.take(inField), true
	case c == '[':
		next.value, ok = s.list()
	case inOperator(c):
		return s.operator()
	}
	return next, ok
}

// scalar is the number or the text that begins here. A text keeps its backslashes.
func (s *scanner) scalar() (v value, ok bool) {
	c := s.peek(0)
	if c != '"' && c != '\'' {
		from := s.at
		if c == '-' {
			s.at++
		}
		s.take(func(c byte) bool { return isDigit(c) || c == '.' || c == 'e' || c == 'E' })
		const longest = 255
		if s.at-from > longest {
			s.at = from + longest
			return v, false
		}
		v.num, ok = num.ParseFloat(s.text[from:s.at])
		return v, ok
	}
	s.at++
	for from := s.at; s.at < len(s.text); s.at++ {
		switch s.text[s.at] {
		case c:
			s.at++
			return value{kind: text, text: s.text[from : s.at-1]}, true
		case '\\':
			if s.at+1 < len(s.text) {
				s.at++
			}
		}
	}
	return v, false
}

// list is [1, "two", 3].
func (s *scanner) list() (v value, ok bool) {
	v.kind = list
	s.at++
	for {
		s.take(isSpace)
		switch c := s.peek(0); {
		case c == ']':
			s.at++
			return v, true
		case !isDigit(c) && c != '-' && c != '"' && c != '\'':
			return v, false
		}
		e, ok := s.scalar()
		if !ok {
			return v, false
		}
		v.list = append(v.list, e)
		s.take(isSpace)
		switch s.peek(0) {
		case ']':
		case ',':
			s.at++
		default:
			return v, false
		}
	}
}

// operator is null or the longest operator that begins here.
func (s *scanner) operator() (next step, ok bool) {
	from := s.at
	// One byte more than the longest word is enough. To read all of ((((... each time would take quadratic time.
	for s.at <= from+len("null") && inOperator(s.peek(0)) {
		s.at++
	}
	word := string(s.text[from:s.at])
	if word == "null" {
		return step{value: value{kind: null}}, true
	}
	longest := 0
	for _, o := range operators {
		if len(o.word) > longest && strings.HasPrefix(word, o.word) {
			next.op, longest = o.op, len(o.word)
		}
	}
	if longest == 0 {
		return next, false
	}
	s.at = from + longest
	return next, true
}
