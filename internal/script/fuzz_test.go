package script

import (
	"strings"
	"testing"
)

// fuzzBridge passes arbitrary bytes to a library function through code. The script must reply or fail, and never panic
// or hang.

func fuzzBridge(f *testing.F, code string, seeds ...string) {
	for _, s := range seeds {
		f.Add("", s)
		f.Add(s, s)
	}
	e := newInterpreter()
	f.Fuzz(func(t *testing.T, a, b string) {
		got := eval(t, e, &fakeHost{}, code, a, b)
		if strings.Contains(got, "runtime error") || strings.Contains(got, "goroutine") {
			t.Errorf("%q, %q: %s", a, b, got)
		}
	})
}

func FuzzJSON(f *testing.F) {
	fuzzBridge(f, "local v = cjson.decode(ARGV[2]) return cjson.encode(v)",
		`{"a":[1,2.5e3,null,true,"\u00e4\ud83d\ude00"]}`, `[[[`, `"\`, `-`, "\x00", `{"a":1,}`)
}

func FuzzMsgpack(f *testing.F) {
	fuzzBridge(f, "return cmsgpack.pack(cmsgpack.unpack(ARGV[2]))",
		"\x82\xa1a\x01\xa1b\x93\x01\xc0\xc3", "\xdd\xff\xff\xff\xff\x01", "\xdb\xff\xff\xff\xff", "\xcb\x01", "\xc1")
}

func FuzzStruct(f *testing.F) {
	fuzzBridge(f, "return {struct.unpack(ARGV[1], ARGV[2])}", ">i4bhls", "!8c0", "<I16f", "i32d", "c99999999999")
}

func FuzzPattern(f *testing.F) {
	fuzzBridge(f, "return {ARGV[2]:sub(1, 200):gsub(ARGV[1]:sub(1, 10), '%1')}", "(a*)%1", "%b()", "%f[%w]x-", "[^%a-z]+", "[", "%", "()", "(", ")")
}

func FuzzFormat(f *testing.F) {
	fuzzBridge(f, "return string.format(ARGV[1], ARGV[2], 3.5, -7, 'x')", "%s %d %i %q", "%-99.99s%5c", "%+.20g%#x%e", "%", "%%%", "%100d", "%.s%o%u")
}

// FuzzCompile checks that arbitrary source code either compiles or returns an error.
func FuzzCompile(f *testing.F) {
	for _, s := range []string{"return 1", "for i=1,2 do end", "local a <const> = 1", "goto x ::x::", "[[", "--[==[", "return 0x", "x = '\\", "return a.b:c'd'{}", "return ... .. ..."} {
		f.Add(s)
	}
	e := newInterpreter()
	f.Fuzz(func(t *testing.T, code string) {
		if got := eval(t, e, &fakeHost{killAt: 3}, code); strings.Contains(got, "runtime error") {
			t.Errorf("%q: %s", code, got)
		}
		e.engine.Flush()
	})
}
