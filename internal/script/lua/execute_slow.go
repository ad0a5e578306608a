package lua

// This file implements the instructions that the interpreter loop does not handle inline: slow paths, calls and
// returns.
//
// The loop caches a pointer f to the current frame and a pointer r to its registers. Many functions here return a
// result named valid, which reports whether f and r can still be used. It is false if the stack may have been
// reallocated.

// setRegister stores v in a register after an operation that may have reallocated the stack. It always returns valid ==
// false, so that a slow path can end with "return t.setRegister(...)".
func (t *Thread) setRegister(f *frame, register uint8, v Value) (valid bool) {
	t.stack[int(f.base)+int(register)] = v
	return false
}

// getTable is the slow path of OpGetTable and OpGetConst.
func (t *Thread) getTable(f *frame, i Instruction, r *[window]Value) (valid bool) {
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
	return t.setRegister(f, i.A(), t.index(r[i.B()], *key, int(f.base)+int(i.B())))
}

// setTable is the slow path of OpSetTable and OpSetField.
func (t *Thread) setTable(f *frame, i Instruction, r *[window]Value) (valid bool) {
	key := &r[i.B()]
	v := &r[i.C()]
	hash := uint32(0)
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
			// The node that the key hashes to is empty, so the key is absent and can be inserted there.
			if n := &table.nodes[int(hash)&(len(table.nodes)-1)]; n.key.p == nil {
				n.key = *key
				n.hash = hash
				n.val = *v
				table.absentMetamethods = 0
				return true
			}
		}
		*t.slot(table, *key, hash) = *v
		return true
	}
	t.setIndex(r[i.A()], *key, *v, int(f.base)+int(i.A()))
	return false
}

// getField is the slow path of OpGetField, OpSelf and OpGetGlobal.
func (t *Thread) getField(f *frame, i Instruction, r *[window]Value) (valid bool) {
	p := f.fn.proto
	object := r[i.B()]
	at := int(f.base) + int(i.B())
	k := int(i.C())
	switch i.Op() {
	case OpGetGlobal:
		object = f.fn.env.Value()
		at = -1
		k = i.D()
	case OpSelf:
		r[i.A()+1] = object
		if i.D()&ConstantC == 0 {
			return t.setRegister(f, i.A(), t.index(object, r[i.C()], at))
		}
		if object.isString() { // most method calls are on strings, such as s:sub()
			methods := t.state.StringMetatable.metamethod(eventIndex).AsTable()
			if methods != nil && len(methods.nodes) > 0 {
				n := methods.findSame(p.Constants[k], p.hashes[k])
				if n.key == p.Constants[k] && n.val.p != nil {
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
	return t.setRegister(f, i.A(), t.index(object, p.Constants[k], at))
}

// executeArith is the slow path of the opcodes from OpAdd to OpArith.
func (t *Thread) executeArith(f *frame, i Instruction, r *[window]Value) (valid bool) {
	x := &r[i.B()]
	y := &r[i.C()]
	constant := i.D()
	op := i.Op()
	if op == OpArith {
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
		result := arith(op, x.float(), y.float())
		if result != result {
			result = nanResult(x.float(), y.float())
		}
		r[i.A()].setNumber(result)
		return true
	}
	return t.setRegister(f, i.A(), t.arithmetic(op, *x, *y, operandIndex(f, i.B(), constant&ConstantB),
		operandIndex(f, i.C(), constant&ConstantC)))
}

// operandIndex returns the stack index of an operand, or -1 for a constant.
func operandIndex(f *frame, register uint8, isConstant int) int {
	if isConstant != 0 {
		return -1
	}
	return int(f.base) + int(register)
}

// compareOperands returns the operands of a comparison instruction.
func compareOperands(i Instruction, r *[window]Value, constants []Value) (x, y *Value) {
	x, y = &r[i.B()], &r[i.C()]
	if i.A()&(ConstantB<<1) != 0 {
		x = &constants[i.B()]
	}
	if i.A()&(ConstantC<<1) != 0 {
		y = &constants[i.C()]
	}
	return x, y
}

// compare is the slow path of comparisons whose operands are not both numbers.
func (t *Thread) compare(f *frame, i Instruction, r *[window]Value) (valid bool) {
	x, y := compareOperands(i, r, f.fn.proto.Constants)
	// Comparing two tables or two userdata may call a metamethod, which may reallocate the stack.
	valid = x.n != y.n || (x.n != tagTable && x.n != tagUserdata)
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
	return valid
}

// executeSlow executes an instruction that has no inline fast path or whose fast path did not apply. It reports whether
// f and r are still valid.
func (t *Thread) executeSlow(f *frame, i Instruction, r *[window]Value) (valid bool) {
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
	case OpSetUpvalue:
		t.setFrozenUpvalue(f.fn.upvalues[i.B()], r[i.A()])
	case OpNewTable:
		r[i.A()] = t.state.NewTable(decodeSize(i.B()), decodeSize(i.C())).Value()
	case OpAdd, OpSub, OpMul, OpDiv, OpMod, OpPow, OpAddK, OpSubK, OpMulK, OpDivK, OpModK, OpArith:
		return t.executeArith(f, i, r)
	case OpEq, OpLt, OpLe:
		return t.compare(f, i, r)
	case OpUnm:
		if x := &r[i.B()]; !x.isNumber() {
			return t.setRegister(f, i.A(), t.arithmetic(OpUnm, *x, *x, base+int(i.B()), base+int(i.B())))
		}
		r[i.A()].setNumber(-r[i.B()].float())
	case OpLen:
		if x := r[i.B()]; x.n == tagUserdata { // its __len metamethod may reallocate the stack
			return t.setRegister(f, i.A(), t.length(x, base+int(i.B())))
		}
		r[i.A()] = t.length(r[i.B()], base+int(i.B()))
	case OpConcat:
		first := base + int(i.B())
		t.concat(first, int(i.C()-i.B())+1)
		return t.setRegister(f, i.A(), t.stack[first])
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
		t.closeUpvalues(base + int(i.A()))
	case OpClosure:
		r[i.A()] = t.closure(f.fn.proto.Protos[i.D()], f.fn, base).Value()
	case OpVararg:
		t.varargs(f, int(i.A()), int(i.B())-1)
		return false
	}
	return true
}

// callFunction executes OpCall.
func (t *Thread) callFunction(f *frame, i Instruction, r *[window]Value) callOutcome {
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
	if fn == nil || n == cap(t.frames) || top+window > len(t.stack) || (fn.proto != nil && fn.proto.varargs) {
		t.top = top
		return t.beginCall(at, results)
	}
	if fn.proto == nil && fn.shortcut != nil && (results == 1 || results == allResults) {
		if result, ok := fn.shortcut(t.stack[at+1 : top]); ok {
			r[i.A()].setNumber(result)
			t.top = at + 1
			return returned
		}
	}
	t.frames = t.frames[:n+1]
	callee := &t.frames[n]
	callee.fn = fn
	callee.function = int32(at)
	callee.base = int32(at + 1)
	callee.pc = 0
	callee.results = int32(results)
	callee.tailCalls = 0
	callee.lastTraced = 0
	callee.hookDone = false
	if fn.proto == nil {
		t.top = top
		return t.runNative(fn, at)
	}
	for end := at + 1 + fn.proto.params; top < end; top++ {
		t.stack[top] = Value{}
	}
	t.highWater = max(t.highWater, at+1+fn.proto.registers)
	return entered
}

// tailCall executes OpTailCall. It returns false if the callee yielded.
func (t *Thread) tailCall(f *frame, i Instruction) bool {
	t.work(1)
	at := int(f.base) + int(i.A())
	if b := int(i.B()); b != 0 {
		t.top = at + b
	}
	switch t.beginCall(at, allResults) {
	case yielded:
		return false
	case entered:
		t.replaceFrame()
	}
	return true
}

// replaceFrame completes a tail call by overwriting the caller's frame with the top frame.
func (t *Thread) replaceFrame() {
	last := len(t.frames) - 1
	f, caller := &t.frames[last], &t.frames[last-1]
	if t.open != nil {
		t.closeUpvalues(int(caller.base))
	}
	shift := f.function - caller.function
	end := int(f.base) + f.fn.proto.params + 1
	copy(t.stack[caller.function:], t.stack[f.function:end])
	caller.fn = f.fn
	caller.base = f.base - shift
	caller.pc = 0
	caller.tailCalls++
	t.frames = t.frames[:last]
}

// returnFrom executes OpReturn.
func (t *Thread) returnFrom(f *frame, i Instruction, r *[window]Value) {
	if t.open != nil && t.open.index >= int(f.base) {
		t.closeUpvalues(int(f.base))
	}
	// Fast path: the function returns as many results as the caller expects, and that number is 0 or 1.
	if f.results == int32(i.B())-1 && uint32(f.results) <= 1 {
		t.stack[f.function] = r[i.A()] // harmless if the caller expects no result
		t.frames = t.frames[:len(t.frames)-1]
		t.top = int(f.function) + int(f.results)
		return
	}
	first := int(f.base) + int(i.A())
	if b := int(i.B()); b != 0 {
		t.top = first + b - 1
	}
	t.finishCall(first)
}

// prepareFor converts the initial value, limit and step of a numeric for loop to numbers. It subtracts the step once,
// because the loop instruction runs before the first iteration.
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

// forIn calls the iterator of a generic for loop and jumps to the loop body unless the first result is nil.
func (t *Thread) forIn(f *frame, i Instruction, r *[window]Value) (valid bool) {
	a := i.A()
	t.state.budget--
	if t.state.budget < 0 {
		t.poll()
	}
	// Fast path: the iterators of pairs and ipairs are invoked directly, without setting up a call frame.
	if fn := r[a].AsFunction(); fn != nil && fn.builtin != nil && fn.iterate != nil {
		if k, v, ok := fn.iterate(r[a+1], r[a+2]); ok {
			clear(r[a+5 : max(int(a)+3+int(i.C()), int(a)+5)])
			r[a+3], r[a+4] = k, v
			if k.p != nil {
				r[a+2] = k
				f.pc = int32(i.D())
			}
			return true
		}
	}
	r[a+5] = r[a+2]
	r[a+4] = r[a+1]
	r[a+3] = r[a]
	at := int(f.base) + int(a) + 3
	t.top = at + 3
	t.call(at, int(i.C()))
	if v := t.stack[at]; v.p != nil {
		t.stack[at-1] = v
		t.frames[len(t.frames)-1].pc = int32(i.D())
	}
	return false
}

// setList stores a batch of table constructor elements, beginning at array offset start.
func (t *Thread) setList(table *Table, start int, values []Value) {
	table.reserve(start + len(values))
	copy(table.array[start:], values)
}

// varargs copies the frame's extra arguments to consecutive registers, beginning with register a. results is the number
// of values to copy, or allResults.
func (t *Thread) varargs(f *frame, a, results int) {
	first := int(f.function) + 1 + f.fn.proto.params
	given, to := int(f.base)-first, int(f.base)+a
	if results == allResults {
		results = given
		t.work(given >> 4)
		t.ensureStack(to + given)
		t.top = to + given
		t.highWater = max(t.highWater, t.top)
	}
	n := copy(t.stack[to:to+results], t.stack[first:first+given])
	clear(t.stack[to+n : to+results])
}

// callTraceHook calls State.Trace if the instruction at pc starts a line. It is called twice per instruction. The first
// call runs the hook and returns true, which makes execute reload its state and retry the instruction. The second call
// returns false, and the instruction is then executed.
func (t *Thread) callTraceHook(f *frame, pc int) bool {
	if f.hookDone {
		f.hookDone = false
		return false
	}
	p, prevPC := f.fn.proto, f.lastTraced
	f.lastTraced, f.hookDone = int32(pc), true
	// a frame's pc is the index of the next instruction, so the hook sees the instruction at pc as the current one
	f.pc = int32(pc + 1)
	if pc == 0 || pc <= int(prevPC) || p.lines[pc] != p.lines[prevPC] {
		t.state.Trace(t, p.name, int(p.lines[pc]))
	}
	t.frames[len(t.frames)-1].pc = int32(pc)
	return true
}
