package lua

import (
	"math"
	"unsafe"
)

// execute runs the last frame, and the frames of Lua functions that it calls, until the frames are fewer than level. It
// returns false if the coroutine yields before that.
//
// Registers are reached through a window of the stack as large as an operand can count, so no access is checked. What
// can be done at once, without a call, is done here and ends with "continue". All else is left to perform, which says
// whether the stack and the frames are still where they were; if not, "continue frames" looks up everything again. The
// number of the instruction is kept in the frame meanwhile: were it kept here, each instruction would store it.
func (t *Thread) execute(level int) (done bool) {
frames:
	for {
		f := &t.frames[len(t.frames)-1]
		fn := f.fn
		code, constants := fn.proto.Code, fn.proto.Constants
		pc := int(f.pc)
		r := (*[window]Value)(t.stack[f.base:])
		if t.state.Trace != nil {
			code = make([]Instruction, len(code)) // each an OpTrace
		}
		for {
			i := code[pc]
			pc++
		operation:
			switch i.Op() {
			case OpTrace:
				if t.traces(f, pc-1) {
					continue frames
				}
				i = fn.proto.Code[pc-1]
				goto operation
			case OpMove:
				r[i.A()] = r[i.B()]
				continue
			case OpLoadK:
				r[i.A()] = constants[i.D()]
				continue
			case OpLoadBool:
				r[i.A()] = Bool(i.B() != 0)
				if i.C() != 0 {
					pc++
				}
				continue
			case OpLoadNil:
				for a := i.A(); a <= i.B(); a++ { // registers end before 255
					r[a] = Value{}
				}
				continue
			case OpNot:
				r[i.A()] = Bool(!r[i.B()].Truth())
				continue
			case OpGetUpvalue:
				r[i.A()] = *fn.upvalues[i.B()].at
				continue
			case OpSetUpvalue:
				*fn.upvalues[i.B()].at = r[i.A()]
				continue

			case OpGetTable:
				if v := r[i.B()].element(&r[i.C()]); v != nil && v.p != nil {
					r[i.A()] = *v
					continue
				}
			case OpGetField: // most fields lie where their name belongs
				if table := r[i.B()].AsTable(); table != nil && len(table.nodes) > 0 {
					n := &table.nodes[i.D()&(len(table.nodes)-1)]
					if n.key == constants[i.C()] && n.val.p != nil {
						r[i.A()] = n.val
						continue
					}
				}
			case OpGetGlobal:
				k, nodes := i.D(), fn.env.nodes
				if len(nodes) > 0 {
					n := &nodes[int(fn.proto.hashes[k])&(len(nodes)-1)]
					if n.key == constants[k] && n.val.p != nil {
						r[i.A()] = n.val
						continue
					}
				}
			case OpSetField:
				if table := r[i.A()].AsTable(); table != nil && len(table.nodes) > 0 && !table.readonly {
					n := &table.nodes[i.D()&(len(table.nodes)-1)]
					if n.key == constants[i.B()] && n.val.p != nil {
						n.val = r[i.C()]
						continue
					}
				}
			case OpSetTable:
				if i.D() == 0 {
					if v := r[i.A()].element(&r[i.B()]); v != nil && v.p != nil && !r[i.A()].AsTable().readonly {
						*v = r[i.C()]
						continue
					}
				}

			case OpAdd:
				if x, y := &r[i.B()], &r[i.C()]; x.isNumber() && y.isNumber() {
					r[i.A()].setNumber(y.number() + x.number()) // see nanOf: so it is x if both are none
					continue
				}
			case OpSub:
				if x, y := &r[i.B()], &r[i.C()]; x.isNumber() && y.isNumber() {
					r[i.A()].setNumber(x.number() - y.number())
					continue
				}
			case OpMul:
				if x, y := &r[i.B()], &r[i.C()]; x.isNumber() && y.isNumber() {
					r[i.A()].setNumber(y.number() * x.number())
					continue
				}
			case OpAddK:
				if x := &r[i.B()]; x.isNumber() {
					r[i.A()].setNumber(x.number() + constants[i.C()].number())
					continue
				}
			case OpSubK:
				if x := &r[i.B()]; x.isNumber() {
					r[i.A()].setNumber(x.number() - constants[i.C()].number())
					continue
				}
			case OpMulK:
				if x := &r[i.B()]; x.isNumber() {
					r[i.A()].setNumber(x.number() * constants[i.C()].number())
					continue
				}
			case OpModK:
				if x := &r[i.B()]; x.isNumber() { // most remainders are those of small integers
					a, b := x.number(), constants[i.C()].number()
					if m, n := int32(a), int32(b); m >= 0 && n > 0 && float64(m) == a && float64(n) == b {
						r[i.A()].setNumber(float64(m % n))
						continue
					}
				}

			case OpJump:
				if i.D() < pc {
					t.state.budget--
					if t.state.budget < 0 {
						f = t.frameAt(pc)
						t.poll()
						i = fn.proto.Code[f.pc-1]
					}
				}
				pc = i.D()
				continue
			case OpEq:
				x, y := compared(i, r, constants)
				if x.isNumber() && y.isNumber() {
					if (x.number() == y.number()) == (i.A()&1 != 0) {
						pc = i.D()
					}
					continue
				}
				if x.n != y.n || x.p == y.p {
					if (x.n == y.n) == (i.A()&1 != 0) {
						pc = i.D()
					}
					continue
				}
			case OpLt:
				x, y := compared(i, r, constants)
				if x.isNumber() && y.isNumber() {
					if x.number() < y.number() == (i.A()&1 != 0) {
						pc = i.D()
					}
					continue
				}
			case OpLe:
				x, y := compared(i, r, constants)
				if x.isNumber() && y.isNumber() {
					if x.number() <= y.number() == (i.A()&1 != 0) {
						pc = i.D()
					}
					continue
				}
			case OpTest:
				if r[i.A()].Truth() == (i.C() != 0) {
					pc = i.D()
				}
				continue
			case OpTestSet:
				if v := r[i.B()]; v.Truth() == (i.C() != 0) {
					r[i.A()] = v
					pc = i.D()
				}
				continue
			case OpForNext:
				a := i.A()
				if n := r[a].number() + 1; n <= r[a+1].number() {
					r[a].n = math.Float64bits(n)
					r[a+3].setNumber(n)
					pc = i.D()
					t.state.budget--
					if t.state.budget < 0 {
						f = t.frameAt(pc)
						t.poll()
						pc = int(f.pc)
					}
				}
				continue
			case OpForLoop:
				a := i.A()
				step, limit := r[a+2].number(), r[a+1].number()
				n := r[a].number() + step
				turns := n <= limit
				if !(step > 0) {
					turns = limit <= n
				}
				if turns {
					r[a].n = math.Float64bits(n)
					r[a+3].setNumber(n)
					pc = i.D()
					t.state.budget--
					if t.state.budget < 0 {
						f = t.frameAt(pc)
						t.poll()
						pc = int(f.pc)
					}
				}
				continue

			case OpCall:
				f = t.frameAt(pc)
				switch t.callFunction(f, i, r) {
				case yielded:
					return false
				case entered:
					continue frames
				}
				if f != &t.frames[len(t.frames)-1] || r != (*[window]Value)(t.stack[f.base:]) {
					continue frames
				}
				continue
			case OpTailCall:
				f = t.frameAt(pc)
				if !t.tailCall(f, i) {
					return false
				}
				continue frames
			case OpReturn:
				t.returnFrom(t.frameAt(pc), i, r)
				if len(t.frames) < level {
					return true
				}
				continue frames
			}
			f = t.frameAt(pc)
			if !t.perform(f, i, r) {
				continue frames
			}
			pc = int(f.pc)
		}
	}
}

// frameAt is the last frame, which notes the instruction that comes next.
func (t *Thread) frameAt(pc int) *frame {
	f := &t.frames[len(t.frames)-1]
	f.pc = int32(pc)
	return f
}

// number is the number at v. It does what float does, but loads it without a way through another register.
func (v *Value) number() float64 { return *(*float64)(unsafe.Pointer(&v.n)) }

func (v *Value) setNumber(f float64) {
	v.n = math.Float64bits(f)
	if !v.isNumber() { // a pointer costs more to write than to read
		v.p = numberMark()
	}
}

// element is where a table has the value of a key that is an index of its array; nil if it is none.
func (v *Value) element(key *Value) *Value {
	if v.n == tagTable && key.isNumber() {
		array := (*Table)(v.p).array
		n := key.float()
		if at := int(n) - 1; uint(at) < uint(len(array)) && float64(at+1) == n {
			return &array[at]
		}
	}
	return nil
}

// set gives a register a value after something that may have moved the stack. It returns false, as that is what the
// caller has to say.
func (t *Thread) set(f *frame, register uint8, v Value) (same bool) {
	t.stack[int(f.base)+int(register)] = v
	return false
}

// getTable is OpGetTable where the array does not have the value.
func (t *Thread) getTable(f *frame, i Instruction, r *[window]Value) (same bool) {
	key := &r[i.C()]
	if i.Op() == OpGetConst {
		key = &f.fn.proto.Constants[i.C()]
	}
	if table := r[i.B()].AsTable(); table != nil {
		if v := table.Get(*key); v.p != nil || table.meta == nil {
			r[i.A()] = v
			return true
		}
	}
	return t.set(f, i.A(), t.index(r[i.B()], *key, int(f.base)+int(i.B())))
}

func (t *Thread) setTable(f *frame, i Instruction, r *[window]Value) (same bool) {
	key, v, hash := &r[i.B()], &r[i.C()], uint32(0)
	p, constant := f.fn.proto, i.D()
	if i.Op() == OpSetField {
		constant = ConstantB
	}
	if constant&ConstantC != 0 {
		v = &p.Constants[i.C()]
	}
	if constant&ConstantB != 0 {
		key, hash = &p.Constants[i.B()], p.hashes[i.B()]
	} else {
		hash = hashOf(*key)
	}
	if table := r[i.A()].AsTable(); table != nil && !table.readonly && table.meta == nil {
		if constant == ConstantB && len(table.nodes) > 0 && key.isString() {
			if n := &table.nodes[int(hash)&(len(table.nodes)-1)]; n.key.p == nil { // so no other node has the key
				n.key, n.hash, n.val, table.absent = *key, hash, *v, 0
				return true
			}
		}
		*t.slot(table, *key, hash) = *v
		return true
	}
	t.setIndex(r[i.A()], *key, *v, int(f.base)+int(i.A()))
	return false
}

// getField is OpGetField, OpSelf and OpGetGlobal.
func (t *Thread) getField(f *frame, i Instruction, r *[window]Value) (same bool) {
	p := f.fn.proto
	object, at, k := r[i.B()], int(f.base)+int(i.B()), int(i.C())
	switch i.Op() {
	case OpGetGlobal:
		object, at, k = f.fn.env.Value(), -1, i.D()
	case OpSelf:
		r[i.A()+1] = object
		if i.D()&ConstantC == 0 {
			return t.set(f, i.A(), t.index(object, r[i.C()], at))
		}
		if object.isString() { // s:sub() and the like: what most methods are
			if methods := t.state.Texts.handler(eventIndex).AsTable(); methods != nil && len(methods.nodes) > 0 {
				if n := &methods.nodes[int(p.hashes[k])&(len(methods.nodes)-1)]; n.key == p.Constants[k] && n.val.p != nil {
					r[i.A()] = n.val
					return true
				}
			}
		}
	}
	if v, found := t.state.field(object, p.Constants[k], p.hashes[k]); found {
		r[i.A()] = v
		return true
	}
	return t.set(f, i.A(), t.index(object, p.Constants[k], at))
}

// calculate does an operation from OpAdd to OpModK.
func (t *Thread) calculate(f *frame, i Instruction, r *[window]Value) (same bool) {
	x, y, constant, op := &r[i.B()], &r[i.C()], i.D(), i.Op()
	if op == OpCalculate {
		op, constant = Op(constant>>2), constant&(ConstantB|ConstantC)
	} else if op >= OpAddK {
		constant = ConstantC
	}
	if constant&ConstantB != 0 {
		x = &f.fn.proto.Constants[i.B()]
	}
	if constant&ConstantC != 0 {
		y = &f.fn.proto.Constants[i.C()]
	}
	if x.isNumber() && y.isNumber() {
		result := calculate(op, x.float(), y.float())
		if result != result {
			result = nanOf(x.float(), y.float())
		}
		r[i.A()].setNumber(result)
		return true
	}
	return t.set(f, i.A(), t.arithmetic(op, *x, *y, place(f, i.B(), constant&ConstantB), place(f, i.C(), constant&ConstantC)))
}

// place is where an operand lies on the stack, or -1 for a constant.
func place(f *frame, register uint8, isConstant int) int {
	if isConstant != 0 {
		return -1
	}
	return int(f.base) + int(register)
}

// compared are the operands of a comparison.
func compared(i Instruction, r *[window]Value, constants []Value) (x, y *Value) {
	x, y = &r[i.B()], &r[i.C()]
	if i.A()&(ConstantB<<1) != 0 {
		x = &constants[i.B()]
	}
	if i.A()&(ConstantC<<1) != 0 {
		y = &constants[i.C()]
	}
	return x, y
}

// compare is a comparison of values that are not both numbers.
func (t *Thread) compare(f *frame, i Instruction, r *[window]Value) (same bool) {
	x, y := compared(i, r, f.fn.proto.Constants)
	same = x.n != tagTable || y.n != tagTable // tables may have a function that compares them
	holds := false
	switch i.Op() {
	case OpEq:
		holds = t.equal(*x, *y)
	case OpLt:
		holds = t.less(*x, *y)
	case OpLe:
		holds = t.lessEqual(*x, *y)
	}
	if holds == (i.A()&1 != 0) {
		t.frames[len(t.frames)-1].pc = int32(i.D())
	}
	return same
}

// perform does an instruction that execute does not do at once: it is rare, its values are not what they mostly are, or
// it costs more than the way to it.
func (t *Thread) perform(f *frame, i Instruction, r *[window]Value) (same bool) {
	base := int(f.base)
	switch i.Op() {
	case OpGetTable, OpGetConst:
		return t.getTable(f, i, r)
	case OpGetField, OpGetGlobal, OpSelf:
		return t.getField(f, i, r)
	case OpSetTable, OpSetField:
		return t.setTable(f, i, r)
	case OpSetGlobal:
		t.setIndex(f.fn.env.Value(), f.fn.proto.Constants[i.D()], r[i.A()], -1)
		return false
	case OpNewTable:
		r[i.A()] = t.state.NewTable(codedSize(i.B()), codedSize(i.C())).Value()
	case OpAdd, OpSub, OpMul, OpDiv, OpMod, OpPow, OpAddK, OpSubK, OpMulK, OpDivK, OpModK, OpCalculate:
		return t.calculate(f, i, r)
	case OpEq, OpLt, OpLe:
		return t.compare(f, i, r)
	case OpUnm:
		if x := &r[i.B()]; !x.isNumber() {
			return t.set(f, i.A(), t.arithmetic(OpUnm, *x, *x, base+int(i.B()), base+int(i.B())))
		}
		r[i.A()].setNumber(-r[i.B()].float())
	case OpLen:
		r[i.A()] = t.length(r[i.B()], base+int(i.B()))
	case OpConcat:
		first := base + int(i.B())
		t.concat(first, int(i.C()-i.B())+1)
		return t.set(f, i.A(), t.stack[first])
	case OpForPrep:
		t.prepareFor(r, i.A())
		f.pc = int32(i.D())
	case OpForIn:
		return t.forIn(f, i, r)
	case OpSetList:
		n := int(i.B())
		if n == 0 {
			n = t.top - base - int(i.A()) - 1
		}
		first := base + int(i.A()) + 1
		t.setList(r[i.A()].AsTable(), i.D(), t.stack[first:first+n])
	case OpStep:
		t.work(1)
	case OpClose:
		t.close(base + int(i.A()))
	case OpClosure:
		r[i.A()] = t.closure(f.fn.proto.Protos[i.D()], f.fn, base).Value()
	case OpVararg:
		t.varargs(f, int(i.A()), int(i.B())-1)
		return false
	}
	return true
}

// callFunction is OpCall.
func (t *Thread) callFunction(f *frame, i Instruction, r *[window]Value) outcome {
	t.state.budget--
	if t.state.budget < 0 {
		t.poll()
	}
	at, results := int(f.base)+int(i.A()), int(i.C())-1
	top := at + int(i.B())
	if i.B() == 0 {
		top = t.top
	}
	fn, n := r[i.A()].AsFunction(), len(t.frames)
	if fn == nil || n == cap(t.frames) || top+window > len(t.stack) || fn.proto != nil && fn.proto.varargs {
		t.top = top
		return t.enter(at, results)
	}
	t.frames = t.frames[:n+1]
	callee := &t.frames[n]
	callee.fn, callee.function, callee.base, callee.pc = fn, int32(at), int32(at+1), 0
	callee.results, callee.lost, callee.traced, callee.told = int32(results), 0, 0, false
	if fn.proto == nil {
		t.top = top
		return t.runNative(fn, at)
	}
	for end := at + 1 + fn.proto.params; top < end; top++ {
		t.stack[top] = Value{}
	}
	t.high = max(t.high, at+1+fn.proto.registers)
	return entered
}

func (t *Thread) tailCall(f *frame, i Instruction) bool {
	t.work(1)
	at := int(f.base) + int(i.A())
	if b := int(i.B()); b != 0 {
		t.top = at + b
	}
	switch t.enter(at, allResults) {
	case yielded:
		return false
	case entered:
		t.replaceFrame()
	}
	return true
}

// replaceFrame puts the function that was entered last in the place of the one that has called it.
func (t *Thread) replaceFrame() {
	last := len(t.frames) - 1
	f, caller := &t.frames[last], &t.frames[last-1]
	if t.open != nil {
		t.close(int(caller.base))
	}
	shift := f.function - caller.function
	end := int(f.base) + f.fn.proto.params + 1
	copy(t.stack[caller.function:], t.stack[f.function:end])
	caller.fn, caller.base, caller.pc = f.fn, f.base-shift, 0
	caller.lost++
	t.frames = t.frames[:last]
}

func (t *Thread) returnFrom(f *frame, i Instruction, r *[window]Value) {
	if t.open != nil && t.open.index >= int(f.base) {
		t.close(int(f.base))
	}
	if f.results == int32(i.B())-1 && uint32(f.results) <= 1 { // as nearly always
		t.stack[f.function] = r[i.A()] // which is not read if no result is wanted
		t.frames = t.frames[:len(t.frames)-1]
		t.top = int(f.function) + int(f.results)
		return
	}
	first := int(f.base) + int(i.A())
	if b := int(i.B()); b != 0 {
		t.top = first + b - 1
	}
	t.leave(first)
}

// prepareFor makes numbers of the three values of a loop, and steps back.
func (t *Thread) prepareFor(r *[window]Value, a uint8) {
	for i, name := range [...]string{"initial value", "limit", "step"} {
		v := &r[a+uint8(i)]
		f, ok := v.ToNumber()
		if !ok {
			t.fail("'for' %s must be a number", name)
		}
		*v = Number(f)
	}
	r[a].setNumber(r[a].float() - r[a+2].float())
}

// forIn asks the function of a loop for the next values, and jumps back if there are any.
func (t *Thread) forIn(f *frame, i Instruction, r *[window]Value) (same bool) {
	a := i.A()
	t.state.budget--
	if t.state.budget < 0 {
		t.poll()
	}
	if fn := r[a].AsFunction(); fn != nil && fn.builtin != nil && fn.steps != nil { // next itself, without a call of it
		if k, v, ok := fn.steps(r[a+1], r[a+2]); ok {
			clear(r[a+5 : max(int(a)+3+int(i.C()), int(a)+5)])
			r[a+3], r[a+4] = k, v
			if k.p != nil {
				r[a+2] = k
				f.pc = int32(i.D())
			}
			return true
		}
	}
	r[a+5], r[a+4], r[a+3] = r[a+2], r[a+1], r[a]
	at := int(f.base) + int(a) + 3
	t.top = at + 3
	t.call(at, int(i.C()))
	if v := t.stack[at]; v.p != nil {
		t.stack[at-1] = v
		t.frames[len(t.frames)-1].pc = int32(i.D())
	}
	return false
}

// setList appends elements to a new table.
func (t *Thread) setList(table *Table, from int, values []Value) {
	table.reserve(from + len(values))
	copy(table.array[from:], values)
}

// varargs puts the extra arguments of a function into registers from a on: so many, or all.
func (t *Thread) varargs(f *frame, a, results int) {
	first := int(f.function) + 1 + f.fn.proto.params
	given, to := int(f.base)-first, int(f.base)+a
	if results == allResults {
		results = given
		t.work(given >> 4)
		t.room(to + given)
		t.top = to + given
		t.high = max(t.high, t.top)
	}
	n := copy(t.stack[to:to+results], t.stack[first:first+given])
	clear(t.stack[to+n : to+results])
}

// traces tells the debugger of an instruction that comes next, if it begins a line. It returns false once it has, when
// it is asked again.
func (t *Thread) traces(f *frame, pc int) bool {
	if f.told {
		f.told = false
		return false
	}
	p, before := f.fn.proto, f.traced
	f.traced, f.told = int32(pc), true
	f.pc = int32(pc + 1) // as if it were under way
	if pc == 0 || pc <= int(before) || p.lines[pc] != p.lines[before] {
		t.state.Trace(t, p.name, int(p.lines[pc]))
	}
	t.frames[len(t.frames)-1].pc = int32(pc)
	return true
}
