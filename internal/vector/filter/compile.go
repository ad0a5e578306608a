package filter

import (
	"bytes"
	"strings"

	"vermilion/internal/base/textfile"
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
	opNotIn // a token only; a Program has opIn and opNot
	opAnd
	opOr
)

// precedence holds the precedence of each operator. Higher values bind more tightly.
var precedence = [...]int{
	opNot: 6, opPower: 5, opMultiply: 4, opDivide: 4, opModulo: 4, opPlus: 3, opMinus: 3,
	opGreater: 2, opGreaterEqual: 2, opLess: 2, opLessEqual: 2, opEqual: 2, opNotEqual: 2, opIn: 2, opNotIn: 2,
	opAnd: 1, opOr: 0,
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

// literals lists the words that are values.
var literals = []struct {
	word  string
	value value
}{{"null", value{kind: null}}, {"true", truth(true)}, {"false", truth(false)}}

// SyntaxError reports an invalid expression. Near is the text from the position of the error onward.
type SyntaxError struct{ Near string }

func (e *SyntaxError) Error() string {
	return "syntax error in FILTER expression near: " + e.Near + textfile.Hint(e.Near)
}

// Compile parses an expression. Any error is a *SyntaxError.
func Compile(text []byte) (*Program, error) {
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
// parentheses are unbalanced, or operands and operators do not alternate.
func toPostfix(in []step) (out []step, ok bool) {
	var pending []op // operator stack
	// emit moves the operators that precede next to the output, up to an opening parenthesis.
	emit := func(next op) {
		for len(pending) != 0 && goesFirst(pending[len(pending)-1], next) {
			o := pending[len(pending)-1]
			pending = pending[:len(pending)-1]
			if o == opNotIn {
				out, o = append(out, step{op: opIn}), opNot
			}
			out = append(out, step{op: o})
		}
	}
	wantsOperand := true
	for i := 0; i < len(in); i++ {
		o := in[i].op
		if !wantsOperand && o == opNot && i+1 < len(in) && in[i+1].op == opIn {
			o = opNotIn
			i++
		}
		switch startsOperand := o <= opOpen || o == opNot; {
		case startsOperand != wantsOperand:
			return nil, false
		case o <= opField:
			out, wantsOperand = append(out, in[i]), false
		case startsOperand:
			pending = append(pending, o)
		case o == opClose:
			if emit(opClose); len(pending) == 0 {
				return nil, false
			}
			pending = pending[:len(pending)-1]
		default:
			emit(o)
			pending, wantsOperand = append(pending, o), true
		}
	}
	emit(opClose)
	return out, !wantsOperand && len(pending) == 0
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
	case isDigit(c) || (allowSign && c == '-' && isDigit(s.peek(1))), c == '"' || c == '\'', s.literal() >= 0:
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

// literal returns the index of the element of literals at the read position, or -1.
func (s *scanner) literal() int {
	for i, l := range literals {
		if bytes.HasPrefix(s.text[s.at:], []byte(l.word)) && !isLetter(s.peek(len(l.word))) {
			return i
		}
	}
	return -1
}

// scalar scans a literal, a number or a quoted string.
func (s *scanner) scalar() (v value, ok bool) {
	if i := s.literal(); i >= 0 {
		s.at += len(literals[i].word)
		return literals[i].value, true
	}
	c := s.peek(0)
	if c != '"' && c != '\'' {
		from := s.at
		if c == '-' {
			s.at++
		}
		s.take(func(c byte) bool {
			return isDigit(c) || c == '.' || c|0x20 == 'e' || ((c == '-' || c == '+') && s.text[s.at-1]|0x20 == 'e')
		})
		const maxLen = 255
		if s.at-from > maxLen {
			s.at = from + maxLen
			return v, false
		}
		return parseNumber(s.text[from:s.at])
	}
	s.at++
	for from := s.at; s.at < len(s.text); s.at++ {
		switch s.text[s.at] {
		case c:
			s.at++
			return value{kind: text, text: unescape(nil, s.text[from:s.at-1])}, true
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
		case !isDigit(c) && c != '-' && c != '"' && c != '\'' && s.literal() < 0:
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

// operator scans the longest matching operator.
func (s *scanner) operator() (next step, ok bool) {
	from := s.at
	const maxLookahead = 5 // otherwise input such as ((((... takes quadratic time
	for s.at < from+maxLookahead && inOperator(s.peek(0)) {
		s.at++
	}
	word := string(s.text[from:s.at])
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
