package lua

// expressions compiles an expression list. It returns the number of expressions and the last expression. The values of
// the other expressions are left in consecutive registers.
func (c *compiler) expressions() (n int, e expression) {
	e = c.expression()
	for n = 1; c.accept(','); n++ {
		c.toNextRegister(&e)
		e = c.expression()
	}
	return n, e
}

func (c *compiler) expression() expression {
	e, _ := c.subexpression(0)
	return e
}

// priorities holds the left and right precedence of each binary operator. A higher value binds more tightly.
var priorities = [...]struct{ left, right int }{
	opAdd: {6, 6}, opSub: {6, 6}, opMul: {7, 7}, opDiv: {7, 7}, opMod: {7, 7}, opPow: {10, 9}, opConcat: {5, 4},
	opNe: {3, 3}, opEq: {3, 3}, opLt: {3, 3}, opLe: {3, 3}, opGt: {3, 3}, opGe: {3, 3}, opAnd: {2, 2}, opOr: {1, 1},
}

const unaryPriority = 8

func binaryOperator(t token) operator {
	switch t {
	case '+':
		return opAdd
	case '-':
		return opSub
	case '*':
		return opMul
	case '/':
		return opDiv
	case '%':
		return opMod
	case '^':
		return opPow
	case tokenConcat:
		return opConcat
	case tokenNe:
		return opNe
	case tokenEq:
		return opEq
	case '<':
		return opLt
	case tokenLe:
		return opLe
	case '>':
		return opGt
	case tokenGe:
		return opGe
	case tokenAnd:
		return opAnd
	case tokenOr:
		return opOr
	}
	return noOperator
}

// subexpression compiles an expression by precedence climbing. It stops at the first operator whose precedence does not
// exceed limit, and returns that operator.
func (c *compiler) subexpression(limit int) (e expression, op operator) {
	c.enterLevel()
	switch unary := c.token; unary {
	case tokenNot, '-', '#':
		c.next()
		e, _ = c.subexpression(unaryPriority)
		switch unary {
		case tokenNot:
			c.not(&e)
		case '-':
			c.negate(&e)
		default:
			c.length(&e)
		}
	default:
		e = c.simple()
	}
	op = binaryOperator(c.token)
	for op != noOperator && priorities[op].left > limit {
		c.next()
		c.infix(op, &e)
		right, next := c.subexpression(priorities[op].right)
		c.binary(op, &e, &right)
		op = next
	}
	c.levels--
	return e, op
}

// simple compiles an expression without operators.
func (c *compiler) simple() (e expression) {
	switch c.token {
	case tokenNumber:
		e = newExpr(kindNumber, 0)
		e.number = c.number
	case tokenString:
		e = newExpr(kindConstant, c.stringConstant(c.text))
	case tokenNil:
		e = newExpr(kindNil, 0)
	case tokenTrue:
		e = newExpr(kindTrue, 0)
	case tokenFalse:
		e = newExpr(kindFalse, 0)
	case tokenDots:
		if !c.varargs {
			c.failAtToken("cannot use '...' outside a vararg function")
		}
		c.argTable = false
		e = newExpr(kindVararg, c.emit(OpVararg, 0, 1, 0, 0))
	case '{':
		return c.table()
	case tokenFunction:
		c.next()
		return c.function(false, c.lexer.line)
	default:
		return c.suffixed()
	}
	c.next()
	return e
}

// variable compiles a variable name.
func (c *compiler) variable() expression {
	name := c.identifier()
	v, ok := c.resolve(name, false)
	switch {
	case !ok:
		return newExpr(kindGlobal, c.stringConstant(name))
	case v.upvalue:
		return newExpr(kindUpvalue, v.index)
	}
	return newExpr(kindLocal, v.index)
}

// suffixed compiles a variable or parenthesized expression, followed by any field accesses and calls.
func (c *compiler) suffixed() (e expression) {
	switch c.token {
	case '(':
		line := c.lexer.line
		c.next()
		e = c.expression()
		c.expectClosing(')', '(', line)
		c.dischargeVars(&e)
	case tokenName:
		e = c.variable()
	default:
		c.failAtToken("unexpected symbol")
	}
	for {
		switch c.token {
		case '.':
			c.field(&e)
		case '[':
			c.toAnyRegister(&e)
			key := c.index()
			e.key = c.toOperand(&key)
			e.kind = kindIndexed
		case ':':
			c.next()
			c.method(&e, c.identifier())
			c.call(&e)
		case '(', tokenString, '{':
			c.toNextRegister(&e)
			c.call(&e)
		default:
			return e
		}
	}
}

// field compiles .name or :name.
func (c *compiler) field(e *expression) {
	c.toAnyRegister(e)
	c.next()
	key := newExpr(kindConstant, c.stringConstant(c.identifier()))
	e.key = c.toOperand(&key)
	e.kind = kindIndexed
}

// index compiles [expression].
func (c *compiler) index() expression {
	c.next()
	e := c.expression()
	c.toValue(&e)
	c.expect(']')
	return e
}

// call compiles the arguments of a call to f, which must already be in a register.
func (c *compiler) call(f *expression) {
	line := c.lexer.line
	args := newExpr(kindVoid, 0)
	switch c.token {
	case '(':
		if line != c.lastLine {
			c.failAtToken("ambiguous syntax (function call x new statement)")
		}
		c.next()
		if c.token != ')' {
			_, args = c.expressions()
			if args.isMultiValue() {
				c.setResults(&args, allResults)
			}
		}
		c.expectClosing(')', '(', line)
	case '{':
		args = c.table()
	case tokenString:
		args = newExpr(kindConstant, c.stringConstant(c.text))
		c.next()
	default:
		c.failAtToken("function arguments expected")
	}
	base, n := f.index, allResults
	if !args.isMultiValue() {
		if args.kind != kindVoid {
			c.toNextRegister(&args)
		}
		n = c.firstFree - (base + 1)
	}
	*f = newExpr(kindCall, c.emit(OpCall, base, n+1, 2, 0))
	c.fixLine(line)
	c.firstFree = base + 1
}

// function compiles the parameters and body of a function that starts on the given line.
func (c *compiler) function(method bool, line int) expression {
	b := newBuilder(c, c.builder, line)
	c.builder = b
	c.expect('(')
	if method {
		c.declare("self", 0)
		c.activateLocals(1)
	}
	c.parameters()
	c.expect(')')
	c.chunk()
	c.expectClosing(tokenEnd, tokenFunction, line)
	p := c.finish()
	c.builder = b.outer
	c.Protos = append(c.Protos, p)
	return newExpr(kindRelocatable, c.emit(OpClosure, 0, 0, 0, len(c.Protos)-1))
}

func (c *compiler) parameters() {
	n := 0
	for more := c.token != ')'; more; more = !c.varargs && c.accept(',') {
		switch c.token {
		case tokenName:
			c.declare(c.identifier(), n)
		case tokenDots:
			c.next()
			c.declare("arg", n)
			c.varargs, c.argTable = true, true
		default:
			c.failAtToken("<name> or '...' expected")
		}
		n++
	}
	c.activateLocals(n)
	c.params = c.numActive
	if c.varargs {
		c.params--
	}
	c.reserve(c.numActive)
}

// fieldsPerList is the number of array elements that a table constructor accumulates in registers before it stores them
// in the table.
const fieldsPerList = 50

// constructor is the state of a table constructor being compiled.
type constructor struct {
	table    int // register of the table
	last     expression
	elements int
	fields   int
	pending  int // number of array elements that have been parsed but not yet stored in the table
}

func (c *compiler) table() expression {
	line := c.lexer.line
	pc := c.emit(OpNewTable, 0, 0, 0, 0)
	e := newExpr(kindRelocatable, pc)
	c.toNextRegister(&e)
	t := constructor{table: e.index}
	c.expect('{')
	for c.token != '}' {
		c.storeElements(&t)
		if c.token == '[' || (c.token == tokenName && c.peek() == '=') {
			c.tableField(&t)
		} else {
			t.last = c.expression()
			t.elements++
			t.pending++
		}
		if !c.accept(',') && !c.accept(';') {
			break
		}
	}
	c.expectClosing('}', '{', line)
	c.storeLast(&t)
	c.Code[pc] = c.Code[pc].withB(encodeSize(t.elements)).withC(encodeSize(t.fields))
	return e
}

// tableField compiles a table constructor field of the form "name = expr" or "[expr] = expr".
func (c *compiler) tableField(t *constructor) {
	free := c.firstFree
	var key expression
	if c.token == tokenName {
		key = newExpr(kindConstant, c.stringConstant(c.identifier()))
	} else {
		key = c.index()
	}
	t.fields++
	c.expect('=')
	k := c.toOperand(&key)
	e := c.expression()
	c.setField(t.table, k, c.toOperand(&e))
	c.firstFree = free
}

// storeElements moves the most recently parsed array element into a register. Once fieldsPerList elements are in
// registers, it emits the instruction that stores them in the table.
func (c *compiler) storeElements(t *constructor) {
	if t.last.kind == kindVoid {
		return
	}
	c.toNextRegister(&t.last)
	t.last.kind = kindVoid
	if t.pending == fieldsPerList {
		c.setList(t, t.pending)
		t.pending = 0
	}
}

func (c *compiler) storeLast(t *constructor) {
	switch {
	case t.pending == 0:
	case t.last.isMultiValue():
		c.setResults(&t.last, allResults)
		c.setList(t, 0)
		t.elements--
	default:
		if t.last.kind != kindVoid {
			c.toNextRegister(&t.last)
		}
		c.setList(t, t.pending)
	}
}

// setList emits the instruction that stores n array elements from registers in the table. If n is 0, the instruction
// stores all values up to the top of the stack.
func (c *compiler) setList(t *constructor, n int) {
	c.emit(OpSetList, t.table, n, 0, (t.elements-1)/fieldsPerList*fieldsPerList)
	c.firstFree = t.table + 1
}

// encodeSize encodes n as an 8-bit floating-point number, rounding up, like luaO_int2fb. The bits eeeeexxx represent
// 1xxx * 2^(eeeee-1), or xxx if eeeee is 0.
func encodeSize(n int) int {
	exponent := 0
	for n >= 16 {
		n = (n + 1) >> 1
		exponent++
	}
	if n < 8 {
		return n
	}
	return (exponent+1)<<3 | (n - 8)
}

func decodeSize(code uint8) int {
	if code < 8 {
		return int(code)
	}
	return (int(code&7) + 8) << (code>>3 - 1)
}
