package lua

// What a debugger needs while the code stands still inside State.Trace.

// Local is a local variable with its value.
type Local struct {
	Name  string
	Value Value
}

// Locals are the local variables of the function at a level, 0 being the running one, in the order of their
// declaration. ok is false if there is no function of Lua.
func (t *Thread) Locals(level int) (locals []Local, ok bool) {
	f, _ := t.at(level)
	if f == nil || f.fn.proto == nil {
		return nil, false
	}
	for register := 0; ; register++ {
		name := f.fn.proto.localName(int(f.pc)-1, register)
		if name == "" {
			return locals, true
		}
		locals = append(locals, Local{name, t.stack[int(f.base)+register]})
	}
}

// CalledAs is the name under which the function at a level was called, or "".
func (t *Thread) CalledAs(level int) string {
	frames := t.frames
	defer func() { t.frames = frames }()
	if level >= len(frames) {
		return ""
	}
	t.frames = frames[:len(frames)-level]
	return t.calledAs().name
}

// Run calls a function and returns its first result.
func (t *Thread) Run(f *Function, args ...Value) (result Value, err *Error) {
	top, handler := t.top, t.handler
	at := t.free()
	t.room(at + len(args))
	t.stack[at] = f.Value()
	t.top = at + 1 + copy(t.stack[at+1:], args)
	t.handler = nil
	if err = t.protect(at, 1); err == nil {
		result = t.stack[at]
	}
	t.top, t.handler = top, handler
	return result, err
}

// Throw raises an error where the code stands.
func (t *Thread) Throw(v Value) { t.throw(v) }
