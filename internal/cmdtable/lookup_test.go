package cmdtable

import (
	"bytes"
	"strings"
	"testing"
)

// model is what lookup is compared with: a map, and Redis's rule that case does not matter.
type model map[string]*Row

func serverModel() model {
	m := model{}
	for _, r := range All() {
		m[r.Name] = r
	}
	return m
}

func (m model) lookup(name []byte) *Row {
	return m[strings.Map(func(c rune) rune {
		if 'A' <= c && c <= 'Z' {
			return c + ('a' - 'A')
		}
		return c
	}, string(bytes.ToValidUTF8(name, []byte{0xff})))]
}

// TestLookupNeighbors looks up every name, in both cases, with every byte replaced by every other, and
// with bytes cut off and added.
func TestLookupNeighbors(t *testing.T) {
	m := serverModel()
	check := func(name []byte) {
		t.Helper()
		if got, want := Lookup(name), m.lookup(name); got != want {
			t.Fatalf("Lookup(%q) = %v, want %v", name, got, want)
		}
	}
	hits := 0
	for _, r := range All() {
		upper := []byte(strings.ToUpper(r.Name))
		if Lookup([]byte(r.Name)) != r || Lookup(upper) != r {
			t.Fatalf("%s is not found", r.Name)
		}
		hits++
		for i := range upper {
			c := upper[i]
			for b := range 256 {
				upper[i] = byte(b)
				check(upper)
			}
			upper[i] = c
			check(upper[:i])
			check(upper[i:])
		}
		check(append(upper, 0))
		check(append(upper, 'a'))
	}
	if hits < 200 {
		t.Errorf("found %d commands, want at least 200", hits)
	}
	check(nil)
	check(bytes.Repeat([]byte("a"), maxName+1))
	check(bytes.Repeat([]byte("a"), 1000))
}

func TestLookupSub(t *testing.T) {
	for _, r := range All() {
		for _, s := range r.Sub {
			if got := r.LookupSub([]byte(strings.ToUpper(s.Name))); got != s {
				t.Errorf("%s is not found: %v", s.FullName(), got)
			}
			if got := ServerTable().LookupFullName([]byte(s.FullName())); got != s {
				t.Errorf("%s is not found by its full name: %v", s.FullName(), got)
			}
		}
		if got := r.LookupSub([]byte("nosuch")); got != nil {
			t.Errorf("%s has a subcommand nosuch: %v", r.Name, got)
		}
	}
}

func TestFoldWord(t *testing.T) {
	for b := range 256 {
		want := uint64(b)
		if 'A' <= b && b <= 'Z' {
			want += 'a' - 'A'
		}
		for shift := 0; shift < 64; shift += 8 {
			for _, rest := range []uint64{0, 0xffffffffffffffff, 0x5a5a5a5a5a5a5a5a, 0x4141414141414141} {
				mask := uint64(0xff) << shift
				got := foldWord(rest&^mask | uint64(b)<<shift)
				if got&mask>>shift != want {
					t.Fatalf("byte %#x at %d in %#x becomes %#x", b, shift, rest, got&mask>>shift)
				}
			}
		}
	}
}

func TestLookupDoesNotAllocate(t *testing.T) {
	names := [][]byte{[]byte("GET"), []byte("zrangebyscore"), []byte("georadiusbymember_ro"), []byte("nosuch")}
	client, list := Lookup([]byte("client")), []byte("LIST")
	if n := testing.AllocsPerRun(100, func() {
		for _, name := range names {
			Lookup(name)
		}
		client.LookupSub(list)
	}); n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

func FuzzLookup(f *testing.F) {
	for _, s := range []string{"get", "GET", "config", "restore-asking", "georadiusbymember_ro", "ge", "", "\x00"} {
		f.Add([]byte(s))
	}
	m := serverModel()
	f.Fuzz(func(t *testing.T, name []byte) {
		if got, want := Lookup(name), m.lookup(name); got != want {
			t.Errorf("Lookup(%q) = %v, want %v", name, got, want)
		}
	})
}

// found keeps the compiler from dropping the calls of a benchmark.
var found *Row

func BenchmarkLookup(b *testing.B) {
	for _, name := range []string{"GET", "set", "hgetall", "zrangebyscore", "georadiusbymember_ro", "nosuch"} {
		b.Run(name, func(b *testing.B) {
			word := []byte(name)
			b.ReportAllocs()
			for b.Loop() {
				found = Lookup(word)
			}
		})
	}
	b.Run("sub", func(b *testing.B) {
		r, word := Lookup([]byte("cluster")), []byte("COUNTKEYSINSLOT")
		b.ReportAllocs()
		for b.Loop() {
			found = r.LookupSub(word)
		}
	})
}
