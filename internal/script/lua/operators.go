package lua

import (
	"math"
	"strings"
)

// This file implements the general case of Lua's operators, including metamethods, string-to-number coercion and
// errors. Some functions also take the stack index of an operand, so that error messages can name the variable; the
// index is -1 for a constant.

// maxMetaChain is the maximum length of a chain of __index or __newindex tables.
const maxMetaChain = 100

// field is the fast path of index for a string key with the given hash. It returns v[key], following __index tables.
// found is false if the lookup would have to call a function or raise an error; the caller must then use index. A
// missing key counts as found, with the value nil.
func (s *State) field(v, key Value, hash uint32) (value Value, found bool) {
	for range maxMetaChain {
		t := v.AsTable()
		if t == nil {
			t = s.StringMetatable
			if t == nil || !v.isString() {
				return Value{}, false
			}
		} else {
			value = t.getString(key, hash)
			if value.p != nil {
				return value, true
			}
			t = t.meta
			if t == nil {
				return Value{}, true
			}
		}
		v = t.metamethod(eventIndex)
		if v.p == nil {
			return Value{}, true
		}
	}
	return Value{}, false
}

// index returns v[key].
func (t *Thread) index(v, key Value, stackIndex int) Value {
	for range maxMetaChain {
		var handler Value
		if table := v.AsTable(); table != nil {
			found := table.Get(key)
			if found.p != nil {
				return found
			}
			handler = table.meta.metamethod(eventIndex)
			if handler.p == nil {
				return Value{}
			}
		} else {
			handler = t.state.metamethod(v, eventIndex)
			if handler.p == nil {
				t.typeError(v, "index", stackIndex)
			}
		}
		if handler.n == tagFunction {
			return t.callValue(handler, v, key)
		}
		v, stackIndex = handler, -1
	}
	t.fail("loop in gettable")
	return Value{}
}

// setIndex performs v[key] = val.
func (t *Thread) setIndex(v, key, val Value, stackIndex int) {
	for range maxMetaChain {
		var handler Value
		if table := v.AsTable(); table != nil {
			if table.readonly && !t.thaw(table) {
				t.fail(errReadOnly)
			}
			// As in PUC-Rio's Lua, the key gets a slot even if __newindex handles the assignment. The slot influences
			// where later keys are placed, so omitting it would change the order in which Lua's next function iterates.
			slot := t.slot(table, key, hashOf(key))
			if slot.p == nil {
				handler = table.meta.metamethod(eventNewIndex)
			}
			if handler.p == nil {
				*slot = val
				return
			}
		} else {
			handler = t.state.metamethod(v, eventNewIndex)
			if handler.p == nil {
				t.typeError(v, "index", stackIndex)
			}
		}
		if handler.n == tagFunction {
			t.callValue(handler, v, key, val)
			return
		}
		v, stackIndex = handler, -1
	}
	t.fail("loop in settable")
}

// slot returns a pointer to the value for key in table, inserting the key if it is absent.
func (t *Thread) slot(table *Table, key Value, hash uint32) *Value {
	table.absentMetamethods = 0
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

// arith applies an arithmetic opcode, from OpAdd to OpUnm, to numbers.
func arith(op Op, a, b float64) float64 {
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

// arithmetic is like arith for values of any type: it converts numeric strings, and otherwise calls a metamethod. x and
// y are the stack indexes of a and b.
func (t *Thread) arithmetic(op Op, a, b Value, x, y int) Value {
	f, ok := a.ToNumber()
	if ok {
		if g, ok := b.ToNumber(); ok {
			return Number(arith(op, f, g))
		}
	}
	if v, done := t.callBinaryMetamethod(a, b, arithmeticEvents[op]); done {
		return v
	}
	if !ok {
		b, y = a, x
	}
	t.typeError(b, "perform arithmetic on", y)
	return Value{}
}

// callBinaryMetamethod calls a's metamethod for the event e or, if a has none, b's. ok is false if neither has one.
func (t *Thread) callBinaryMetamethod(a, b Value, e event) (v Value, ok bool) {
	handler := t.state.metamethod(a, e)
	if handler.p == nil {
		handler = t.state.metamethod(b, e)
	}
	if handler.p == nil {
		return Value{}, false
	}
	return t.callValue(handler, a, b), true
}

// length returns #v.
func (t *Thread) length(v Value, stackIndex int) Value {
	if table := v.AsTable(); table != nil {
		return Number(float64(table.Len()))
	}
	if v.isString() {
		return Number(float64(v.n & lengthMask))
	}
	if length, done := t.callBinaryMetamethod(v, Value{}, eventLen); done {
		return length
	}
	t.typeError(v, "get length of", stackIndex)
	return Value{}
}

// equal reports whether a == b.
func (t *Thread) equal(a, b Value) bool {
	if a.isString() {
		t.work(int(a.n&lengthMask) >> 8)
	}
	if Equal(a, b) {
		return true
	}
	if a.n != b.n || a.isString() {
		return false
	}
	x, y := t.state.metatable(a), t.state.metatable(b)
	handler := x.metamethod(eventEq)
	if handler.p == nil || (x != y && !Equal(handler, y.metamethod(eventEq))) {
		return false
	}
	return t.callValue(handler, a, b).Truth()
}

// compareStrings compares strings with State.Collate, or bytewise if Collate is nil. Like C's strcoll, Collate is given
// only text without NUL bytes, so the strings are compared one NUL-separated piece at a time.
func (t *Thread) compareStrings(a, b string) int {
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

// less reports whether a < b.
func (t *Thread) less(a, b Value) bool {
	switch {
	case a.isNumber() && b.isNumber():
		return a.float() < b.float()
	case a.isString() && b.isString():
		return t.compareStrings(a.text(), b.text()) < 0
	}
	if v, done := t.callOrderMetamethod(a, b, eventLt); done {
		return v
	}
	t.compareError(a, b)
	return false
}

// lessEqual reports whether a <= b.
func (t *Thread) lessEqual(a, b Value) bool {
	switch {
	case a.isNumber() && b.isNumber():
		return a.float() <= b.float()
	case a.isString() && b.isString():
		return t.compareStrings(a.text(), b.text()) <= 0
	}
	if v, done := t.callOrderMetamethod(a, b, eventLe); done {
		return v
	}
	if v, done := t.callOrderMetamethod(b, a, eventLt); done {
		return !v
	}
	t.compareError(a, b)
	return false
}

// callOrderMetamethod compares a and b with their metamethod for the event e. ok is false unless both have the same
// type and the same metamethod.
func (t *Thread) callOrderMetamethod(a, b Value, e event) (v, ok bool) {
	if a.Type() != b.Type() {
		return false, false
	}
	handler := t.state.metamethod(a, e)
	if handler.p == nil || !Equal(handler, t.state.metamethod(b, e)) {
		return false, false
	}
	return t.callValue(handler, a, b).Truth(), true
}

// concat concatenates the n values in stack[first:first+n], from right to left, and stores the result in stack[first].
func (t *Thread) concat(first, n int) {
	for n > 1 {
		last := first + n - 1
		a, b := t.stack[last-1], t.stack[last]
		if !isStringOrNumber(a) || !isStringOrNumber(b) {
			v, done := t.callBinaryMetamethod(a, b, eventConcat)
			if !done {
				culprit := last - 1
				if isStringOrNumber(a) {
					culprit = last
				}
				t.typeError(t.stack[culprit], "concatenate", culprit)
			}
			t.stack[last-1] = v
			n--
			continue
		}
		texts := 2
		for texts < n && isStringOrNumber(t.stack[last-texts]) {
			texts++
		}
		t.stack[last-texts+1] = t.join(t.stack[last-texts+1 : last+1])
		n -= texts - 1
	}
}

func isStringOrNumber(v Value) bool { return v.isString() || v.isNumber() }

// maxStringLen is the maximum length of a string, in bytes.
const maxStringLen = 512 << 20

// join concatenates strings and numbers into one string.
func (t *Thread) join(values []Value) Value {
	var digits [32]byte
	size := 0
	for i := range values {
		if v := &values[i]; v.isString() {
			size += int(v.n & lengthMask)
		} else {
			*v = t.state.Bytes(appendNumber(digits[:0], v.float()))
			size += int(v.n & lengthMask)
		}
	}
	if size > maxStringLen {
		t.throw(String(errNoMemory))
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
