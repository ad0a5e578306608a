package filter

import (
	"bytes"
	"cmp"
	"math"
	"math/big"
)

// kind is the type of a value.
type kind uint8

const (
	number kind = iota
	text
	list
	null

	// These occur only in a list.
	object    // equals nothing
	listStart // the elements of an inner list follow, up to the matching listEnd
	listEnd
)

// value is an operand. The lists inside a list are flattened, so that no depth of nesting needs recursion.
type value struct {
	kind  kind
	num   float64
	exact *big.Int // set if num is an integer that has been rounded, or may have been
	text  []byte
	list  []value
}

// Matcher evaluates a program for one element at a time. It is not safe for concurrent use.
type Matcher struct {
	p     *Program
	stack []value
	lists []value // buffer for the elements of list fields
	texts []byte  // buffer for unescaped string fields
	// cache holds the fields of the current element that were copied into m.lists or m.texts, so that each is copied
	// only once.
	cache []step
}

// Matcher returns a new Matcher for the program.
func (p *Program) Matcher() *Matcher { return &Matcher{p: p} }

// Match reports whether an element with the given JSON attributes satisfies the expression.
func (m *Matcher) Match(attributes []byte) bool {
	m.stack = m.stack[:0]
	m.lists = m.lists[:0]
	m.texts = m.texts[:0]
	m.cache = m.cache[:0]
	for i := range m.p.steps {
		s := &m.p.steps[i]
		switch s.op {
		case opValue:
			m.stack = append(m.stack, s.value)
		case opField:
			v, ok := m.fieldOnce(attributes, s.field)
			if !ok {
				return false
			}
			m.stack = append(m.stack, v)
		case opNot:
			last := &m.stack[len(m.stack)-1]
			*last = truth(!last.isTrue())
		default:
			n := len(m.stack)
			m.stack[n-2] = apply(s.op, &m.stack[n-2], &m.stack[n-1])
			m.stack = m.stack[:n-1]
		}
	}
	return m.stack[0].isTrue()
}

// fieldOnce is like field, but reuses values from m.cache.
func (m *Matcher) fieldOnce(attributes, name []byte) (v value, ok bool) {
	for i := range m.cache {
		if bytes.Equal(m.cache[i].field, name) {
			return m.cache[i].value, true
		}
	}
	before := len(m.lists) + len(m.texts)
	v, ok = m.field(attributes, name)
	if ok && len(m.lists)+len(m.texts) > before {
		m.cache = append(m.cache, step{op: opField, field: name, value: v})
	}
	return v, ok
}

func apply(o op, a, b *value) value {
	switch o {
	case opEqual:
		return truth(a.equals(b))
	case opNotEqual:
		return truth(!a.equals(b))
	case opIn:
		return truth(a.isIn(b))
	case opAnd:
		return truth(a.isTrue() && b.isTrue())
	case opOr:
		return truth(a.isTrue() || b.isTrue())
	}
	if o >= opGreater {
		order, ok := a.compare(b)
		return truth(ok && o.holdsFor(order))
	}
	return calculate(o, a, b)
}

// holdsFor reports whether a comparison is true for operands whose order is as cmp.Compare returns it.
func (o op) holdsFor(order int) bool {
	switch o {
	case opGreater:
		return order > 0
	case opGreaterEqual:
		return order >= 0
	case opLess:
		return order < 0
	}
	return order <= 0
}

func truth(b bool) value {
	if b {
		return value{num: 1}
	}
	return value{}
}

func (v *value) isTrue() bool {
	switch v.kind {
	case number:
		return v.num != 0 && !math.IsNaN(v.num)
	case text:
		return len(v.text) != 0
	}
	return v.kind != null
}

// compare returns the order of two numbers or two strings. ok is false for other values, and for NaN.
func (v *value) compare(w *value) (order int, ok bool) {
	switch {
	case v.kind == text && w.kind == text:
		return bytes.Compare(v.text, w.text), true
	case v.kind != number || w.kind != number || math.IsNaN(v.num) || math.IsNaN(w.num):
		return 0, false
	case v.num == w.num && (v.exact != nil || w.exact != nil):
		return v.integer().Cmp(w.integer()), true
	}
	return cmp.Compare(v.num, w.num), true
}

func (v *value) equals(w *value) bool {
	switch {
	case v.kind != w.kind || v.kind == object:
		return false
	case v.kind == text:
		return bytes.Equal(v.text, w.text)
	case v.kind == number:
		order, ok := v.compare(w)
		return ok && order == 0
	}
	return equalLists(v.list, w.list)
}

func equalLists(a, b []value) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if !a[i].equals(&b[i]) {
			return false
		}
	}
	return true
}

// isIn reports whether v is an element of the list w or a substring of the string w.
func (v *value) isIn(w *value) bool {
	if w.kind == text && v.kind == text {
		return bytes.Contains(w.text, v.text)
	}
	depth, start := 0, 0
	for i := range w.list {
		switch e := &w.list[i]; {
		case e.kind == listStart:
			if depth++; depth == 1 {
				start = i + 1
			}
		case e.kind == listEnd:
			if depth--; depth == 0 && v.kind == list && equalLists(v.list, w.list[start:i]) {
				return true
			}
		case depth == 0 && v.equals(e):
			return true
		}
	}
	return false
}
