package lua

import "math"

// expression describes a parsed expression whose value may not be in a register yet. It corresponds to expdesc in
// PUC-Rio's Lua; the functions in this file correspond to lcode.c.
type expression struct {
	kind   exprKind
	index  int // meaning depends on kind
	key    int // the table key, for kindIndexed
	number float64

	whenTrue, whenFalse int // lists of the jumps taken when the expression is true or false
}

// exprKind describes where the value of an expression is. The comment on each kind gives the meaning of
// expression.index for that kind.
type exprKind int

const (
	kindVoid        exprKind = iota // no value; index is unused
	kindNil                         // index is unused
	kindTrue                        // index is unused
	kindFalse                       // index is unused
	kindConstant                    // constant index
	kindNumber                      // index is unused; the value is expression.number
	kindLocal                       // register of the variable
	kindUpvalue                     // upvalue index
	kindGlobal                      // constant index of the name
	kindIndexed                     // register of the table; expression.key is the key operand (see toOperand)
	kindJump                        // pc of the instruction that jumps if the comparison is true
	kindRelocatable                 // pc of the instruction that computes the value; its target register is not set yet
	kindRegister                    // register
	kindCall                        // pc of the OpCall
	kindVararg                      // pc of the OpVararg
)

// constantOffset is added to a constant index in operands that can be either a register or a constant. All registers
// are below constantOffset, so the two cases can be distinguished.
const constantOffset = 256

func newExpr(k exprKind, index int) expression {
	return expression{kind: k, index: index, whenTrue: noJump, whenFalse: noJump}
}

func (e *expression) hasJumps() bool     { return e.whenTrue != e.whenFalse }
func (e *expression) isNumber() bool     { return e.kind == kindNumber && !e.hasJumps() }
func (e *expression) isMultiValue() bool { return e.kind == kindCall || e.kind == kindVararg }

// releaseExpr frees the register of e unless it holds a local variable.
func (b *builder) releaseExpr(e *expression) {
	if e.kind == kindRegister {
		b.release(e.index)
	}
}

func (b *builder) releaseOperand(operand int) {
	if operand < constantOffset {
		b.release(operand)
	}
}

const allResults = -1

// setResults sets the number of values that a call or vararg expression yields.
func (b *builder) setResults(e *expression, n int) {
	switch e.kind {
	case kindCall:
		b.Code[e.index] = b.Code[e.index].withC(n + 1)
	case kindVararg:
		b.Code[e.index] = b.Code[e.index].withB(n + 1).withA(b.firstFree)
		b.reserve(1)
	}
}

// setOneResult truncates a call or vararg expression to one value.
func (b *builder) setOneResult(e *expression) {
	switch e.kind {
	case kindCall:
		e.kind, e.index = kindRegister, int(b.Code[e.index].A())
	case kindVararg:
		b.Code[e.index] = b.Code[e.index].withB(2)
		e.kind = kindRelocatable
	}
}

// dischargeVars emits the code that reads e if e is a variable or a table field. If e is a call or vararg expression,
// it truncates e to one value.
func (b *builder) dischargeVars(e *expression) {
	switch e.kind {
	case kindLocal:
		e.kind = kindRegister
		return
	case kindUpvalue:
		e.index = b.emit(OpGetUpvalue, 0, e.index, 0, 0)
	case kindGlobal:
		e.index = b.emit(OpGetGlobal, 0, 0, 0, e.index)
	case kindIndexed:
		b.releaseOperand(e.key)
		b.release(e.index)
		e.index = b.emitIndex(e.index, e.key)
	case kindCall, kindVararg:
		b.setOneResult(e)
		return
	default:
		return
	}
	e.kind = kindRelocatable
}

func (b *builder) emitIndex(table, key int) (pc int) {
	k := key - constantOffset
	switch {
	case k < 0:
		return b.emit(OpGetTable, 0, table, key, 0)
	case b.Constants[k].isString():
		return b.emit(OpGetField, 0, table, k, int(b.hashes[k]))
	}
	return b.emit(OpGetConst, 0, table, k, 0)
}

// loadNil sets n consecutive registers to nil, beginning with register start.
func (b *builder) loadNil(start, n int) { b.emit(OpLoadNil, start, start+n-1, 0, 0) }

// dischargeToRegister stores the value of e in register. It does not handle comparisons or pending jumps.
func (b *builder) dischargeToRegister(e *expression, register int) {
	b.dischargeVars(e)
	switch e.kind {
	case kindNil:
		b.loadNil(register, 1)
	case kindFalse:
		b.emit(OpLoadBool, register, 0, 0, 0)
	case kindTrue:
		b.emit(OpLoadBool, register, 1, 0, 0)
	case kindConstant:
		b.emit(OpLoadK, register, 0, 0, e.index)
	case kindNumber:
		b.emit(OpLoadK, register, 0, 0, b.numberConstant(e.number))
	case kindRelocatable:
		b.Code[e.index] = b.Code[e.index].withA(register)
	case kindRegister:
		if e.index != register {
			b.emit(OpMove, register, e.index, 0, 0)
		}
	default:
		return
	}
	e.kind, e.index = kindRegister, register
}

// toRegister stores the value of e in register and resolves its pending jumps.
func (b *builder) toRegister(e *expression, register int) {
	b.dischargeToRegister(e, register)
	if e.kind == kindJump {
		e.whenTrue = b.concatJumps(e.whenTrue, e.index)
	}
	if e.hasJumps() {
		loadFalse, loadTrue := noJump, noJump
		if b.needsValue(e.whenTrue) || b.needsValue(e.whenFalse) {
			skipJump := noJump
			if e.kind != kindJump {
				skipJump = b.jump()
			}
			loadFalse = b.emit(OpLoadBool, register, 0, 1, 0)
			loadTrue = b.emit(OpLoadBool, register, 1, 0, 0)
			b.patchHere(skipJump)
		}
		after := len(b.Code)
		b.patch(e.whenFalse, after, register, loadFalse)
		b.patch(e.whenTrue, after, register, loadTrue)
	}
	*e = newExpr(kindRegister, register)
}

// toNextRegister stores the value of e in the next free register.
func (b *builder) toNextRegister(e *expression) {
	b.dischargeVars(e)
	b.releaseExpr(e)
	b.reserve(1)
	b.toRegister(e, b.firstFree-1)
}

// toAnyRegister ensures that the value of e is in a register and returns the register.
func (b *builder) toAnyRegister(e *expression) int {
	b.dischargeVars(e)
	if e.kind == kindRegister {
		if !e.hasJumps() {
			return e.index
		}
		if e.index >= b.numActive {
			b.toRegister(e, e.index)
			return e.index
		}
	}
	b.toNextRegister(e)
	return e.index
}

// toValue makes sure that e is a constant or a computed value, rather than an unread variable or an expression with
// pending jumps. The value need not be in a register.
func (b *builder) toValue(e *expression) {
	if e.hasJumps() {
		b.toAnyRegister(e)
	} else {
		b.dischargeVars(e)
	}
}

// toOperand returns e as an instruction operand: a register, or a constant index plus constantOffset.
func (b *builder) toOperand(e *expression) int {
	b.toValue(e)
	short := len(b.Constants) <= maxShortOperand
	switch {
	case e.kind == kindNumber && short:
		e.index = b.numberConstant(e.number)
	case e.kind == kindNil && short:
		e.index = b.nilOrBoolConstant(Value{})
	case e.kind == kindFalse && short:
		e.index = b.nilOrBoolConstant(False)
	case e.kind == kindTrue && short:
		e.index = b.nilOrBoolConstant(True)
	case e.kind == kindConstant && e.index <= maxShortOperand:
	default:
		return b.toAnyRegister(e)
	}
	e.kind = kindConstant
	return e.index + constantOffset
}

// store assigns e to the variable or field dst.
func (b *builder) store(dst, e *expression) {
	switch dst.kind {
	case kindLocal:
		b.releaseExpr(e)
		b.toRegister(e, dst.index)
		return
	case kindUpvalue:
		b.emit(OpSetUpvalue, b.toAnyRegister(e), dst.index, 0, 0)
	case kindGlobal:
		b.emit(OpSetGlobal, b.toAnyRegister(e), 0, 0, dst.index)
	case kindIndexed:
		b.setField(dst.index, dst.key, b.toOperand(e))
	}
	b.releaseExpr(e)
}

// constantFlags returns the ConstantB and ConstantC flags for the operands x and y.
func constantFlags(x, y int) (d int) {
	if x >= constantOffset {
		d = ConstantB
	}
	if y >= constantOffset {
		d |= ConstantC
	}
	return d
}

func (b *builder) setField(table, key, value int) {
	if k := key - constantOffset; k >= 0 && value < constantOffset && b.Constants[k].isString() {
		b.emit(OpSetField, table, k, value, int(b.hashes[k]))
		return
	}
	b.emit(OpSetTable, table, key, value, constantFlags(key, value))
}

// method compiles e:name. It loads the method and the receiver into two consecutive registers.
func (b *builder) method(e *expression, name string) {
	b.toAnyRegister(e)
	b.releaseExpr(e)
	function := b.firstFree
	b.reserve(2)
	key := newExpr(kindConstant, b.stringConstant(name))
	operand := b.toOperand(&key)
	b.emit(OpSelf, function, e.index, operand, constantFlags(0, operand))
	b.releaseExpr(&key)
	e.kind, e.index = kindRegister, function
}

// jumpIf emits a jump that is taken if the truth value of e equals cond (0 or 1).
func (b *builder) jumpIf(e *expression, cond int) (pc int) {
	if e.kind == kindRelocatable {
		if i := b.Code[e.index]; i.Op() == OpNot {
			b.Code, b.lines = b.Code[:len(b.Code)-1], b.lines[:len(b.lines)-1]
			return b.emit(OpTest, int(i.B()), 0, 1-cond, noJump)
		}
	}
	if e.kind != kindRegister {
		b.reserve(1)
		b.dischargeToRegister(e, b.firstFree-1)
	}
	b.releaseExpr(e)
	return b.emit(OpTestSet, noRegister, e.index, cond, noJump)
}

// invert negates the condition of the comparison e.
func (b *builder) invert(e *expression) { b.Code[e.index] ^= 1 << 8 }

// goIfTrue emits code that falls through if e is true and jumps otherwise.
func (b *builder) goIfTrue(e *expression) {
	b.dischargeVars(e)
	pc := noJump
	switch e.kind {
	case kindConstant, kindNumber, kindTrue:
	case kindJump:
		b.invert(e)
		pc = e.index
	default:
		pc = b.jumpIf(e, 0)
	}
	e.whenFalse = b.concatJumps(e.whenFalse, pc)
	b.patchHere(e.whenTrue)
	e.whenTrue = noJump
}

// goIfFalse emits code that falls through if e is false and jumps otherwise.
func (b *builder) goIfFalse(e *expression) {
	b.dischargeVars(e)
	pc := noJump
	switch e.kind {
	case kindNil, kindFalse:
	case kindJump:
		pc = e.index
	default:
		pc = b.jumpIf(e, 1)
	}
	e.whenTrue = b.concatJumps(e.whenTrue, pc)
	b.patchHere(e.whenFalse)
	e.whenFalse = noJump
}

func (b *builder) not(e *expression) {
	b.dischargeVars(e)
	switch e.kind {
	case kindNil, kindFalse:
		e.kind = kindTrue
	case kindConstant, kindNumber, kindTrue:
		e.kind = kindFalse
	case kindJump:
		b.invert(e)
	default:
		if e.kind != kindRegister {
			b.reserve(1)
			b.dischargeToRegister(e, b.firstFree-1)
		}
		b.releaseExpr(e)
		e.index = b.emit(OpNot, 0, e.index, 0, 0)
		e.kind = kindRelocatable
	}
	e.whenTrue, e.whenFalse = e.whenFalse, e.whenTrue
	for _, list := range [...]int{e.whenFalse, e.whenTrue} {
		for ; list != noJump; list = b.Code[list].D() {
			b.patchTestRegister(list, noRegister)
		}
	}
}

func (b *builder) negate(e *expression) {
	if e.isNumber() && !math.IsNaN(e.number) {
		e.number = -e.number
		return
	}
	b.toAnyRegister(e)
	b.unary(OpUnm, e)
}

func (b *builder) length(e *expression) {
	b.toAnyRegister(e)
	b.unary(OpLen, e)
}

func (b *builder) unary(op Op, e *expression) {
	operand := b.toOperand(e)
	b.releaseExpr(e)
	e.kind, e.index = kindRelocatable, b.emit(op, 0, operand, 0, 0)
}

// operator is a binary operator.
type operator int

const (
	opAdd operator = iota
	opSub
	opMul
	opDiv
	opMod
	opPow
	opConcat
	opNe
	opEq
	opLt
	opLe
	opGt
	opGe
	opAnd
	opOr
	noOperator
)

// infix prepares the left operand e before the right operand is compiled.
func (b *builder) infix(op operator, e *expression) {
	switch {
	case op == opAnd:
		b.goIfTrue(e)
	case op == opOr:
		b.goIfFalse(e)
	case op == opConcat:
		b.toNextRegister(e)
	case op > opPow || !e.isNumber():
		b.toOperand(e)
	}
}

// binary emits a binary operation and replaces e with the result.
func (b *builder) binary(op operator, e, right *expression) {
	switch op {
	case opAnd:
		b.dischargeVars(right)
		right.whenFalse = b.concatJumps(right.whenFalse, e.whenFalse)
		*e = *right
	case opOr:
		b.dischargeVars(right)
		right.whenTrue = b.concatJumps(right.whenTrue, e.whenTrue)
		*e = *right
	case opConcat:
		b.concat(e, right)
	case opEq, opNe, opLt, opLe, opGt, opGe:
		b.compare(op, e, right)
	default:
		b.arithmetic(op, e, right)
	}
}

func (b *builder) concat(e, right *expression) {
	b.toValue(right)
	if right.kind == kindRelocatable && b.Code[right.index].Op() == OpConcat {
		b.releaseExpr(e)
		b.Code[right.index] = b.Code[right.index].withB(e.index)
		e.kind, e.index = kindRelocatable, right.index
		return
	}
	b.toNextRegister(right)
	b.releaseExpr(right)
	b.releaseExpr(e)
	e.kind, e.index = kindRelocatable, b.emit(OpConcat, 0, e.index, right.index, 0)
}

func (b *builder) arithmetic(op operator, e, right *expression) {
	if fold(op, e, right) {
		return
	}
	y := b.toOperand(right)
	x := b.toOperand(e)
	if x > y {
		b.releaseExpr(e)
		b.releaseExpr(right)
	} else {
		b.releaseExpr(right)
		b.releaseExpr(e)
	}
	code, d := OpAdd+Op(op), constantFlags(x, y)
	if d == ConstantC && op != opPow && b.Constants[y-constantOffset].isNumber() {
		code, d = OpAddK+Op(op), 0
	} else if d != 0 {
		code, d = OpArith, int(code)<<2|d
	}
	e.kind, e.index = kindRelocatable, b.emit(code, 0, x, y, d)
}

// fold performs constant folding. It reports whether it replaced e with the result.
func fold(op operator, e, right *expression) bool {
	if !e.isNumber() || !right.isNumber() || ((op == opDiv || op == opMod) && right.number == 0) {
		return false
	}
	f := arith(OpAdd+Op(op), e.number, right.number)
	if math.IsNaN(f) {
		return false
	}
	e.number = f
	return true
}

func (b *builder) compare(op operator, e, right *expression) {
	x := b.toOperand(e)
	y := b.toOperand(right)
	b.releaseExpr(right)
	b.releaseExpr(e)
	code, sense := OpEq, 1
	switch op {
	case opNe:
		sense = 0
	case opLt:
		code = OpLt
	case opLe:
		code = OpLe
	case opGt:
		code = OpLt
		x, y = y, x
	case opGe:
		code = OpLe
		x, y = y, x
	}
	d := constantFlags(x, y)
	e.kind, e.index = kindJump, b.emit(code, sense|d<<1, x, y, noJump)
}
