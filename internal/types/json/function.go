package json

import (
	"math"
	"unicode/utf8"
)

// result is what a term stands for: nothing, one value or several.
type result struct {
	values []Value
	list   bool // a function has made an array of the values, which may have none
	made   bool // a function has made it
}

var nothing = result{}

func made(v Value) result { return result{values: []Value{v}, made: true} }

// madeFloat is a number that was calculated. There are no infinite ones.
func madeFloat(f float64) result {
	if math.IsInf(f, 0) || math.IsNaN(f) {
		return nothing
	}
	return made(appendFloat(nil, f))
}

// calculation is a function, which makes one result of others, with its arguments.
type calculation struct {
	function
	arguments []term
	constant  bool // no argument depends on the current element of a filter
}

// function is what a path can call.
type function struct {
	apply func(arguments []result) result
	// applyIn takes the place of apply in a function that needs the state of the evaluation.
	applyIn func(e *evaluation, arguments []result) result
	// charge charges the work for one argument; nil: the function takes constant time.
	charge      func(e *evaluation, argument result) bool
	least, most int // arguments
}

// call is the term for a call. A function that does not exist, or wants other arguments, finds nothing.
func call(name string, arguments ...term) term {
	f, exists := functions[name]
	if n := len(arguments); !exists || n < f.least || n > max(f.least, f.most) {
		f = function{apply: func([]result) result { return nothing }}
	}
	c := &calculation{function: f, arguments: arguments, constant: true}
	for i := range arguments {
		c.constant = c.constant && arguments[i].isConstant()
	}
	return term{calculation: c}
}

func (c *calculation) result(v Value, in query) result {
	// A chain such as 1+1+1... is a tree as deep as the chain is long.
	if !in.budget.Step(1+len(c.arguments)) || !in.budget.Enter() {
		return nothing
	}
	defer in.budget.Leave()
	arguments := make([]result, len(c.arguments))
	for i := range arguments {
		arguments[i] = c.arguments[i].result(v, in)
		if in.stopped() || c.charge != nil && !c.charge(in.evaluation, arguments[i]) {
			return nothing
		}
	}
	if c.applyIn != nil {
		return c.applyIn(in.evaluation, arguments)
	}
	return c.apply(arguments)
}

// unpacks is the charge of a function that goes through its arguments or copies them.
var unpacks = (*evaluation).chargeUnpack

// functions are those that a path can call, and its operators.
var functions = map[string]function{
	"+":       {apply: arithmetic('+'), least: 2},
	"-":       {apply: arithmetic('-'), least: 2},
	"*":       {apply: arithmetic('*'), least: 2},
	"/":       {apply: arithmetic('/'), least: 2},
	"%":       {apply: arithmetic('%'), least: 2},
	"sign+":   {apply: onNumber(func(f float64) float64 { return f }), least: 1},
	"sign-":   {apply: negate, least: 1},
	"abs":     {apply: onNumber(math.Abs), least: 1},
	"ceiling": {apply: round(math.Ceil), least: 1},
	"floor":   {apply: round(math.Floor), least: 1},
	"length":  {apply: length, charge: (*evaluation).chargeSize, least: 1},
	"count":   {apply: count, least: 1},
	"value":   {apply: onlyValue, least: 1},
	"concat":  {apply: concat, charge: unpacks, least: 1, most: math.MaxInt},
	"match":   {applyIn: match(`^(?:`, `)$`), least: 2},
	"search":  {applyIn: match("", ""), least: 2},
	"sum":     {apply: aggregate(sum), charge: unpacks, least: 1},
	"min":     {apply: aggregate(func(n []float64) float64 { return fold(n, math.Min) }), charge: unpacks, least: 1},
	"max":     {apply: aggregate(func(n []float64) float64 { return fold(n, math.Max) }), charge: unpacks, least: 1},
	"avg":     {apply: aggregate(mean), charge: unpacks, least: 1},
	"stddev":  {apply: aggregate(deviation), charge: unpacks, least: 1},
	"first":   {apply: func(a []result) result { return a[0].element(0) }, charge: unpacks, least: 1},
	"last":    {apply: func(a []result) result { return a[0].element(-1) }, charge: unpacks, least: 1},
	"index":   {apply: elementAt, charge: unpacks, least: 2},
	"keys":    {apply: keys, charge: unpacks, least: 1},
	"append":  {apply: appendTo, charge: unpacks, least: 2},
}

// number is the number that r is, if it is one.
func (r result) number() (v Value, ok bool) {
	if len(r.values) != 1 || r.list {
		return nil, false
	}
	k := r.values[0].Kind()
	return r.values[0], k == Integer || k == Number
}

// text is the string that r is, if it is one.
func (r result) text() (text []byte, ok bool) {
	if len(r.values) != 1 || r.list || r.values[0].Kind() != String {
		return nil, false
	}
	return r.values[0].Text(), true
}

// elements are those of the array that r is, or the several values; ok is false if it is neither.
func (r result) elements() (elements []Value, ok bool) {
	if r.list || len(r.values) > 1 {
		return r.values, true
	}
	if len(r.values) == 0 || r.values[0].Kind() != Array {
		return nil, false
	}
	for it := r.values[0].Elements(); it.Next(); {
		elements = append(elements, it.Value)
	}
	return elements, true
}

// size is how many characters a string has, or how many elements or members another value.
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

// calculate applies an operator to integers; ok is false if the result is none.
func calculate(operator byte, a, b int64) (n int64, ok bool) {
	switch operator {
	case '+':
		n = a + b
		return n, (n > a) == (b > 0)
	case '-':
		n = a - b
		return n, (n < a) == (b > 0)
	case '*':
		n = a * b
		return n, a == 0 || n/a == b && (a != -1 || b != math.MinInt64)
	}
	return 0, false
}

// arithmetic applies an operator. What is divided by 0 is nothing.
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
					if b == 0 || a == math.MinInt64 && b == -1 {
						return nothing
					}
					return made(appendInt(nil, a%b))
				}
				if n, ok := calculate(operator, a, b); ok {
					return made(appendInt(nil, n))
				}
			}
		}
		a, b := left.Float(), right.Float()
		switch operator {
		case '+':
			return madeFloat(a + b)
		case '-':
			return madeFloat(a - b)
		case '*':
			return madeFloat(a * b)
		case '/':
			return madeFloat(a / b)
		}
		return madeFloat(math.Mod(a, b))
	}
}

func negate(arguments []result) result {
	zero := made(appendInt(nil, 0))
	if v, ok := arguments[0].number(); ok && v.Kind() == Number {
		return madeFloat(-v.Float())
	}
	return arithmetic('-')([]result{zero, arguments[0]})
}

// onNumber applies f to a number. An integer stays one.
func onNumber(f func(float64) float64) func(arguments []result) result {
	return func(arguments []result) result {
		v, ok := arguments[0].number()
		if !ok {
			return nothing
		}
		n, ok := v.Int()
		switch {
		case v.Kind() == Number:
			return madeFloat(f(v.Float()))
		case !ok || n == math.MinInt64:
			return nothing
		case f(float64(n)) == -float64(n):
			n = -n
		}
		return made(appendInt(nil, n))
	}
}

// round makes an integer of a number.
func round(f func(float64) float64) func(arguments []result) result {
	return func(arguments []result) result {
		v, ok := arguments[0].number()
		if !ok {
			return nothing
		}
		if v.Kind() == Integer {
			return made(v[:v.Size()])
		}
		if n, ok := toInt(f(v.Float())); ok {
			return made(appendInt(nil, n))
		}
		return nothing
	}
}

// toInt is f without what is behind the point; ok is false if it does not have 64 bits.
func toInt(f float64) (n int64, ok bool) {
	if !(f >= math.MinInt64 && f < math.MaxInt64) {
		return 0, false
	}
	return int64(f), true
}

func length(arguments []result) result {
	if n, ok := arguments[0].size(); ok {
		return made(appendInt(nil, int64(n)))
	}
	return nothing
}

func count(arguments []result) result { return made(appendInt(nil, int64(len(arguments[0].values)))) }

func onlyValue(arguments []result) result {
	r := arguments[0]
	if len(r.values) != 1 || r.made && !r.list {
		return nothing
	}
	return result{values: r.values, made: r.list}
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
	return made(OfText(all))
}

// match says whether a string matches a pattern, which is put between two texts.
func match(before, behind string) func(e *evaluation, arguments []result) result {
	return func(e *evaluation, arguments []result) result {
		text, ok := arguments[0].text()
		pattern, ok2 := arguments[1].text()
		if !ok || !ok2 {
			return made(OfBool(false))
		}
		return made(OfBool(e.match(before+string(pattern)+behind, text)))
	}
}

// aggregate applies f to the numbers of an array. If it has none, or anything else, there is no result.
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
		return madeFloat(f(numbers))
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

// deviation is the standard deviation of numbers that are all there are.
func deviation(numbers []float64) float64 {
	middle, squares := mean(numbers), 0.0
	for _, n := range numbers {
		squares += (n - middle) * (n - middle)
	}
	return math.Sqrt(squares / float64(len(numbers)))
}

// element is the one with an index, which is counted from the end if it is negative.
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

// keys are those of all objects among some values.
func keys(arguments []result) result {
	r := result{list: true, made: true}
	objects := 0
	for _, v := range arguments[0].values {
		if v.Kind() != Object {
			continue
		}
		objects++
		for it := v.Elements(); it.Next(); {
			r.values = append(r.values, OfText(it.Key))
		}
	}
	if objects == 0 && len(arguments[0].values) < 2 {
		return nothing
	}
	return r
}

// appendTo adds one value to an array, which is a copy, or to several values.
func appendTo(arguments []result) result {
	if len(arguments[1].values) == 0 && !arguments[1].list {
		return nothing
	}
	r := result{list: true, made: true}
	if elements, ok := arguments[0].elements(); ok {
		r.values = append(r.values, elements...)
	} else {
		r.values = append(r.values, arguments[0].values...)
	}
	r.values = append(r.values, arguments[1].one())
	return r
}

// one is r as a single value: several become an array.
func (r result) one() Value {
	if len(r.values) == 1 && !r.list {
		return r.values[0]
	}
	b := []byte{0, 0}
	for _, v := range r.values {
		b = append(b, v[:v.Size()]...)
	}
	return closeContainer(b, 0, tagArray8, len(r.values))
}
