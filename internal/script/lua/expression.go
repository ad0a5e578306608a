package lua

import "math"

// expression is a value that the compiler knows, and that need not be in a register yet.
type expression struct {
	kind   kind
	index  int // see kind
	key    int // see kindIndexed
	number float64

	whenTrue, whenFalse int // jumps out of it that are taken when its value is known to be true, or false
}

// kind says where the value of an expression is. Behind it stands what expression.index is.
type kind int

const (
	kindVoid     kind = iota // there is none
	kindNil                  //
	kindTrue                 //
	kindFalse                //
	kindConstant             // the constant
	kindNumber               // the number is expression.number
	kindLocal                // register of the variable
	kindUpvalue              // number of the upvalue
	kindGlobal               // constant with the name
	kindIndexed              // register of the table; expression.key is the register or shortConstant of the key
	kindJump                 // the instruction that jumps if the comparison holds
	kindAnywhere             // the instruction that computes it, whose register a is still to be chosen
	kindRegister             // the register
	kindCall                 // the instruction that calls the function
	kindVararg               // the instruction that takes ...
)

// shortConstant is what is added to the number of a constant where it is an operand that may also be a register.
const shortConstant = 256

func is(k kind, index int) expression {
	return expression{kind: k, index: index, whenTrue: none, whenFalse: none}
}

func (e *expression) jumps() bool    { return e.whenTrue != e.whenFalse }
func (e *expression) isNumber() bool { return e.kind == kindNumber && !e.jumps() }
func (e *expression) isOpen() bool   { return e.kind == kindCall || e.kind == kindVararg }

// releaseOf gives the register of an expression back if it is no variable.
func (b *builder) releaseOf(e *expression) {
	if e.kind == kindRegister {
		b.release(e.index)
	}
}

func (b *builder) releaseOperand(operand int) {
	if operand < shortConstant {
		b.release(operand)
	}
}

const allResults = -1

// setResults says how many values a call or ... gives.
func (b *builder) setResults(e *expression, n int) {
	switch e.kind {
	case kindCall:
		b.Code[e.index] = b.Code[e.index].withC(n + 1)
	case kindVararg:
		b.Code[e.index] = b.Code[e.index].withB(n + 1).withA(b.free)
		b.reserve(1)
	}
}

// setOneResult has a call or ... give one value.
func (b *builder) setOneResult(e *expression) {
	switch e.kind {
	case kindCall:
		e.kind, e.index = kindRegister, int(b.Code[e.index].A())
	case kindVararg:
		b.Code[e.index] = b.Code[e.index].withB(2)
		e.kind = kindAnywhere
	}
}

// load turns variables into values.
func (b *builder) load(e *expression) {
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
	e.kind = kindAnywhere
}

func (b *builder) emitIndex(table, key int) (pc int) {
	k := key - shortConstant
	switch {
	case k < 0:
		return b.emit(OpGetTable, 0, table, key, 0)
	case b.Constants[k].isString():
		return b.emit(OpGetField, 0, table, k, int(b.hashes[k]))
	}
	return b.emit(OpGetConst, 0, table, k, 0)
}

// loadNil sets n registers to nil.
func (b *builder) loadNil(from, n int) { b.emit(OpLoadNil, from, from+n-1, 0, 0) }

// put puts the value of an expression into a register, but not that of a comparison.
func (b *builder) put(e *expression, register int) {
	b.load(e)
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
	case kindAnywhere:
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

// toRegister puts the value of an expression into a register, wherever it comes from.
func (b *builder) toRegister(e *expression, register int) {
	b.put(e, register)
	if e.kind == kindJump {
		e.whenTrue = b.join(e.whenTrue, e.index)
	}
	if e.jumps() {
		loadFalse, loadTrue := none, none
		if b.needsValue(e.whenTrue) || b.needsValue(e.whenFalse) {
			over := none
			if e.kind != kindJump {
				over = b.jump()
			}
			loadFalse = b.emit(OpLoadBool, register, 0, 1, 0)
			loadTrue = b.emit(OpLoadBool, register, 1, 0, 0)
			b.patchHere(over)
		}
		behind := len(b.Code)
		b.patch(e.whenFalse, behind, register, loadFalse)
		b.patch(e.whenTrue, behind, register, loadTrue)
	}
	*e = is(kindRegister, register)
}

// toNext puts the value of an expression into the next free register.
func (b *builder) toNext(e *expression) {
	b.load(e)
	b.releaseOf(e)
	b.reserve(1)
	b.toRegister(e, b.free-1)
}

// toAny puts the value of an expression into a register if it is in none, and returns that.
func (b *builder) toAny(e *expression) int {
	b.load(e)
	if e.kind == kindRegister {
		if !e.jumps() {
			return e.index
		}
		if e.index >= b.active {
			b.toRegister(e, e.index)
			return e.index
		}
	}
	b.toNext(e)
	return e.index
}

// toValue makes sure that the expression is a value, in a register or not.
func (b *builder) toValue(e *expression) {
	if e.jumps() {
		b.toAny(e)
	} else {
		b.load(e)
	}
}

// toOperand returns the register of an expression, or its constant plus shortConstant.
func (b *builder) toOperand(e *expression) int {
	b.toValue(e)
	short := len(b.Constants) <= lastShortOperand
	switch {
	case e.kind == kindNumber && short:
		e.index = b.numberConstant(e.number)
	case e.kind == kindNil && short:
		e.index = b.otherConstant(Value{})
	case e.kind == kindFalse && short:
		e.index = b.otherConstant(False)
	case e.kind == kindTrue && short:
		e.index = b.otherConstant(True)
	case e.kind == kindConstant && e.index <= lastShortOperand:
	default:
		return b.toAny(e)
	}
	e.kind = kindConstant
	return e.index + shortConstant
}

// store assigns a value to a variable or field.
func (b *builder) store(to, e *expression) {
	switch to.kind {
	case kindLocal:
		b.releaseOf(e)
		b.toRegister(e, to.index)
		return
	case kindUpvalue:
		b.emit(OpSetUpvalue, b.toAny(e), to.index, 0, 0)
	case kindGlobal:
		b.emit(OpSetGlobal, b.toAny(e), 0, 0, to.index)
	case kindIndexed:
		b.setField(to.index, to.key, b.toOperand(e))
	}
	b.releaseOf(e)
}

// constants is what d says of the operands b and c.
func constants(x, y int) (d int) {
	if x >= shortConstant {
		d = ConstantB
	}
	if y >= shortConstant {
		d |= ConstantC
	}
	return d
}

func (b *builder) setField(table, key, value int) {
	if k := key - shortConstant; k >= 0 && value < shortConstant && b.Constants[k].isString() {
		b.emit(OpSetField, table, k, value, int(b.hashes[k]))
		return
	}
	b.emit(OpSetTable, table, key, value, constants(key, value))
}

// method makes two values of an object: its method, and the object as first argument.
func (b *builder) method(e *expression, name string) {
	b.toAny(e)
	b.releaseOf(e)
	function := b.free
	b.reserve(2)
	key := is(kindConstant, b.textConstant(name))
	operand := b.toOperand(&key)
	b.emit(OpSelf, function, e.index, operand, constants(0, operand))
	b.releaseOf(&key)
	e.kind, e.index = kindRegister, function
}

// jumpIf emits a jump that is taken if the value of an expression is as true as cond.
func (b *builder) jumpIf(e *expression, cond int) (pc int) {
	if e.kind == kindAnywhere {
		if i := b.Code[e.index]; i.Op() == OpNot {
			b.Code, b.lines = b.Code[:len(b.Code)-1], b.lines[:len(b.lines)-1]
			return b.emit(OpTest, int(i.B()), 0, 1-cond, none)
		}
	}
	if e.kind != kindRegister {
		b.reserve(1)
		b.put(e, b.free-1)
	}
	b.releaseOf(e)
	return b.emit(OpTestSet, noRegister, e.index, cond, none)
}

// invert has the comparison jump if it does not hold.
func (b *builder) invert(e *expression) { b.Code[e.index] ^= 1 << 8 }

// goIfTrue continues behind the expression if its value is true, and jumps if not.
func (b *builder) goIfTrue(e *expression) {
	b.load(e)
	pc := none
	switch e.kind {
	case kindConstant, kindNumber, kindTrue:
	case kindJump:
		b.invert(e)
		pc = e.index
	default:
		pc = b.jumpIf(e, 0)
	}
	e.whenFalse = b.join(e.whenFalse, pc)
	b.patchHere(e.whenTrue)
	e.whenTrue = none
}

// goIfFalse continues behind the expression if its value is false, and jumps if not.
func (b *builder) goIfFalse(e *expression) {
	b.load(e)
	pc := none
	switch e.kind {
	case kindNil, kindFalse:
	case kindJump:
		pc = e.index
	default:
		pc = b.jumpIf(e, 1)
	}
	e.whenTrue = b.join(e.whenTrue, pc)
	b.patchHere(e.whenFalse)
	e.whenFalse = none
}

func (b *builder) not(e *expression) {
	b.load(e)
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
			b.put(e, b.free-1)
		}
		b.releaseOf(e)
		e.index = b.emit(OpNot, 0, e.index, 0, 0)
		e.kind = kindAnywhere
	}
	e.whenTrue, e.whenFalse = e.whenFalse, e.whenTrue
	for _, list := range [...]int{e.whenFalse, e.whenTrue} {
		for ; list != none; list = b.Code[list].D() {
			b.setsValue(list, noRegister)
		}
	}
}

func (b *builder) negate(e *expression) {
	if e.isNumber() && !math.IsNaN(e.number) {
		e.number = -e.number
		return
	}
	b.toAny(e)
	b.unary(OpUnm, e)
}

func (b *builder) length(e *expression) {
	b.toAny(e)
	b.unary(OpLen, e)
}

func (b *builder) unary(op Op, e *expression) {
	operand := b.toOperand(e)
	b.releaseOf(e)
	e.kind, e.index = kindAnywhere, b.emit(op, 0, operand, 0, 0)
}

// operator is one with two operands.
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

// infix readies the first operand, before the code of the second one is made.
func (b *builder) infix(op operator, e *expression) {
	switch {
	case op == opAnd:
		b.goIfTrue(e)
	case op == opOr:
		b.goIfFalse(e)
	case op == opConcat:
		b.toNext(e)
	case op > opPow || !e.isNumber():
		b.toOperand(e)
	}
}

// binary makes the code of an operation; its value takes the place of the first operand.
func (b *builder) binary(op operator, e, right *expression) {
	switch op {
	case opAnd:
		b.load(right)
		right.whenFalse = b.join(right.whenFalse, e.whenFalse)
		*e = *right
	case opOr:
		b.load(right)
		right.whenTrue = b.join(right.whenTrue, e.whenTrue)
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
	if right.kind == kindAnywhere && b.Code[right.index].Op() == OpConcat {
		b.releaseOf(e)
		b.Code[right.index] = b.Code[right.index].withB(e.index)
		e.kind, e.index = kindAnywhere, right.index
		return
	}
	b.toNext(right)
	b.releaseOf(right)
	b.releaseOf(e)
	e.kind, e.index = kindAnywhere, b.emit(OpConcat, 0, e.index, right.index, 0)
}

func (b *builder) arithmetic(op operator, e, right *expression) {
	if fold(op, e, right) {
		return
	}
	y := b.toOperand(right)
	x := b.toOperand(e)
	if x > y {
		b.releaseOf(e)
		b.releaseOf(right)
	} else {
		b.releaseOf(right)
		b.releaseOf(e)
	}
	code, d := OpAdd+Op(op), constants(x, y)
	if d == ConstantC && op != opPow && b.Constants[y-shortConstant].isNumber() {
		code, d = OpAddK+Op(op), 0
	} else if d != 0 {
		code, d = OpCalculate, int(code)<<2|d
	}
	e.kind, e.index = kindAnywhere, b.emit(code, 0, x, y, d)
}

// fold computes what can be computed now.
func fold(op operator, e, right *expression) bool {
	if !e.isNumber() || !right.isNumber() || (op == opDiv || op == opMod) && right.number == 0 {
		return false
	}
	f := calculate(OpAdd+Op(op), e.number, right.number)
	if math.IsNaN(f) {
		return false
	}
	e.number = f
	return true
}

func (b *builder) compare(op operator, e, right *expression) {
	x := b.toOperand(e)
	y := b.toOperand(right)
	b.releaseOf(right)
	b.releaseOf(e)
	code, sense := OpEq, 1
	switch op {
	case opNe:
		sense = 0
	case opLt:
		code = OpLt
	case opLe:
		code = OpLe
	case opGt:
		code, x, y = OpLt, y, x
	case opGe:
		code, x, y = OpLe, y, x
	}
	d := constants(x, y)
	e.kind, e.index = kindJump, b.emit(code, sense|d<<1, x, y, none)
}
