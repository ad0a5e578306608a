// Package expression calculates. It is the language of APPLY and FILTER in FT.AGGREGATE, and of FILTER in FT.CREATE:
//
//	e, err := Parse("@price * 2 > strlen(@title)")
//	e.Properties()       price, title: the caller has to find their values
//	e.Evaluate(values)   1 or 0: truth is a number
//
// An expression is a tree of constants, properties, operators and functions. What binds more strongly stands lower:
//
//	||   &&   !   == != < <= > >=   + -   * / %   ^
//
// A tree may be used by several goroutines at the same time.
package expression

import (
	"fmt"
	"strings"

	"vermilion/internal/base/budget"
)

// Error is what is wrong with an expression, in the words that clients get.
type Error string

// Error implements error.
func (e Error) Error() string { return string(e) }

// Expression is an expression that was understood.
type Expression struct {
	root       node
	properties []string
	parts      int // constants, properties and calls
}

// MatchedTerms is the name of a property that the caller has to know if matched_terms() is called: a list of the words
// by which the document was found, or nothing.
const MatchedTerms = "matched_terms()"

// Properties returns the names of the properties whose values Evaluate needs.
func (e *Expression) Properties() []string { return e.properties }

const errTooLarge = Error("SEARCH_LIMIT_OVER The expression has too many parts")

// Parse returns the tree of an expression. The error is an Error.
func Parse(source string) (*Expression, error) {
	p := parser{scanner: scanner{source: source}, e: new(Expression), known: map[string]int{}}
	p.advance()
	var err error
	if p.e.root, err = p.expression(1); err != nil {
		return nil, err
	}
	if p.token.kind != end {
		return nil, p.unexpected("")
	}
	return p.e, nil
}

// operators have a strength each. Those of the comparisons can't stand in a row.
var operators = [power + 1]uint8{
	or: 1, and: 2, equals: 4, differs: 4, less: 4, atMost: 4, greater: 4, atLeast: 4, plus: 5, minus: 5, times: 6,
	divide: 6, modulo: 6, power: 7,
}

const comparisons = 4

// parser turns an expression into a tree.
type parser struct {
	scanner
	e     *Expression
	token token  // the next one
	open  []kind // parentheses: symbol for one around the arguments of a function
	depth int
	known map[string]int // index of each property
}

func (p *parser) advance() { p.token = p.next() }

// unexpected is the error that the next token can't stand where it does. problem is what else is wrong, or nothing.
func (p *parser) unexpected(problem string) error {
	if problem != "" {
		problem = ": " + problem
	}
	return Error(fmt.Sprintf("SEARCH_EXPR Syntax error at offset %d near '%s'%s", p.token.at, p.token.text, problem))
}

// refuse returns the error for what stands in front of the next token. Redis finds it only when it has read that token,
// and complains about the token, too, if that can't follow.
func (p *parser) refuse(format string, args ...any) error {
	problem := fmt.Sprintf(format, args...)
	inside := end
	if len(p.open) > 0 {
		inside = p.open[len(p.open)-1]
	}
	switch k := p.token.kind; {
	case operators[k] > 0, k == closing && inside != end, k == comma && inside == symbol, k == end && inside == end:
		return Error("SEARCH_EXPR " + problem)
	}
	return p.unexpected(problem)
}

// expression reads operands and the operators between them that are at least as strong as least.
func (p *parser) expression(least uint8) (node, error) {
	p.depth++
	defer func() { p.depth-- }()
	if p.depth > budget.MaxExpressionNesting {
		return nil, errTooLarge
	}
	left, err := p.operand()
	for err == nil {
		operator := p.token.kind
		strength := operators[operator]
		if strength == 0 || strength < least {
			return left, nil
		}
		p.advance()
		next := strength + 1
		if operator == power { // 2^3^2 is 2^(3^2)
			next = strength
		}
		var right node
		if right, err = p.expression(next); err != nil {
			return nil, err
		}
		left = join(operator, left, right)
		if strength == comparisons && operators[p.token.kind] == comparisons {
			return nil, p.unexpected("")
		}
	}
	return nil, err
}

// operand reads a constant, a property, a call, or something in parentheses or behind an exclamation mark.
func (p *parser) operand() (node, error) {
	p.e.parts++
	if p.e.parts > budget.MaxParts {
		return nil, errTooLarge
	}
	t := p.token
	p.advance()
	switch t.kind {
	case number:
		return constant(NumberValue(t.value)), nil
	case text:
		return constant(TextValue(unquote(t.text))), nil
	case property:
		return p.property(t.text), nil
	case symbol:
		if p.token.kind == opening {
			return p.call(t.text)
		}
		if t.text == "NULL" {
			return constant(null), nil
		}
		return nil, p.refuse("Unknown symbol '%s'", t.text)
	case not:
		inner, err := p.expression(comparisons)
		return negation{inner}, err
	case opening:
		return p.parentheses()
	}
	p.token = t
	return nil, p.unexpected("")
}

func (p *parser) parentheses() (node, error) {
	p.open = append(p.open, opening)
	inner, err := p.expression(1)
	if err != nil {
		return nil, err
	}
	return inner, p.close()
}

// close passes over a closing parenthesis.
func (p *parser) close() error {
	if p.token.kind != closing {
		return p.unexpected("")
	}
	p.open = p.open[:len(p.open)-1]
	p.advance()
	return nil
}

func (p *parser) property(name string) node {
	i, known := p.known[name]
	if !known {
		i = len(p.e.properties)
		p.known[name] = i
		p.e.properties = append(p.e.properties, name)
	}
	return field{i, name}
}

// call reads the arguments of a function.
func (p *parser) call(name string) (node, error) {
	p.open = append(p.open, symbol)
	p.advance()
	var args []node
	for p.token.kind != closing || len(args) > 0 {
		arg, err := p.expression(1)
		if err != nil {
			return nil, err
		}
		args = append(args, arg)
		if p.token.kind != comma {
			break
		}
		p.advance()
	}
	if err := p.close(); err != nil {
		return nil, err
	}
	lower := strings.ToLower(name)
	f, ok := functions[lower]
	switch {
	case !ok:
		return nil, p.refuse("Unknown function name '%s'", name)
	case len(args) >= f.least && len(args) <= f.most:
		if lower == "matched_terms" {
			args = append(args, p.property(MatchedTerms))
		}
		return &call{lower, f, args}, nil
	case f.least == f.most:
		return nil, p.refuse("Function '%s' expects %d arguments, but got %d", name, f.least, len(args))
	}
	return nil, p.refuse("Function '%s' expects between %d and %d arguments, but got %d", name, f.least, f.most,
		len(args))
}
