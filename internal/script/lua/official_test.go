package lua

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var officialFlag = flag.String("official", "", "the folder of the test-suite of Lua 5.1, whose files TestOfficial runs")

// skippedFiles lists the files of the official test suite that need features that this package omits.
var skippedFiles = map[string]string{
	"all.lua":        "it runs the others",
	"api.lua":        "the interface for C",
	"attrib.lua":     "modules",
	"big.lua":        "texts that are too long for 32 bits",
	"checktable.lua": "it looks into tables by the interface for C",
	"code.lua":       "it looks at bytecode by the interface for C",
	"db.lua":         "the library debug",
	"files.lua":      "files",
	"gc.lua":         "the collector, which is Go's",
	"main.lua":       "the command line of PUC-Rio's interpreter",
}

// skippedSections lists the sections of other files that are skipped for the same reason, identified by their first and
// last text.
var skippedSections = map[string][]struct{ begin, end, why string }{
	"closure.lua": {{"-- coroutine environments", "print'OK'", "debug.setfenv of a coroutine"}},
	"errors.lua": {
		{`checkmessage("getmetatable(io.stdin)`, "\n", "files"},
		{"local stack = {}", "assert(i > 15)", "the text of debug.traceback"},
	},
	"events.lua": {{"-- testing metatables for basic types", "print 'OK'", "debug.setmetatable"}},
	"math.lua": {
		{`assert(tonumber('\n  -10  \n', 36)`, "\n", "negative numbers with a base are as large as a long of 32 bits: PUC-Rio's own fails where it has 64"},
		{"assert(tonumber('-fFfa', 16)", "\n", "the same"},
		{"assert(tonumber('-fffffFFFFF', 16)", "\n", "the same"},
	},
}

// officialPrelude defines stand-ins for the library functions that the tests use and this package omits.
const officialPrelude = `
local files, current = {}, nil
os = {
	clock = clock, time = clock, setlocale = function() end, getenv = function() end, tmpname = function() return 'temporary' end,
	remove = function(name) files[name] = nil return true end,
}
local function file()
	local text = {}
	return {
		write = function(self, ...) for i = 1, select('#', ...) do text[#text+1] = tostring((select(i, ...))) end return self end,
		read = function() return table.concat(text) end,
		seek = function() return 0 end,
		close = function() return true end,
	}
end
io = {
	tmpfile = file,
	output = function(name) current = file() files[name] = current end,
	write = function(...) current:write(...) end,
	close = function() end,
}
function dofile(name) return assert(loadstring(files[name]:read(), '@' .. name))() end
function print() end
function require() end -- checktable
function stat() end
local seed = 42
function math.randomseed() end
function math.random(low, high)
	seed = (seed * 16807) % 2147483647
	local f = seed / 2147483647
	if not low then return f end
	if not high then low, high = 1, low end
	return low + math.floor(f * (high - low + 1))
end`

// TestOfficial runs the official Lua test suite, which is available from lua.org.
func TestOfficial(t *testing.T) {
	if *officialFlag == "" {
		t.Skip("needs -official DIR, the directory of the official Lua test suite")
	}
	names, err := filepath.Glob(filepath.Join(*officialFlag, "*.lua"))
	if err != nil || len(names) == 0 {
		t.Fatalf("no tests in %s: %v", *officialFlag, err)
	}
	for _, name := range names {
		base := filepath.Base(name)
		t.Run(base, func(t *testing.T) {
			if why := skippedFiles[base]; why != "" {
				t.Skip("left out: " + why)
			}
			code, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			s := newOfficialState()
			for i, source := range []string{officialPrelude, removeSkippedSections(t, base, string(code))} {
				p, err := Compile(source, "@"+[]string{"prelude", base}[i])
				if err != nil {
					t.Fatal(err)
				}
				if _, err := s.Call(s.Bind(p), nil); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

func removeSkippedSections(t *testing.T, name, code string) string {
	for _, part := range skippedSections[name] {
		begin := strings.Index(code, part.begin)
		if begin < 0 {
			continue // the section exists only in other releases of the suite
		}
		end := strings.Index(code[begin:], part.end)
		if end < 0 {
			t.Fatalf("section %q lacks the end marker %q", part.begin, part.end)
		}
		end += begin + len(part.end)
		lines := strings.Repeat("\n", strings.Count(code[begin:end], "\n"))
		code = code[:begin] + lines + code[end:]
	}
	return code
}

// newOfficialState returns a state with the introspection functions that the suite needs.
func newOfficialState() *State {
	s := NewState()
	s.OpenLibrary()
	s.OpenDeprecated()
	define := func(t *Table, name string, f Native) { t.SetField(name, NewFunction(f).Value()) }
	define(s.Globals, "clock", func(c Call) int { return c.ReturnNumber(float64(time.Now().UnixNano()) / 1e9) })
	debug := NewTable(0, 0)
	define(debug, "getinfo", getInfo)
	define(debug, "traceback", func(c Call) int { return c.Return(c.Arg(1)) })
	s.Globals.SetField("debug", debug.Value())
	return s
}

// getInfo implements the subset of debug.getinfo that the suite uses.
func getInfo(c Call) int {
	info, f := NewTable(0, 0), c.Arg(1).AsFunction()
	if f == nil {
		at, ok := c.t.frameAtLevel(c.Int(1))
		if !ok {
			return c.Return(Value{})
		}
		if at == nil {
			info.SetField("what", String("tail"))
			return c.Return(info.Value())
		}
		f = at.fn
		info.SetField("currentline", Number(float64(at.line())))
		info.SetField("name", String(c.t.CalledAs(c.Int(1))))
	}
	info.SetField("what", String("C"))
	if p := f.proto; p != nil {
		info.SetField("what", String("Lua"))
		info.SetField("source", String(p.source))
		info.SetField("short_src", String(p.name))
		info.SetField("linedefined", Number(float64(p.line)))
	}
	info.SetField("func", f.Value())
	return c.Return(info.Value())
}
