package lua

import "strconv"

// The compiler reads source code once and makes instructions on the way, as PUC-Rio's does. Registers, lines and the
// order of evaluation are the same as there, because programs see them: in the names and positions of errors, and where
// an assignment changes what it reads.

// maxLevels is how deep blocks, expressions and calls may lie inside each other.
const maxLevels = 200

// compiler reads the grammar of Lua.
type compiler struct {
	lexer
	*builder
	chunkSource, chunkName string // see Proto
	levels                 int    // blocks and expressions around the present token

	texts map[string]string // the constants of all functions
}

// libraryNames are the names that most code uses, with the bytes that the library's tables have. Go keeps equal
// literals once.
var libraryNames = map[string]string{}

func init() {
	for _, list := range [][]entry{baseFunctions, stringFunctions, tableFunctions, mathFunctions, coroutineFunctions} {
		for _, e := range list {
			libraryNames[e.name] = e.name
		}
	}
	for _, name := range []string{"string", "table", "math", "pairs", "ipairs", "redis", "call", "KEYS", "ARGV", "cjson", "encode", "decode"} {
		libraryNames[name] = name
	}
}

// intern returns the same text for all functions of the code and for the library, so that they find each other's fields
// without comparing bytes.
func (c *compiler) intern(s string) string {
	if name, ok := libraryNames[s]; ok {
		return name
	}
	if first, ok := c.texts[s]; ok {
		return first
	}
	c.texts[s] = s
	return s
}

// Compile makes a function of source code. source says where it comes from: behind '=' or '@' is a name, anything else
// is the code itself. The error has the form "name:line: what".
func Compile(code, source string) (*Proto, error) { return compile(code, source, 0, func(int) {}) }

// compile is Compile, called levels deep. work is told how many steps it has done.
func compile(code, source string, levels int, work func(steps int)) (p *Proto, err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case syntaxError:
			err = r
		default:
			panic(r)
		}
	}()
	c := &compiler{chunkSource: source, chunkName: chunkName(source, maxChunkName), levels: levels, texts: map[string]string{}}
	c.lexer = lexer{source: code, name: chunkName(source, maxErrorName), line: 1, last: 1, ahead: lexeme{token: tokenEOF}, work: work}
	c.builder = newBuilder(c, nil, 0)
	c.varargs = true
	c.next()
	c.chunk()
	c.check(tokenEOF)
	return c.finish(), nil
}

// maxErrorName is how long the name of the code is in errors of the compiler.
const maxErrorName = 80

// wrong raises an error at the present token.
func (c *compiler) wrong(what string) { c.fail(what, c.token) }

func (c *compiler) expected(t token) { c.wrong("'" + t.String() + "' expected") }

// test takes a token if it comes next.
func (c *compiler) test(t token) bool {
	if c.token != t {
		return false
	}
	c.next()
	return true
}

func (c *compiler) check(t token) {
	if c.token != t {
		c.expected(t)
	}
}

func (c *compiler) take(t token) {
	c.check(t)
	c.next()
}

// takeEnd takes the token that ends what began with another one in some line.
func (c *compiler) takeEnd(t, began token, line int) {
	switch {
	case c.test(t):
	case line == c.lexer.line:
		c.expected(t)
	default:
		c.wrong("'" + t.String() + "' expected (to close '" + began.String() + "' at line " + strconv.Itoa(line) + ")")
	}
}

func (c *compiler) identifier() string {
	c.check(tokenName)
	name := c.text
	c.next()
	return name
}

func (c *compiler) deeper() {
	c.levels++
	if c.levels > maxLevels {
		c.fail("chunk has too many syntax levels", 0)
	}
}

func endsBlock(t token) bool {
	return t == tokenElse || t == tokenElseif || t == tokenEnd || t == tokenUntil || t == tokenEOF
}

// chunk is { statement [';'] }.
func (c *compiler) chunk() {
	c.deeper()
	for last := false; !last && !endsBlock(c.token); {
		last = c.statement()
		c.test(';')
		c.free = c.active
	}
	c.levels--
}

// scope is a chunk with variables of its own.
func (c *compiler) scope() {
	var bl block
	c.enter(&bl, false)
	c.chunk()
	c.leave()
}

// statement compiles a statement, and says whether it must be the last of its block.
func (c *compiler) statement() (last bool) {
	line := c.lexer.line
	switch c.token {
	case tokenIf:
		c.ifStatement(line)
	case tokenWhile:
		c.whileStatement(line)
	case tokenDo:
		c.next()
		c.scope()
		c.takeEnd(tokenEnd, tokenDo, line)
	case tokenFor:
		c.forStatement(line)
	case tokenRepeat:
		c.repeatStatement(line)
	case tokenFunction:
		c.functionStatement(line)
	case tokenLocal:
		c.next()
		if c.test(tokenFunction) {
			c.localFunction()
		} else {
			c.localStatement()
		}
	case tokenReturn:
		c.returnStatement()
		return true
	case tokenBreak:
		c.next()
		c.breakLoop()
		return true
	default:
		c.expressionStatement()
	}
	return false
}

// condition compiles a condition and returns the jumps that are taken if it is false.
func (c *compiler) condition() (whenFalse int) {
	e := c.expression()
	if e.kind == kindNil {
		e.kind = kindFalse
	}
	c.goIfTrue(&e)
	return e.whenFalse
}

func (c *compiler) ifStatement(line int) {
	then := func() (whenFalse int) {
		c.next()
		whenFalse = c.condition()
		c.take(tokenThen)
		c.scope()
		return whenFalse
	}
	over, whenFalse := none, then()
	for c.token == tokenElseif {
		over = c.join(over, c.jump())
		c.patchHere(whenFalse)
		whenFalse = then()
	}
	if c.token == tokenElse {
		over = c.join(over, c.jump())
		c.patchHere(whenFalse)
		c.next()
		c.scope()
	} else {
		over = c.join(over, whenFalse)
	}
	c.patchHere(over)
	c.takeEnd(tokenEnd, tokenIf, line)
}

func (c *compiler) whileStatement(line int) {
	c.next()
	begin := len(c.Code)
	whenFalse := c.condition()
	var bl block
	c.enter(&bl, true)
	c.take(tokenDo)
	c.scope()
	c.patchTo(c.jump(), begin)
	c.takeEnd(tokenEnd, tokenWhile, line)
	c.leave()
	c.patchHere(whenFalse)
}

func (c *compiler) repeatStatement(line int) {
	begin := c.emit(OpStep, 0, 0, 0, 0)
	var loop, body block
	c.enter(&loop, true)
	c.enter(&body, false)
	c.next()
	c.chunk()
	c.takeEnd(tokenUntil, tokenRepeat, line)
	whenFalse := c.condition()
	if !body.captured {
		c.leave()
		c.patchTo(whenFalse, begin)
	} else { // the variables are closed on both ways
		c.breakLoop()
		c.patchHere(whenFalse)
		c.leave()
		c.patchTo(c.jump(), begin)
	}
	c.leave()
}

// breakLoop jumps behind the innermost loop.
func (c *compiler) breakLoop() {
	bl, captured := c.block, false
	for bl != nil && !bl.loop {
		captured = captured || bl.captured
		bl = bl.outer
	}
	if bl == nil {
		c.wrong("no loop to break")
	}
	if captured {
		c.emit(OpClose, bl.locals, 0, 0, 0)
	}
	bl.breaks = c.join(bl.breaks, c.jump())
}

func (c *compiler) forStatement(line int) {
	var bl block
	c.enter(&bl, true)
	c.next()
	name := c.identifier()
	switch c.token {
	case '=':
		c.forNumbers(name, line)
	case ',', tokenIn:
		c.forIn(name)
	default:
		c.wrong("'=' or 'in' expected")
	}
	c.takeEnd(tokenEnd, tokenFor, line)
	c.leave()
}

func (c *compiler) forNumbers(name string, line int) {
	base := c.free
	for i, name := range [...]string{"(for index)", "(for limit)", "(for step)", name} {
		c.declare(name, i)
	}
	value := func() {
		e := c.expression()
		c.toNext(&e)
	}
	c.take('=')
	value()
	c.take(',')
	value()
	op := OpForLoop
	if c.test(',') {
		value()
	} else {
		op = OpForNext
		c.emit(OpLoadK, c.free, 0, 0, c.numberConstant(1))
		c.reserve(1)
	}
	c.forBody(op, base, line, 1)
}

func (c *compiler) forIn(name string) {
	base := c.free
	names := 0
	for _, name := range [...]string{"(for generator)", "(for state)", "(for control)", name} {
		c.declare(name, names)
		names++
	}
	for c.test(',') {
		c.declare(c.identifier(), names)
		names++
	}
	c.take(tokenIn)
	line := c.lexer.line
	n, e := c.expressions()
	c.adjust(3, n, &e)
	c.need(3) // to call the generator
	c.forBody(OpForIn, base, line, names-3)
}

// forBody compiles the body of a loop with its variables, the last that were declared. op is the instruction at its
// end.
func (c *compiler) forBody(op Op, base, line, names int) {
	c.show(3)
	c.take(tokenDo)
	begin := none
	if op != OpForIn {
		begin = c.emit(OpForPrep, base, 0, 0, none)
	} else {
		begin = c.jump()
	}
	var bl block
	c.enter(&bl, false)
	c.show(names)
	c.reserve(names)
	c.scope()
	c.leave()
	c.patchHere(begin)
	loop := c.emit(op, base, 0, names, none)
	c.fixLine(line) // an error in it belongs to where the loop begins
	c.patchTo(loop, begin+1)
}

func (c *compiler) localFunction() {
	c.declare(c.identifier(), 0)
	v := is(kindLocal, c.free)
	c.reserve(1)
	c.show(1)
	e := c.function(false, c.lexer.line)
	c.store(&v, &e)
	c.locals[c.declared[c.active-1]].start = int32(len(c.Code)) // debuggers see it from here on
}

func (c *compiler) localStatement() {
	names := 0
	for {
		c.declare(c.identifier(), names)
		names++
		if !c.test(',') {
			break
		}
	}
	n, e := 0, is(kindVoid, 0)
	if c.test('=') {
		n, e = c.expressions()
	}
	c.adjust(names, n, &e)
	c.show(names)
}

// adjust makes as many values as there are variables of n expressions, the last of which is e.
func (c *compiler) adjust(variables, n int, e *expression) {
	extra := variables - n
	if e.isOpen() {
		extra = max(extra+1, 0)
		c.setResults(e, extra)
		if extra > 1 {
			c.reserve(extra - 1)
		}
		return
	}
	if e.kind != kindVoid {
		c.toNext(e)
	}
	if extra > 0 {
		register := c.free
		c.reserve(extra)
		c.loadNil(register, extra)
	}
}

func (c *compiler) functionStatement(line int) {
	c.next()
	v, method := c.variable(), false
	for c.token == '.' {
		c.field(&v)
	}
	if c.token == ':' {
		method = true
		c.field(&v)
	}
	e := c.function(method, line)
	c.store(&v, &e)
	c.fixLine(line)
}

func (c *compiler) returnStatement() {
	c.next()
	first, n := 0, 0
	if !endsBlock(c.token) && c.token != ';' {
		var e expression
		n, e = c.expressions()
		switch {
		case e.isOpen():
			c.setResults(&e, allResults)
			if e.kind == kindCall && n == 1 {
				c.Code[e.index] = c.Code[e.index].withOp(OpTailCall)
			}
			first, n = c.active, allResults
		case n == 1:
			first = c.toAny(&e)
		default:
			c.toNext(&e)
			first = c.active
		}
	}
	c.emit(OpReturn, first, n+1, 0, 0)
}

// target is a variable on the left side of an assignment.
type target struct {
	before *target
	expression
}

func (c *compiler) expressionStatement() {
	var t target
	t.expression = c.suffixed()
	if t.kind == kindCall {
		c.Code[t.index] = c.Code[t.index].withC(1)
		return
	}
	c.assignment(&t, 1)
}

// assignment compiles what follows the n-th variable of an assignment. The values are assigned from the last to the
// first.
func (c *compiler) assignment(t *target, n int) {
	if t.kind < kindLocal || t.kind > kindIndexed {
		c.wrong("syntax error")
	}
	var e expression
	if c.test(',') {
		next := target{before: t}
		next.expression = c.suffixed()
		if next.kind == kindLocal {
			c.keepTables(t, next.index)
		}
		c.limit(n, maxLevels-c.levels, "variables in assignment")
		c.assignment(&next, n+1)
	} else {
		c.take('=')
		var values int
		values, e = c.expressions()
		if values == n {
			c.setOneResult(&e)
			c.store(&t.expression, &e)
			return
		}
		c.adjust(n, values, &e)
		if values > n {
			c.free -= values - n
		}
	}
	e = is(kindRegister, c.free-1)
	c.store(&t.expression, &e)
}

// keepTables copies a variable that is assigned to if the same assignment needs its old value as a table or key.
func (c *compiler) keepTables(t *target, register int) {
	conflict := false
	for ; t != nil; t = t.before {
		if t.kind == kindIndexed {
			if t.index == register {
				t.index, conflict = c.free, true
			}
			if t.key == register {
				t.key, conflict = c.free, true
			}
		}
	}
	if conflict {
		c.emit(OpMove, c.free, register, 0, 0)
		c.reserve(1)
	}
}
