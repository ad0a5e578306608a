package json

import (
	"hash/maphash"
	"slices"
)

// holdsForSets says whether a comparison with a word holds, such as @.a in [1,2]. Of several values on the left it must
// hold for one.
func (t *test) holdsForSets(v Value, in query) bool {
	operator, negated := t.operator, false
	switch operator {
	case notIn:
		operator, negated = isIn, true
	case noneOf:
		operator, negated = anyOf, true
	}
	var holds func(left result) bool
	if operator == sizeOf || operator == isEmpty {
		right := t.terms[1].result(v, in)
		holds = func(left result) bool { return hasSize(operator, left, right, in) }
	} else {
		set := t.terms[1].set(v, in)
		holds = func(left result) bool { return set != nil && set.relates(operator, left, in) }
	}
	left := t.terms[0].result(v, in)
	if left.list || len(left.values) <= 1 {
		return holds(left) != negated
	}
	for i := range left.values {
		if !in.budget.Step(1) {
			return false
		}
		if holds(result{values: left.values[i : i+1]}) {
			return !negated
		}
	}
	return negated
}

// hasSize is the operators sizeof and empty.
func hasSize(operator part, left, right result, in query) bool {
	if !in.chargeSize(left) || !in.budget.Step(len(right.values)) {
		return false
	}
	have, ok := left.size()
	return ok && slices.ContainsFunc(right.values, func(v Value) bool {
		if operator == isEmpty {
			return v.Kind() == Bool && v.Bool() == (have == 0)
		}
		if k := v.Kind(); k != Integer && k != Number {
			return false
		}
		want, ok := toInt(v.Float())
		return ok && want == int64(have)
	})
}

// valueSet is the right side of in, subsetof and anyof.
type valueSet struct {
	values  []Value
	buckets map[uint64][]Value // the values by hashValue; nil if there are few
}

const (
	fewValues = 16 // are searched one by one
	hashSteps = 4  // to insert a value into a set, or to look it up
	hashBytes = 80 // of a value in the buckets
)

// set returns the elements of a term's result as a set, or nil if it has no elements.
func (t *term) set(v Value, in query) *valueSet {
	if !t.isConstant() {
		return newValueSet(t.result(v, in), in)
	}
	c := in.constant(t)
	if c.set == nil {
		c.bytes += in.retain(func() { c.set = newValueSet(c.result, in) })
	}
	return c.set
}

// chargedElements is r.elements within the budget.
func (in query) chargedElements(r result) (elements []Value, ok bool) {
	if !r.list && len(r.values) == 1 && r.values[0].Kind() == Array {
		n := r.values[0].Len()
		if !in.budget.Step(n) || !in.alloc(n*elementBytes) {
			return nil, false
		}
	}
	return r.elements()
}

func newValueSet(r result, in query) *valueSet {
	values, ok := in.chargedElements(r)
	if !ok {
		return nil
	}
	s := &valueSet{values: values}
	if len(values) <= fewValues {
		return s
	}
	if !in.alloc(len(values) * hashBytes) {
		return nil
	}
	s.buckets = make(map[uint64][]Value, len(values))
	for _, v := range values {
		if !in.chargeHash(v) {
			return nil
		}
		hash := hashValue(v)
		s.buckets[hash] = append(s.buckets[hash], v)
	}
	return s
}

// chargeHash charges hashValue and an access to the buckets, and reports whether the budget still holds.
func (e *evaluation) chargeHash(v Value) bool {
	return e.budget.Step(hashSteps) && (v.Kind() != String || e.budget.Scan(v.Size()))
}

// hashValue is equal for values that are the same. Containers are told apart only by their kind.
func hashValue(v Value) uint64 {
	switch v.Kind() {
	case Integer, Number:
		return maphash.Comparable(keySeed, v.Float())
	case String:
		return hashOf(v.Text())
	}
	return uint64(v.Kind())
}

// has reports whether v is in the set.
func (s *valueSet) has(v Value, in query) bool {
	candidates := s.values
	if s.buckets != nil {
		if !in.chargeHash(v) {
			return false
		}
		candidates = s.buckets[hashValue(v)]
	}
	for _, other := range candidates {
		if !in.chargeCompare(v, other) {
			return false
		}
		if same(v, other) {
			return true
		}
	}
	return false
}

// relates is the operators in, subsetof and anyof with the set on their right.
func (s *valueSet) relates(operator part, left result, in query) bool {
	if operator == isIn {
		return len(left.values) == 1 && !left.list && s.has(left.values[0], in)
	}
	elements, ok := in.chargedElements(left)
	for _, v := range elements {
		if !in.budget.Step(1) {
			return false
		}
		has := s.has(v, in)
		if has && operator == anyOf || !has && operator == subsetOf {
			return has
		}
	}
	return ok && operator == subsetOf
}

// same says whether two values are equal. 1 and 1.0 are.
func same(a, b Value) bool {
	if a.isContainer() {
		return a.Equal(b)
	}
	order, ok := compare(a, b)
	return ok && order == 0
}
