package script

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"vermilion/internal/base/words"
	"vermilion/internal/script/lua"
)

// Libraries are libraries of functions, and the functions by name. Values are not changed once they are in here, so
// that a copy of the maps is a copy of everything.
type Libraries struct {
	libraries map[string]*Library
	functions map[string]*Function // by name in lower case
	bytes     int64                // of the libraries' texts
}

// Library is a library of functions.
type Library struct {
	Name      string
	Code      string // with its first line
	Functions []*Function
}

// Function is a function that FCALL can call.
type Function struct {
	Name        string
	Description string
	Described   bool // there is a description, if an empty one
	Flags       Flags

	fn *lua.Function
}

func newLibraries() *Libraries {
	return &Libraries{libraries: map[string]*Library{}, functions: map[string]*Function{}}
}

// EngineName is the name of the only language.
const EngineName = "LUA"

// All are all libraries by name.
func (l *Libraries) All() []*Library {
	return slices.SortedFunc(maps.Values(l.libraries), func(a, b *Library) int { return strings.Compare(a.Name, b.Name) })
}

// LibraryCount and FunctionCount are the numbers of libraries and functions.
func (l *Libraries) LibraryCount() int { return len(l.libraries) }

// FunctionCount is the number of functions.
func (l *Libraries) FunctionCount() int { return len(l.functions) }

// Function is the function of that name, in any case, or nil.
func (l *Libraries) Function(name []byte) *Function { return l.functions[string(bytes.ToLower(name))] }

func (l *Libraries) link(lib *Library) {
	l.libraries[lib.Name] = lib
	for _, f := range lib.Functions {
		l.functions[strings.ToLower(f.Name)] = f
	}
	l.bytes += int64(len(lib.Code))
}

func (l *Libraries) unlink(lib *Library) {
	delete(l.libraries, lib.Name)
	for _, f := range lib.Functions {
		delete(l.functions, strings.ToLower(f.Name))
	}
	l.bytes -= int64(len(lib.Code))
}

// Delete removes a library and says whether it was there.
func (l *Libraries) Delete(name string) bool {
	lib := l.libraries[name]
	if lib == nil {
		return false
	}
	l.unlink(lib)
	return true
}

// Clear removes all libraries.
func (l *Libraries) Clear() { *l = *newLibraries() }

// Replace makes other's libraries the only ones.
func (l *Libraries) Replace(other *Libraries) { *l = *other }

// Join adds other's libraries. One that is there already is replaced, or else an error. After an error nothing has
// changed.
func (l *Libraries) Join(other *Libraries, replace bool) error {
	joined := Libraries{maps.Clone(l.libraries), maps.Clone(l.functions), l.bytes}
	for _, lib := range other.All() {
		if old := joined.libraries[lib.Name]; old != nil {
			if !replace {
				return fmt.Errorf("ERR Library %s already exists", lib.Name)
			}
			joined.unlink(old)
		}
	}
	for _, lib := range other.All() {
		if err := joined.add(lib); err != nil {
			return err
		}
	}
	*l = joined
	return nil
}

// add adds a library unless one of its functions is there already.
func (l *Libraries) add(lib *Library) error {
	for _, f := range lib.Functions {
		if l.functions[strings.ToLower(f.Name)] != nil {
			return fmt.Errorf("ERR Function %s already exists", f.Name)
		}
	}
	l.link(lib)
	return nil
}

// loadCall is a library that is being loaded: its code runs and registers functions.
type loadCall struct {
	lib     *Library
	began   time.Time
	timeout time.Duration // 0: none
	log     func(level int, text string)
}

// LoadOptions say how a library is loaded.
type LoadOptions struct {
	Replace bool                         // a library of the same name
	Timeout time.Duration                // of its code; 0: none
	Log     func(level int, text string) // for redis.log; nil: nowhere
}

// LoadLibrary loads a library from its code into libs, which may be the engine's own, and returns its name. The error
// is the reply.
func (e *Engine) LoadLibrary(libs *Libraries, code string, o LoadOptions) (name string, err error) {
	name, language, body, err := readHeader(code)
	if err != nil {
		return "", err
	}
	if !validName(name) {
		return "", errors.New(errBadName)
	}
	if !strings.EqualFold(language, EngineName) {
		return "", fmt.Errorf("ERR Engine '%s' not found", language)
	}
	old := libs.libraries[name]
	if old != nil && !o.Replace {
		return "", fmt.Errorf("ERR Library '%s' already exists", name)
	}
	lib := &Library{Name: name, Code: code}
	if err := e.functions.load(&loadCall{lib: lib, began: time.Now(), timeout: o.Timeout, log: o.Log}, body); err != nil {
		return "", err
	}
	if len(lib.Functions) == 0 {
		return "", errors.New("ERR No functions registered")
	}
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

// NewLibraries returns an empty set, to load into and then join or replace the engine's.
func (e *Engine) NewLibraries() *Libraries { return newLibraries() }

const errBadName = "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long"

func validName(name string) bool {
	for _, b := range []byte(name) {
		if letter := b|0x20 >= 'a' && b|0x20 <= 'z'; !letter && (b < '0' || b > '9') && b != '_' {
			return false
		}
	}
	return name != ""
}

// readHeader reads the first line of a library, "#!lua name=mylib". body begins with the end of that line, so that
// lines keep their numbers.
func readHeader(code string) (name, language, body string, err error) {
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

// openFunctions readies a machine for functions. Their globals are an empty table that refers to the real ones; while a
// library is loaded, it refers to a small table redis and nothing else.
func (m *machine) openFunctions(server Server) {
	m.open(m.api(server), server)
	redis := m.library([]named{{"register_function", registerFunction}})
	m.describe(redis, server)
	m.guard(redis)
	m.loadGlobals = lua.NewTable(0, 0)
	m.loadGlobals.SetField("redis", redis.Value())
	m.loadGlobals.SetField("server", redis.Value())
	m.guard(m.loadGlobals)
	seal(m.loadGlobals)

	m.realGlobals, m.Globals = m.Globals, lua.NewTable(0, 0)
	m.Globals.SetMetatable(lua.NewTable(0, 0))
	m.see(m.realGlobals)
	seal(m.Globals)
}

// see says which globals code of functions finds.
func (m *machine) see(globals *lua.Table) { m.Globals.Metatable().SetField("__index", globals.Value()) }

// load runs the code of a library.
func (m *machine) load(l *loadCall, body string) error {
	p, err := lua.Compile(body, "@user_function")
	if err != nil {
		return fmt.Errorf("ERR Error compiling function: %w", err)
	}
	m.see(m.loadGlobals)
	m.loading = l
	defer func() {
		m.loading = nil
		m.see(m.realGlobals)
	}()
	if _, failed := m.call(m.Bind(p)); failed != nil {
		text, _ := failureText(failed.Value)
		if ended := m.Ended(); ended != nil {
			text = "ERR " + ended.Error()
		}
		return fmt.Errorf("ERR Error registering functions: %s", text)
	}
	return nil
}

// registerFunction is redis.register_function(name, callback), or of a table with these and more.
func registerFunction(c call) int {
	l := c.m.loading
	if l == nil {
		return c.refuse("redis.register_function can only be called on FUNCTION LOAD command")
	}
	f := &Function{Flags: Declared}
	wrong := ""
	switch c.Len() {
	case 1:
		wrong = f.readTable(c)
	case 2:
		wrong = f.readArguments(c)
	default:
		wrong = "wrong number of arguments to redis.register_function"
	}
	switch {
	case wrong != "":
		return c.refuse(wrong)
	case !validName(f.Name):
		return c.refuse(strings.TrimPrefix(errBadName, "ERR "))
	case slices.ContainsFunc(l.lib.Functions, func(other *Function) bool { return other.Name == f.Name }):
		return c.refuse("Function already exists in the library")
	}
	l.lib.Functions = append(l.lib.Functions, f)
	return 0
}

func (f *Function) readArguments(c call) (wrong string) {
	var ok bool
	if f.Name, ok = textOf(c.Arg(1)); !ok {
		return "first argument to redis.register_function must be a string"
	}
	f.fn = c.Arg(2).AsFunction()
	if f.fn == nil {
		return "second argument to redis.register_function must be a function"
	}
	return ""
}

func (f *Function) readTable(c call) (wrong string) {
	t := c.Arg(1).AsTable()
	if t == nil {
		return "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments)."
	}
	named := false
	for k, v := range t.All {
		name, ok := textOf(k)
		if !ok {
			return "named argument key given to redis.register_function is not a string"
		}
		switch strings.ToLower(name) {
		case "function_name":
			f.Name, named = textOf(v)
			if !named {
				return "function_name argument given to redis.register_function must be a string"
			}
		case "description":
			f.Description, f.Described = textOf(v)
			if !f.Described {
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
		name, _ := textOf(v)
		flag := flagNamed(strings.ToLower(name))
		if flag == 0 {
			return false
		}
		f.Flags |= flag
	}
}

// textOf is the text of a string or number, to be kept.
func textOf(v lua.Value) (text string, ok bool) {
	text, ok = v.ToString()
	return strings.Clone(text), ok
}

// CallFunction runs a function and replies what it returns.
func (e *Engine) CallFunction(f *Function, r *Run) {
	r.name = f.Name
	e.functions.execute(r, f.fn, e.functions.list(r.Keys), e.functions.list(r.Args))
}

// list is a table of texts, which a function may keep.
func (m *machine) list(texts [][]byte) lua.Value {
	t := m.NewList(len(texts))
	for i, text := range texts {
		t.SetIndex(i+1, m.Bytes(text))
	}
	return t.Value()
}
