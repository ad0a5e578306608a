package lua

import (
	"strings"
)

// libraryFunc is a named library function. Functions are listed in the order in which PUC-Rio's Lua registers them,
// because that order affects how pairs iterates over the library table.
type libraryFunc struct {
	name string
	f    Native
}

func library(list []libraryFunc) *Table {
	t := NewTable(0, len(list))
	for _, e := range list {
		t.SetField(e.name, NewFunction(e.f).Value())
	}
	return t
}

// OpenLibrary defines the base functions and the tables string, table, math and coroutine. It omits everything that
// would let a script escape the sandbox: io, os, modules, bytecode loading and debug. It also omits math.random, which
// the host must define.
func (s *State) OpenLibrary() {
	for _, e := range baseFunctions {
		s.Globals.SetField(e.name, NewFunction(e.f).Value())
	}
	s.Globals.SetField("_G", s.Globals.Value())
	s.Globals.SetField("_VERSION", String("Lua 5.1"))
	forPairs, forIndexes := NewFunction(next), NewFunction(nextIndex)
	forPairs.iterate, forIndexes.iterate = nextField, nextElement
	s.Globals.SetField("pairs", NewFunction(pairs, forPairs.Value()).Value())
	s.Globals.SetField("ipairs", NewFunction(ipairs, forIndexes.Value()).Value())

	stringLib := library(stringFunctions)
	stringLib.Field("byte").AsFunction().SetShortcut(singleByte)
	stringLib.SetField("gfind", stringLib.Field("gmatch"))
	s.Globals.SetField("string", stringLib.Value())
	s.StringMetatable = NewTable(0, 1)
	s.StringMetatable.SetField("__index", stringLib.Value())
	s.Globals.SetField("table", library(tableFunctions).Value())
	s.Globals.SetField("math", openMath().Value())
	s.Globals.SetField("coroutine", library(coroutineFunctions).Value())
}

var baseFunctions = []libraryFunc{
	{"assert", assert},
	{"collectgarbage", collectGarbage},
	{"error", raiseError},
	{"gcinfo", func(c Call) int { return c.ReturnNumber(float64(c.t.state.Memory() / 1024)) }},
	{"getmetatable", getMetatable},
	{"load", load},
	{"loadstring", loadString},
	{"next", next},
	{"pcall", pcall},
	{"rawequal", func(c Call) int { return c.Return(Bool(Equal(c.Any(1), c.Any(2)))) }},
	{"rawget", func(c Call) int { return c.Return(c.Table(1).Get(c.Any(2))) }},
	{"rawset", rawSet},
	{"select", selectArguments},
	{"setmetatable", setMetatable},
	{"tonumber", toNumber},
	{"tostring", func(c Call) int { return c.Return(c.toString(c.Any(1))) }},
	{"type", func(c Call) int { return c.Return(String(c.Any(1).Type().String())) }},
	{"unpack", unpack},
	{"xpcall", xpcall},
}

func assert(c Call) int {
	if !c.Any(1).Truth() {
		c.Fail("%s", c.textOr(2, "assertion failed!"))
	}
	return c.n
}

func raiseError(c Call) int {
	v, level := c.Arg(1), c.Int32Or(2, 1)
	if text, ok := v.ToString(); ok && level > 0 {
		v = c.t.state.Text(c.t.position(level) + text)
	}
	c.Throw(v)
	return 0
}

// collectGarbage implements collectgarbage. Only "collect" and "count" have an effect, because Go's garbage collector
// frees the memory.
func collectGarbage(c Call) int {
	switch c.Option(1, "collect", "stop", "restart", "collect", "count", "step", "setpause", "setstepmul") {
	case 2:
		c.t.state.collect()
	case 3:
		return c.ReturnNumber(float64(c.t.state.Memory()) / 1024)
	case 4:
		return c.Return(True)
	case 5, 6:
		return c.ReturnNumber(200)
	}
	return c.ReturnNumber(0)
}

func getMetatable(c Call) int {
	meta := c.t.state.metatable(c.Any(1))
	if meta == nil {
		return c.Return(Value{})
	}
	if shown := meta.Field("__metatable"); !shown.IsNil() {
		return c.Return(shown)
	}
	return c.Return(meta.Value())
}

func setMetatable(c Call) int {
	t, meta := c.Table(1), c.Arg(2)
	if c.n < 2 || (meta.p != nil && meta.AsTable() == nil) {
		c.FailArg(2, "nil or table expected")
	}
	if t.meta != nil && !t.meta.Field("__metatable").IsNil() {
		c.Fail("cannot change a protected metatable")
	}
	c.writable(1).meta = meta.AsTable()
	return c.Return(t.Value())
}

func next(c Call) int {
	k, v, ok := c.Table(1).Next(c.Arg(2))
	if !ok {
		c.t.fail("invalid key to 'next'")
	}
	if k.p == nil {
		return c.Return(k)
	}
	return c.Return(k, v)
}

// nextField and nextElement are the fast-path iterators of pairs and ipairs; see builtin.iterate.
func nextField(table, key Value) (k, v Value, ok bool) {
	if t := table.AsTable(); t != nil {
		return t.Next(key)
	}
	return Value{}, Value{}, false
}

func nextElement(table, index Value) (k, v Value, ok bool) {
	t := table.AsTable()
	if t == nil || !index.isNumber() {
		return Value{}, Value{}, false
	}
	i := int(int32(Integer(index.float()))) + 1
	v = t.Index(i)
	if v.p == nil {
		return Value{}, Value{}, true
	}
	return Number(float64(i)), v, true
}

func pairs(c Call) int { return c.Return(c.upvalue(0), c.Table(1).Value(), Value{}) }

func ipairs(c Call) int { return c.Return(c.upvalue(0), c.Table(1).Value(), Number(0)) }

func nextIndex(c Call) int {
	i := c.Int32(2) + 1
	v := c.Table(1).Index(i)
	if v.p == nil {
		return 0
	}
	return c.Return(Number(float64(i)), v)
}

func rawSet(c Call) int {
	t := c.Table(1)
	c.Set(t, c.Any(2), c.Any(3))
	return c.Return(t.Value())
}

func selectArguments(c Call) int {
	if text, ok := c.Arg(1).AsString(); ok && strings.HasPrefix(text, "#") {
		return c.ReturnNumber(float64(c.n - 1))
	}
	i := c.Int32(1)
	if i < 0 {
		i += c.n
	} else if i > c.n {
		i = c.n
	}
	if i < 1 {
		c.FailArg(1, "index out of range")
	}
	return c.n - i
}

func toNumber(c Call) int {
	base := c.Int32Or(2, 10)
	if base == 10 {
		if f, ok := c.Any(1).ToNumber(); ok {
			return c.ReturnNumber(f)
		}
		return c.Return(Value{})
	}
	text := c.Text(1)
	if base < 2 || base > 36 {
		c.FailArg(2, "base out of range")
	}
	if f, ok := parseDigits(text, base); ok {
		return c.ReturnNumber(f)
	}
	return c.Return(Value{})
}

// parseDigits parses an unsigned integer like C's strtoul, allowing surrounding white space.
func parseDigits(text string, base int) (f float64, ok bool) {
	text, _, _ = strings.Cut(text, "\x00")
	text = strings.ToLower(strings.Trim(text, space))
	text, negative := strings.CutPrefix(text, "-")
	if !negative {
		text = strings.TrimPrefix(text, "+")
	}
	if base == 16 && len(text) > 2 && classes[text[2]]&(digit|hexLetter) != 0 {
		text = strings.TrimPrefix(text, "0x")
	}
	var n uint64
	overflow := false
	for _, b := range []byte(text) {
		d := 36
		switch {
		case b >= '0' && b <= '9':
			d = int(b - '0')
		case b >= 'a' && b <= 'z':
			d = int(b-'a') + 10
		}
		if d >= base {
			return 0, false
		}
		next := n*uint64(base) + uint64(d)
		overflow = overflow || next/uint64(base) != n
		n = next
	}
	if overflow {
		n, negative = 1<<64-1, false
	}
	if negative {
		n = -n
	}
	return float64(n), text != ""
}

// toString converts v like tostring, using the __tostring metamethod if there is one.
func (c Call) toString(v Value) Value {
	if meta := c.t.state.metatable(v); meta != nil {
		if show := meta.Field("__tostring"); !show.IsNil() {
			return c.callValue(show, v)
		}
	}
	if f, ok := v.AsNumber(); ok {
		var digits [32]byte
		return c.t.state.Bytes(appendNumber(digits[:0], f))
	}
	if v.isString() {
		return v
	}
	return String(v.String())
}

func unpack(c Call) int {
	t := c.Table(1)
	from, to := c.Int32Or(2, 1), 0
	if c.IsNoneOrNil(3) {
		to = t.Len()
	} else {
		to = c.Int32(3)
	}
	if from > to {
		return 0
	}
	n := to - from + 1
	c.checkStack(n, "too many results to unpack")
	c.Work(n >> 2)
	for i := from; i <= to; i++ {
		c.Push(t.Index(i))
	}
	return n
}

// load implements load(reader). It compiles the concatenation of the strings that reader returns.
func load(c Call) int {
	name := c.textOr(2, "=(load)")
	reader := c.Function(1).Value()
	var code strings.Builder
	for {
		top := c.t.top
		c.t.push(reader)
		err := c.t.protectedCall(top, 1)
		v := c.t.stack[top]
		c.t.top = top
		if err != nil {
			return c.Return(Value{}, err.Value)
		}
		piece, ok := v.ToString()
		if v.p == nil || (ok && piece == "") {
			return c.compile(code.String(), name)
		}
		if !ok {
			return c.Return(Value{}, String("reader function must return a string"))
		}
		code.WriteString(piece)
		c.t.state.charge(len(piece))
	}
}

func loadString(c Call) int {
	code := c.Text(1)
	return c.compile(code, c.textOr(2, code))
}

func (c Call) compile(code, name string) int {
	s := c.t.state
	s.charge(len(code) * 8)
	p, err := compile(strings.Clone(code), strings.Clone(name), s.calls, c.Work)
	if err != nil {
		return c.Return(Value{}, String(err.Error()))
	}
	s.charge(p.bytes())
	return c.Return(s.Bind(p).Value())
}

func pcall(c Call) int {
	c.Any(1)
	n, err := c.Protect(nil)
	if err != nil {
		return c.Return(False, err.Value)
	}
	return n
}

// xpcall implements xpcall(f, handler). It calls f without arguments in protected mode. On error, the handler's result
// replaces the error value.
func xpcall(c Call) int {
	c.Any(2)
	handler := c.Arg(2)
	c.t.top = c.base + 1
	f := handler.AsFunction()
	if f == nil {
		f = NewFunction(func(Call) int { panic(&Error{Value: String(errHandling)}) })
	}
	n, err := c.Protect(f)
	if err != nil {
		return c.Return(False, err.Value)
	}
	return n
}
