package lua

import (
	"fmt"
	"math"
)

// Limits of a function.
const (
	maxRegisters     = 250
	maxLocals        = 200
	maxUpvalues      = 60
	maxConstants     = 1<<18 - 1
	maxLocalNames    = 32767
	lastShortOperand = 255 // the highest constant that fits into b or c
)

// builder makes the code of one function. Registers are a stack: the local variables in sight have the lowest, and
// values that an expression needs for a moment lie above them.
type builder struct {
	*Proto
	outer    *builder
	compiler *compiler

	pending int // jumps to the next instruction
	free    int // the first register that is not in use

	declared []int // local variables, as indexes into Proto.locals: first the ones in scope, then the ones that will be
	active   int   // how many are in scope; they have the lowest registers
	captured []variable
	block    *block

	textConstants   map[string]int
	numberConstants map[uint64]int
	others          [3]int // 1 + the constants nil, false and true
}

// block is a piece of code with variables of its own.
type block struct {
	outer    *block
	breaks   int // jumps to its end
	locals   int // in sight before it
	captured bool
	loop     bool
}

// variable is a local variable or an upvalue of a builder.
type variable struct {
	upvalue bool
	index   int
}

// none ends a list of jumps: each jump that has no target yet has the next one of its list in d.
const none = -1

func newBuilder(c *compiler, outer *builder, line int) *builder {
	p := &Proto{source: c.chunkSource, name: c.chunkName, line: line, registers: 2}
	return &builder{Proto: p, outer: outer, compiler: c, pending: none}
}

func (b *builder) emit(op Op, a, x, y, d int) (pc int) {
	b.patch(b.pending, len(b.Code), noRegister, len(b.Code))
	b.pending = none
	b.Code = append(b.Code, instruction(op, a, x, y, d))
	b.lines = append(b.lines, int32(b.compiler.last))
	return len(b.Code) - 1
}

// fixLine says to which line the last instruction belongs.
func (b *builder) fixLine(line int) { b.lines[len(b.lines)-1] = int32(line) }

// jump emits a jump whose target is not known yet.
func (b *builder) jump() (pc int) {
	pending := b.pending
	b.pending = none
	pc = b.emit(OpJump, 0, 0, 0, none)
	return b.join(pc, pending)
}

// join makes one list of two.
func (b *builder) join(list, more int) int {
	if more == none {
		return list
	}
	if list == none {
		return more
	}
	pc := list
	for b.Code[pc].D() != none {
		pc = b.Code[pc].D()
	}
	b.Code[pc] = b.Code[pc].withD(more)
	return list
}

// patch gives the jumps of a list their targets: withValue for jumps that set register on the way, target for the
// others.
func (b *builder) patch(list, withValue, register, target int) {
	for list != none {
		next := b.Code[list].D()
		to := target
		if b.setsValue(list, register) {
			to = withValue
		}
		b.Code[list] = b.Code[list].withD(to)
		list = next
	}
}

// patchTo gives all jumps of a list one target.
func (b *builder) patchTo(list, target int) {
	if target == len(b.Code) {
		b.patchHere(list)
		return
	}
	b.patch(list, target, noRegister, target)
}

// patchHere has the jumps of a list go to the next instruction.
func (b *builder) patchHere(list int) {
	b.pending = b.join(b.pending, list)
}

const noRegister = 255

// setsValue has a jump that can set a register set this one, or none. It returns false if the jump sets none.
func (b *builder) setsValue(pc, register int) bool {
	i := b.Code[pc]
	if i.Op() != OpTestSet {
		return false
	}
	if register != noRegister && register != int(i.B()) {
		b.Code[pc] = i.withA(register)
	} else {
		b.Code[pc] = i.withOp(OpTest).withA(int(i.B())).withB(0)
	}
	return true
}

// needsValue says whether a jump of a list leaves its register as it was.
func (b *builder) needsValue(list int) bool {
	for ; list != none; list = b.Code[list].D() {
		if b.Code[list].Op() != OpTestSet {
			return true
		}
	}
	return false
}

// reserve takes the next n registers.
func (b *builder) reserve(n int) {
	b.need(n)
	b.free += n
}

// need makes sure that the function has n more registers.
func (b *builder) need(n int) {
	if most := b.free + n; most > b.registers {
		if most >= maxRegisters {
			b.compiler.wrong("function or expression too complex")
		}
		b.registers = most
	}
}

// release gives a register back unless it is a variable.
func (b *builder) release(register int) {
	if register >= b.active {
		b.free--
	}
}

func (b *builder) limit(n, most int, what string) {
	if n <= most {
		return
	}
	if b.line == 0 {
		b.compiler.fail(fmt.Sprintf("main function has more than %d %s", most, what), 0)
	}
	b.compiler.fail(fmt.Sprintf("function at line %d has more than %d %s", b.line, most, what), 0)
}

func (b *builder) constant(v Value, hash uint32) int {
	if len(b.Constants) > maxConstants {
		panic(syntaxError("constant table overflow"))
	}
	b.Constants, b.hashes = append(b.Constants, v), append(b.hashes, hash)
	return len(b.Constants) - 1
}

func (b *builder) textConstant(s string) int {
	k, ok := b.textConstants[s]
	if !ok {
		if b.textConstants == nil {
			b.textConstants = map[string]int{}
		}
		s = b.compiler.intern(s)
		k = b.constant(String(s), hashText(s))
		b.textConstants[s] = k
	}
	return k
}

// numberConstant is the constant f. Zero and minus zero share one, which is that of the first: so it is in PUC-Rio's
// Lua.
func (b *builder) numberConstant(f float64) int {
	key := math.Float64bits(f)
	if f == 0 {
		key = 0
	}
	k, ok := b.numberConstants[key]
	if !ok {
		if b.numberConstants == nil {
			b.numberConstants = map[uint64]int{}
		}
		k = b.constant(Number(f), 0)
		b.numberConstants[key] = k
	}
	return k
}

// otherConstant is the constant nil, false or true.
func (b *builder) otherConstant(v Value) int {
	i := 0
	switch v {
	case False:
		i = 1
	case True:
		i = 2
	}
	if b.others[i] == 0 {
		b.others[i] = b.constant(v, 0) + 1
	}
	return b.others[i] - 1
}

// declare makes a local variable, which is not in sight yet; waiting is the number of those declared before it that are
// not either.
func (b *builder) declare(name string, waiting int) {
	b.limit(b.active+waiting+1, maxLocals, "local variables")
	if len(b.locals) >= maxLocalNames {
		panic(syntaxError("too many local variables"))
	}
	b.declared = append(b.declared[:b.active+waiting], len(b.locals))
	b.locals = append(b.locals, localVariable{name: name})
}

// show brings the next n declared variables into sight.
func (b *builder) show(n int) {
	for ; n > 0; n-- {
		b.locals[b.declared[b.active]].start = int32(len(b.Code))
		b.active++
	}
}

// hide takes all variables but the first n out of sight.
func (b *builder) hide(n int) {
	for b.active > n {
		b.active--
		b.locals[b.declared[b.active]].end = int32(len(b.Code))
	}
}

func (b *builder) enter(bl *block, loop bool) {
	*bl = block{outer: b.block, breaks: none, locals: b.active, loop: loop}
	b.block = bl
}

func (b *builder) leave() {
	bl := b.block
	b.block = bl.outer
	b.hide(bl.locals)
	if bl.captured {
		b.emit(OpClose, bl.locals, 0, 0, 0)
	}
	b.free = b.active
	b.patchHere(bl.breaks)
}

// find looks for a variable of this function or of one around it; ok is false if the name stands for a global one.
// captured says that a function inside wants it.
func (b *builder) find(name string, captured bool) (v variable, ok bool) {
	for i := b.active - 1; i >= 0; i-- {
		if b.locals[b.declared[i]].name == name {
			if captured {
				b.capture(i)
			}
			return variable{index: i}, true
		}
	}
	if b.outer == nil {
		return variable{}, false
	}
	if v, ok = b.outer.find(name, true); !ok {
		return variable{}, false
	}
	return variable{upvalue: true, index: b.upvalue(name, v)}, true
}

// capture notes that the block of a variable has to close it in the end.
func (b *builder) capture(register int) {
	bl := b.block
	for bl != nil && bl.locals > register {
		bl = bl.outer
	}
	if bl != nil {
		bl.captured = true
	}
}

// upvalue is the number of the upvalue that is a variable of the function around.
func (b *builder) upvalue(name string, v variable) int {
	for i := range b.captured {
		if b.captured[i] == v {
			return i
		}
	}
	b.limit(len(b.captured)+1, maxUpvalues, "upvalues")
	b.captured = append(b.captured, v)
	b.captures = append(b.captures, capture{register: !v.upvalue, index: uint8(v.index)})
	b.upvalues = append(b.upvalues, name)
	return len(b.captured) - 1
}

// finish returns the function.
func (b *builder) finish() *Proto {
	b.hide(0)
	b.emit(OpReturn, 0, 1, 0, 0)
	return b.Proto
}
