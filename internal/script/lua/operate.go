package lua

import (
	"math"
	"strings"
)

// Operations that the interpreter does not do at once: those with metatables, texts for numbers, and errors. Where an
// operand lies on the stack its index is given, for errors; -1 stands for a constant.

// maxHandlers is how many metatables may refer to each other.
const maxHandlers = 100

// field is v[key] for a text, as far as it is found without running a function; found is false if it is not known.
func (s *State) field(v, key Value, hash uint32) (value Value, found bool) {
	for range maxHandlers {
		t := v.AsTable()
		if t == nil {
			t = s.Texts
			if t == nil || !v.isString() {
				return Value{}, false
			}
		} else {
			value = t.textAt(key, hash)
			if value.p != nil {
				return value, true
			} else {
				t = t.meta
				if t == nil {
					return Value{}, true
				}
			}
		}
		v = t.handler(eventIndex)
		if v.p == nil {
			return Value{}, true
		}
	}
	return Value{}, false
}

// index is v[key].
func (t *Thread) index(v, key Value, at int) Value {
	for range maxHandlers {
		var handler Value
		if table := v.AsTable(); table != nil {
			found := table.Get(key)
			if found.p != nil {
				return found
			}
			handler = table.meta.handler(eventIndex)
			if handler.p == nil {
				return Value{}
			}
		} else {
			handler = t.state.handler(v, eventIndex)
			if handler.p == nil {
				t.typeError(v, "index", at)
			}
		}
		if handler.n == tagFunction {
			return t.ask(handler, v, key)
		}
		v, at = handler, -1
	}
	t.fail("loop in gettable")
	return Value{}
}

// setIndex is v[key] = to.
func (t *Thread) setIndex(v, key, to Value, at int) {
	for range maxHandlers {
		var handler Value
		if table := v.AsTable(); table != nil {
			if table.readonly {
				t.fail(errReadOnly)
			}
			// The key gets its place even if a function takes the value, as next shows.
			slot := t.slot(table, key, hashOf(key))
			if slot.p == nil {
				handler = table.meta.handler(eventNewIndex)
			}
			if handler.p == nil {
				*slot = to
				return
			}
		} else {
			handler = t.state.handler(v, eventNewIndex)
			if handler.p == nil {
				t.typeError(v, "index", at)
			}
		}
		if handler.n == tagFunction {
			t.ask(handler, v, key, to)
			return
		}
		v, at = handler, -1
	}
	t.fail("loop in settable")
}

// slot is where the value of a key lies in a table, which gets the key if it does not have it.
func (t *Thread) slot(table *Table, key Value, hash uint32) *Value {
	table.absent = 0
	if at := table.find(key, hash); at != nil {
		return at
	}
	t.checkKey(key)
	return table.insert(key, hash)
}

func (t *Thread) checkKey(key Value) {
	if key.p == nil {
		t.fail("table index is nil")
	}
	if key.isNumber() && math.IsNaN(key.float()) {
		t.fail("table index is NaN")
	}
}

// calculate is one of the operations from OpAdd to OpUnm with numbers.
func calculate(op Op, a, b float64) float64 {
	switch op {
	case OpAdd, OpAddK:
		return a + b
	case OpSub, OpSubK:
		return a - b
	case OpMul, OpMulK:
		return a * b
	case OpDiv, OpDivK:
		return a / b
	case OpMod, OpModK:
		return remainder(a, b)
	case OpPow:
		return power(a, b)
	}
	return -a
}

var arithmeticEvents = [...]event{
	OpAdd: eventAdd, OpSub: eventSub, OpMul: eventMul, OpDiv: eventDiv, OpMod: eventMod, OpPow: eventPow,
	OpAddK: eventAdd, OpSubK: eventSub, OpMulK: eventMul, OpDivK: eventDiv, OpModK: eventMod, OpUnm: eventUnm,
}

// arithmetic is one of the operations from OpAdd to OpUnm; x and y are where a and b lie.
func (t *Thread) arithmetic(op Op, a, b Value, x, y int) Value {
	f, ok := a.ToNumber()
	if ok {
		if g, ok := b.ToNumber(); ok {
			return Number(calculate(op, f, g))
		}
	}
	if v, done := t.handled(a, b, arithmeticEvents[op]); done {
		return v
	}
	if !ok {
		b, y = a, x
	}
	t.typeError(b, "perform arithmetic on", y)
	return Value{}
}

// handled has the metatable of a or b compute an operation; done is false if none can.
func (t *Thread) handled(a, b Value, e event) (v Value, done bool) {
	handler := t.state.handler(a, e)
	if handler.p == nil {
		handler = t.state.handler(b, e)
	}
	if handler.p == nil {
		return Value{}, false
	}
	return t.ask(handler, a, b), true
}

// length is #v.
func (t *Thread) length(v Value, at int) Value {
	if table := v.AsTable(); table != nil {
		return Number(float64(table.Len()))
	}
	if v.isString() {
		return Number(float64(v.n & lengths))
	}
	if length, done := t.handled(v, Value{}, eventLen); done {
		return length
	}
	t.typeError(v, "get length of", at)
	return Value{}
}

// equal is a == b.
func (t *Thread) equal(a, b Value) bool {
	if a.isString() {
		t.work(int(a.n&lengths) >> 8)
	}
	if Equal(a, b) {
		return true
	}
	if a.n != b.n || a.isString() {
		return false
	}
	x, y := t.state.metatable(a), t.state.metatable(b)
	handler := x.handler(eventEq)
	if handler.p == nil || x != y && !Equal(handler, y.handler(eventEq)) {
		return false
	}
	return t.ask(handler, a, b).Truth()
}

// compareTexts orders texts as C's strcoll does, and behind zero bytes goes on.
func (t *Thread) compareTexts(a, b string) int {
	s := t.state
	t.work(min(len(a), len(b)) >> 6)
	if s.Collate == nil {
		return strings.Compare(a, b)
	}
	for {
		x, restA, moreA := strings.Cut(a, "\x00")
		y, restB, moreB := strings.Cut(b, "\x00")
		if c := s.Collate(x, y); c != 0 {
			return c
		}
		switch {
		case !moreB && !moreA:
			return 0
		case !moreB:
			return 1
		case !moreA:
			return -1
		}
		a, b = restA, restB
	}
}

// less is a < b.
func (t *Thread) less(a, b Value) bool {
	switch {
	case a.isNumber() && b.isNumber():
		return a.float() < b.float()
	case a.isString() && b.isString():
		return t.compareTexts(a.text(), b.text()) < 0
	}
	if v, done := t.ordered(a, b, eventLt); done {
		return v
	}
	t.compareError(a, b)
	return false
}

// lessEqual is a <= b.
func (t *Thread) lessEqual(a, b Value) bool {
	switch {
	case a.isNumber() && b.isNumber():
		return a.float() <= b.float()
	case a.isString() && b.isString():
		return t.compareTexts(a.text(), b.text()) <= 0
	}
	if v, done := t.ordered(a, b, eventLe); done {
		return v
	}
	if v, done := t.ordered(b, a, eventLt); done {
		return !v
	}
	t.compareError(a, b)
	return false
}

// ordered has the metatable that a and b share compare them; done is false if they are of two types or share no
// handler.
func (t *Thread) ordered(a, b Value, e event) (v, done bool) {
	if a.Type() != b.Type() {
		return false, false
	}
	handler := t.state.handler(a, e)
	if handler.p == nil || !Equal(handler, t.state.handler(b, e)) {
		return false, false
	}
	return t.ask(handler, a, b).Truth(), true
}

// concat joins n values that lie on the stack from first on, from right to left, and leaves the result there.
func (t *Thread) concat(first, n int) {
	for n > 1 {
		last := first + n - 1
		a, b := t.stack[last-1], t.stack[last]
		if !isText(a) || !isText(b) {
			v, done := t.handled(a, b, eventConcat)
			if !done {
				culprit := last - 1
				if isText(a) {
					culprit = last
				}
				t.typeError(t.stack[culprit], "concatenate", culprit)
			}
			t.stack[last-1] = v
			n--
			continue
		}
		texts := 2
		for texts < n && isText(t.stack[last-texts]) {
			texts++
		}
		t.stack[last-texts+1] = t.join(t.stack[last-texts+1 : last+1])
		n -= texts - 1
	}
}

func isText(v Value) bool { return v.isString() || v.isNumber() }

// maxText is how many bytes a text may have.
const maxText = 512 << 20

// join makes one text of strings and numbers.
func (t *Thread) join(values []Value) Value {
	var digits [32]byte
	size := 0
	for i := range values {
		if v := &values[i]; v.isString() {
			size += int(v.n & lengths)
		} else {
			*v = t.state.Bytes(appendNumber(digits[:0], v.float()))
			size += int(v.n & lengths)
		}
	}
	if size > maxText {
		t.throw(String(errNotEnough))
	}
	if last := values[len(values)-1]; len(values) == 2 && last.n == tagString {
		return values[0]
	}
	text := t.state.makeBytes(size)[:0]
	for _, v := range values {
		text = t.appendText(text, v.text())
	}
	return Bytes(text)
}
