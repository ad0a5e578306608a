package script

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"vermilion/internal/net/resp"
)

// fakeHost is a Host that implements ECHO and SET and records its calls.
type fakeHost struct {
	out        *resp.Writer
	reply      []byte
	calls      int
	interrupts int // number of Interrupt calls
	killAt     int // the Interrupt call from which the script is killed; 0 means never
	repl       Repl
}

func (h *fakeHost) Call(args [][]byte, proto int) []byte {
	h.calls++
	w := resp.Writer{Buf: h.reply[:0], Proto: proto}
	switch strings.ToLower(string(args[0])) {
	case "echo":
		w.Bulk(args[1])
	case "panic":
		panic("BUG: for the test")
	default:
		w.Error("ERR no such command")
	}
	h.reply = w.Buf
	return w.Buf
}

func (h *fakeHost) Allowed([][]byte) (known, complete, allowed bool) { return true, true, true }
func (h *fakeHost) Log(int, string)                                  {}
func (h *fakeHost) Error(text string, _ bool)                        { h.out.Error(text) }
func (h *fakeHost) ReplyLimits() (output, memory int)                { return math.MaxInt, 32 << 20 }
func (h *fakeHost) Interrupt() bool {
	h.interrupts++
	return h.killAt != 0 && h.interrupts >= h.killAt
}

func server() Server { return Server{Redis: "7.0.15"} }

func newInterpreter() *Interpreter { return New(server, analyze, nil).NewInterpreter() }

// eval runs a script and returns its reply.
func eval(t testing.TB, e *Interpreter, h *fakeHost, code string, args ...string) string {
	t.Helper()
	s, err := e.Load([]byte(code))
	if err != nil {
		return err.Error()
	}
	out := resp.Writer{Proto: 2}
	h.out = &out
	r := &Run{Host: h, Out: &out}
	for _, a := range args {
		r.Args = append(r.Args, []byte(a))
	}
	e.Eval(s, r)
	return string(out.Buf)
}

func TestKillCannotBeCaught(t *testing.T) {
	for _, code := range []string{
		"while true do end",
		"while true do pcall(function() while true do end end) end",
		"while true do xpcall(function() while true do end end, function() while true do end end) end",
		"local c = coroutine.wrap(function() while true do end end) while true do pcall(c) end",
		"while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
		"while true do pcall(redis.call, 'nosuch') end",
		"table.sort({1, 2, 3}, function() while true do end end)",
		"local function f() return f() end f()",
		"while true do loadstring('while true do end')() end",
	} {
		e, h := newInterpreter(), &fakeHost{killAt: 3}
		if got := eval(t, e, h, code); !strings.Contains(got, "killed by user") {
			t.Errorf("%s: %q", code, got)
		}
		if got := eval(t, e, &fakeHost{}, "return 5"); got != ":5\r\n" {
			t.Errorf("after %s: %q", code, got)
		}
	}
}

// TestLimitsRaiseErrors checks that excessive depth or size causes an error instead of a crash.
func TestLimitsRaiseErrors(t *testing.T) {
	e := newInterpreter()
	nest := func(open, middle, shut string, n int) string {
		return strings.Repeat(open, n) + middle + strings.Repeat(shut, n)
	}
	for name, code := range map[string]string{
		"recursion":             "local function f() return 1 + f() end return f()",
		"recursion by pcall":    "local function f() return select(2, pcall(f)) end return 'x' .. f()",
		"recursion by xpcall":   "local f f = function() return select(2, xpcall(f, tostring)) end return 'x' .. f()",
		"recursion by resume":   "local function f() return coroutine.wrap(f)() end return f()",
		"recursion by gsub":     "local function f() return ('x'):gsub('x', f) end return f()",
		"recursion by tostring": "local t = setmetatable({}, {}) getmetatable(t).__tostring = function(t) return tostring(t) end return tostring(t)",
		"recursion by index":    "local t = setmetatable({}, {}) getmetatable(t).__index = function(t, k) return t[k] end return t.x",
		"a long text":           "return ('x'):rep(1e10)",
		"tables":                "return " + nest("{", "1", "}", 100000),
		"blocks":                nest("do ", "", " end", 100000),
		"functions":             nest("(function() return ", "1", " end)()", 100000),
		"minus":                 "return " + nest("- ", "1", "", 100000),
		"a joined text":         "return 'a'" + strings.Repeat("..'a'", 100000),
		"a pattern":             "return ('a'):rep(1000000):find(('a?'):rep(1000) .. 'b')",
		"unpack":                "return {unpack({}, 1, 1e8)}",
		"a reply":               "local t = {} t[1] = t return t",
	} {
		if got := eval(t, e, &fakeHost{killAt: 200}, code); !strings.Contains(got, "ERR") && !strings.Contains(got, "overflow") {
			t.Errorf("%s: %.100q", name, got)
		}
	}
	eval(t, e, &fakeHost{killAt: 200}, `local t, n = setmetatable({}, {}), 0
		getmetatable(t).__index = function(_, k)
			if k > 0 then return t[k-1] end
			n = n + 1
			if n < 150 then pcall(function() return t[19900] end) end
			return 0
		end
		return t[19900]`) // any result is acceptable
	if got := eval(t, e, &fakeHost{}, "return 5"); got != ":5\r\n" {
		t.Errorf("next script replied %q, want :5", got)
	}
}

// TestTablesWithHoles checks that a large index does not allocate slots for all smaller indexes.
func TestTablesWithHoles(t *testing.T) {
	e := newInterpreter()
	code := "local t = {} for i = 1, 100 do t[i * 1000003] = i end t[5] = 1 local n = 0 for k, v in pairs(t) do n = n + v end return {n, t[2000006], #cmsgpack.pack(t)}"
	if got := eval(t, e, &fakeHost{}, code); got != "*3\r\n:5051\r\n:2\r\n:605\r\n" {
		t.Errorf("got %q", got)
	}
}

func TestLongStringsDoNotRecurse(t *testing.T) {
	e := newInterpreter()
	code := "local s = ('a'):rep(5000000) return {#s:match('.*'), #s:match('a+'), #s:match('.-$'), s:find('b') == nil, #s:gsub('a', 'b')}"
	if got := eval(t, e, &fakeHost{}, code); got != "*5\r\n:5000000\r\n:5000000\r\n:5000000\r\n:1\r\n:5000000\r\n" {
		t.Errorf("got %q", got)
	}
}

// TestHostPanicsPropagate checks that a panic in the server does not become an error that a script can catch.
func TestHostPanicsPropagate(t *testing.T) {
	for _, code := range []string{"redis.call('panic')", "pcall(redis.call, 'panic')", "coroutine.wrap(function() redis.call('panic') end)()"} {
		func() {
			defer func() {
				if r := recover(); r == nil || !strings.Contains(fmt.Sprint(r), "BUG") {
					t.Errorf("%s: recovered %v", code, r)
				}
			}()
			eval(t, newInterpreter(), &fakeHost{}, code)
			t.Errorf("%s: no panic", code)
		}()
	}
}

// TestScriptsAreIsolated checks that a script's changes to its environment are invisible to the next script.
func TestScriptsAreIsolated(t *testing.T) {
	e := newInterpreter()
	probe := "return {type(redis.call), #('abc'):rep(2), string.format('%d', 5), type(cjson.encode), ('x'):upper(), KEYS == nil and 1 or 0}"
	want := eval(t, e, &fakeHost{}, probe)
	for _, code := range []string{
		"redis.call = nil", "string.rep = nil", "getmetatable('').__index = nil", "getmetatable('').__index.rep = nil", "setmetatable(_G, {})",
		"getmetatable(_G).__index = nil", "rawset(_G, 'redis', nil)", "rawset(redis, 'call', nil)", "table.insert(redis, 1)", "table.remove(string)",
		"for k in pairs(string) do string[k] = nil end", "local _, t = pairs(redis) t.call = nil", "_G = nil", "KEYS = nil", "_G.KEYS = nil", "table.sort(redis)",
		"local mt = getmetatable(redis) if mt then mt.__index = nil end", "setmetatable(redis, nil)", "cjson.encode = nil", "next = nil", "x = 1",
		"local f = loadstring('redis = nil') f()", "getmetatable(_G).__newindex = nil _G.x = 1",
	} {
		eval(t, e, &fakeHost{}, code)
		if got := eval(t, e, &fakeHost{}, probe); got != want {
			t.Fatalf("after %s: %q, want %q", code, got, want)
		}
	}
}

// TestLongFunctionsAreInterruptible checks that long-running library functions poll Interrupt.
func TestLongFunctionsAreInterruptible(t *testing.T) {
	const list, text = "local t = {} for i = 1, 3e5 do t[i] = i end ", "local s = ('x'):rep(2e7) "
	for _, c := range []struct{ before, call string }{
		{list, "cjson.encode(t)"}, {list + "local s = cjson.encode(t) ", "cjson.decode(s)"}, {text, "cjson.encode(s)"},
		{text + "s = cjson.encode(s) ", "cjson.decode(s)"}, {list, "cmsgpack.pack(t)"}, {list + "local s = cmsgpack.pack(t) ", "cmsgpack.unpack(s)"},
		{"local s = ('>'):rep(1e5) ", "struct.pack(s)"}, {text, "redis.sha1hex(s)"}, {text, "string.format('%q', s)"}, {text, "string.format(s)"},
		{text + "local r = s .. 'x' ", "for i = 1, 10 do local less = r < s end"}, {"local s = 'return 1' .. (' + 1'):rep(1e5) ", "loadstring(s)"}, {"local t = {} for i = 1, 7000 do t[i] = i end ", "for i = 1, 100 do unpack(t) end"},
	} {
		asked := func(code string) int {
			h := &fakeHost{}
			if reply := eval(t, newInterpreter(), h, code); reply[0] == '-' {
				t.Errorf("%s: %s", code, reply)
			}
			return h.interrupts
		}
		if without, with := asked(c.before), asked(c.before+c.call); with < without+5 {
			t.Errorf("%s called Interrupt %d times, want at least 5", c.call, with-without)
		}
	}
}

func TestLoadTimeout(t *testing.T) {
	e := New(server, analyze, nil)
	_, err := e.LoadLibrary(e.Libraries, "#!lua name=l\nwhile true do end", LoadOptions{Timeout: time.Millisecond})
	if err == nil || !strings.Contains(err.Error(), "FUNCTION LOAD timeout") {
		t.Errorf("got %v", err)
	}
	if got := e.LibraryCount(); got != 0 {
		t.Errorf("%d libraries", got)
	}
}

// TestShortScriptsAllocateNothing checks that short scripts allocate only from the recycled region.
func TestShortScriptsAllocateNothing(t *testing.T) {
	for _, code := range []string{
		"return redis.call('echo', ARGV[1])",
		"if redis.call('echo', ARGV[1]) == ARGV[1] then return redis.call('echo', 'x') else return 0 end",
		"local n = tonumber(redis.call('echo', '41')) + 1 return tostring(n) .. ':' .. ARGV[1]",
		"local t = {1, 2, {name = ARGV[1]}} for i = 1, 10 do t[i] = i % 3 end return t",
		// Job queues begin their scripts with dozens of functions, more than a new region holds.
		"local function f() return 0 end " + strings.Repeat("local g = f local function f() return g() end ", 60) +
			"return f()",
		"local t for i = 1, 100 do t = {id = i, next = t} end return t.id",
	} {
		e, h := newInterpreter(), &fakeHost{}
		s, err := e.Load([]byte(code))
		if err != nil {
			t.Fatal(err)
		}
		out := resp.Writer{Proto: 2}
		h.out = &out
		r := &Run{Host: h, Out: &out, Args: [][]byte{[]byte("hello")}}
		run := func() { out.Buf = out.Buf[:0]; e.Eval(s, r) }
		for range 10 { // lets the region grow
			run()
		}
		if n := testing.AllocsPerRun(100, run); n != 0 {
			t.Errorf("%s: %v allocations", code, n)
		}
	}
}

// The closures of a script can stay reachable from its ARGV while the next script's memory is measured.
func TestMeasuringAfterRecycledClosures(t *testing.T) {
	i := newInterpreter()
	closures, err := i.Load([]byte("for n = 1, 5000 do local t = {} end " +
		"local x = 1 for n = 1, 5000 do ARGV[n] = function() return x end end return 1"))
	if err != nil {
		t.Fatal(err)
	}
	out := resp.Writer{Proto: 2}
	host, many := &fakeHost{out: &out}, make([][]byte, 100_000)
	for range 20 {
		i.Eval(closures, &Run{Host: host, Out: &out, Keys: many, Args: many})
	}
	if want := strings.Repeat(":1\r\n", 20); string(out.Buf) != want {
		t.Errorf("got %q", out.Buf)
	}
}

// TestMemoryIsCounted checks that memory retained by a library is reported, and that a script's garbage soon is not.
func TestMemoryIsCounted(t *testing.T) {
	e := New(server, analyze, nil)
	before := e.Memory().FunctionsVM
	if _, err := e.LoadLibrary(e.Libraries, "#!lua name=l\nlocal t = {} for i = 1, 1e5 do t[i] = i end redis.register_function('f', function() return #t end)",
		LoadOptions{}); err != nil {
		t.Fatal(err)
	}
	if got := e.Memory().FunctionsVM - before; got < 16e5 || got > 64e5 {
		t.Errorf("a table of 100,000 numbers takes %d bytes", got)
	}
	i := e.NewInterpreter()
	eval(t, i, &fakeHost{}, "return 1")
	before = i.Memory().ScriptsVM
	eval(t, i, &fakeHost{}, "local t = {} for i = 1, 1e5 do t[i] = i end")
	if got := i.Memory().ScriptsVM; before < 10e3 || got > 2*before {
		t.Errorf("%d bytes before a script, %d after it", before, got)
	}
}

func BenchmarkEval(b *testing.B) {
	for name, code := range map[string]string{
		"call":  "return redis.call('echo', ARGV[1])",
		"plain": "return 1",
		"loop":  "local x = 0 for i = 1, 1000 do x = x + i % 7 end return x",
		"join":  "return 'a:' .. ARGV[1] .. ':' .. 5",
	} {
		b.Run(name, func(b *testing.B) {
			e, h := New(server, analyze, nil).NewInterpreter(), &fakeHost{}
			s, err := e.Load([]byte(code))
			if err != nil {
				b.Fatal(err)
			}
			out := resp.Writer{Proto: 2}
			h.out = &out
			r := &Run{Host: h, Out: &out, Args: [][]byte{[]byte("hello")}}
			b.ReportAllocs()
			for b.Loop() {
				out.Buf = out.Buf[:0]
				e.Eval(s, r)
			}
		})
	}
}

func (h *fakeHost) SetRepl(to Repl) error {
	h.repl = to
	return nil
}

// A function can free the memory of its library to make room for another. A saved file must load nevertheless.
func TestAcceptedLibraryIgnoresMemoryOfOthers(t *testing.T) {
	e := New(server, analyze, nil)
	e.functions.SetLimit(30 << 20)
	load := func(name string, o LoadOptions) error {
		const code = "#!lua name=%s\nlocal s = ('x'):rep(2e7) redis.register_function('%[1]s', function() s = nil end)"
		_, err := e.LoadLibrary(e.Libraries, fmt.Sprintf(code, name), o)
		return err
	}
	if first, second := load("a", LoadOptions{}), load("b", LoadOptions{}); first != nil || second == nil {
		t.Fatalf("got %v and %v, want only the first library to fit", first, second)
	}
	if err := load("b", LoadOptions{Accepted: true}); err != nil {
		t.Error(err)
	}
}

func TestLibraryForOtherServerIgnoresLocale(t *testing.T) {
	e := New(server, analyze, func(a, b string) int { return strings.Compare(b, a) })
	const code = "#!lua name=l\nif 'a' < 'b' then redis.register_function('f', function() end) end"
	if _, err := e.LoadLibrary(e.Libraries, code, LoadOptions{Server: &Server{}}); err != nil {
		t.Error(err)
	}
	if _, err := e.LoadLibrary(e.Libraries, code, LoadOptions{Replace: true}); err == nil {
		t.Error("the locale is not back in force")
	}
}

// TestShortcutsAgreeWithFunctions compares direct calls, which try a lua.Shortcut, with calls by pcall, which do not.
func TestShortcutsAgreeWithFunctions(t *testing.T) {
	const code = `
local values = {0, 1, 3, 4, -1, 1.5, 33, 2^31, 2^53, 0/0, 1/0, '2', 'abc', '', true}
local function check(f, ...)
  local ok, want = pcall(f, ...)
  local directOK, got = pcall(function(...) local got = f(...) return got end, ...)
  assert(ok == directOK and (not ok or got == want))
  assert(not ok or select('#', f(...)) == select('#', pcall(f, ...)) - 1)
end
for _, f in ipairs{bit.band, bit.bor, bit.bxor, bit.lshift, bit.rshift, bit.arshift, bit.rol, bit.ror, string.byte} do
  check(f)
  for _, a in ipairs(values) do
    check(f, a)
    for _, b in ipairs(values) do
      check(f, a, b)
      check(f, a, b, 2)
      check(f, a, b, 'x')
    end
  end
end
return 1`
	if got := eval(t, newInterpreter(), &fakeHost{}, code); got != ":1\r\n" {
		t.Errorf("got %q, want 1", got)
	}
}
