package lua

// Functions of Lua 5.1 that its successors do not have: they reach into other code.

// OpenDeprecated defines getfenv, setfenv and newproxy. The field __gc of a proxy's metatable means nothing: memory is
// Go's.
func (s *State) OpenDeprecated() {
	for _, e := range deprecatedFunctions {
		s.Globals.SetField(e.name, NewFunction(e.f).Value())
	}
}

var deprecatedFunctions = []entry{{"getfenv", getGlobals}, {"newproxy", newProxy}, {"setfenv", setGlobals}}

func getGlobals(c Call) int {
	if f := c.functionAt(c.None(1)); f.env != nil {
		return c.Return(f.env.Value())
	}
	return c.Return(c.t.state.Globals.Value())
}

// setGlobals is setfenv(function or level, table). Level 0 stands for the code that is compiled from now on.
func setGlobals(c Call) int {
	globals := c.Table(2)
	f := c.functionAt(false)
	if level, ok := c.Arg(1).ToNumber(); ok && level == 0 {
		c.t.state.Globals = globals
		return 0
	}
	if f.proto == nil {
		c.Fail("'setfenv' cannot change environment of given object")
	}
	f.SetEnv(globals)
	return c.Return(f.Value())
}

// functionAt is the function that the first argument is, or the one that runs at this level: 0 is the present one, 1
// its caller, for which caller stands if there is no argument.
func (c Call) functionAt(caller bool) *Function {
	level := 1
	if !caller {
		if f := c.Arg(1).AsFunction(); f != nil {
			return f
		}
		level = c.Int32(1)
	}
	if level < 0 {
		c.FailArg(1, "level must be non-negative")
	}
	f, ok := c.t.at(level)
	if !ok {
		c.FailArg(1, "invalid level")
	}
	if f == nil {
		c.Fail("no function environment for tail call at level %d", level)
	}
	return f.fn
}

// proxy is a userdata that is nothing but its metatable.
type proxy struct {
	meta *Table
	seen uint32 // see walk
}

// newProxy is newproxy(true) for a proxy with a new metatable, newproxy(other) for one with that of another proxy, and
// newproxy() for one without.
func newProxy(c Call) int {
	p := &proxy{}
	switch from := c.Arg(1); {
	case from == True:
		p.meta = c.t.state.NewTable(0, 0)
	case from.Truth():
		other := from.asProxy()
		if other == nil || other.meta == nil {
			c.FailArg(1, "boolean or proxy expected")
		}
		p.meta = other.meta
	}
	c.t.state.charge(valueBytes)
	return c.Return(p.value())
}
