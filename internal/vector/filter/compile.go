package filter

import (
	"bytes"
	"strings"

	"vermilion/internal/base/num"
)

// Program is a compiled expression. Any number of Matchers may use it concurrently.
type Program struct{ steps []step }

// comparedPerStep is the number of list elements or string bytes that can be compared in the time of one step.
const comparedPerStep = 16

// Cost estimates the work to match one element. steps is the work of the program itself, in the units of the command's
// CPU budget. passes is the number of times that the element's JSON attributes are scanned.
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

// step is an instruction of the stack machine. It pushes a constant or a field, or applies an operator to the top
// values.
type step struct {
	op    op
	value value
	field []byte // field name, for opField
}

// op is the opcode of a step.
type op uint8

const (
	opValue op = iota
	opField
	opOpen // parentheses are tokens only and never occur in a Program
	opClose
	opNot
	opPower
	opMultiply
	opDivide
	opModulo
	opPlus
	opMinus
	opGreater
	opGreaterEqual
	opLess
	opLessEqual
	opEqual
	opNotEqual
	opIn
	opAnd
	opOr
)

// precedence holds the precedence of each operator. Higher values bind more tightly.
var precedence = [...]int{
	opNot: 6, opPower: 5, opMultiply: 4, opDivide: 4, opModulo: 4, opPlus: 3, opMinus: 3,
	opGreater: 2, opGreaterEqual: 2, opLess: 2, opLessEqual: 2, opEqual: 2, opNotEqual: 2, opIn: 2, opAnd: 1, opOr: 0,
}

// operators lists the spellings of the operators.
var operators = []struct {
	word string
	op   op
}{
	{"(", opOpen}, {")", opClose}, {"!", opNot}, {"not", opNot}, {"**", opPower}, {"*", opMultiply}, {"/", opDivide},
	{"%", opModulo}, {"+", opPlus}, {"-", opMinus}, {">", opGreater}, {">=", opGreaterEqual}, {"<", opLess},
	{"<=", opLessEqual}, {"==", opEqual}, {"!=", opNotEqual}, {"in", opIn}, {"and", opAnd}, {"&&", opAnd}, {"or", opOr},
	{"||", opOr},
}

// operands returns the number of values that the operator pops from the stack.
func (o op) operands() int {
	if o == opNot {
		return 1
	}
	return 2
}

// SyntaxError reports an invalid expression. Near is the text from the position of the error onward.
type SyntaxError struct{ Near string }

func (e *SyntaxError) Error() string { return "syntax error in FILTER expression near: " + e.Near }

// Compile parses an expression, ignoring everything from the first zero byte. Any error is a *SyntaxError.
func Compile(text []byte) (*Program, error) {
	if i := bytes.IndexByte(text, 0); i >= 0 {
		text = text[:i]
	}
	s := scanner{text: bytes.Clone(text)}
	steps, ok := s.tokenize()
	if !ok {
		if s.at == len(text) {
			s.at = 0
		}
		return nil, &SyntaxError{string(text[s.at:])}
	}
	if steps, ok = toPostfix(steps); !ok {
		return nil, &SyntaxError{string(text)}
	}
	return &Program{steps}, nil
}

// toPostfix converts infix tokens to postfix order with Dijkstra's shunting-yard algorithm. It returns false if
// parentheses are unbalanced or the number of operands is wrong.
func toPostfix(in []step) (out []step, ok bool) {
	var pending []op // operator stack
	height := 0      // height of the evaluation stack
	emit := func() bool {
		o := pending[len(pending)-1]
		pending = pending[:len(pending)-1]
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
			pending = append(pending, opOpen)
		case opClose:
			for len(pending) != 0 && pending[len(pending)-1] != opOpen {
				if !emit() {
					return nil, false
				}
			}
			if len(pending) == 0 {
				return nil, false
			}
			pending = pending[:len(pending)-1]
		default:
			for len(pending) != 0 && goesFirst(pending[len(pending)-1], s.op) {
				if !emit() {
					return nil, false
				}
			}
			pending = append(pending, s.op)
		}
	}
	for len(pending) != 0 {
		if !emit() {
			return nil, false
		}
	}
	return out, height == 1
}

// goesFirst reports whether the first of two consecutive operators is applied before the second. Exponentiation is
// right-associative.
func goesFirst(first, second op) bool {
	if first == opOpen {
		return false
	}
	return precedence[first] > precedence[second] || (precedence[first] == precedence[second] && second != opPower)
}

// scanner tokenizes an expression into values, fields and operators.
type scanner struct {
	text []byte
	at   int // read position; after an error, the position of the error
}

// peek returns the byte n positions ahead, or 0 past the end.
func (s *scanner) peek(n int) byte {
	if s.at+n < len(s.text) {
		return s.text[s.at+n]
	}
	return 0
}

// take consumes and returns the longest run of bytes that satisfy pred.
func (s *scanner) take(pred func(c byte) bool) []byte {
	from := s.at
	for s.at < len(s.text) && pred(s.text[s.at]) {
		s.at++
	}
	return s.text[from:s.at]
}

func isSpace(c byte) bool  { return c == ' ' || (c >= '\t' && c <= '\r') }
func isDigit(c byte) bool  { return c >= '0' && c <= '9' }
func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }
func inField(c byte) bool  { return isLetter(c) || isDigit(c) || c == '_' || c == '-' }
func inOperator(c byte) bool {
	return isLetter(c) || (c != 0 && strings.IndexByte("+-*%/!()<>=|&", c) >= 0)
}

// tokenize returns all tokens of the expression, in infix order.
func (s *scanner) tokenize() (steps []step, ok bool) {
	for {
		s.take(isSpace)
		if s.at == len(s.text) {
			return steps, true
		}
		// A minus sign after a value or a closing parenthesis is an operator.
		allowSign := len(steps) == 0 || (steps[len(steps)-1].op > opField && steps[len(steps)-1].op != opClose)
		next, ok := s.next(allowSign)
		if !ok {
			return nil, false
		}
		steps = append(steps, next)
	}
}

// next scans one token. If allowSign is true, a minus sign may start a number.
func (s *scanner) next(allowSign bool) (next step, ok bool) {
	switch c := s.peek(0); {
	case isDigit(c) || (allowSign && c == '-' && isDigit(s.peek(1))), c == '"' || c == '\'':
		next.value, ok = s.scalar()
	case c == '.' && inField(s.peek(1)):
		s.at++
		next.op = opField
		next.field = s.take(inField)
		ok = true
	case c == '[':
		next.value, ok = s.list()
	case inOperator(c):
		return s.operator()
	}
	return next, ok
}

// scalar scans a number or a quoted string. Backslashes in a string are kept.
func (s *scanner) scalar() (v value, ok bool) {
	c := s.peek(0)
	if c != '"' && c != '\'' {
		from := s.at
		if c == '-' {
			s.at++
		}
		s.take(func(c byte) bool { return isDigit(c) || c == '.' || c == 'e' || c == 'E' })
		const maxLen = 255
		if s.at-from > maxLen {
			s.at = from + maxLen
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

// list scans a list literal such as [1, "two", 3].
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

// operator scans the literal null or the longest matching operator.
func (s *scanner) operator() (next step, ok bool) {
	from := s.at
	// Limit the lookahead to one byte more than "null", which is longer than any operator. Otherwise input such as
	// ((((... takes quadratic time.
	for s.at <= from+len("null") && inOperator(s.peek(0)) {
		s.at++
	}
	word := string(s.text[from:s.at])
	if word == "null" {
		return step{value: value{kind: null}}, true
	}
	maxLen := 0
	for _, o := range operators {
		if len(o.word) > maxLen && strings.HasPrefix(word, o.word) {
			next.op, maxLen = o.op, len(o.word)
		}
	}
	if maxLen == 0 {
		return next, false
	}
	s.at = from + maxLen
	return next, true
}
