package json

import (
	"bytes"
	"cmp"
	"strconv"
)

// condition is the logical expression of a filter selector, as an OR of ANDs of tests.
type condition [][]test

// A test is a comparison of two terms, an existence test of one term, or a nested condition.
type test struct {
	inner    condition // a parenthesized or negated condition, or nil
	not      bool      // negates the inner condition
	operator tokenKind // 0 for an existence test
	terms    [2]term
}

// A term is an operand of a comparison: a literal, a path or a function call.
type term struct {
	value     Value
	fromRoot  bool
	steps     []pathStep
	call      *funcCall
	condition condition // set while parsing if the operand turned out to be a parenthesized condition
}

// conditionOf builds a condition from the child tokens of a filter.
func conditionOf(tokens []token) condition {
	c := condition{nil}
	for len(tokens) > 0 {
		t, inner := tokens[0], tokens[1:tokens[0].size]
		tokens = tokens[t.size:]
		switch t.kind {
		case or:
			c = append(c, nil)
		case and:
		case filter:
			c[len(c)-1] = append(c[len(c)-1], test{inner: conditionOf(inner)})
		default:
			c[len(c)-1] = append(c[len(c)-1], testOf(inner))
		}
	}
	return c
}

func testOf(tokens []token) (t test) {
	t.terms[0] = termOf(tokens)
	tokens = tokens[tokens[0].size:]
	if len(tokens) == 0 {
		return t
	}
	t.operator = tokens[0].kind
	t.terms[1] = termOf(tokens[1:])
	return t
}

func termOf(tokens []token) (t term) {
	switch first := tokens[0]; first.kind {
	case fromCurrent, fromRoot:
		t.fromRoot = first.kind == fromRoot
		if first.size > 1 {
			t.steps = stepsOf(tokens[2:first.size])
		}
	case wordTrue:
		t.value = Value{tagTrue}
	case wordFalse:
		t.value = Value{tagFalse}
	case wordNull:
		t.value = Value{tagNull}
	case decimal:
		if n, err := strconv.ParseInt(first.text, 10, 64); err == nil {
			t.value = appendInt(nil, n)
		} else {
			f, _ := strconv.ParseFloat(first.text, 64)
			t.value = appendFloat(nil, f)
		}
	default:
		t.value = appendText(nil, first.unquoted())
	}
	return t
}

// holds reports whether c is true for the current node v.
func (c condition) holds(v Value, q query) bool {
	for _, tests := range c {
		all := true
		for i := 0; i < len(tests) && all; i++ {
			all = tests[i].holds(v, q)
		}
		if all {
			return true
		}
	}
	return false
}

func (t *test) holds(v Value, q query) bool {
	if !q.budget.Step(1) {
		return false
	}
	if t.inner != nil {
		return t.inner.holds(v, q) != t.not
	}
	if t.operator >= isIn {
		return t.holdsForSets(v, q)
	}
	if t.operator == 0 && t.terms[0].call != nil {
		r := t.terms[0].result(v, q)
		return len(r.values) > 0 && (r.list || !r.computed || r.values[0].Kind() != Bool || r.values[0].Bool())
	}
	var buf [2]Value
	left := t.terms[0].values(buf[:0:1], v, q)
	if t.operator == 0 {
		return len(left) > 0
	}
	right := t.terms[1].values(buf[1:1], v, q)
	if t.operator == unequal {
		return !t.anyOf(equal, left, right, q)
	}
	return t.anyOf(t.operator, left, right, q)
}

// isConstant reports whether a term has the same result for every element that a filter tests.
func (t *term) isConstant() bool {
	if t.call != nil {
		return t.call.constant
	}
	return t.value != nil || t.fromRoot
}

// isMemoized reports whether the result of a term is cached across the elements that a filter tests.
func (t *term) isMemoized(q query) bool { return q.filters > 0 && t.value == nil && t.isConstant() }

// values evaluates the term for the current node v. It may use buf for the result.
func (t *term) values(buf []Value, v Value, q query) []Value {
	if t.call != nil || t.isMemoized(q) {
		return t.result(v, q).values
	}
	return t.appendFound(buf, v, q)
}

// appendFound appends the value of a literal, or the nodes that a path selects, to buf.
func (t *term) appendFound(buf []Value, v Value, q query) []Value {
	switch {
	case t.value != nil:
		return append(buf, t.value)
	case t.fromRoot:
		v = q.doc
	}
	if len(t.steps) == 0 {
		return append(buf, v)
	}
	s := Selection{query: query{v, q.evaluation}}
	s.walk(t.steps, v, location{})
	for _, m := range s.found {
		buf = append(buf, m.Value)
	}
	return buf
}

// result is like term.values, but returns a result, which also records whether the values were computed and whether
// they form a list.
func (t *term) result(v Value, q query) result {
	if t.isMemoized(q) {
		return q.constant(t).result
	}
	return t.evaluate(v, q)
}

// evaluate is like term.result, but bypasses the cache.
func (t *term) evaluate(v Value, q query) result {
	if t.call != nil {
		return t.call.result(v, q)
	}
	return result{values: t.appendFound(nil, v, q), computed: t.value != nil}
}

// anyOf reports whether the comparison holds for at least one pair of a left value and a right value.
func (t *test) anyOf(operator tokenKind, left, right []Value, q query) bool {
	if len(right) == 0 {
		return false
	}
	for _, a := range left {
		for _, b := range right {
			if !q.chargeCompare(a, b) {
				return false
			}
			if t.compare(operator, a, b, q) {
				return true
			}
		}
	}
	return false
}

func (t *test) compare(operator tokenKind, a, b Value, q query) bool {
	if operator == matches {
		if a.Kind() != String || b.Kind() != String || t.terms[0].value != nil {
			return false
		}
		return q.match(string(b.Text()), a.Text())
	}
	if operator == equal && a.isContainer() && b.isContainer() {
		return a.Equal(b)
	}
	order, ok := compare(a, b)
	if !ok {
		return false
	}
	switch operator {
	case greaterEqual:
		return order >= 0
	case greater:
		return order > 0
	case lessEqual:
		return order <= 0
	case less:
		return order < 0
	}
	return order == 0
}

// compare orders two values. ok is false if they are not comparable.
func compare(a, b Value) (order int, ok bool) {
	ka, kb := a.Kind(), b.Kind()
	switch {
	case ka == Integer && kb == Integer:
		x, okX := a.Int()
		y, okY := b.Int()
		if okX && okY {
			return cmp.Compare(x, y), true
		}
		return cmp.Compare(a.Float(), b.Float()), true
	case (ka == Integer || ka == Number) && (kb == Integer || kb == Number):
		return cmp.Compare(a.Float(), b.Float()), true
	case ka != kb || a.isContainer():
		return 0, false
	case ka == String:
		return bytes.Compare(a.Text(), b.Text()), true
	}
	return cmp.Compare(a[0], b[0]), true // false comes before true
}
