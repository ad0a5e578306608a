package lua

// Call is one invocation of a [Native] function. It gives access to the arguments, which are numbered from 1, and
// collects the results. Argument checks raise the same errors as PUC-Rio's auxiliary library (lauxlib.c).
type Call struct {
	t    *Thread
	base int // stack index of the first argument
	n    int
}

// State returns the calling interpreter.
func (c Call) State() *State { return c.t.state }

// Thread returns the calling thread.
func (c Call) Thread() *Thread { return c.t }

// Len returns the number of arguments.
func (c Call) Len() int { return c.n }

// Arg returns argument i, or nil if it is absent.
func (c Call) Arg(i int) Value {
	if i > c.n {
		return Value{}
	}
	return c.t.stack[c.base+i-1]
}

// WithArg appends an argument to the call. It must be called before any result is pushed.
func (c Call) WithArg(v Value) Call {
	c.t.push(v)
	c.n++
	return c
}

// upvalue returns the i-th value, counted from 0, that was passed to [NewFunction].
func (c Call) upvalue(i int) Value { return c.t.frames[len(c.t.frames)-1].fn.values[i] }

// Push pushes a result.
func (c Call) Push(v Value) { c.t.push(v) }

// Pop removes the most recently pushed value.
func (c Call) Pop() { c.t.top-- }

// Return pushes values as results and returns their count.
func (c Call) Return(values ...Value) int {
	for _, v := range values {
		c.t.push(v)
	}
	return len(values)
}

// ReturnNumber pushes f and returns 1.
func (c Call) ReturnNumber(f float64) int {
	c.t.push(Number(f))
	return 1
}

// ReturnBytes pushes b as a string and returns 1. The string takes ownership of b.
func (c Call) ReturnBytes(b []byte) int {
	c.t.push(c.t.state.TakeBytes(b))
	return 1
}

// callValue calls a function or other callable value and returns its first result.
func (c Call) callValue(f Value, args ...Value) Value { return c.t.callValue(f, args...) }

// Protect calls the first argument with the remaining arguments in protected mode, like pcall. On success the stack
// holds true followed by the callee's results, and n counts all of these values.
func (c Call) Protect(handler *Function) (n int, err *Error) {
	t := c.t
	outer := t.handler
	t.handler = handler
	t.push(Value{})
	copy(t.stack[c.base+1:t.top], t.stack[c.base:t.top-1])
	t.stack[c.base] = True
	err = t.protectedCall(c.base+1, allResults)
	t.handler = outer
	return t.top - c.base, err
}

// Throw raises v as an error.
func (c Call) Throw(v Value) { c.t.throw(v) }

// Abort ends the whole call into Lua, as if State.Interrupt had returned err.
func (c Call) Abort(err error) { c.t.abort(err) }

// Fail raises an error whose message starts with the caller's source position.
func (c Call) Fail(format string, args ...any) {
	c.t.throw(String(c.t.position(1) + formatMessage(format, args)))
}

// FailPlain raises an error without a source position. It is for errors that PUC-Rio's interpreter core, rather than
// its library, would raise, such as "not enough memory".
func (c Call) FailPlain(format string, args ...any) { c.t.throw(String(formatMessage(format, args))) }

// FailArg raises a "bad argument" error for argument i. In a method call, the argument number in the message does not
// count the receiver.
func (c Call) FailArg(i int, format string, args ...any) {
	msg := formatMessage(format, args)
	called := c.t.calledAs()
	if called.kind == "method" {
		i--
		if i == 0 {
			c.Fail("calling '%s' on bad self (%s)", called.name, msg)
		}
	}
	if called.kind == "" {
		called.name = "?"
	}
	c.Fail("bad argument #%d to '%s' (%s)", i, called.name, msg)
}

// calledAs returns the name by which the running function was called. The name is empty unless the caller is a Lua
// function.
func (t *Thread) calledAs() varInfo {
	n := len(t.frames) - 1
	if n < 1 || t.frames[n].tailCalls > 0 || t.frames[n-1].fn.proto == nil {
		return varInfo{}
	}
	caller := &t.frames[n-1]
	pc := int(caller.pc) - 1
	switch i := caller.fn.proto.Code[pc]; i.Op() {
	case OpCall, OpTailCall, OpForIn:
		return caller.fn.proto.nameOf(pc, int(i.A()))
	}
	return varInfo{}
}

func (c Call) failArgType(i int, want string) {
	got := "no value"
	if i <= c.n {
		got = c.Arg(i).Type().String()
	}
	c.FailArg(i, "%s expected, got %s", want, got)
}

// IsNoneOrNil reports whether argument i is absent or nil.
func (c Call) IsNoneOrNil(i int) bool { return c.Arg(i).p == nil }

// Any returns argument i and raises an error if it is absent.
func (c Call) Any(i int) Value {
	if i > c.n {
		c.FailArg(i, "value expected")
	}
	return c.Arg(i)
}

// Number returns argument i, which must be a number or a numeric string.
func (c Call) Number(i int) float64 {
	v := c.Arg(i)
	if v.isNumber() {
		return v.float()
	}
	f, ok := v.ToNumber()
	if !ok {
		c.failArgType(i, "number")
	}
	return f
}

// Int is like Number but truncates toward zero.
func (c Call) Int(i int) int { return int(Integer(c.Number(i))) }

// intOr is like Int but returns fallback if the argument is absent or nil.
func (c Call) intOr(i, fallback int) int {
	if c.IsNoneOrNil(i) {
		return fallback
	}
	return c.Int(i)
}

// Int32 is like Int but keeps only the low 32 bits, sign-extended. This reproduces the many library functions of
// PUC-Rio's Lua that convert their argument to a C int.
func (c Call) Int32(i int) int { return int(int32(c.Int(i))) }

// Int32Or is like Int32 but returns fallback if the argument is absent or nil.
func (c Call) Int32Or(i, fallback int) int {
	if c.IsNoneOrNil(i) {
		return fallback
	}
	return c.Int32(i)
}

// Text returns argument i, which must be a string or a number. See [Value.AsString] for the lifetime of the result.
func (c Call) Text(i int) string {
	if v := c.Arg(i); v.isString() {
		return v.text()
	}
	text, ok := c.Arg(i).ToString()
	if !ok {
		c.failArgType(i, "string")
	}
	return text
}

// textOr is like Text but returns fallback if the argument is absent or nil.
func (c Call) textOr(i int, fallback string) string {
	if c.IsNoneOrNil(i) {
		return fallback
	}
	return c.Text(i)
}

// Table returns argument i, which must be a table.
func (c Call) Table(i int) *Table {
	t := c.Arg(i).AsTable()
	if t == nil {
		c.failArgType(i, "table")
	}
	return t
}

// Function returns argument i, which must be a function.
func (c Call) Function(i int) *Function {
	f := c.Arg(i).AsFunction()
	if f == nil {
		c.failArgType(i, "function")
	}
	return f
}

// Option looks up string argument i in choices and returns its index. If the argument is absent and fallback is not
// empty, it returns the index of fallback.
func (c Call) Option(i int, fallback string, choices ...string) int {
	text := ""
	if fallback != "" {
		text = c.textOr(i, fallback)
	} else {
		text = c.Text(i)
	}
	for n, name := range choices {
		if name == text {
			return n
		}
	}
	c.FailArg(i, "invalid option '%s'", text)
	return 0
}

// Set sets t[key] to v without invoking metamethods, like rawset.
func (c Call) Set(t *Table, key, v Value) {
	if t.readonly && !c.t.thaw(t) {
		c.t.fail(errReadOnly)
	}
	c.t.checkKey(key)
	t.Set(key, v)
}

// writable returns argument i, which must be a table that is not read-only.
func (c Call) writable(i int) *Table {
	t := c.Table(i)
	if t.readonly && !c.t.thaw(t) {
		c.t.fail(errReadOnly)
	}
	return t
}

// Work records that the function has done n steps of work. The Interrupt hook runs each time a fixed number of steps
// has been used up, so a long-running function must call Work to allow the script to be interrupted.
func (c Call) Work(n int) { c.t.work(n) }

// checkStack raises an error with the message msg unless n more results fit on the stack.
func (c Call) checkStack(n int, msg string) {
	if n > maxResults || c.t.top-c.base+n > maxResults {
		c.Fail("%s", msg)
	}
}

// Where returns the source and line of the function at the given call level; level 0 is the running function. line is
// -1 for Go functions and for frames replaced by tail calls. ok is false if level exceeds the depth of the call stack.
func (t *Thread) Where(level int) (source string, line int, ok bool) {
	f, ok := t.frameAtLevel(level)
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
