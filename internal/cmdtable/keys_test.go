package cmdtable

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func toArgv(line string) [][]byte {
	var argv [][]byte
	for _, w := range words(line) {
		argv = append(argv, []byte(w))
	}
	return argv
}

// keysText writes keys as "argument:flags", flags as COMMAND GETKEYSANDFLAGS would.
func keysText(argv [][]byte, keys []KeyRef) string {
	var list []string
	for _, k := range keys {
		var flags []string
		for i, name := range keyFlagNames {
			if k.Flags&(1<<i) != 0 {
				flags = append(flags, name)
			}
		}
		list = append(list, fmt.Sprintf("%s:%s", argv[k.Pos], strings.Join(flags, "+")))
	}
	return strings.Join(list, " ")
}

// TestRoutingKeys has the lines for which RoutingKeys differs from KeyIndexes, and one of each search.
func TestRoutingKeys(t *testing.T) {
	for _, c := range []struct{ line, want string }{
		{"get k", "k:RO+access"},
		{"mset a 1 b 2", "a:OW+update b:OW+update"},
		{"mset a 1 b", "a:OW+update b:OW+update"},
		{"blpop a b 0", "a:RW+access+delete b:RW+access+delete"},
		{"bitop and d a b", "d:OW+update a:RO+access b:RO+access"},
		{"pfmerge d", "d:RW+access+insert"},
		{"copy a b db 1", "a:RO+access b:OW+update"},
		{"object freq k", "k:RO"},
		{"ping", ""},
		{"zunionstore d 2 a b", "a:RO+access b:RO+access d:OW+update"},
		{"zunionstore d 3 a b", ""},
		{"eval s 2 k l m", "k:RW+access+update l:RW+access+update"},
		{"eval s 0", ""},
		{"georadius k 0 0 1 m store a storedist b", "k:RO+access b:OW+update"},
		{"georadius k 0 0 1 m store store store b", "k:RO+access b:OW+update"},
		{"xread count 1 streams a b 0 0", "a:RO+access b:RO+access"},
		{"xreadgroup count 1 group g streams streams k >", "k:RO+access"},
		{"sort k by w_* store d", "k:RO+access d:OW+update"},
		{"sort k store store alpha", "k:RO+access store:OW+update"},
		{"sort k store by store d", "k:RO+access d:OW+update"},
		{"sort_ro k get #", "k:RO+access"},
		{"migrate h 1 k 0 1", "k:RW+access+delete"},
		{`migrate h 1 "" 0 1 keys a b`, "a:RW+access+delete b:RW+access+delete"},
		{"set k v", "k:OW+update"},
		{"set k v get", "k:RW+access+update"},
		{"bitfield k get u8 0", "k:RO+access"},
		{"bitfield k set u8 0 1", "k:RW+access+update"},
		{"ssubscribe c d", "c:not_key d:not_key"},
		{"spublish c m", "c:not_key"},
		{"sunsubscribe", ""},
		{"subscribe c", ""},
	} {
		argv := toArgv(c.line)
		r := ServerTable().Resolve(argv)
		if got := keysText(argv, r.RoutingKeys(argv, nil)); got != c.want {
			t.Errorf("RoutingKeys(%q) = %q, want %q", c.line, got, c.want)
		}
	}
}

func TestKeyIndexesErrors(t *testing.T) {
	for line, want := range map[string]error{
		"get k":         nil,
		"get":           ErrInvalidArity,
		"get k l":       ErrInvalidArity,
		"ping":          ErrNoKeyArguments,
		"spublish c m":  ErrNoKeyArguments,
		"config":        ErrNoKeyArguments,
		"eval s 0":      nil,
		"zunion 0 a":    ErrInvalidArguments,
		"xread a b c":   ErrInvalidArguments,
		"blpop a":       ErrInvalidArity,
		"object help":   ErrNoKeyArguments,
		"object freq k": nil,
	} {
		argv := toArgv(line)
		before := []KeyRef{{7, RM}}
		keys, err := ServerTable().Resolve(argv).KeyIndexes(argv, before)
		if !errors.Is(err, want) {
			t.Errorf("KeyIndexes(%q): %v, want %v", line, err, want)
		}
		if keys[0] != before[0] || (err != nil && len(keys) != 1) {
			t.Errorf("KeyIndexes(%q) corrupted dst: %v", line, keys)
		}
	}
}

// keyBenchLines are lines of the hot commands and of each search.
var keyBenchLines = []string{
	"get k",
	"mset a 1 b 2 c 3 d 4 e 5 f 6 g 7 h 8",
	"smove a b m",
	"set k v px 1000",
	"eval s 3 a b c",
	"zunionstore d 2 a b",
	"xread count 10 streams a b 0 0",
	"sort k limit 0 10 store d",
	"georadius k 0 0 1 m store d",
	"migrate h 1 k 0 1000",
}

func TestKeysDoNotAllocate(t *testing.T) {
	for _, line := range keyBenchLines {
		argv := toArgv(line)
		r := ServerTable().Resolve(argv)
		if n := testing.AllocsPerRun(100, func() {
			var buf [8]KeyRef
			if keys, err := r.KeyIndexes(argv, buf[:0]); err != nil || len(keys) == 0 {
				t.Error(line, err)
			}
			if keys := r.RoutingKeys(argv, buf[:0]); len(keys) == 0 {
				t.Error(line)
			}
		}); n != 0 {
			t.Errorf("%s: got %v allocations, want 0", line, n)
		}
	}
}

// FuzzKeys passes arbitrary arguments to every row. Positions must lie within argv, dst must be preserved, and
// KeyIndexes and RoutingKeys must agree for unambiguous commands.
func FuzzKeys(f *testing.F) {
	var rows []*Row
	everyRow(func(r *Row) { rows = append(rows, r) })
	for i, line := range keyLines {
		f.Add(uint16(i), []byte(strings.ReplaceAll(line, " ", "\n")))
	}
	f.Fuzz(func(t *testing.T, n uint16, data []byte) {
		r, argv := rows[int(n)%len(rows)], bytes.Split(data, []byte("\n"))
		before := KeyRef{Pos: -1, Flags: VariableFlags}
		check := func(what string, keys []KeyRef) []KeyRef {
			if len(keys) == 0 || keys[0] != before {
				t.Fatalf("%s of %s %q corrupted dst: %v", what, r.FullName(), argv, keys)
			}
			for _, k := range keys[1:] {
				if k.Pos < 1 || int(k.Pos) >= len(argv) {
					t.Fatalf("%s of %s %q: position %d is out of range", what, r.FullName(), argv, k.Pos)
				}
			}
			return keys[1:]
		}
		got, err := r.KeyIndexes(argv, []KeyRef{before})
		indexes := check("KeyIndexes", got)
		if (err == nil) != (len(indexes) > 0 || (r.hasKeys() && r.Flags&NoMandatoryKeys != 0 && r.Accepts(argv))) {
			t.Fatalf("KeyIndexes of %s %q: %v, %v", r.FullName(), argv, indexes, err)
		}
		if !r.Accepts(argv) {
			return
		}
		routing := check("RoutingKeys", r.RoutingKeys(argv, []KeyRef{before}))
		if r.fixedRange.first > 0 && !slices.Equal(indexes, routing) {
			t.Fatalf("%s %q: KeyIndexes %v, RoutingKeys %v", r.FullName(), argv, indexes, routing)
		}
	})
}

func BenchmarkRoutingKeys(b *testing.B) {
	for _, line := range keyBenchLines {
		b.Run(strings.Fields(line)[0], func(b *testing.B) {
			argv := toArgv(line)
			r := ServerTable().Resolve(argv)
			var buf [8]KeyRef
			n := 0
			b.ReportAllocs()
			for b.Loop() {
				n += len(r.RoutingKeys(argv, buf[:0]))
			}
			if n == 0 {
				b.Error("no keys")
			}
		})
	}
}
