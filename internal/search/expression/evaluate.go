package expression

import (
	"fmt"
	"math"
	"strings"

	"vermilion/internal/base/budget"
)

// Evaluate calculates the expression within a budget that does not depend on the configuration. values are those of
// Properties, in the same order. The error is an Error, or that of the budget.
func (e *Expression) Evaluate(values []Value) (Value, error) {
	b := budgetFor(values)
	return e.EvaluateWithin(values, &b)
}

// Matches evaluates the expression as the FILTER of an index. Unlike in a query, a property without a value is false
// as an operand of && and ||, and so is any comparison with it, even !=. If the expression fails in any other way, it
// does not match either. It fails only if the budget is exhausted.
func (e *Expression) Matches(values []Value) (bool, error) {
	b := budgetFor(values)
	v, err := e.evaluate(&scope{values: values, budget: &b, missingIsFalse: true})
	return err == nil && v.IsTrue(), b.Err()
}

// budgetFor returns the budget of one evaluation outside a command.
func budgetFor(values []Value) budget.Budget {
	b := budget.Fixed()
	for i := range values {
		b.AllowInput(len(values[i].Text))
	}
	return b
}

// EvaluateWithin is Evaluate with the budget of a command. No memory stays charged, not even that of the result.
func (e *Expression) EvaluateWithin(values []Value, b *budget.Budget) (Value, error) {
	return e.evaluate(&scope{values: values, budget: b})
}

func (e *Expression) evaluate(in *scope) (Value, error) {
	if !in.budget.Step(e.parts) {
		return Value{}, in.budget.Err()
	}
	v, err := e.root.evaluate(in)
	in.budget.Free(in.allocated)
	return v, err
}

// scope is the state of one evaluation.
type scope struct {
	values    []Value
	budget    *budget.Budget
	allocated int // bytes charged for the results of functions

	missingIsFalse bool // see Matches
}

// isFalse reports whether n is a property without a value that counts as false instead of as an error.
func (in *scope) isFalse(n node) bool {
	if !in.missingIsFalse {
		return false
	}
	f, ok := n.(field)
	return ok && in.values[f.at].Kind == Missing
}

// charge charges a call before it is made, and reports whether the budget still holds. No function returns much more
// text than its arguments have.
func (in *scope) charge(function string, args []Value) bool {
	size := 0
	for i := range args {
		size += len(args[i].Text)
	}
	if function == "contains" || function == "split" {
		// In the worst case the other arguments are compared at each byte of the first one, many bytes at a time.
		const vectorized = 4
		text := len(args[0].Text)
		in.budget.Scan(budget.Product(text, size-text) / vectorized)
	}
	in.allocated += size
	return in.budget.Alloc(size)
}

// RootLabel names the part that is evaluated last, as FT.PROFILE does: "Function upper", "Predicate <".
func (e *Expression) RootLabel() string {
	switch n := e.root.(type) {
	case constant:
		if n.Kind == Number {
			return "Literal " + string(AppendNumber(nil, n.Number))
		}
		return "Literal " + n.Text
	case field:
		return "Property " + n.name
	case *logical:
		if n.or {
			return "Predicate " + or.mark()
		}
		return "Predicate " + and.mark()
	case *comparison:
		return "Predicate " + n.operator.mark()
	case *arithmetic:
		return "Operator " + n.operator.mark()
	case *call:
		return "Function " + n.name
	}
	return "Inverted"
}

// node is a part of an expression.
type node interface {
	evaluate(in *scope) (Value, error)
}

type (
	constant Value
	// field is a property.
	field struct {
		at   int // among those of the expression
		name string
	}
	// negation is !a
	negation struct{ inner node }
	// logical is a && b, or a || b
	logical struct {
		or          bool
		left, right node
	}
	comparison struct {
		operator    kind
		left, right node
	}
	arithmetic struct {
		operator    kind
		left, right node
	}
	// call is that of a function.
	call struct {
		name string
		function
		args []node
	}
)

// join returns the part that an operator makes of two others.
func join(operator kind, left, right node) node {
	switch operators[operator] {
	case operators[or], operators[and]:
		return &logical{operator == or, left, right}
	case comparisons:
		return &comparison{operator, left, right}
	}
	return &arithmetic{operator, left, right}
}

func (c constant) evaluate(*scope) (Value, error) { return Value(c), nil }

func (f field) evaluate(in *scope) (Value, error) { return in.values[f.at], nil }

func (n negation) evaluate(in *scope) (Value, error) {
	v, err := needed(n.inner, in)
	return ofBool(!v.IsTrue()), err
}

func (l *logical) evaluate(in *scope) (Value, error) {
	holds, err := truth(l.left, in)
	if err != nil || holds == l.or {
		return ofBool(l.or), err
	}
	holds, err = truth(l.right, in)
	return ofBool(holds), err
}

// truth evaluates an operand of && or ||.
func truth(n node, in *scope) (bool, error) {
	if in.isFalse(n) {
		return false, nil
	}
	v, err := needed(n, in)
	return v.IsTrue(), err
}

func (c *comparison) evaluate(in *scope) (Value, error) {
	if in.isFalse(c.left) || in.isFalse(c.right) {
		return ofBool(false), nil
	}
	a, err := needed(c.left, in)
	if err != nil {
		return Value{}, err
	}
	b, err := needed(c.right, in)
	if err != nil {
		return Value{}, err
	}
	switch c.operator {
	case equals:
		return ofBool(equal(a, b)), nil
	case differs:
		return ofBool(!equal(a, b)), nil
	}
	n, problem := compare(a, b)
	if problem != "" {
		return Value{}, Error("Error converting string") // Redis sends this one without a code
	}
	switch c.operator {
	case less:
		return ofBool(n < 0), nil
	case atMost:
		return ofBool(n <= 0), nil
	case greater:
		return ofBool(n > 0), nil
	}
	return ofBool(n >= 0), nil
}

func (a *arithmetic) evaluate(in *scope) (Value, error) {
	x, err := operand(a.left, in)
	if err != nil {
		return Value{}, err
	}
	y, err := operand(a.right, in)
	if err != nil {
		return Value{}, err
	}
	var result float64
	switch a.operator {
	case plus:
		result = x + y
	case minus:
		result = x - y
	case times:
		result = x * y
	case divide:
		result = x / y
	case modulo:
		result = math.Mod(x, y)
	case power:
		result = math.Pow(x, y)
	}
	return NumberValue(undefined(result, x, y)), nil
}

// undefined returns a result with the sign that it has in Redis if it is not a number: a minus, unless an operand had
// none already.
func undefined(result float64, operands ...float64) float64 {
	if !math.IsNaN(result) {
		return result
	}
	for _, x := range operands {
		if math.IsNaN(x) {
			return x
		}
	}
	return math.Copysign(result, -1)
}

// operand returns a part's value as a number.
func operand(n node, in *scope) (float64, error) {
	v, err := needed(n, in)
	if err != nil {
		return 0, err
	}
	f, ok := v.ToNumber()
	if !ok {
		return 0, Error("SEARCH_NUMERIC_VALUE_INVALID Invalid numeric value")
	}
	return f, nil
}

const lacks = "SEARCH_VALUE_NOT_FOUND Could not find the value for a parameter name, consider using EXISTS if " +
	"applicable for "

// IsMissing says whether an error of Evaluate is that a property has no value.
func IsMissing(err error) bool { return err != nil && strings.HasPrefix(err.Error(), lacks) }

// needed returns a part's value, which must not be that of a property without one.
func needed(n node, in *scope) (Value, error) {
	v, err := n.evaluate(in)
	if f, ok := n.(field); ok && v.Kind == Missing {
		return v, Error(lacks + f.name)
	}
	if err == nil && v.Text != "" && !in.budget.Scan(len(v.Text)) { // whoever needs a text reads it
		return Value{}, in.budget.Err()
	}
	return v, err
}

func (c *call) evaluate(in *scope) (Value, error) {
	if c.name == "case" {
		return choose(c.args, in)
	}
	args := make([]Value, len(c.args))
	for i, n := range c.args {
		var err error
		if c.name == "exists" || c.name == "matched_terms" {
			args[i], err = n.evaluate(in)
		} else {
			args[i], err = needed(n, in)
		}
		if err != nil {
			return Value{}, err
		}
	}
	if !in.charge(c.name, args) {
		return Value{}, in.budget.Err()
	}
	return c.run(args)
}

// choose is case(condition, a, b): a or b, of which the other one is not looked at.
func choose(args []node, in *scope) (Value, error) {
	condition, err := needed(args[0], in)
	switch {
	case err != nil:
		return Value{}, err
	case condition.IsTrue():
		return needed(args[1], in)
	}
	return needed(args[2], in)
}

// function is what can be called.
type function struct {
	least, most int // arguments
	run         func(args []Value) (Value, error)
}

const anyNumber = math.MaxUint16

// functions are those that expressions can call.
var functions = map[string]function{
	"lower": {1, 1, lower}, "upper": {1, 1, upper}, "substr": {3, 3, substring}, "format": {1, anyNumber, format},
	"split": {1, 3, split}, "to_number": {1, 1, toNumber}, "to_str": {1, 1, toText}, "exists": {1, 1, exists},
	"startswith": {2, 2, startsWith}, "contains": {2, 2, contains}, "strlen": {1, 1, length},
	"matched_terms": {0, 1, matchedTerms}, "case": {3, 3, nil},

	"log": {1, 1, ofNumber(math.Log)}, "log2": {1, 1, ofNumber(math.Log2)}, "exp": {1, 1, ofNumber(math.Exp)},
	"sqrt": {1, 1, ofNumber(math.Sqrt)}, "floor": {1, 1, ofNumber(math.Floor)}, "ceil": {1, 1, ofNumber(math.Ceil)},
	"abs": {1, 1, ofNumber(math.Abs)},

	"geodistance": {2, 4, distance},

	"timefmt": {1, 2, formatTime}, "parsetime": {2, 2, parseTime},
	"minute": {1, 1, ofTime(minute)}, "hour": {1, 1, ofTime(hour)}, "day": {1, 1, ofTime(day)},
	"month": {1, 1, ofTime(month)}, "monthofyear": {1, 1, ofTime(monthOfYear)}, "year": {1, 1, ofTime(year)},
	"dayofmonth": {1, 1, ofTime(dayOfMonth)}, "dayofweek": {1, 1, ofTime(dayOfWeek)},
	"dayofyear": {1, 1, ofTime(dayOfYear)},
}

// ofNumber makes a function of one that calculates with numbers.
func ofNumber(f func(float64) float64) func([]Value) (Value, error) {
	return func(args []Value) (Value, error) {
		x, ok := args[0].ToNumber()
		if !ok {
			return NumberValue(math.NaN()), nil
		}
		return NumberValue(undefined(f(x), x)), nil
	}
}

// typeNumbers are how Redis's errors call the kinds of values.
var typeNumbers = [...]int{Missing: 3, Null: 3, Number: 1, Text: 2, List: 5, Map: 8}

// wrongKind is the error for an argument of the wrong kind.
func wrongKind(args []Value, i int, function, check string) error {
	return Error(fmt.Sprintf("SEARCH_PARSE_ARGS Invalid type (%d) for argument %d in function '%s'. "+
		"VALIDATE_ARG__%s was false.",
		typeNumbers[args[i].Kind], i, function, check))
}

// texts checks that all arguments are texts.
func texts(args []Value, function string) error {
	for i := range args {
		if args[i].Kind != Text {
			return wrongKind(args, i, function, "STRING(v, 0)")
		}
	}
	return nil
}
