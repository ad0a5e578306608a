package json

import (
	"hash/maphash"
	"slices"
)

// holdsForSets evaluates a comparison with a set or size operator, such as "@.a in [1,2]". If the left side has several
// values, the operator must hold for at least one of them.
func (t *test) holdsForSets(v Value, q query) bool {
	operator, negated := t.operator, false
	switch operator {
	case notIn:
		operator, negated = isIn, true
	case noneOf:
		operator, negated = anyOf, true
	}
	var holds func(left result) bool
	if operator == sizeOf || operator == isEmpty {
		right := t.terms[1].result(v, q)
		holds = func(left result) bool { return hasSize(operator, left, right, q) }
	} else {
		set := t.terms[1].set(v, q)
		holds = func(left result) bool { return set != nil && set.relates(operator, left, q) }
	}
	left := t.terms[0].result(v, q)
	if left.list || len(left.values) <= 1 {
		return holds(left) != negated
	}
	for i := range left.values {
		if !q.budget.Step(1) {
			return false
		}
		if holds(result{values: left.values[i : i+1]}) {
			return !negated
		}
	}
	return negated
}

// hasSize implements the "sizeof" and "empty" operators.
func hasSize(operator tokenKind, left, right result, q query) bool {
	if !q.chargeSize(left) || !q.budget.Step(len(right.values)) {
		return false
	}
	size, ok := left.size()
	return ok && slices.ContainsFunc(right.values, func(v Value) bool {
		if operator == isEmpty {
			return v.Kind() == Bool && v.Bool() == (size == 0)
		}
		if k := v.Kind(); k != Integer && k != Number {
			return false
		}
		want, ok := toInt(v.Float())
		return ok && want == int64(size)
	})
}

// valueSet is the right operand of the "in", "subsetof" and "anyof" operators.
type valueSet struct {
	values  []Value
	buckets map[uint64][]Value // values grouped by hashValue; nil for small sets
}

const (
	fewValues = 16 // sets up to this size are searched linearly
	hashSteps = 4  // budget steps per insertion or lookup
	hashBytes = 80 // bytes of memory per value in the hash table
)

// set returns the elements of a term's result as a set, or nil if the result is not an array or a list of values.
func (t *term) set(v Value, q query) *valueSet {
	if !t.isConstant() {
		return newValueSet(t.result(v, q), q)
	}
	c := q.constant(t)
	if c.set == nil {
		c.bytes += q.retain(func() { c.set = newValueSet(c.result, q) })
	}
	return c.set
}

// chargedElements is like r.elements, but charges the budget.
func (q query) chargedElements(r result) (elements []Value, ok bool) {
	if !r.list && len(r.values) == 1 && r.values[0].Kind() == Array {
		n := r.values[0].Len()
		if !q.budget.Step(n) || !q.alloc(n*elementBytes) {
			return nil, false
		}
	}
	return r.elements()
}

func newValueSet(r result, q query) *valueSet {
	values, ok := q.chargedElements(r)
	if !ok {
		return nil
	}
	s := &valueSet{values: values}
	if len(values) <= fewValues {
		return s
	}
	if !q.alloc(len(values) * hashBytes) {
		return nil
	}
	s.buckets = make(map[uint64][]Value, len(values))
	for _, v := range values {
		if !q.chargeHash(v) {
			return nil
		}
		hash := hashValue(v)
		s.buckets[hash] = append(s.buckets[hash], v)
	}
	return s
}

// chargeHash charges the budget for hashing v and accessing one bucket. It returns false if the budget is exceeded.
func (e *evaluation) chargeHash(v Value) bool {
	return e.budget.Step(hashSteps) && (v.Kind() != String || e.budget.Scan(v.Size()))
}

// hashValue returns a hash that is consistent with looselyEqual. Containers are hashed only by their kind.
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
func (s *valueSet) has(v Value, q query) bool {
	candidates := s.values
	if s.buckets != nil {
		if !q.chargeHash(v) {
			return false
		}
		candidates = s.buckets[hashValue(v)]
	}
	for _, other := range candidates {
		if !q.chargeCompare(v, other) {
			return false
		}
		if looselyEqual(v, other) {
			return true
		}
	}
	return false
}

// relates implements the "in", "subsetof" and "anyof" operators, with s as the right operand.
func (s *valueSet) relates(operator tokenKind, left result, q query) bool {
	if operator == isIn {
		return len(left.values) == 1 && !left.list && s.has(left.values[0], q)
	}
	elements, ok := q.chargedElements(left)
	for _, v := range elements {
		if !q.budget.Step(1) {
			return false
		}
		has := s.has(v, q)
		if (has && operator == anyOf) || (!has && operator == subsetOf) {
			return has
		}
	}
	return ok && operator == subsetOf
}

// looselyEqual is like Value.Equal, except that the scalars 1 and 1.0 are equal.
func looselyEqual(a, b Value) bool {
	if a.isContainer() {
		return a.Equal(b)
	}
	order, ok := compare(a, b)
	return ok && order == 0
}
