package filter

import (
	"bytes"
	"math"

	"vermilion/internal/base/num"
)

// kind is the type of a value.
type kind uint8

const (
	number kind = iota
	text
	list
	null
)

// value is an operand. A list inside another list is stored without its elements, because no operator can access them.
type value struct {
	kind kind
	num  float64
	text []byte
	list []value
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
	x, y := a.number(), b.number()
	switch o {
	case opPower:
		return value{num: math.Pow(x, y)}
	case opMultiply:
		return value{num: x * y}
	case opDivide:
		return value{num: x / y}
	case opModulo:
		return value{num: math.Mod(x, y)}
	case opPlus:
		return value{num: x + y}
	case opMinus:
		return value{num: x - y}
	case opGreater:
		return truth(x > y)
	case opGreaterEqual:
		return truth(x >= y)
	case opLess:
		return truth(x < y)
	default:
		return truth(x <= y)
	}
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
		return v.num != 0
	case text:
		return len(v.text) != 0
	}
	return v.kind != null
}

// number converts v to a number. It returns 0 unless v is a number or a numeric string.
func (v *value) number() float64 {
	switch v.kind {
	case number:
		return v.num
	case text:
		const maxLen = 255
		digits := v.text
		for len(digits) != 0 && isSpace(digits[0]) {
			digits = digits[1:]
		}
		if f, ok := num.ParseFloat(digits); ok && len(v.text) <= maxLen {
			return f
		}
	}
	return 0
}

func (v *value) equals(w *value) bool {
	switch {
	case v.kind == text && w.kind == text:
		return bytes.Equal(v.text, w.text)
	case v.kind == null || w.kind == null:
		return v.kind == w.kind
	}
	return v.number() == w.number()
}

// isIn reports whether v is an element of the list w or a substring of the string w.
func (v *value) isIn(w *value) bool {
	if w.kind == text && v.kind == text {
		return bytes.Contains(w.text, v.text)
	}
	for i := range w.list {
		if v.equals(&w.list[i]) {
			return true
		}
	}
	return false
}
