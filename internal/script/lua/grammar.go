package lua

// expressions compiles a list of n expressions. All but the last are in registers then.
func (c *compiler) expressions() (n int, e expression) {
	e = c.expression()
	for n = 1; c.test(','); n++ {
		c.toNext(&e)
		e = c.expression()
	}
	return n, e
}

func (c *compiler) expression() expression {
	e, _ := c.operation(0)
	return e
}

// priorities of the operators on their left and right side. A higher one binds tighter.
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

// operation compiles operands and the operators between them, up to one that binds no tighter than limit, which is
// returned.
func (c *compiler) operation(limit int) (e expression, op operator) {
	c.deeper()
	switch unary := c.token; unary {
	case tokenNot, '-', '#':
		c.next()
		e, _ = c.operation(unaryPriority)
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
		right, next := c.operation(priorities[op].right)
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
		e = is(kindNumber, 0)
		e.number = c.number
	case tokenString:
		e = is(kindConstant, c.textConstant(c.text))
	case tokenNil:
		e = is(kindNil, 0)
	case tokenTrue:
		e = is(kindTrue, 0)
	case tokenFalse:
		e = is(kindFalse, 0)
	case tokenDots:
		if !c.varargs {
			c.wrong("cannot use '...' outside a vararg function")
		}
		c.argTable = false
		e = is(kindVararg, c.emit(OpVararg, 0, 1, 0, 0))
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

// variable compiles the name of a variable.
func (c *compiler) variable() expression {
	name := c.identifier()
	v, ok := c.find(name, false)
	switch {
	case !ok:
		return is(kindGlobal, c.textConstant(name))
	case v.upvalue:
		return is(kindUpvalue, v.index)
	}
	return is(kindLocal, v.index)
}

// suffixed compiles a variable or an expression in parentheses, with all fields and calls behind it.
func (c *compiler) suffixed() (e expression) {
	switch c.token {
	case '(':
		line := c.lexer.line
		c.next()
		e = c.expression()
		c.takeEnd(')', '(', line)
		c.load(&e)
	case tokenName:
		e = c.variable()
	default:
		c.wrong("unexpected symbol")
	}
	for {
		switch c.token {
		case '.':
			c.field(&e)
		case '[':
			c.toAny(&e)
			key := c.index()
			e.key = c.toOperand(&key)
			e.kind = kindIndexed
		case ':':
			c.next()
			c.method(&e, c.identifier())
			c.call(&e)
		case '(', tokenString, '{':
			c.toNext(&e)
			c.call(&e)
		default:
			return e
		}
	}
}

// field compiles .name, or the same after a colon.
func (c *compiler) field(e *expression) {
	c.toAny(e)
	c.next()
	key := is(kindConstant, c.textConstant(c.identifier()))
	e.key = c.toOperand(&key)
	e.kind = kindIndexed
}

// index compiles [expression].
func (c *compiler) index() expression {
	c.next()
	e := c.expression()
	c.toValue(&e)
	c.take(']')
	return e
}

// call compiles the arguments of a function that is in the last register.
func (c *compiler) call(f *expression) {
	line := c.lexer.line
	args := is(kindVoid, 0)
	switch c.token {
	case '(':
		if line != c.last {
			c.wrong("ambiguous syntax (function call x new statement)")
		}
		c.next()
		if c.token != ')' {
			_, args = c.expressions()
			if args.isOpen() {
				c.setResults(&args, allResults)
			}
		}
		c.takeEnd(')', '(', line)
	case '{':
		args = c.table()
	case tokenString:
		args = is(kindConstant, c.textConstant(c.text))
		c.next()
	default:
		c.wrong("function arguments expected")
	}
	base, n := f.index, allResults
	if !args.isOpen() {
		if args.kind != kindVoid {
			c.toNext(&args)
		}
		n = c.free - (base + 1)
	}
	*f = is(kindCall, c.emit(OpCall, base, n+1, 2, 0))
	c.fixLine(line)
	c.free = base + 1
}

// function compiles parameters and body of a function that began in some line.
func (c *compiler) function(method bool, line int) expression {
	b := newBuilder(c, c.builder, line)
	c.builder = b
	c.take('(')
	if method {
		c.declare("self", 0)
		c.show(1)
	}
	c.parameters()
	c.take(')')
	c.chunk()
	c.takeEnd(tokenEnd, tokenFunction, line)
	p := c.finish()
	c.builder = b.outer
	c.Protos = append(c.Protos, p)
	return is(kindAnywhere, c.emit(OpClosure, 0, 0, 0, len(c.Protos)-1))
}

func (c *compiler) parameters() {
	n := 0
	for more := c.token != ')'; more; more = !c.varargs && c.test(',') {
		switch c.token {
		case tokenName:
			c.declare(c.identifier(), n)
		case tokenDots:
			c.next()
			c.declare("arg", n)
			c.varargs, c.argTable = true, true
		default:
			c.wrong("<name> or '...' expected")
		}
		n++
	}
	c.show(n)
	c.params = c.active
	if c.varargs {
		c.params--
	}
	c.reserve(c.active)
}

// fieldsPerList is how many elements of a table are computed before they are stored.
const fieldsPerList = 50

// constructor is a table whose fields are being compiled.
type constructor struct {
	table    int // its register
	last     expression
	elements int
	fields   int
	waiting  int // elements that are in registers
}

func (c *compiler) table() expression {
	line := c.lexer.line
	pc := c.emit(OpNewTable, 0, 0, 0, 0)
	e := is(kindAnywhere, pc)
	c.toNext(&e)
	t := constructor{table: e.index}
	c.take('{')
	for c.token != '}' {
		c.storeElements(&t)
		if c.token == '[' || c.token == tokenName && c.peek() == '=' {
			c.tableField(&t)
		} else {
			t.last = c.expression()
			t.elements++
			t.waiting++
		}
		if !c.test(',') && !c.test(';') {
			break
		}
	}
	c.takeEnd('}', '{', line)
	c.storeLast(&t)
	c.Code[pc] = c.Code[pc].withB(sizeCode(t.elements)).withC(sizeCode(t.fields))
	return e
}

// tableField is name = expression, or [expression] = expression.
func (c *compiler) tableField(t *constructor) {
	free := c.free
	var key expression
	if c.token == tokenName {
		key = is(kindConstant, c.textConstant(c.identifier()))
	} else {
		key = c.index()
	}
	t.fields++
	c.take('=')
	k := c.toOperand(&key)
	e := c.expression()
	c.setField(t.table, k, c.toOperand(&e))
	c.free = free
}

// storeElements puts the last element into a register, and stores all if there are many.
func (c *compiler) storeElements(t *constructor) {
	if t.last.kind == kindVoid {
		return
	}
	c.toNext(&t.last)
	t.last.kind = kindVoid
	if t.waiting == fieldsPerList {
		c.setList(t, t.waiting)
		t.waiting = 0
	}
}

func (c *compiler) storeLast(t *constructor) {
	switch {
	case t.waiting == 0:
	case t.last.isOpen():
		c.setResults(&t.last, allResults)
		c.setList(t, 0)
		t.elements--
	default:
		if t.last.kind != kindVoid {
			c.toNext(&t.last)
		}
		c.setList(t, t.waiting)
	}
}

// setList stores n elements, or as many as there are if n is 0.
func (c *compiler) setList(t *constructor, n int) {
	c.emit(OpSetList, t.table, n, 0, (t.elements-1)/fieldsPerList*fieldsPerList)
	c.free = t.table + 1
}

// sizeCode is a size in eight bits, rounded up: eeeeexxx stands for 1xxx * 2^(eeeee-1), and for xxx if eeeee is 0.
func sizeCode(n int) int {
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

func codedSize(code uint8) int {
	if code < 8 {
		return int(code)
	}
	return (int(code&7) + 8) << (code>>3 - 1)
}
