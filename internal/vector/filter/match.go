package filter

import (
	"bytes"
	"math"

	"vermilion/internal/base/num"
)

// kind is what a value is.
type kind uint8

const (
	number kind = iota
	text
	list
	null
)

// value is an operand. The lists within a list have no elements, because nothing can ask for them.
type value struct {
	kind kind
	num  float64
	text []byte
	list []value
}

// Matcher runs a program for one element after the other. It is not for several goroutines.
type Matcher struct {
	p     *Program
	stack []value
	lists []value // elements of the lists in fields
	texts []byte  // texts in fields, where they are written with backslashes
	// copied are the fields of the present element that are in lists or texts. Each is copied once, however often the
	// program names it.
	copied []step
}

// Matcher makes a Matcher for a program.
func (p *Program) Matcher() *Matcher { return &Matcher{p: p} }

// Match says whether the expression is true of an element with these attributes.
func (m *Matcher) Match(attributes []byte) bool {
	m.stack, m.lists, m.texts = m.stack[:0], m.lists[:0], m.texts[:0]
	m.copied = m.copied[:0]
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

// fieldOnce is field, but returns what was copied before.
func (m *Matcher) fieldOnce(attributes, name []byte) (v value, ok bool) {
	for i := range m.copied {
		if bytes.Equal(m.copied[i].field, name) {
			return m.copied[i].value, true
		}
	}
	before := len(m.lists) + len(m.texts)
	v, ok = m.field(attributes, name)
	if ok && len(m.lists)+len(m.texts) > before {
		m.copied = append(m.copied, step{op: opField, field: name, value: v})
	}
	return v, ok
}

func apply(o op, a, b *value) value {
	switch o {
	case opEqual:
		return truth(a.equals(b))
	case opUnequal:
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
	case opTimes:
		return value{num: x * y}
	case opOver:
		return value{num: x / y}
	case opModulo:
		return value{num: math.Mod(x, y)}
	case opPlus:
		return value{num: x + y}
	case opMinus:
		return value{num: x - y}
	case opGreater:
		return truth(x > y)
	case opAtLeast:
		return truth(x >= y)
	case opLess:
		return truth(x < y)
	default:
		return truth(x <= y)
	}
}

func truth(is bool) value {
	if is {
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

// number is the number that a value is or spells, else 0.
func (v *value) number() float64 {
	switch v.kind {
	case number:
		return v.num
	case text:
		const longest = 255
		digits := v.text
		for len(digits) != 0 && isSpace(digits[0]) {
			digits = digits[1:]
		}
		if f, ok := num.ParseFloat(digits); ok && len(v.text) <= longest {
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

// isIn says whether v is an element of the list w, or a part of the text w.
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
