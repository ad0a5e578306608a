package lua

// status is the state of a coroutine, as returned by coroutine.status.
type status uint8

const (
	suspended status = iota
	running
	normal // has resumed another coroutine and is waiting for it
	dead
)

var statusNames = [...]string{"suspended", "running", "normal", "dead"}

var coroutineFunctions = []libraryFunc{
	{"create", func(c Call) int { return c.Return(c.newCoroutine().Value()) }},
	{"resume", func(c Call) int {
		co := c.coroutine(1)
		results, err := c.t.resume(co, c.t.stack[c.base+1:c.t.top])
		if err != nil {
			return c.Return(False, err.Value)
		}
		return c.Return(True) + c.Return(results...)
	}},
	{"running", func(c Call) int {
		if c.t == c.t.state.main {
			return c.Return(Value{})
		}
		return c.Return(c.t.Value())
	}},
	{"status", func(c Call) int { return c.Return(String(statusNames[c.coroutine(1).status])) }},
	{"wrap", func(c Call) int { return c.Return(NewFunction(resumeWrapped, c.newCoroutine().Value()).Value()) }},
	{"yield", func(c Call) int {
		if c.t.state.calls > c.t.calls {
			c.t.fail("attempt to yield across metamethod/C-call boundary")
		}
		return -1
	}},
}

func (c Call) coroutine(i int) *Thread {
	co := c.Arg(i).asThread()
	if co == nil {
		c.FailArg(i, "coroutine expected")
	}
	return co
}

func (c Call) newCoroutine() *Thread {
	f := c.Arg(1).AsFunction()
	if f == nil || f.proto == nil {
		c.FailArg(1, "Lua function expected")
	}
	c.t.state.charge(threadBytes)
	co := c.t.state.newThread()
	co.push(f.Value())
	return co
}

func resumeWrapped(c Call) int {
	results, err := c.t.resume(c.upvalue(0).asThread(), c.t.stack[c.base:c.t.top])
	if err == nil {
		return c.Return(results...)
	}
	v := err.Value
	if text, ok := v.ToString(); ok {
		v = String(c.t.position(1) + text)
	}
	c.Throw(v)
	return 0
}

// resume runs co until it yields or finishes. The results are on co's stack and remain valid until co is resumed again.
func (t *Thread) resume(co *Thread, args []Value) (results []Value, err *Error) {
	s := t.state
	if co.status != suspended {
		return nil, &Error{Value: String("cannot resume " + statusNames[co.status] + " coroutine")}
	}
	if s.calls >= maxCalls {
		co.status = dead
		return nil, &Error{Value: String("C stack overflow")}
	}
	s.calls++
	calls := s.calls
	co.calls = calls
	co.status = running
	co.resumer = t
	t.status = normal
	s.running = co
	defer func() {
		if r := recover(); r != nil {
			err, co.status = s.errorFromPanic(r), dead
		}
		s.calls = calls - 1
		s.running = t
		co.resumer = nil
		t.status = running
		if s.abortErr != nil {
			panic(err)
		}
	}()
	return co.runCoroutine(args), nil
}

// runCoroutine starts or continues the coroutine and returns the values that it yields or returns.
func (t *Thread) runCoroutine(args []Value) (results []Value) {
	if len(t.frames) == 0 {
		for _, v := range args {
			t.push(v)
		}
		t.beginCall(0, allResults)
	} else { // args become the results of the pending yield
		first := int(t.frames[len(t.frames)-1].base)
		t.top = first
		for _, v := range args {
			t.push(v)
		}
		t.finishCall(first)
	}
	if t.execute(1) {
		t.status = dead
		return t.stack[:t.top]
	}
	t.status = suspended
	return t.stack[t.frames[len(t.frames)-1].base:t.top]
}
