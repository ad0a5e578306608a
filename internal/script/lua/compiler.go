package lua

import "strconv"

// The compiler is a single-pass recursive-descent parser that emits bytecode as it parses, like PUC-Rio's lparser.c.
// Register allocation, line numbers and evaluation order match PUC-Rio's, because they affect error messages and the
// results of multiple assignments. This file parses statements.

// maxLevels is the maximum nesting depth of blocks, expressions and calls.
const maxLevels = 200

// compiler parses Lua source and drives the builder of the current function.
type compiler struct {
	lexer
	*builder
	chunkSource, chunkName string // see Proto.source and Proto.name
	levels                 int    // current nesting depth

	interned map[string]string // interned string constants of all functions in the chunk
}

// libraryNames maps commonly used names to their canonical copies; see intern. The linker deduplicates string literals,
// so each copy has the same address as the corresponding key in a library table.
var libraryNames = map[string]string{}

func init() {
	for _, list := range [][]libraryFunc{baseFunctions, stringFunctions, tableFunctions, mathFunctions,
		coroutineFunctions} {
		for _, e := range list {
			libraryNames[e.name] = e.name
		}
	}
	for _, name := range []string{"string", "table", "math", "pairs", "ipairs", "redis", "call", "KEYS", "ARGV",
		"cjson", "encode", "decode", "cmsgpack", "struct", "pack", "server", "bit", "band", "bor", "bxor", "bnot",
		"lshift", "rshift", "arshift", "rol", "ror", "tobit"} {
		libraryNames[name] = name
	}
}

// intern returns the canonical copy of s, shared by all functions in the chunk and by the library. Field lookups can
// then compare pointers instead of bytes.
func (c *compiler) intern(s string) string {
	if name, ok := libraryNames[s]; ok {
		return name
	}
	if first, ok := c.interned[s]; ok {
		return first
	}
	c.interned[s] = s
	return s
}

// Compile compiles Lua source code into a prototype. The source argument identifies the chunk in error messages. If it
// starts with '=' or '@', the rest is used as a name; otherwise it is quoted as code. Errors have the form "name:line:
// message".
func Compile(code, source string) (*Proto, error) { return compile(code, source, 0, func(int) {}) }

// compile is like Compile but starts at the given nesting depth, and calls chargeSteps to account for its CPU time.
func compile(code, source string, levels int, chargeSteps func(steps int)) (p *Proto, err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case syntaxError:
			err = r
		default:
			panic(r)
		}
	}()
	c := &compiler{chunkSource: source, chunkName: chunkName(source, maxChunkName), levels: levels,
		interned: map[string]string{}}
	c.lexer = lexer{source: code, name: chunkName(source, maxErrorName), line: 1, lastLine: 1,
		ahead: lexeme{token: tokenEOF}, work: chargeSteps}
	c.builder = newBuilder(c, nil, 0)
	c.varargs = true
	c.preallocate(len(code))
	c.next()
	c.chunk()
	c.check(tokenEOF)
	return c.finish(), nil
}

// maxErrorName is the maximum length of the chunk name in syntax errors.
const maxErrorName = 80

// failAtToken raises a syntax error at the current token.
func (c *compiler) failAtToken(msg string) { c.fail(msg, c.token) }

func (c *compiler) expected(t token) { c.failAtToken("'" + t.String() + "' expected") }

// accept consumes the current token if it is t, and reports whether it did.
func (c *compiler) accept(t token) bool {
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

func (c *compiler) expect(t token) {
	c.check(t)
	c.next()
}

// expectClosing consumes the token t, which closes the openToken that was found on the given line. The error message
// for a missing t mentions that line.
func (c *compiler) expectClosing(t, openToken token, line int) {
	switch {
	case c.accept(t):
	case line == c.lexer.line:
		c.expected(t)
	default:
		c.failAtToken("'" + t.String() + "' expected (to close '" + openToken.String() + "' at line " +
			strconv.Itoa(line) + ")")
	}
}

func (c *compiler) identifier() string {
	c.check(tokenName)
	name := c.text
	c.next()
	return name
}

func (c *compiler) enterLevel() {
	c.levels++
	if c.levels > maxLevels {
		c.fail("chunk has too many syntax levels", 0)
	}
}

func endsBlock(t token) bool {
	return t == tokenElse || t == tokenElseif || t == tokenEnd || t == tokenUntil || t == tokenEOF
}

// chunk parses { statement [';'] }.
func (c *compiler) chunk() {
	c.enterLevel()
	for last := false; !last && !endsBlock(c.token); {
		last = c.statement()
		c.accept(';')
		c.firstFree = c.numActive
	}
	c.levels--
}

// scope parses a chunk in a new lexical scope.
func (c *compiler) scope() {
	var bl block
	c.enterBlock(&bl, false)
	c.chunk()
	c.leaveBlock()
}

// statement compiles a statement and reports whether it must be the last one in its block.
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
		c.expectClosing(tokenEnd, tokenDo, line)
	case tokenFor:
		c.forStatement(line)
	case tokenRepeat:
		c.repeatStatement(line)
	case tokenFunction:
		c.functionStatement(line)
	case tokenLocal:
		c.next()
		if c.accept(tokenFunction) {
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
		c.expect(tokenThen)
		c.scope()
		return whenFalse
	}
	endJumps, whenFalse := noJump, then()
	for c.token == tokenElseif {
		endJumps = c.concatJumps(endJumps, c.jump())
		c.patchHere(whenFalse)
		whenFalse = then()
	}
	if c.token == tokenElse {
		endJumps = c.concatJumps(endJumps, c.jump())
		c.patchHere(whenFalse)
		c.next()
		c.scope()
	} else {
		endJumps = c.concatJumps(endJumps, whenFalse)
	}
	c.patchHere(endJumps)
	c.expectClosing(tokenEnd, tokenIf, line)
}

func (c *compiler) whileStatement(line int) {
	c.next()
	begin := len(c.Code)
	whenFalse := c.condition()
	var bl block
	c.enterBlock(&bl, true)
	c.expect(tokenDo)
	c.scope()
	c.patchTo(c.jump(), begin)
	c.expectClosing(tokenEnd, tokenWhile, line)
	c.leaveBlock()
	c.patchHere(whenFalse)
}

func (c *compiler) repeatStatement(line int) {
	begin := c.emit(OpStep, 0, 0, 0, 0)
	var loop, body block
	c.enterBlock(&loop, true)
	c.enterBlock(&body, false)
	c.next()
	c.chunk()
	c.expectClosing(tokenUntil, tokenRepeat, line)
	whenFalse := c.condition()
	if !body.captured {
		c.leaveBlock()
		c.patchTo(whenFalse, begin)
	} else {
		// a closure captures a local of the body, so its upvalue must be closed both on exit and before the next
		// iteration
		c.breakLoop()
		c.patchHere(whenFalse)
		c.leaveBlock()
		c.patchTo(c.jump(), begin)
	}
	c.leaveBlock()
}

// breakLoop emits a jump to the end of the innermost loop.
func (c *compiler) breakLoop() {
	bl, captured := c.block, false
	for bl != nil && !bl.loop {
		captured = captured || bl.captured
		bl = bl.outer
	}
	if bl == nil {
		c.failAtToken("no loop to break")
	}
	if captured {
		c.emit(OpClose, bl.locals, 0, 0, 0)
	}
	bl.breaks = c.concatJumps(bl.breaks, c.jump())
}

func (c *compiler) forStatement(line int) {
	var bl block
	c.enterBlock(&bl, true)
	c.next()
	name := c.identifier()
	switch c.token {
	case '=':
		c.forNumeric(name, line)
	case ',', tokenIn:
		c.forIn(name)
	default:
		c.failAtToken("'=' or 'in' expected")
	}
	c.expectClosing(tokenEnd, tokenFor, line)
	c.leaveBlock()
}

func (c *compiler) forNumeric(name string, line int) {
	base := c.firstFree
	for i, name := range [...]string{"(for index)", "(for limit)", "(for step)", name} {
		c.declare(name, i)
	}
	value := func() {
		e := c.expression()
		c.toNextRegister(&e)
	}
	c.expect('=')
	value()
	c.expect(',')
	value()
	op := OpForLoop
	if c.accept(',') {
		value()
	} else {
		op = OpForNext
		c.emit(OpLoadK, c.firstFree, 0, 0, c.numberConstant(1))
		c.reserve(1)
	}
	c.forBody(op, base, line, 1)
}

func (c *compiler) forIn(name string) {
	base := c.firstFree
	names := 0
	for _, name := range [...]string{"(for generator)", "(for state)", "(for control)", name} {
		c.declare(name, names)
		names++
	}
	for c.accept(',') {
		c.declare(c.identifier(), names)
		names++
	}
	c.expect(tokenIn)
	line := c.lexer.line
	n, e := c.expressions()
	c.adjust(3, n, &e)
	c.checkStack(3) // space to call the iterator
	c.forBody(OpForIn, base, line, names-3)
}

// forBody compiles the body of a "for" loop whose variables have just been declared. op is the loop instruction that
// follows the body.
func (c *compiler) forBody(op Op, base, line, names int) {
	c.activateLocals(3)
	c.expect(tokenDo)
	begin := noJump
	if op != OpForIn {
		begin = c.emit(OpForPrep, base, 0, 0, noJump)
	} else {
		begin = c.jump()
	}
	var bl block
	c.enterBlock(&bl, false)
	c.activateLocals(names)
	c.reserve(names)
	c.scope()
	c.leaveBlock()
	c.patchHere(begin)
	loop := c.emit(op, base, 0, names, noJump)
	c.fixLine(line) // errors in the loop instruction are reported at the start of the loop
	c.patchTo(loop, begin+1)
}

func (c *compiler) localFunction() {
	c.declare(c.identifier(), 0)
	v := newExpr(kindLocal, c.firstFree)
	c.reserve(1)
	c.activateLocals(1)
	e := c.function(false, c.lexer.line)
	c.store(&v, &e)
	// The variable is already in scope inside the function, but it has no value until the closure has been stored. Its
	// debug information therefore starts here.
	c.locals[c.declared[c.numActive-1]].start = int32(len(c.Code))
}

func (c *compiler) localStatement() {
	names := 0
	for {
		c.declare(c.identifier(), names)
		names++
		if !c.accept(',') {
			break
		}
	}
	n, e := 0, newExpr(kindVoid, 0)
	if c.accept('=') {
		n, e = c.expressions()
	}
	c.adjust(names, n, &e)
	c.activateLocals(names)
}

// adjust pads a list of n expressions so that it yields one value per variable. e is the last expression of the list.
func (c *compiler) adjust(variables, n int, e *expression) {
	extra := variables - n
	if e.isMultiValue() {
		extra = max(extra+1, 0)
		c.setResults(e, extra)
		if extra > 1 {
			c.reserve(extra - 1)
		}
		return
	}
	if e.kind != kindVoid {
		c.toNextRegister(e)
	}
	if extra > 0 {
		register := c.firstFree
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
		case e.isMultiValue():
			c.setResults(&e, allResults)
			if e.kind == kindCall && n == 1 {
				c.Code[e.index] = c.Code[e.index].withOp(OpTailCall)
			}
			first, n = c.numActive, allResults
		case n == 1:
			first = c.toAnyRegister(&e)
		default:
			c.toNextRegister(&e)
			first = c.numActive
		}
	}
	c.emit(OpReturn, first, n+1, 0, 0)
}

// target is an assignment target. The targets of one assignment form a linked list.
type target struct {
	prev *target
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

// assignment compiles the rest of an assignment after its n-th target. Values are assigned from last to first.
func (c *compiler) assignment(t *target, n int) {
	if t.kind < kindLocal || t.kind > kindIndexed {
		c.failAtToken("syntax error")
	}
	var e expression
	if c.accept(',') {
		next := target{prev: t}
		next.expression = c.suffixed()
		if next.kind == kindLocal {
			c.checkConflict(t, next.index)
		}
		c.checkLimit(n, maxLevels-c.levels, "variables in assignment")
		c.assignment(&next, n+1)
	} else {
		c.expect('=')
		var values int
		values, e = c.expressions()
		if values == n {
			c.setOneResult(&e)
			c.store(&t.expression, &e)
			return
		}
		c.adjust(n, values, &e)
		if values > n {
			c.firstFree -= values - n
		}
	}
	e = newExpr(kindRegister, c.firstFree-1)
	c.store(&t.expression, &e)
}

// checkConflict handles assignments such as "a[i], i = 1, 2". Targets are assigned from last to first, so i would
// change before a[i] is assigned. If an earlier target uses the local variable in the given register as its table or
// key, checkConflict therefore makes that target use a temporary copy of the variable.
func (c *compiler) checkConflict(t *target, register int) {
	conflict := false
	for ; t != nil; t = t.prev {
		if t.kind == kindIndexed {
			if t.index == register {
				t.index, conflict = c.firstFree, true
			}
			if t.key == register {
				t.key, conflict = c.firstFree, true
			}
		}
	}
	if conflict {
		c.emit(OpMove, c.firstFree, register, 0, 0)
		c.reserve(1)
	}
}
