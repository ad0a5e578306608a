package script

import (
	"vermilion/internal/script/lua"
)

// call is one invocation of a function in Redis's Lua library.
type call struct {
	lua.Call
	m *vm
}

// function is a library function. It pushes its results and returns their count.
type function func(c call) int

// libraryFunc is a named library function. Functions are listed in the order in which Redis registers them, because
// that order affects how Lua's pairs iterates over the library table.
type libraryFunc struct {
	name string
	f    function
}

func (m *vm) function(f function) lua.Value {
	return lua.NewFunction(func(c lua.Call) int { return f(call{c, m}) }).Value()
}

// addFunctions adds the functions in list to t.
func (m *vm) addFunctions(t *lua.Table, list []libraryFunc) {
	for _, n := range list {
		t.SetField(n.name, m.function(n.f))
	}
}

// library returns a new table containing the functions in list.
func (m *vm) library(list []libraryFunc) *lua.Table {
	t := lua.NewTable(0, 0)
	m.addFunctions(t, list)
	return t
}

// text returns argument i as a string; ok is false unless it is a string or a number.
func (c call) text(i int) (text string, ok bool) { return c.Arg(i).ToString() }

// returnScratch pushes the contents of buf as a string result. buf must have been built by appending to the VM's
// scratch buffer. If buf is small, its contents are copied and buf is kept as the scratch buffer. If buf is large, the
// string takes ownership of it.
func (c call) returnScratch(buf []byte) int {
	c.m.scratch = buf
	if cap(buf) > maxRetainedBytes {
		c.m.scratch = nil
		return c.ReturnBytes(buf)
	}
	return c.Return(c.m.Bytes(buf))
}

// Limits on the results of library functions, and the error message for a string that is too long. Package lua uses the
// same values.
const (
	maxResults   = 8000      // values returned by one call
	maxStringLen = 512 << 20 // bytes

	errNoMemory = "not enough memory"
)
