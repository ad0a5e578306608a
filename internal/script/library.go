package script

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"vermilion/internal/base/textfile"
	"vermilion/internal/base/words"
	"vermilion/internal/script/lua"
)

// Libraries is a set of function libraries, with an index of their functions by name. The functions of a Library
// never change, so a shallow clone of the two maps is an independent copy of the set.
type Libraries struct {
	libraries map[string]*Library
	functions map[string]*Function // keyed by lowercase name
	bytes     atomic.Int64         // total size of the libraries
}

// Library is a function library, as loaded by FUNCTION LOAD.
type Library struct {
	Name      string
	Code      string // source code, including the shebang line
	Functions []*Function

	size      int64         // memory of the source code and the bytecode, plus overhead, in bytes
	stateless bool          // the library's variables are frozen and unmodified; see lua.Freeze
	copies    []libraryCopy // indexed by Interpreter.index
}

// Function is a function that FCALL can call.
type Function struct {
	Name           string
	Description    string
	HasDescription bool // distinguishes an empty description from none
	Flags          Flags

	KeyScopedArgs int // the result of the engine's Analysis; meaningful only while the function is stateless

	fn      *lua.Function
	library *Library
	index   int // position in Library.Functions
}

func newLibraries() *Libraries {
	return &Libraries{libraries: map[string]*Library{}, functions: map[string]*Function{}}
}

// EngineName is the name of the only scripting engine.
const EngineName = "LUA"

// All returns all libraries, sorted by name.
func (l *Libraries) All() []*Library {
	return slices.SortedFunc(maps.Values(l.libraries), func(a, b *Library) int {
		return strings.Compare(a.Name, b.Name)
	})
}

// LibraryCount returns the number of libraries.
func (l *Libraries) LibraryCount() int { return len(l.libraries) }

// FunctionCount returns the number of functions.
func (l *Libraries) FunctionCount() int { return len(l.functions) }

// Function returns the function with the given name, ignoring case, or nil.
func (l *Libraries) Function(name []byte) *Function {
	if f := l.functions[string(name)]; f != nil {
		return f
	}
	var buf [64]byte // avoids an allocation for most names
	lower := append(buf[:0], name...)
	for n, b := range lower {
		if b >= 'A' && b <= 'Z' {
			lower[n] = b | 0x20
		}
	}
	return l.functions[string(lower)]
}

func (l *Libraries) link(lib *Library) {
	l.libraries[lib.Name] = lib
	for _, f := range lib.Functions {
		l.functions[strings.ToLower(f.Name)] = f
	}
	l.bytes.Add(lib.size)
}

func (l *Libraries) unlink(lib *Library) {
	delete(l.libraries, lib.Name)
	for _, f := range lib.Functions {
		delete(l.functions, strings.ToLower(f.Name))
	}
	l.bytes.Add(-lib.size)
}

// Delete removes a library and reports whether it existed.
func (l *Libraries) Delete(name string) bool {
	lib := l.libraries[name]
	if lib == nil {
		return false
	}
	l.unlink(lib)
	return true
}

// Clear removes all libraries.
func (l *Libraries) Clear() { l.Replace(newLibraries()) }

// Replace replaces the contents of l with the libraries in src.
func (l *Libraries) Replace(src *Libraries) {
	l.libraries, l.functions = src.libraries, src.functions
	l.bytes.Store(src.bytes.Load())
}

// Merge adds the libraries in src to l. If a library already exists, Merge overwrites it if replace is true and fails
// otherwise. On error, l is unchanged.
func (l *Libraries) Merge(src *Libraries, replace bool) error {
	joined := &Libraries{libraries: maps.Clone(l.libraries), functions: maps.Clone(l.functions)}
	joined.bytes.Store(l.bytes.Load())
	for _, lib := range src.All() {
		if old := joined.libraries[lib.Name]; old != nil {
			if !replace {
				return fmt.Errorf("ERR Library %s already exists", lib.Name)
			}
			joined.unlink(old)
		}
	}
	for _, lib := range src.All() {
		if err := joined.add(lib); err != nil {
			return err
		}
	}
	l.Replace(joined)
	return nil
}

// add adds a library. It fails if the name of one of the library's functions is already taken.
func (l *Libraries) add(lib *Library) error {
	for _, f := range lib.Functions {
		if l.functions[strings.ToLower(f.Name)] != nil {
			return fmt.Errorf("ERR Function %s already exists", f.Name)
		}
	}
	l.link(lib)
	return nil
}

// loadContext is the state of a library whose top-level code is running and registering functions.
type loadContext struct {
	LoadOptions
	lib   *Library
	began time.Time
}

// LoadOptions are the options of [Engine.LoadLibrary].
type LoadOptions struct {
	Replace bool                         // replace an existing library with the same name
	Timeout time.Duration                // limits the library's top-level code; 0 means no timeout
	Log     func(level int, text string) // receives the output of redis.log; nil discards it

	// Accepted means that some server has loaded the library before. The memory that other libraries hold, which
	// depends on the calls that they have had, then does not count toward the limit.
	Accepted bool
	// Server, if not nil, is what the top-level code sees instead of the engine's server. That code then also compares
	// strings bytewise, so that its outcome does not depend on the configuration.
	Server *Server
}

// LoadLibrary compiles and runs code, adds the resulting library to libs, and returns the library's name. libs is
// either e.Libraries or a set from NewLibraries. The text of a returned error is sent to the client unchanged.
func (e *Engine) LoadLibrary(libs *Libraries, code string, o LoadOptions) (name string, err error) {
	name, language, body, err := parseHeader(code)
	switch {
	case err != nil:
	case !validName(name):
		err = errors.New(errBadName)
	case !strings.EqualFold(language, EngineName):
		err = fmt.Errorf("ERR Engine '%s' not found", language)
	}
	if err != nil {
		header, _, _ := strings.Cut(code, "\n")
		return "", fmt.Errorf("%w%s", err, textfile.Hint(header))
	}
	old := libs.libraries[name]
	if old != nil && !o.Replace {
		return "", fmt.Errorf("ERR Library '%s' already exists", name)
	}
	lib := &Library{Name: name, Code: code}
	ctx := &loadContext{LoadOptions: o, lib: lib, began: time.Now()}
	if err := e.functions.load(ctx, body); err != nil {
		return "", err
	}
	if len(lib.Functions) == 0 {
		return "", errors.New("ERR No functions registered")
	}
	lib.size += int64(len(code) + entryBytes*(1+len(lib.Functions)))
	e.prepareCopies(lib)
	if old != nil {
		libs.unlink(old)
	}
	if err := libs.add(lib); err != nil {
		if old != nil {
			libs.link(old)
		}
		return "", err
	}
	return name, nil
}

// NewLibraries returns an empty set. The caller can load libraries into it and then pass it to Merge or Replace.
func (e *Engine) NewLibraries() *Libraries { return newLibraries() }

const errBadName = "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least " +
	"one character long"

func validName(name string) bool {
	for _, b := range []byte(name) {
		if letter := b|0x20 >= 'a' && b|0x20 <= 'z'; !letter && (b < '0' || b > '9') && b != '_' {
			return false
		}
	}
	return name != ""
}

// LibraryName returns the name of a library, or "" if its code has no valid header.
func LibraryName(code string) string {
	name, _, _, _ := parseHeader(code)
	return name
}

// parseHeader parses the shebang line of a library, such as "#!lua name=mylib". The returned body starts with the
// newline that ends the shebang line, so that its line numbers match the original code.
func parseHeader(code string) (name, language, body string, err error) {
	if !strings.HasPrefix(code, "#!") {
		return "", "", "", errors.New("ERR Missing library metadata")
	}
	end := strings.IndexByte(code, '\n')
	if end < 0 {
		return "", "", "", errors.New("ERR Invalid library metadata")
	}
	list, ok := words.Strings(code[:end])
	if !ok || len(list) == 0 {
		return "", "", "", errors.New("ERR Invalid library metadata")
	}
	named := false
	for _, word := range list[1:] {
		if len(word) < 5 || !strings.EqualFold(word[:5], "name=") {
			return "", "", "", fmt.Errorf("ERR Invalid metadata value given: %s", word)
		}
		if named {
			return "", "", "", errors.New("ERR Invalid metadata value, name argument was given multiple times")
		}
		name, named = word[5:], true
	}
	if !named {
		return "", "", "", errors.New("ERR Library name was not given")
	}
	return name, list[0][2:], code[end:], nil
}

// openFunctions initializes the VM for functions. Their environment is an empty table, whose __index metafield normally
// points to the real globals. While a library is being loaded, __index points to loadGlobals instead, which contains
// only a reduced version of the redis API. This indirection lets the VM switch the globals without changing the
// environment of each function.
func (m *vm) openFunctions(server Server) {
	m.open(m.newRedisTable(server), server)
	m.loadGlobals = m.newLoadGlobals(server)
	m.realGlobals, m.Globals = m.Globals, lua.NewTable(0, 0)
	m.Globals.SetMetatable(lua.NewTable(0, 0))
	m.setVisibleGlobals(m.realGlobals)
	seal(m.Globals)
}

func (m *vm) newLoadGlobals(server Server) *lua.Table {
	redis := m.library([]libraryFunc{{"register_function", registerFunction}})
	m.addLoadTimeAPI(redis, server)
	m.rejectUndefined(redis)
	globals := lua.NewTable(0, 0)
	globals.SetField("redis", redis.Value())
	globals.SetField("server", redis.Value())
	m.rejectUndefined(globals)
	seal(globals)
	return globals
}

// setVisibleGlobals sets the table in which functions look up global variables.
func (m *vm) setVisibleGlobals(globals *lua.Table) {
	m.Globals.Metatable().SetField("__index", globals.Value())
}

// load compiles and runs the top-level code of a library.
func (m *vm) load(l *loadContext, body string) error {
	p, err := lua.Compile(body, "@user_function")
	if err != nil {
		return fmt.Errorf("ERR Error compiling function: %w%s", err, textfile.Hint(body))
	}
	l.lib.size = int64(p.Size())
	globals, collate := m.loadGlobals, m.Collate
	if l.Server != nil {
		globals, m.Collate = m.newLoadGlobals(*l.Server), nil
	}
	if l.Accepted {
		m.SetLimit(m.Memory() + 2*MaxMemory) // with a margin, because memory is only measured now and then
		defer m.SetLimit(MaxMemory)
	}
	m.setVisibleGlobals(globals)
	m.loading = l
	defer func() {
		m.loading, m.Collate = nil, collate
		m.setVisibleGlobals(m.realGlobals)
	}()
	if _, luaErr := m.call(m.Bind(p)); luaErr != nil {
		text, _ := errorText(luaErr.Value)
		if abortErr := m.AbortReason(); abortErr != nil {
			text = "ERR " + abortErr.Error()
		}
		return fmt.Errorf("ERR Error registering functions: %s", text)
	}
	return nil
}

// registerFunction implements redis.register_function, which takes either a name and a callback or a table of named
// arguments.
func registerFunction(c call) int {
	l := c.m.loading
	if l == nil {
		return c.raise("redis.register_function can only be called on FUNCTION LOAD command")
	}
	f := &Function{Flags: Declared}
	errMsg := ""
	switch c.Len() {
	case 1:
		errMsg = f.readTable(c)
	case 2:
		errMsg = f.readArguments(c)
	default:
		errMsg = "wrong number of arguments to redis.register_function"
	}
	switch {
	case errMsg != "":
		return c.raise(errMsg)
	case !validName(f.Name):
		return c.raise(strings.TrimPrefix(errBadName, "ERR "))
	case slices.ContainsFunc(l.lib.Functions, func(other *Function) bool { return other.Name == f.Name }):
		return c.raise("Function already exists in the library")
	}
	l.lib.Functions = append(l.lib.Functions, f)
	return 0
}

// readArguments parses the positional form of redis.register_function.
func (f *Function) readArguments(c call) (errMsg string) {
	var ok bool
	if f.Name, ok = cloneString(c.Arg(1)); !ok {
		return "first argument to redis.register_function must be a string"
	}
	f.fn = c.Arg(2).AsFunction()
	if f.fn == nil {
		return "second argument to redis.register_function must be a function"
	}
	return ""
}

// readTable parses the form of redis.register_function that takes a table of named arguments.
func (f *Function) readTable(c call) (errMsg string) {
	t := c.Arg(1).AsTable()
	if t == nil {
		return "calling redis.register_function with a single argument is only applicable to Lua table " +
			"(representing named arguments)."
	}
	named := false
	for k, v := range t.All {
		name, ok := cloneString(k)
		if !ok {
			return "named argument key given to redis.register_function is not a string"
		}
		switch strings.ToLower(name) {
		case "function_name":
			f.Name, named = cloneString(v)
			if !named {
				return "function_name argument given to redis.register_function must be a string"
			}
		case "description":
			f.Description, f.HasDescription = cloneString(v)
			if !f.HasDescription {
				return "description argument given to redis.register_function must be a string"
			}
		case "callback":
			f.fn = v.AsFunction()
			if f.fn == nil {
				return "callback argument given to redis.register_function must be a function"
			}
		case "flags":
			list := v.AsTable()
			if list == nil {
				return "flags argument to redis.register_function must be a table representing function flags"
			}
			if !f.readFlags(list) {
				return "unknown flag given"
			}
		default:
			return "unknown argument given to redis.register_function"
		}
	}
	switch {
	case !named:
		return "redis.register_function must get a function name argument"
	case f.fn == nil:
		return "redis.register_function must get a callback argument"
	}
	return ""
}

func (f *Function) readFlags(list *lua.Table) bool {
	for i := 1; ; i++ {
		v := list.Index(i)
		if v.IsNil() {
			return true
		}
		name, _ := cloneString(v)
		flag := flagByName(strings.ToLower(name))
		if flag == 0 {
			return false
		}
		f.Flags |= flag
	}
}

// cloneString returns a copy of a string or number as a Go string that may outlive the call.
func cloneString(v lua.Value) (text string, ok bool) {
	text, ok = v.ToString()
	return strings.Clone(text), ok
}

// CallFunction runs f on the original variables of its library, and writes its reply to r.Out. The caller must have
// exclusive access to the engine.
func (e *Engine) CallFunction(f *Function, r *Run) {
	r.name, e.running = f.Name, f.library
	e.functions.execute(r, f.fn, e.functions.copyList(r.Keys), e.functions.copyList(r.Args))
	e.running = nil
}

// copyList returns a Lua array with a copy of each string in texts. The copies are needed because a function may retain
// the strings after it returns.
func (m *vm) copyList(texts [][]byte) lua.Value {
	t := m.NewList(len(texts))
	for i, text := range texts {
		t.SetIndex(i+1, m.Bytes(text))
	}
	return t.Value()
}
