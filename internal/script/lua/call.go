package lua

// Call is one call of a function of Go: its arguments, counted from 1, and where its results go. Errors are as
// PUC-Rio's library has them.
type Call struct {
	t    *Thread
	base int // the first argument on the stack
	n    int
}

// State is the interpreter that has called.
func (c Call) State() *State { return c.t.state }

// Thread is the thread that has called.
func (c Call) Thread() *Thread { return c.t }

// Len is the number of arguments.
func (c Call) Len() int { return c.n }

// Arg is argument i, or nil if it was not given.
func (c Call) Arg(i int) Value {
	if i > c.n {
		return Value{}
	}
	return c.t.stack[c.base+i-1]
}

// With appends an argument to the call. Nothing may have been pushed yet.
func (c Call) With(v Value) Call {
	c.t.push(v)
	c.n++
	return c
}

// Kept is value i, counted from 0, that was given to [NewFunction].
func (c Call) Kept(i int) Value { return c.t.frames[len(c.t.frames)-1].fn.values[i] }

// Push adds a result.
func (c Call) Push(v Value) { c.t.push(v) }

// Pop takes away what was pushed last.
func (c Call) Pop() { c.t.top-- }

// Return adds results and returns their number.
func (c Call) Return(values ...Value) int {
	for _, v := range values {
		c.t.push(v)
	}
	return len(values)
}

// ReturnNumber returns a number.
func (c Call) ReturnNumber(f float64) int {
	c.t.push(Number(f))
	return 1
}

// ReturnBytes returns a text that takes over b.
func (c Call) ReturnBytes(b []byte) int {
	c.t.state.charge(len(b))
	c.t.push(Bytes(b))
	return 1
}

// ask calls a function or whatever can be called, and returns its first result.
func (c Call) ask(f Value, args ...Value) Value { return c.t.ask(f, args...) }

// Protect calls the first argument with the others. Its results are those of the present call, behind true; n is their
// number with that.
func (c Call) Protect(handler *Function) (n int, err *Error) {
	t := c.t
	outer := t.handler
	t.handler = handler
	t.push(Value{})
	copy(t.stack[c.base+1:t.top], t.stack[c.base:t.top-1])
	t.stack[c.base] = True
	err = t.protect(c.base+1, allResults)
	t.handler = outer
	return t.top - c.base, err
}

// Throw raises an error that is any value.
func (c Call) Throw(v Value) { c.t.throw(v) }

// Fail raises an error with the position of the caller.
func (c Call) Fail(format string, args ...any) {
	c.t.throw(String(c.t.position(1) + message(format, args)))
}

// FailPlain raises an error without a position, as the interpreter itself does inside a function of the library.
func (c Call) FailPlain(format string, args ...any) { c.t.throw(String(message(format, args))) }

// FailArg raises the error that argument i is wrong. In a call of a method the object itself does not count.
func (c Call) FailArg(i int, format string, args ...any) {
	why := message(format, args)
	called := c.t.calledAs()
	if called.kind == "method" {
		i--
		if i == 0 {
			c.Fail("calling '%s' on bad self (%s)", called.name, why)
		}
	}
	if called.kind == "" {
		called.name = "?"
	}
	c.Fail("bad argument #%d to '%s' (%s)", i, called.name, why)
}

// calledAs is the name under which the running function was called, if its caller is one of Lua.
func (t *Thread) calledAs() name {
	n := len(t.frames) - 1
	if n < 1 || t.frames[n].lost > 0 || t.frames[n-1].fn.proto == nil {
		return name{}
	}
	caller := &t.frames[n-1]
	pc := int(caller.pc) - 1
	switch i := caller.fn.proto.Code[pc]; i.Op() {
	case OpCall, OpTailCall, OpForIn:
		return caller.fn.proto.nameOf(pc, int(i.A()))
	}
	return name{}
}

func (c Call) mismatch(i int, want string) {
	got := "no value"
	if i <= c.n {
		got = c.Arg(i).Type().String()
	}
	c.FailArg(i, "%s expected, got %s", want, got)
}

// None says that argument i was not given, or is nil.
func (c Call) None(i int) bool { return c.Arg(i).p == nil }

// Any is argument i, which must have been given.
func (c Call) Any(i int) Value {
	if i > c.n {
		c.FailArg(i, "value expected")
	}
	return c.Arg(i)
}

// Number is argument i, a number or a text that is one.
func (c Call) Number(i int) float64 {
	v := c.Arg(i)
	if v.isNumber() {
		return v.float()
	}
	f, ok := v.ToNumber()
	if !ok {
		c.mismatch(i, "number")
	}
	return f
}

// Int is argument i without its fraction.
func (c Call) Int(i int) int { return int(Integer(c.Number(i))) }

// intOr is Int, or another number if the argument was not given.
func (c Call) intOr(i, otherwise int) int {
	if c.None(i) {
		return otherwise
	}
	return c.Int(i)
}

// Int32 is the lowest 32 bits of Int: many functions have no more.
func (c Call) Int32(i int) int { return int(int32(c.Int(i))) }

// Int32Or is Int32, or another number if the argument was not given.
func (c Call) Int32Or(i, otherwise int) int {
	if c.None(i) {
		return otherwise
	}
	return c.Int32(i)
}

// Text is argument i, a string or a number. See [Value.AsString] for how long it lasts.
func (c Call) Text(i int) string {
	if v := c.Arg(i); v.isString() {
		return v.text()
	}
	text, ok := c.Arg(i).ToString()
	if !ok {
		c.mismatch(i, "string")
	}
	return text
}

// textOr is Text, or another text if the argument was not given.
func (c Call) textOr(i int, otherwise string) string {
	if c.None(i) {
		return otherwise
	}
	return c.Text(i)
}

// Table is argument i.
func (c Call) Table(i int) *Table {
	t := c.Arg(i).AsTable()
	if t == nil {
		c.mismatch(i, "table")
	}
	return t
}

// Function is argument i.
func (c Call) Function(i int) *Function {
	f := c.Arg(i).AsFunction()
	if f == nil {
		c.mismatch(i, "function")
	}
	return f
}

// Option is the index of the name that argument i is, or of otherwise if that is not "" and it was not given.
func (c Call) Option(i int, otherwise string, names ...string) int {
	text := ""
	if otherwise != "" {
		text = c.textOr(i, otherwise)
	} else {
		text = c.Text(i)
	}
	for n, name := range names {
		if name == text {
			return n
		}
	}
	c.FailArg(i, "invalid option '%s'", text)
	return 0
}

// Set gives a field of a table a value as rawset does.
func (c Call) Set(t *Table, key, v Value) {
	if t.readonly {
		c.t.fail(errReadOnly)
	}
	c.t.checkKey(key)
	t.Set(key, v)
}

// writable is a table that the caller may change.
func (c Call) writable(i int) *Table {
	t := c.Table(i)
	if t.readonly {
		c.t.fail(errReadOnly)
	}
	return t
}

// Work counts n steps of something that may take long, so that the code can be ended meanwhile.
func (c Call) Work(n int) { c.t.work(n) }

// Room fails unless n more results fit.
func (c Call) Room(n int, why string) {
	if n > maxResults || c.t.top-c.base+n > maxResults {
		c.Fail("%s", why)
	}
}

// Where is the source and line of the function at a level, 0 being the running one. line is -1 for functions of Go and
// what was lost by tail calls; ok is false if there are not so many.
func (t *Thread) Where(level int) (source string, line int, ok bool) {
	f, ok := t.at(level)
	switch {
	case !ok:
		return "", -1, false
	case f == nil:
		return "=(tail call)", -1, true
	case f.fn.proto == nil:
		return "=[C]", -1, true
	}
	return f.fn.proto.source, f.line(), true
}
