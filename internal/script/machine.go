package script

import (
	"time"

	"vermilion/internal/script/lua"
)

// machine is one interpreter of Lua with Redis's library. Scripts and functions have one each, as in Redis: their
// globals differ.
type machine struct {
	*lua.State
	run     *Run        // what runs; nil: nothing
	loading *loadCall   // the library being loaded; nil: none
	thread  *lua.Thread // that stands still while its script is debugged

	realGlobals *lua.Table    // the globals of functions lead to this table
	loadGlobals *lua.Table    // they lead to this one while a library is loaded
	onError     *lua.Function // notes where an error happened that ends the code
	failed      failure
	looks       int  // calls of interrupt in this run
	valkey      bool // errors name the library as Valkey does

	random  *random
	json    *jsonConfig
	args    [][]byte // scratch: arguments of a command
	ends    []int    // scratch: where the arguments end in bytes
	bytes   []byte   // scratch: the text of all arguments
	scratch []byte   // for what functions write
}

// failure is where an error happened that ended the code.
type failure struct {
	source string // "": it is not known
	line   int
}

// maxMemory is how many bytes the values of a script may take. Without a limit one script could end the process.
const maxMemory = 1 << 30

func newMachine(r *random, json *jsonConfig, collate func(a, b string) int) *machine {
	m := &machine{State: lua.NewState(), random: r, json: json}
	m.Collate = collate
	m.SetLimit(maxMemory)
	m.Interrupt = m.interrupt
	m.onError = lua.NewFunction(m.noteError)
	return m
}

// open fills the machine with what scripts and functions have in common, redis being the table of that name, and seals
// it.
func (m *machine) open(redis *lua.Table, server Server) {
	m.OpenLibrary()
	if server.Deprecated {
		m.OpenDeprecated()
	}
	m.Globals.SetField("cjson", m.openJSON(m.json).Value())
	m.Globals.SetField("struct", m.library(structFunctions).Value())
	m.Globals.SetField("cmsgpack", m.openMsgpack().Value())
	m.Globals.SetField("os", m.library(systemFunctions).Value())
	m.Globals.SetField("bit", m.library(bitFunctions).Value())
	m.Globals.SetField("pcall", m.function(pcall))
	m.Globals.SetField("redis", redis.Value())
	m.Globals.SetField("server", redis.Value()) // its name in Valkey
	m.add(m.Globals.Field("math").AsTable(), randomFunctions)
	m.guard(m.Globals)
	seal(m.Globals)
	seal(m.Texts)
}

// guard has reading a field of t that is not there fail, as code expects of its globals.
func (m *machine) guard(t *lua.Table) {
	meta := lua.NewTable(0, 0)
	meta.SetField("__index", lua.NewFunction(func(c lua.Call) int {
		name, ok := c.Arg(2).ToString()
		if !ok {
			c.Fail("Second argument to luaProtectedTableError must be a string or number")
		}
		c.Fail("Script attempted to access nonexistent global variable '%s'", name)
		return 0
	}).Value())
	t.SetMetatable(meta)
}

// seal makes a table, and all tables that can be reached from it, unchangeable for code.
func seal(t *lua.Table) {
	if t == nil || t.Readonly() {
		return
	}
	t.Seal()
	for _, v := range t.All {
		seal(v.AsTable())
	}
	seal(t.Metatable())
}

// pcall is that of Lua, but an error that is a table with a text, such as that of redis.call, becomes that text.
func pcall(c call) int {
	if c.Len() == 0 { // in Redis it calls its own first result then
		c.Call = c.With(lua.True)
	}
	n, err := c.Protect(nil)
	if err == nil {
		return n
	}
	v := err.Value
	if t := v.AsTable(); t != nil {
		if text := t.Field("err"); isText(text) {
			v = text
		}
	}
	return c.Return(lua.False, v)
}

func isText(v lua.Value) bool { return v.Type() == lua.TypeString || v.Type() == lua.TypeNumber }

// noteError is asked about each error that ends the code. A function of the library that fails is of no interest: its
// caller is.
func (m *machine) noteError(c lua.Call) int {
	t := c.Thread()
	source, line, ok := t.Where(1)
	if source == "=[C]" {
		source, line, ok = t.Where(2)
	}
	m.failed = failure{}
	if ok {
		m.failed = failure{source, line}
	}
	return c.Return(c.Arg(1))
}

// call runs a function and returns its result, or the error that has ended it.
func (m *machine) call(f *lua.Function, args ...lua.Value) (lua.Value, *lua.Error) {
	m.failed, m.looks = failure{}, 0
	globals := m.Globals
	v, err := m.State.Call(f, m.onError, args...)
	m.Globals = globals // which setfenv may have changed
	if m.looks >= longRun {
		garbage.end()
	}
	return v, err
}

// ended is why code has to end, in Redis's words.
type ended string

func (e ended) Error() string { return string(e) }

// interrupt is why the running code has to end, or nil.
func (m *machine) interrupt() error {
	m.looks++
	switch {
	case m.looks == longRun:
		garbage.begin()
	case m.looks%roomEvery == 0:
		garbage.again()
	}
	if l := m.loading; l != nil {
		if l.timeout > 0 && time.Since(l.began) > l.timeout {
			return ended("FUNCTION LOAD timeout")
		}
		return nil
	}
	if m.run != nil && m.run.Debug == nil && m.run.Host.Interrupt() {
		return ended("Script killed by user with SCRIPT KILL...")
	}
	return nil
}
