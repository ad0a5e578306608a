// Package expression parses and evaluates the expression language of APPLY and FILTER in FT.AGGREGATE, and of FILTER in
// FT.CREATE:
//
//	e, err := Parse("@price * 2 > strlen(@title)")
//	e.Properties()       price, title: the caller supplies their values
//	e.Evaluate(values)   1 or 0: booleans are numbers
//
// A precedence-climbing parser builds a tree of constants, properties, operators and function calls, which a
// tree-walking interpreter evaluates. The operators, from lowest to highest precedence, are:
//
//	||   &&   !   == != < <= > >=   + -   * / %   ^
//
// An Expression is safe for concurrent use.
package expression

import (
	"fmt"
	"strings"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/textfile"
)

// Error is a syntax or evaluation error. Its text is sent to the client unchanged.
type Error string

// Error implements error.
func (e Error) Error() string { return string(e) }

// Expression is a parsed expression.
type Expression struct {
	root       node
	properties []string
	operands   int // number of operands; one evaluation charges this many steps to the CPU budget
}

// MatchedTerms is the pseudo-property that an expression requires if it calls matched_terms(). Its value is the list of
// terms that matched the document, and may be missing.
const MatchedTerms = "matched_terms()"

// Properties returns the names of the properties whose values Evaluate needs.
func (e *Expression) Properties() []string { return e.properties }

const errTooLarge = Error("SEARCH_LIMIT_OVER The expression has too many parts")

// Parse parses an expression. The error is an Error.
func Parse(source string) (*Expression, error) {
	p := parser{scanner: scanner{source: source}, e: new(Expression), propertyIndex: map[string]int{}}
	p.advance()
	var err error
	if p.e.root, err = p.expression(1); err != nil {
		return nil, err
	}
	if p.token.kind != eof {
		return nil, p.unexpected("")
	}
	return p.e, nil
}

// precedence maps each binary operator to its precedence. Comparisons are non-associative.
var precedence = [power + 1]uint8{
	or:     1,
	and:    2,
	equals: 4, notEquals: 4, less: 4, lessOrEqual: 4, greater: 4, greaterOrEqual: 4,
	plus: 5, minus: 5,
	times: 6, divide: 6, modulo: 6,
	power: 7,
}

const comparisonPrecedence = 4

// parser is a precedence-climbing parser for expressions.
type parser struct {
	scanner
	e     *Expression
	token token // lookahead
	// open is the stack of unclosed parentheses. An element is openParen for a parenthesized expression, and symbol for
	// the argument list of a function call.
	open          []kind
	depth         int
	propertyIndex map[string]int // maps a property name to its index in e.properties
}

func (p *parser) advance() { p.token = p.next() }

// unexpected returns a syntax error for the next token. If problem is not empty, it is appended to the message.
func (p *parser) unexpected(problem string) error {
	if problem != "" {
		problem = ": " + problem
	}
	return Error(fmt.Sprintf("SEARCH_EXPR Syntax error at offset %d near '%s'%s%s",
		p.token.offset, p.token.text, problem, textfile.Hint(p.source)))
}

// semanticError returns an error, such as an unknown function name, for the construct that was just parsed. Redis
// detects such errors only after it has scanned the next token. If that token is not valid at this point, Redis reports
// a syntax error together with the semantic error, and so does semanticError.
func (p *parser) semanticError(format string, args ...any) error {
	problem := fmt.Sprintf(format, args...)
	inside := eof
	if len(p.open) > 0 {
		inside = p.open[len(p.open)-1]
	}
	switch k := p.token.kind; {
	case precedence[k] > 0, k == closeParen && inside != eof, k == comma && inside == symbol, k == eof && inside == eof:
		return Error("SEARCH_EXPR " + problem)
	}
	return p.unexpected(problem)
}

// expression parses operands joined by operators whose precedence is at least minPrecedence.
func (p *parser) expression(minPrecedence uint8) (node, error) {
	p.depth++
	defer func() { p.depth-- }()
	if p.depth > budget.MaxExpressionNesting {
		return nil, errTooLarge
	}
	left, err := p.operand()
	for err == nil {
		operator := p.token.kind
		prec := precedence[operator]
		if prec == 0 || prec < minPrecedence {
			return left, nil
		}
		p.advance()
		next := prec + 1
		if operator == power { // right-associative: 2^3^2 is 2^(3^2)
			next = prec
		}
		var right node
		if right, err = p.expression(next); err != nil {
			return nil, err
		}
		left = newBinary(operator, left, right)
		if prec == comparisonPrecedence && precedence[p.token.kind] == comparisonPrecedence {
			return nil, p.unexpected("")
		}
	}
	return nil, err
}

// operand parses a constant, a property, a function call, a negation or a parenthesized expression.
func (p *parser) operand() (node, error) {
	p.e.operands++
	if p.e.operands > budget.MaxElements {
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
		if p.token.kind == openParen {
			return p.call(t.text)
		}
		if t.text == "NULL" {
			return constant(null), nil
		}
		return nil, p.semanticError("Unknown symbol '%s'", t.text)
	case not:
		inner, err := p.expression(comparisonPrecedence)
		return negation{inner}, err
	case openParen:
		return p.parentheses()
	}
	p.token = t
	return nil, p.unexpected("")
}

func (p *parser) parentheses() (node, error) {
	p.open = append(p.open, openParen)
	inner, err := p.expression(1)
	if err != nil {
		return nil, err
	}
	return inner, p.close()
}

// close consumes a closing parenthesis.
func (p *parser) close() error {
	if p.token.kind != closeParen {
		return p.unexpected("")
	}
	p.open = p.open[:len(p.open)-1]
	p.advance()
	return nil
}

func (p *parser) property(name string) node {
	i, known := p.propertyIndex[name]
	if !known {
		i = len(p.e.properties)
		p.propertyIndex[name] = i
		p.e.properties = append(p.e.properties, name)
	}
	return field{i, name}
}

// call parses the argument list of a function call.
func (p *parser) call(name string) (node, error) {
	p.open = append(p.open, symbol)
	p.advance()
	var args []node
	for p.token.kind != closeParen || len(args) > 0 {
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
		return nil, p.semanticError("Unknown function name '%s'", name)
	case len(args) >= f.minArgs && len(args) <= f.maxArgs:
		if lower == "matched_terms" {
			args = append(args, p.property(MatchedTerms))
		}
		return &call{lower, f, args}, nil
	case f.minArgs == f.maxArgs:
		return nil, p.semanticError("Function '%s' expects %d arguments, but got %d", name, f.minArgs, len(args))
	}
	return nil, p.semanticError("Function '%s' expects between %d and %d arguments, but got %d",
		name, f.minArgs, f.maxArgs, len(args))
}
