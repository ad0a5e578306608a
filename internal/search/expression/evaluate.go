package expression

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"vermilion/internal/base/budget"
)

// Evaluate evaluates the expression within a fixed budget that does not depend on the configuration. values holds the
// value of each name in Properties, in the same order. The error is an Error or a budget error.
func (e *Expression) Evaluate(values []Value) (Value, error) {
	b := budgetFor(values)
	return e.EvaluateWithin(values, &b)
}

// Matches evaluates the expression as the FILTER of FT.CREATE, and reports whether the document with these values
// belongs in the index. Unlike in Evaluate, a missing property is not an error in a condition: a missing operand of &&
// or || is false, and any comparison with a missing property is false, even !=. After any error, the
// document does not match.
func (e *Expression) Matches(values []Value) (bool, error) {
	b := budgetFor(values)
	v, err := e.evaluate(&scope{values: values, budget: &b, missingIsFalse: true})
	err = cmp.Or(b.Err(), err)
	return err == nil && v.IsTrue(), err
}

// budgetFor returns the budget for one evaluation that has no command's budget to charge. It grows with the size of the
// values.
func budgetFor(values []Value) budget.Budget {
	b := budget.Fixed()
	for i := range values {
		b.AllowInput(len(values[i].Text))
	}
	return b
}

// EvaluateWithin is like Evaluate, but charges the budget b. It releases all memory charges before returning, including
// the charge for the result.
func (e *Expression) EvaluateWithin(values []Value, b *budget.Budget) (Value, error) {
	return e.evaluate(&scope{values: values, budget: b})
}

func (e *Expression) evaluate(sc *scope) (Value, error) {
	if !sc.budget.Step(e.operands) {
		return Value{}, sc.budget.Err()
	}
	v, err := e.root.evaluate(sc)
	sc.budget.Free(sc.allocated)
	return v, err
}

// scope is the state of one evaluation.
type scope struct {
	values    []Value
	budget    *budget.Budget
	allocated int // bytes charged for function results

	missingIsFalse bool // see Matches
}

// isFalse reports whether n is a missing property that counts as false instead of as an error.
func (sc *scope) isFalse(n node) bool {
	if !sc.missingIsFalse {
		return false
	}
	f, ok := n.(field)
	return ok && sc.values[f.index].Kind == Missing
}

// charge charges the budget for a function call in advance, and reports whether the evaluation is still within budget.
// The size of the result is estimated as the size of the arguments, because no function returns much more text than it
// receives.
func (sc *scope) charge(function string, args []Value) bool {
	size := 0
	for i := range args {
		size += len(args[i].Text)
	}
	if function == "contains" || function == "split" {
		// In the worst case, the other arguments are compared at every offset of the first argument. The comparisons
		// use SIMD, so only a fraction of the bytes is charged.
		const vectorized = 4
		text := len(args[0].Text)
		sc.budget.Scan(budget.Product(text, size-text) / vectorized)
	}
	sc.allocated += size
	return sc.budget.Alloc(size)
}

// RootLabel describes the root node of the expression for FT.PROFILE, for example "Function upper" or "Predicate <".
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
			return "Predicate " + or.spelling()
		}
		return "Predicate " + and.spelling()
	case *comparison:
		return "Predicate " + n.operator.spelling()
	case *arithmetic:
		return "Operator " + n.operator.spelling()
	case *call:
		return "Function " + n.name
	}
	return "Inverted"
}

// node is a node of the syntax tree.
type node interface {
	evaluate(sc *scope) (Value, error)
}

type (
	constant Value
	// field is a reference to a property.
	field struct {
		index int // index into Expression.properties
		name  string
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
	// call is a function call.
	call struct {
		name string
		function
		args []node
	}
)

// newBinary returns the node for a binary operator.
func newBinary(operator kind, left, right node) node {
	switch precedence[operator] {
	case precedence[or], precedence[and]:
		return &logical{operator == or, left, right}
	case comparisonPrecedence:
		return &comparison{operator, left, right}
	}
	return &arithmetic{operator, left, right}
}

func (c constant) evaluate(*scope) (Value, error) { return Value(c), nil }

func (f field) evaluate(sc *scope) (Value, error) { return sc.values[f.index], nil }

func (n negation) evaluate(sc *scope) (Value, error) {
	v, err := evaluateRequired(n.inner, sc)
	return boolValue(!v.IsTrue()), err
}

func (l *logical) evaluate(sc *scope) (Value, error) {
	holds, err := evaluateBool(l.left, sc)
	if err != nil || holds == l.or {
		return boolValue(l.or), err
	}
	holds, err = evaluateBool(l.right, sc)
	return boolValue(holds), err
}

// evaluateBool evaluates an operand of && or ||.
func evaluateBool(n node, sc *scope) (bool, error) {
	if sc.isFalse(n) {
		return false, nil
	}
	v, err := evaluateRequired(n, sc)
	return v.IsTrue(), err
}

func (c *comparison) evaluate(sc *scope) (Value, error) {
	if sc.isFalse(c.left) || sc.isFalse(c.right) {
		return boolValue(false), nil
	}
	a, err := evaluateRequired(c.left, sc)
	if err != nil {
		return Value{}, err
	}
	b, err := evaluateRequired(c.right, sc)
	if err != nil {
		return Value{}, err
	}
	switch c.operator {
	case equals:
		return boolValue(equal(a, b)), nil
	case notEquals:
		return boolValue(!equal(a, b)), nil
	}
	n, problem := compare(a, b)
	if problem != "" {
		return Value{}, Error("Error converting string") // Redis sends this error without a SEARCH_ code
	}
	switch c.operator {
	case less:
		return boolValue(n < 0), nil
	case lessOrEqual:
		return boolValue(n <= 0), nil
	case greater:
		return boolValue(n > 0), nil
	}
	return boolValue(n >= 0), nil
}

func (a *arithmetic) evaluate(sc *scope) (Value, error) {
	x, err := operand(a.left, sc)
	if err != nil {
		return Value{}, err
	}
	y, err := operand(a.right, sc)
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
	return NumberValue(withNaNSign(result, x, y)), nil
}

// withNaNSign returns result, with the sign that Redis would print if result is NaN. A NaN operand is propagated
// unchanged, and any other NaN is negative.
func withNaNSign(result float64, operands ...float64) float64 {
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

// operand evaluates n and converts the result to a number.
func operand(n node, sc *scope) (float64, error) {
	v, err := evaluateRequired(n, sc)
	if err != nil {
		return 0, err
	}
	f, ok := v.ToNumber()
	if !ok {
		return 0, Error("SEARCH_NUMERIC_VALUE_INVALID Invalid numeric value")
	}
	return f, nil
}

const missingValueMessage = "SEARCH_VALUE_NOT_FOUND Could not find the value for a parameter name, " +
	"consider using EXISTS if applicable for "

// IsMissing reports whether err is the error that Evaluate returns for a property without a value.
func IsMissing(err error) bool {
	return err != nil && strings.HasPrefix(err.Error(), missingValueMessage)
}

// evaluateRequired evaluates n, and returns an error if n is a property without a value.
func evaluateRequired(n node, sc *scope) (Value, error) {
	v, err := n.evaluate(sc)
	if f, ok := n.(field); ok && v.Kind == Missing {
		return v, Error(missingValueMessage + f.name)
	}
	// the caller will read the string, so charge for that
	if err == nil && v.Text != "" && !sc.budget.Scan(len(v.Text)) {
		return Value{}, sc.budget.Err()
	}
	return v, err
}

func (c *call) evaluate(sc *scope) (Value, error) {
	if c.name == "case" {
		return evaluateCase(c.args, sc)
	}
	args := make([]Value, len(c.args))
	for i, n := range c.args {
		var err error
		if c.name == "exists" || c.name == "matched_terms" {
			args[i], err = n.evaluate(sc)
		} else {
			args[i], err = evaluateRequired(n, sc)
		}
		if err != nil {
			return Value{}, err
		}
	}
	if !sc.charge(c.name, args) {
		return Value{}, sc.budget.Err()
	}
	return c.run(args)
}

// evaluateCase implements case(condition, a, b). It evaluates only the selected branch.
func evaluateCase(args []node, sc *scope) (Value, error) {
	condition, err := evaluateRequired(args[0], sc)
	switch {
	case err != nil:
		return Value{}, err
	case condition.IsTrue():
		return evaluateRequired(args[1], sc)
	}
	return evaluateRequired(args[2], sc)
}

// function describes a built-in function.
type function struct {
	minArgs, maxArgs int // range of the argument count
	run              func(args []Value) (Value, error)
}

const variadic = math.MaxUint16

// functions maps lowercase names to built-in functions.
var functions = map[string]function{
	"lower": {1, 1, lower}, "upper": {1, 1, upper}, "substr": {3, 3, substring}, "format": {1, variadic, format},
	"split": {1, 3, split}, "to_number": {1, 1, toNumber}, "to_str": {1, 1, toText}, "exists": {1, 1, exists},
	"startswith": {2, 2, startsWith}, "contains": {2, 2, contains}, "strlen": {1, 1, length},
	"matched_terms": {0, 1, matchedTerms}, "case": {3, 3, nil},

	"log": {1, 1, numericFunc(math.Log)}, "log2": {1, 1, numericFunc(math.Log2)}, "exp": {1, 1, numericFunc(math.Exp)},
	"sqrt": {1, 1, numericFunc(math.Sqrt)}, "floor": {1, 1, numericFunc(math.Floor)},
	"ceil": {1, 1, numericFunc(math.Ceil)}, "abs": {1, 1, numericFunc(math.Abs)},

	"geodistance": {2, 4, geoDistance},

	"timefmt": {1, 2, formatTime}, "parsetime": {2, 2, parseTime},
	"minute": {1, 1, timeFunc(minute)}, "hour": {1, 1, timeFunc(hour)}, "day": {1, 1, timeFunc(day)},
	"month": {1, 1, timeFunc(month)}, "monthofyear": {1, 1, timeFunc(monthOfYear)}, "year": {1, 1, timeFunc(year)},
	"dayofmonth": {1, 1, timeFunc(dayOfMonth)}, "dayofweek": {1, 1, timeFunc(dayOfWeek)},
	"dayofyear": {1, 1, timeFunc(dayOfYear)},
}

// numericFunc adapts a math function to a built-in function.
func numericFunc(f func(float64) float64) func([]Value) (Value, error) {
	return func(args []Value) (Value, error) {
		x, ok := args[0].ToNumber()
		if !ok {
			return NumberValue(math.NaN()), nil
		}
		return NumberValue(withNaNSign(f(x), x)), nil
	}
}

// typeNumbers maps each Kind to the type number in Redis's error messages.
var typeNumbers = [...]int{Missing: 3, Null: 3, Number: 1, Text: 2, List: 5, Map: 8}

// wrongKind returns the error for an argument of the wrong type.
func wrongKind(args []Value, i int, function, check string) error {
	return Error(fmt.Sprintf("SEARCH_PARSE_ARGS Invalid type (%d) for argument %d in function '%s'. "+
		"VALIDATE_ARG__%s was false.",
		typeNumbers[args[i].Kind], i, function, check))
}

// requireStrings returns an error unless all arguments are strings.
func requireStrings(args []Value, function string) error {
	for i := range args {
		if args[i].Kind != Text {
			return wrongKind(args, i, function, "STRING(v, 0)")
		}
	}
	return nil
}
