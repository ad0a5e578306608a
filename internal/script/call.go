package script

import (
	"vermilion/internal/script/lua"
)

// call is one call of a function of Redis's library.
type call struct {
	lua.Call
	m *machine
}

// function is a function of the library: it pushes its results and returns their number.
type function func(c call) int

// named is a field of a table of the library. Lists of them are in the order in which Redis adds them, which is the one
// that pairs shows.
type named struct {
	name string
	f    function
}

func (m *machine) function(f function) lua.Value {
	return lua.NewFunction(func(c lua.Call) int { return f(call{c, m}) }).Value()
}

// add gives a table functions.
func (m *machine) add(t *lua.Table, list []named) {
	for _, n := range list {
		t.SetField(n.name, m.function(n.f))
	}
}

// library makes a table of functions.
func (m *machine) library(list []named) *lua.Table {
	t := lua.NewTable(0, 0)
	m.add(t, list)
	return t
}

// text is argument i if it is a string or number.
func (c call) text(i int) (text string, ok bool) { return c.Arg(i).ToString() }

// returnScratch returns a text that was written into the machine's scratch, which is not kept if it is large.
func (c call) returnScratch(out []byte) int {
	c.m.scratch = out
	if cap(out) > keepBytes {
		c.m.scratch = nil
		return c.ReturnBytes(out)
	}
	return c.Return(c.m.Bytes(out))
}

// Limits of the library, as those of PUC-Rio's.
const (
	maxResults = 8000      // that one call returns
	maxText    = 512 << 20 // bytes of a string

	errNotEnough = "not enough memory"
)
