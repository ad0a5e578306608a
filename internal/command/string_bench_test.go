package command

import (
	"strings"
	"testing"
)

// hotLines holds the commands that must not allocate. They use the keys that prepareHot creates.
var hotLines = []struct{ name, line string }{
	{"get", "GET str"},
	{"get-int", "GET int"},
	{"get-missing", "GET none"},
	{"set-same-size", "SET str " + hotValue},
	{"set-int", "SET int 12345"},
	{"set-ex", "SET ttl v EX 100"},
	{"set-xx", "SET str " + hotValue + " XX"},
	{"setex", "SETEX ttl 100 v"},
	{"getset", "GETSET str " + hotValue},
	{"getex", "GETEX str"},
	{"incr", "INCR int"},
	{"incrbyfloat", "INCRBYFLOAT float 0.25"},
	{"mget", "MGET str int none ttl"},
	{"mset", "MSET str " + hotValue + " int 1 ttl v"},
	{"setrange", "SETRANGE bits 2 x"},
	{"getrange", "GETRANGE str 2 10"},
	{"strlen", "STRLEN int"},
	{"setbit", "SETBIT bits 77 1"},
	{"getbit", "GETBIT bits 77"},
	{"bitcount", "BITCOUNT bits"},
	{"bitcount-bits", "BITCOUNT bits 5 -5 BIT"},
	{"bitpos", "BITPOS bits 1"},
	{"bitfield", "BITFIELD bits SET u8 #3 200 INCRBY i20 77 1 GET u4 0"},
	{"bitfield_ro", "BITFIELD_RO bits GET u8 #3"},
}

const hotValue = "a value of 32 bytes, as of sizes"

func prepareHot(t testing.TB) *runner {
	r := newRunner(t)
	r.c.W.Space().Hooks.Notify = nil
	session(r, "SET str x", "+OK|", "SET int 1000", "+OK|", "SET ttl v EX 10", "+OK|", "SET float 0.5", "+OK|",
		"SETBIT bits 4095 1", ":0|")
	return r
}

func hotArgs(line string) (argv [][]byte) {
	if head, rest, ok := strings.Cut(line, hotValue); ok {
		return append(append(hotArgs(head), []byte(hotValue)), hotArgs(rest)...)
	}
	for _, word := range strings.Fields(line) {
		argv = append(argv, []byte(word))
	}
	return argv
}

func TestStringsDoNotAllocate(t *testing.T) {
	r := prepareHot(t)
	for _, hot := range hotLines {
		argv := hotArgs(hot.line)
		if reply := r.run(argv); reply[0] == '-' {
			t.Errorf("%s: %q", hot.line, reply)
		}
		if n := testing.AllocsPerRun(100, func() { r.run(argv) }); n != 0 {
			t.Errorf("%s: %v allocations", hot.line, n)
		}
	}
}

func BenchmarkStrings(b *testing.B) {
	r := prepareHot(b)
	for _, hot := range hotLines {
		argv := hotArgs(hot.line)
		b.Run(hot.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				r.run(argv)
			}
		})
	}
}

// BenchmarkLargeBitmaps operates on 1 MiB bitmaps. The reported throughput counts bytes read.
func BenchmarkLargeBitmaps(b *testing.B) {
	const size = 1 << 20
	r := newRunner(b)
	r.c.W.Space().Hooks.Notify = nil
	for _, k := range []string{"x", "y", "z"} {
		r.do("SET", k, strings.Repeat("\xFE", size))
	}
	r.do("SET", "zeros", strings.Repeat("\x00", size))
	for _, bench := range []struct {
		line  string
		bytes int64
	}{
		{"BITCOUNT x", size},
		{"BITPOS zeros 1", size},
		{"BITOP AND d x y z", 3 * size},
		{"BITOP OR d x y z", 3 * size},
		{"BITOP XOR d x y z", 3 * size},
		{"BITOP NOT d x", size},
	} {
		argv := hotArgs(bench.line)
		b.Run(strings.Join(strings.Fields(bench.line)[:2], "-"), func(b *testing.B) {
			b.SetBytes(bench.bytes)
			b.ReportAllocs()
			for b.Loop() {
				r.run(argv)
			}
		})
	}
}
