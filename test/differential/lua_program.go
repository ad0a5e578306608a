package differential

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// luaProgram generates random Lua programs that always terminate. Most are meaningless and many raise errors; the test
// only checks that both interpreters behave the same. The programs never expose the addresses of tables or functions.
type luaProgram struct {
	*rand.Rand
	text     strings.Builder
	names    []string // local variables in scope
	depth    int
	loops    int  // number of loops around the current statement
	varargs  bool // the current function is variadic
	lengthen bool // the current expression may yield a string longer than its operands
	yields   bool // the current function runs in a coroutine
}

// luaPrelude starts every program. It defines the counter N, which bounds loops and recursion, and some helpers: cut()
// truncates strings, and key() and show() hide addresses. rounding is a cjson that rounds integers as Redis does.
const luaPrelude = `local N = 0
local function cut(...) local v = {...} for i = 1, select('#', ...) do if type(v[i]) == 'string' then v[i] = v[i]:sub(1, 40) end end return unpack(v, 1, select('#', ...)) end
local function copy(...) N = N + 10 if N > 60 then return end return cmsgpack.unpack(cmsgpack.pack(...)) end
local function key(v) local t = type(v) if t == 'table' or t == 'function' or t == 'thread' then return t end return v end
local function show(v) return tostring(key(v)) end
local rounding = cjson.new() rounding.encode_number_precision(13)
`

// newLuaProgram returns the program for a seed.
func newLuaProgram(seed uint64) string {
	p := &luaProgram{Rand: rand.New(rand.NewPCG(seed, 1)), varargs: true, names: []string{"a", "b", "t"}}
	p.text.WriteString(luaPrelude)
	p.write("local a, b, t = %s, %s, {%s, x = %s}\n", p.literal(), p.literal(), p.literal(), p.literal())
	p.block(2 + p.IntN(5))
	p.write("return %s, %s, a, b, t", p.value(), p.value())
	return p.text.String()
}

func (p *luaProgram) write(format string, args ...any) { fmt.Fprintf(&p.text, format, args...) }

func (p *luaProgram) pick(list ...string) string { return list[p.IntN(len(list))] }

func (p *luaProgram) name() string { return p.names[p.IntN(len(p.names))] }

func (p *luaProgram) newName() string { return p.pick("a", "b", "c", "d", "e", "f", "g", "t", "u") }

// block writes n statements in a new scope.
func (p *luaProgram) block(n int) {
	outer := len(p.names)
	p.depth++
	for range n {
		p.statement()
		p.write("%s", p.pick("\n", "\n", "; ", " "))
	}
	p.depth--
	p.names = p.names[:outer]
}

func (p *luaProgram) statement() {
	kind := p.IntN(26)
	if p.depth > 4 {
		kind = p.IntN(12)
	}
	switch kind {
	case 0, 1, 2, 3:
		p.declaration()
	case 4, 5, 6, 7, 8:
		p.assignment()
	case 9:
		p.write("%s = %s", p.target(), p.short(p.value))
	case 10:
		p.write("local _ = %s", p.value())
	case 11:
		p.write("t = %s", p.table())
	case 12, 13, 14:
		p.condition()
	case 15, 16, 17, 18:
		p.loop()
	case 19, 20:
		p.function()
	case 21:
		p.write("do ")
		p.block(1 + p.IntN(3))
		p.write("end")
	case 22:
		p.write("if N < 0 then return %s end", p.value())
	case 23:
		p.write("setmetatable(t, {%s})", p.handler())
	case 24:
		p.coroutine()
	default:
		p.write("%s(%s)", p.pick("pcall", "assert", "type", "select", "rawget", "next"), p.values())
	}
}

func (p *luaProgram) declaration() {
	names := []string{p.newName()}
	for p.IntN(3) == 0 {
		names = append(names, p.newName())
	}
	p.write("local %s", strings.Join(names, ", "))
	if p.IntN(5) != 0 {
		p.write(" = %s", p.short(p.values))
	}
	p.names = append(p.names, names...)
}

// short returns the expression that f generates, wrapped in a call to cut() if it may yield a long string.
func (p *luaProgram) short(f func() string) string {
	before := p.lengthen
	p.lengthen = false
	text := f()
	if p.lengthen {
		text = "cut(" + text + ")"
	}
	p.lengthen = before
	return text
}

func (p *luaProgram) target() string {
	switch p.IntN(6) {
	case 0:
		return p.name() + "." + p.pick("x", "y", "n")
	case 1:
		return p.name() + "[" + p.key() + "]"
	}
	return p.name()
}

func (p *luaProgram) key() string {
	if p.IntN(3) == 0 {
		return "key(" + p.value() + ")"
	}
	return p.pick("1", "2", "3", "'x'", "'10'", "-1", "1.5", "true", "#t + 1", "#t")
}

func (p *luaProgram) assignment() {
	targets := []string{p.target()}
	for p.IntN(2) == 0 {
		targets = append(targets, p.target())
	}
	p.write("%s = %s", strings.Join(targets, ", "), p.short(p.values))
}

func (p *luaProgram) condition() {
	p.write("if %s then ", p.value())
	p.block(1 + p.IntN(2))
	for p.IntN(3) == 0 {
		p.write("elseif %s then ", p.value())
		p.block(1)
	}
	if p.IntN(2) == 0 {
		p.write("else ")
		p.block(1 + p.IntN(2))
	}
	p.write("end")
}

// loop writes a loop that is guaranteed to end, because it breaks when the counter N exceeds its limit.
func (p *luaProgram) loop() {
	if p.loops > 1 {
		p.assignment()
		return
	}
	outer := len(p.names)
	end := "end"
	switch p.IntN(7) {
	case 0, 1:
		name := p.newName()
		p.write("for %s = %s, %s%s do ", name, p.pick("1", "0", "3", "'2'", "a", "-1.5"),
			p.pick("3", "5", "1", "'4'", "b", "#t"), p.pick("", "", ", 1", ", 2", ", -1", ", 0.5"))
		p.names = append(p.names, name)
	case 2, 3:
		k, v := p.newName(), p.newName()
		p.write("for %s, %s in %s(%s) do ", k, v, p.pick("pairs", "pairs", "ipairs"), p.pick("t", p.name(), p.table()))
		p.names = append(p.names, k, v)
	case 4:
		v := p.newName()
		p.write("for %s in (%s):gmatch(%s) do ", v, p.sampleText(), p.pattern())
		p.names = append(p.names, v)
	case 5:
		p.write("while %s do ", p.value())
	case 6:
		p.write("repeat ")
		end = "until " + p.value()
	}
	p.write("N = N + 1 if N > 60 then break end ")
	p.loops++
	p.block(1 + p.IntN(3))
	if p.IntN(6) == 0 {
		p.write("if %s then break end ", p.value())
	}
	p.loops--
	p.write("%s", end)
	p.names = p.names[:outer]
}

func (p *luaProgram) function() {
	name := p.newName()
	switch p.IntN(4) {
	case 0, 1:
		p.write("local function %s", name)
		p.names = append(p.names, name)
	case 2:
		p.write("function t.%s", p.pick("x", "f"))
	default:
		p.write("function t:%s", p.pick("x", "f"))
	}
	p.body()
}

// body writes the parameters and statements of a function.
func (p *luaProgram) body() {
	outer := len(p.names)
	varargs := p.varargs
	loops := p.loops
	var params []string
	for p.IntN(2) == 0 {
		params = append(params, p.newName())
	}
	p.names = append(p.names, params...)
	p.varargs = p.IntN(3) == 0
	if p.varargs {
		params = append(params, "...")
	}
	p.write("(%s) N = N + 1 if N > 60 then return %s end ", strings.Join(params, ", "), p.pick("", "N", "nil, 1"))
	p.loops = 0
	p.block(p.IntN(3))
	if p.IntN(5) != 0 {
		p.write("return %s ", p.short(p.values))
	}
	p.write("end")
	p.names = p.names[:outer]
	p.varargs = varargs
	p.loops = loops
}

// inline returns an anonymous function expression.
func (p *luaProgram) inline() string {
	text := p.text
	p.text = strings.Builder{}
	p.depth++
	p.body()
	p.depth--
	body := p.text.String()
	p.text = strings.Builder{}
	p.text.WriteString(text.String())
	return "function" + body
}

func (p *luaProgram) coroutine() {
	name := p.newName()
	p.yields = true
	f := p.inline()
	p.yields = false
	p.write("local %s = coroutine.%s(%s)", name, p.pick("wrap", "wrap", "create"), f)
	p.names = append(p.names, name)
	if p.IntN(2) == 0 {
		p.write(" local _, b = pcall(%s, %s)", name, p.value())
	}
}

// handler returns a metamethod field for a metatable.
func (p *luaProgram) handler() string {
	event := p.pick("index", "newindex", "call", "add", "sub", "mul", "div", "mod", "pow", "unm", "concat", "len", "eq",
		"lt", "le", "tostring", "metatable")
	if p.IntN(4) == 0 {
		return "__" + event + " = " + p.pick("t", "{x = 5}", "5", "nil")
	}
	return "__" + event + " = " + p.inline()
}

func (p *luaProgram) values() string {
	list := []string{p.value()}
	for p.IntN(3) == 0 {
		list = append(list, p.value())
	}
	return strings.Join(list, ", ")
}

func (p *luaProgram) literal() string {
	switch p.IntN(8) {
	case 0:
		return p.pick("nil", "true", "false")
	case 1, 2, 3:
		return p.pick("0", "1", "2", "3", "7", "-1", "1.5", "0.1", "1e15", "1e300", "0x10", "100", "-0", "3.7", "255",
			"1e-5", "123456789012")
	case 4:
		return p.pick("'10'", "'0x1f'", "' 5 '", "'1e2'", "'-3'", "'5x'", "'0x'", "'.5'", "'5.'", "'010'", "'1e'")
	}
	return p.pick("''", "'a'", "'abc'", "'hello world'", "'x=1, y=2'", `'a\0b'`, `"q\"\n"`, "[[\nlong]]", "'%d'",
		"'Zz'", "'a text of more than thirty-two bytes'")
}

func (p *luaProgram) sampleText() string {
	return p.pick("'hello world'", "'key=1 b=22'", "show("+p.name()+")", "'aXbXc'")
}

func (p *luaProgram) pattern() string {
	return p.pick("'%a+'", "'(%w+)=(%w+)'", "'l+'", "'.'", "'()%s*'", "'[^%s]+'", "'%d*'", "'o?'", "'.-'", "'^h'",
		"'%f[%w]%w'", "'(.)(.)'", "'X'", "'[a-f]'", "'%b=b'", "'(a)%1'", "'$'")
}

func (p *luaProgram) table() string {
	var fields []string
	for p.IntN(4) != 0 && len(fields) < 7 {
		switch p.IntN(5) {
		case 0:
			fields = append(fields, p.pick("x", "y", "n", "abc")+" = "+p.value())
		case 1:
			fields = append(fields, "["+p.key()+"] = "+p.value())
		default:
			fields = append(fields, p.value())
		}
	}
	return "{" + strings.Join(fields, p.pick(", ", "; ")) + "}"
}

// value returns a random expression.
func (p *luaProgram) value() string {
	if p.depth > 7 {
		return p.pick(p.name(), p.literal())
	}
	p.depth++
	defer func() { p.depth-- }()
	switch p.IntN(30) {
	case 0, 1, 2, 3, 4:
		return p.literal()
	case 5, 6, 7, 8, 9, 10:
		return p.name()
	case 11, 12, 13:
		return fmt.Sprintf("%s %s %s", p.value(), p.pick("+", "-", "*", "/", "%", "^"), p.value())
	case 14, 15:
		return fmt.Sprintf("%s %s %s", p.value(), p.pick("==", "~=", "<", ">", "<=", ">="), p.value())
	case 16, 17, 18:
		return fmt.Sprintf("%s %s %s", p.value(), p.pick("and", "or"), p.value())
	case 19:
		return p.pick("not ", "-", "#", "- -", "not not ") + p.value()
	case 20:
		p.lengthen = true
		return p.value() + " .. " + p.value()
	case 21:
		return "(" + p.value() + ")"
	case 22:
		return p.target()
	case 23:
		return p.table()
	case 24:
		if p.depth < 5 {
			return p.inline()
		}
		return p.name()
	case 25:
		if p.varargs {
			return p.pick("...", "(...)", "select('#', ...)", "{...}")
		}
		return p.name() + "(" + p.values() + ")"
	case 26:
		return fmt.Sprintf("%s%s(%s)", p.name(), p.pick("", "", ".x", ":f", ":x"), p.values())
	}
	return p.libraryCall()
}

func (p *luaProgram) libraryCall() string {
	p.lengthen = true
	if p.yields && p.IntN(2) == 0 {
		return "coroutine.yield(" + p.values() + ")"
	}
	v, w := p.value, p.value
	choice := p.IntN(36)
	switch choice {
	case 0:
		return "show(" + v() + ")"
	case 1:
		return "tonumber(" + p.values() + ")"
	case 2:
		return "type(" + v() + ")"
	case 3:
		return "select(" + p.pick("1", "2", "-1", "'#'", "0") + ", " + p.values() + ")"
	case 4:
		return "pcall(" + p.values() + ")"
	case 5:
		return "(pcall(error, key(" + v() + "), " + p.pick("0", "1", "2", "nil") + "))"
	case 6:
		return "select(2, pcall(" + p.inline() + "))"
	case 7:
		return "unpack(" + p.pick("t", p.table()) + p.pick("", ", 2", ", 1, 3") + ")"
	case 8:
		return "math." + p.pick("floor", "ceil", "abs", "sqrt") + "(" + v() + ")"
	case 9:
		return "math." + p.pick("max", "min", "fmod") + "(" + v() + ", " + w() + ")"
	case 10:
		return "(" + p.sampleText() + "):" + p.pick("upper", "lower", "len", "reverse") + "()"
	case 11:
		return "(" + p.sampleText() + "):sub(" + p.values() + ")"
	case 12:
		return "(" + p.sampleText() + "):byte(" + p.pick("", "2", "1, 3", "-2, -1") + ")"
	case 13:
		return "(" + p.sampleText() + "):rep(" + p.pick("0", "1", "3", "-1") + ")"
	case 14:
		return "(" + p.sampleText() + "):find(" + p.pattern() + p.pick("", "", ", 3", ", -4", ", 1, true") + ")"
	case 15:
		return "(" + p.sampleText() + "):match(" + p.pattern() + ")"
	case 16:
		return "(" + p.sampleText() + "):gsub(" + p.pattern() + ", " + p.pick("'<%0>'", "'%1'", "'%%'",
			"{hello = 'x', l = 5, o = false}", p.inline()) + p.pick("", ", 1", ", 2") + ")"
	case 17:
		return "string.format(" + p.pick("'%d'", "'%5.2f|%s'", "'%x'", "'%q'", "'%-5s|'", "'%05d'", "'%g'", "'%c'",
			"'%s %s'", "'%i%%'", "'%e'", "'%.3s'", "'%+d'", "'%#x'", "'% d'") + ", " + p.values() + ")"
	case 18:
		return "table.concat(" + p.pick("t", p.table()) + p.pick("", ", ','", ", '', 2", ", ' ', 1, 2") + ")"
	case 19:
		return "table." + p.pick("insert", "insert", "remove") + "(t" +
			p.pick("", ", 1", ", ("+v()+")", ", 2, "+v(), ", 1, 2, 3") + ")"
	case 20:
		return "table.sort(t" + p.pick("", ", function(a, b) return a > b end",
			", function(a, b) return show(a) < show(b) end") + ")"
	case 21:
		return p.pick("#t", "table.getn(t)", "table.maxn(t)")
	case 22:
		return "rawequal(" + v() + ", " + w() + ")"
	case 23:
		return "rawget(t, " + p.key() + ")"
	case 24:
		return "next(t" + p.pick("", ", 1", ", 'x'", ", 99") + ")"
	case 25:
		return "setmetatable(" + p.table() + ", {" + p.handler() + "})"
	}
	return p.otherLibraryCall(choice)
}

// otherLibraryCall continues libraryCall for the choices from 26 on: Redis's own libraries, errors and coroutines.
func (p *luaProgram) otherLibraryCall(choice int) string {
	v, w := p.value, p.value
	switch choice {
	case 26:
		return "cut(rounding.encode(" + v() + "))" // repeated escaping of quotes would grow a string exponentially
	case 27:
		return "cjson.decode(" + p.pick(`'[1,2,{"a":null}]'`, `'{"x":[],"y":"z"}'`, `'5'`, `'[1,'`, "show("+v()+")") +
			")"
	case 28:
		return "copy(" + p.values() + ")"
	case 29:
		return "struct.unpack(" + p.pick("'>i4'", "'<I2'", "'bb'", "'d'") + ", struct.pack(" +
			p.pick("'>i4'", "'<I2'", "'bb'", "'d'") + ", " + p.values() + "))"
	case 30:
		return "bit." + p.pick("band", "bor", "bxor", "lshift", "rshift", "tohex") + "(" + v() + ", " + w() + ")"
	case 31:
		return "loadstring(" + p.pick("'return 1, 2'", "'x ='", "'return ...'", "'local a = 5 return a + b'") + ")"
	case 32:
		return "xpcall(" + p.inline() + ", " + p.pick("show", "function(e) return show(e) .. '!' end", "error") + ")"
	case 33:
		return "assert(" + p.values() + ")"
	case 34:
		return "error(key(" + v() + ")" + p.pick("", ", 2", ", 0") + ")"
	}
	return "coroutine." + p.pick("status", "resume") + "(" + p.name() + ")"
}
