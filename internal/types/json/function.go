package json

import (
	"math"
	"unicode/utf8"
)

// result is the value of a term: zero, one or several values.
type result struct {
	values   []Value
	list     bool // the values are the elements of a computed array, which may be empty
	computed bool // the result is a literal or was computed by a function, not selected from the document
}

var nothing = result{}

func computed(v Value) result { return result{values: []Value{v}, computed: true} }

// computedFloat returns f as a result. Infinity and NaN yield no value.
func computedFloat(f float64) result {
	if math.IsInf(f, 0) || math.IsNaN(f) {
		return nothing
	}
	return computed(appendFloat(nil, f))
}

// funcCall is a call of a function or an arithmetic operator.
type funcCall struct {
	function
	arguments []term
	constant  bool // no argument depends on the current element of a filter
}

// function describes a built-in function.
type function struct {
	apply func(arguments []result) result
	// applyIn is used instead of apply by functions that need the evaluation state.
	applyIn func(e *evaluation, arguments []result) result
	// charge charges the budget for processing one argument. It is nil for constant-time functions.
	charge           func(e *evaluation, argument result) bool
	minArgs, maxArgs int // range of the argument count; a maxArgs of 0 means exactly minArgs
}

// call returns the term for a function call. An unknown function or a wrong argument count yields no value.
func call(name string, arguments ...term) term {
	f, exists := functions[name]
	if n := len(arguments); !exists || n < f.minArgs || n > max(f.minArgs, f.maxArgs) {
		f = function{apply: func([]result) result { return nothing }}
	}
	c := &funcCall{function: f, arguments: arguments, constant: true}
	for i := range arguments {
		c.constant = c.constant && arguments[i].isConstant()
	}
	return term{call: c}
}

func (c *funcCall) result(v Value, q query) result {
	// Limit the recursion depth, because a chain such as 1+1+1... parses to a tree whose depth equals its length.
	if !q.budget.Step(1+len(c.arguments)) || !q.budget.Enter() {
		return nothing
	}
	defer q.budget.Leave()
	arguments := make([]result, len(c.arguments))
	for i := range arguments {
		arguments[i] = c.arguments[i].result(v, q)
		if q.stopped() || (c.charge != nil && !c.charge(q.evaluation, arguments[i])) {
			return nothing
		}
	}
	if c.applyIn != nil {
		return c.applyIn(q.evaluation, arguments)
	}
	return c.apply(arguments)
}

// unpacks is the value of function.charge for built-in functions that iterate over or copy their arguments.
var unpacks = (*evaluation).chargeUnpack

// functions maps names to the built-in functions and arithmetic operators.
var functions = map[string]function{
	"+":       {apply: arithmetic('+'), minArgs: 2},
	"-":       {apply: arithmetic('-'), minArgs: 2},
	"*":       {apply: arithmetic('*'), minArgs: 2},
	"/":       {apply: arithmetic('/'), minArgs: 2},
	"%":       {apply: arithmetic('%'), minArgs: 2},
	"sign+":   {apply: onNumber(func(f float64) float64 { return f }), minArgs: 1},
	"sign-":   {apply: negate, minArgs: 1},
	"abs":     {apply: onNumber(math.Abs), minArgs: 1},
	"ceiling": {apply: round(math.Ceil), minArgs: 1},
	"floor":   {apply: round(math.Floor), minArgs: 1},
	"length":  {apply: length, charge: (*evaluation).chargeSize, minArgs: 1},
	"count":   {apply: count, minArgs: 1},
	"value":   {apply: onlyValue, minArgs: 1},
	"concat":  {apply: concat, charge: unpacks, minArgs: 1, maxArgs: math.MaxInt},
	"match":   {applyIn: match(`^(?:`, `)$`), minArgs: 2},
	"search":  {applyIn: match("", ""), minArgs: 2},
	"sum":     {apply: aggregate(sum), charge: unpacks, minArgs: 1},
	"min":     {apply: aggregate(func(n []float64) float64 { return fold(n, math.Min) }), charge: unpacks, minArgs: 1},
	"max":     {apply: aggregate(func(n []float64) float64 { return fold(n, math.Max) }), charge: unpacks, minArgs: 1},
	"avg":     {apply: aggregate(mean), charge: unpacks, minArgs: 1},
	"stddev":  {apply: aggregate(deviation), charge: unpacks, minArgs: 1},
	"first":   {apply: func(a []result) result { return a[0].element(0) }, charge: unpacks, minArgs: 1},
	"last":    {apply: func(a []result) result { return a[0].element(-1) }, charge: unpacks, minArgs: 1},
	"index":   {apply: elementAt, charge: unpacks, minArgs: 2},
	"keys":    {apply: keys, charge: unpacks, minArgs: 1},
	"append":  {apply: appendTo, charge: unpacks, minArgs: 2},
}

// number returns the value of r if it is a single number.
func (r result) number() (v Value, ok bool) {
	if len(r.values) != 1 || r.list {
		return nil, false
	}
	k := r.values[0].Kind()
	return r.values[0], k == Integer || k == Number
}

// text returns the value of r if it is a single string.
func (r result) text() (text []byte, ok bool) {
	if len(r.values) != 1 || r.list || r.values[0].Kind() != String {
		return nil, false
	}
	return r.values[0].Text(), true
}

// elements returns the elements of r if it is an array, or its values if it has several. Otherwise ok is false.
func (r result) elements() (elements []Value, ok bool) {
	if r.list || len(r.values) > 1 {
		return r.values, true
	}
	if len(r.values) == 0 || r.values[0].Kind() != Array {
		return nil, false
	}
	it := r.values[0].Elements()
	for it.Next() {
		elements = append(elements, it.Value)
	}
	return elements, true
}

// size returns the number of characters of a string, or the number of elements or members of a container.
func (r result) size() (n int, ok bool) {
	switch {
	case r.list:
		return len(r.values), true
	case len(r.values) != 1:
		return 0, false
	case r.values[0].Kind() == String:
		return utf8.RuneCount(r.values[0].Text()), true
	case r.values[0].isContainer():
		return r.values[0].Len(), true
	}
	return 0, false
}

// checkedIntOp applies +, - or * to two integers. ok is false on overflow and for other operators.
func checkedIntOp(operator byte, a, b int64) (n int64, ok bool) {
	switch operator {
	case '+':
		n = a + b
		return n, (n > a) == (b > 0)
	case '-':
		n = a - b
		return n, (n < a) == (b > 0)
	case '*':
		n = a * b
		return n, a == 0 || (n/a == b && (a != -1 || b != math.MinInt64))
	}
	return 0, false
}

// arithmetic returns the implementation of a binary operator. Division by zero yields no value.
func arithmetic(operator byte) func(arguments []result) result {
	return func(arguments []result) result {
		left, ok := arguments[0].number()
		right, ok2 := arguments[1].number()
		if !ok || !ok2 {
			return nothing
		}
		if a, ok := left.Int(); ok && left.Kind() == Integer {
			if b, ok := right.Int(); ok && right.Kind() == Integer {
				if operator == '%' {
					if b == 0 || (a == math.MinInt64 && b == -1) {
						return nothing
					}
					return computed(appendInt(nil, a%b))
				}
				if n, ok := checkedIntOp(operator, a, b); ok {
					return computed(appendInt(nil, n))
				}
			}
		}
		a, b := left.Float(), right.Float()
		switch operator {
		case '+':
			return computedFloat(a + b)
		case '-':
			return computedFloat(a - b)
		case '*':
			return computedFloat(a * b)
		case '/':
			return computedFloat(a / b)
		}
		return computedFloat(math.Mod(a, b))
	}
}

func negate(arguments []result) result {
	zero := computed(appendInt(nil, 0))
	if v, ok := arguments[0].number(); ok && v.Kind() == Number {
		return computedFloat(-v.Float())
	}
	return arithmetic('-')([]result{zero, arguments[0]})
}

// onNumber returns a function that applies f to a number. f may change only the sign of its argument, not the
// magnitude. An integer argument yields an integer.
func onNumber(f func(float64) float64) func(arguments []result) result {
	return func(arguments []result) result {
		v, ok := arguments[0].number()
		if !ok {
			return nothing
		}
		n, ok := v.Int()
		switch {
		case v.Kind() == Number:
			return computedFloat(f(v.Float()))
		case !ok || n == math.MinInt64:
			return nothing
		case f(float64(n)) == -float64(n):
			n = -n
		}
		return computed(appendInt(nil, n))
	}
}

// round returns a function that rounds a number to an integer using f.
func round(f func(float64) float64) func(arguments []result) result {
	return func(arguments []result) result {
		v, ok := arguments[0].number()
		if !ok {
			return nothing
		}
		if v.Kind() == Integer {
			return computed(v[:v.Size()])
		}
		if n, ok := toInt(f(v.Float())); ok {
			return computed(appendInt(nil, n))
		}
		return nothing
	}
}

// toInt truncates f to an integer. ok is false if the result does not fit in an int64.
func toInt(f float64) (n int64, ok bool) {
	if !(f >= math.MinInt64 && f < math.MaxInt64) {
		return 0, false
	}
	return int64(f), true
}

func length(arguments []result) result {
	if n, ok := arguments[0].size(); ok {
		return computed(appendInt(nil, int64(n)))
	}
	return nothing
}

func count(arguments []result) result {
	return computed(appendInt(nil, int64(len(arguments[0].values))))
}

func onlyValue(arguments []result) result {
	r := arguments[0]
	if len(r.values) != 1 || (r.computed && !r.list) {
		return nothing
	}
	return result{values: r.values, computed: r.list}
}

func concat(arguments []result) result {
	var all []byte
	for _, a := range arguments {
		text, ok := a.text()
		if !ok {
			return nothing
		}
		all = append(all, text...)
	}
	return computed(StringValue(all))
}

// match returns a function that tests a string against a regular expression. The prefix and suffix are added to the
// expression first.
func match(prefix, suffix string) func(e *evaluation, arguments []result) result {
	return func(e *evaluation, arguments []result) result {
		text, ok := arguments[0].text()
		pattern, ok2 := arguments[1].text()
		if !ok || !ok2 {
			return computed(BoolValue(false))
		}
		return computed(BoolValue(e.match(prefix+string(pattern)+suffix, text)))
	}
}

// aggregate returns a function that applies f to an array of numbers. An array that is empty or contains a non-number
// yields no value.
func aggregate(f func(numbers []float64) float64) func(arguments []result) result {
	return func(arguments []result) result {
		elements, _ := arguments[0].elements()
		var numbers []float64
		for _, v := range elements {
			if k := v.Kind(); k != Integer && k != Number {
				return nothing
			}
			numbers = append(numbers, v.Float())
		}
		if len(numbers) == 0 {
			return nothing
		}
		return computedFloat(f(numbers))
	}
}

func fold(numbers []float64, f func(a, b float64) float64) float64 {
	all := numbers[0]
	for _, n := range numbers[1:] {
		all = f(all, n)
	}
	return all
}

func sum(numbers []float64) float64 {
	return fold(numbers, func(a, b float64) float64 { return a + b })
}

func mean(numbers []float64) float64 { return sum(numbers) / float64(len(numbers)) }

// deviation returns the population standard deviation.
func deviation(numbers []float64) float64 {
	avg, squares := mean(numbers), 0.0
	for _, n := range numbers {
		squares += (n - avg) * (n - avg)
	}
	return math.Sqrt(squares / float64(len(numbers)))
}

// element returns the element at index i. A negative index counts from the end.
func (r result) element(i int64) result {
	elements, _ := r.elements()
	if i < 0 {
		i += int64(len(elements))
	}
	if i < 0 || i >= int64(len(elements)) {
		return nothing
	}
	return result{values: elements[i : i+1]}
}

func elementAt(arguments []result) result {
	if v, ok := arguments[1].number(); ok {
		if n, ok := toInt(v.Float()); ok {
			return arguments[0].element(n)
		}
	}
	return nothing
}

// keys returns the member names of all objects in its argument.
func keys(arguments []result) result {
	r := result{list: true, computed: true}
	objects := 0
	for _, v := range arguments[0].values {
		if v.Kind() != Object {
			continue
		}
		objects++
		it := v.Elements()
		for it.Next() {
			r.values = append(r.values, StringValue(it.Key))
		}
	}
	if objects == 0 && len(arguments[0].values) < 2 {
		return nothing
	}
	return r
}

// appendTo implements append(). It returns a copy of an array or a list of values, with one more value at the end.
func appendTo(arguments []result) result {
	if len(arguments[1].values) == 0 && !arguments[1].list {
		return nothing
	}
	r := result{list: true, computed: true}
	if elements, ok := arguments[0].elements(); ok {
		r.values = append(r.values, elements...)
	} else {
		r.values = append(r.values, arguments[0].values...)
	}
	r.values = append(r.values, arguments[1].asValue())
	return r
}

// asValue returns r as a single value. Several values become an array.
func (r result) asValue() Value {
	if len(r.values) == 1 && !r.list {
		return r.values[0]
	}
	b := []byte{0, 0}
	for _, v := range r.values {
		b = append(b, v[:v.Size()]...)
	}
	return closeContainer(b, 0, tagArray8, len(r.values))
}
