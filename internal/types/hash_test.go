package types

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/table"
	"vermilion/internal/testutil/campaign"
)

// hashModel pairs a hash with a reference map.
type hashModel struct {
	t      testing.TB
	a      *arena.Arena
	h      Hash
	empty  int64 // bytes in use without the hash
	limits HashLimits
	want   map[string]string
	big    bool // the hash has exceeded the listpack limits
}

func newHashModel(t testing.TB, l HashLimits) *hashModel {
	a, err := arena.New(arena.MaxSize)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Release() })
	s := entry.Shape{Type: entry.Hash, Encoding: entry.Listpack, KeyLen: 1}
	e := s.Init(a, a.Alloc(s.Size()), []byte("k"))
	m := &hashModel{t: t, a: a, h: HashOf(a, e), empty: a.Used(), limits: l, want: map[string]string{}}
	e.SetRoot(NewHash(a))
	return m
}

func (m *hashModel) set(args ...string) {
	raw := make([][]byte, len(args))
	for i, arg := range args {
		raw[i] = []byte(arg)
		m.big = m.big || len(arg) > m.limits.Value
	}
	m.h.Prepare(raw, m.limits)
	for i := 0; i < len(raw); i += 2 {
		_, had := m.want[args[i]]
		if created := m.h.Set(raw[i], raw[i+1], m.limits); created == had {
			m.t.Fatalf("Set(%q) = %t, but the field was there: %t", args[i], created, had)
		}
		m.want[args[i]] = args[i+1]
		m.big = m.big || len(m.want) > m.limits.Entries
		clear(raw[i]) // the hash must have stored a copy
		clear(raw[i+1])
	}
}

func (m *hashModel) delete(field string) {
	_, had := m.want[field]
	if deleted := m.h.Delete([]byte(field)); deleted != had {
		m.t.Fatalf("Delete(%q) = %t, but the field was there: %t", field, deleted, had)
	}
	delete(m.want, field)
}

// check compares the results of all read operations with the model, and verifies the memory accounting.
func (m *hashModel) check() {
	m.t.Helper()
	if err := m.a.Check(); err != nil {
		m.t.Fatal(err)
	}
	if got := m.h.e.Encoding() == entry.HashTable; got != m.big {
		m.t.Fatalf("encoding %v with %d fields, beyond the limits: %t", m.h.e.Encoding(), len(m.want), m.big)
	}
	if m.h.Len() != len(m.want) {
		m.t.Fatalf("Len() = %d, want %d", m.h.Len(), len(m.want))
	}
	got := map[string]string{}
	for it := m.h.Fields(); it.Next(); {
		if _, twice := got[string(it.Field())]; twice {
			m.t.Fatalf("%q is visited twice", it.Field())
		}
		got[string(it.Field())] = string(it.Value())
	}
	if !maps.Equal(got, m.want) {
		m.t.Fatalf("the hash is %q, want %q", got, m.want)
	}
	for field, value := range m.want {
		f, ok := m.h.Find([]byte(field))
		if !ok || string(f.Field()) != field || string(f.Value()) != value || f.ValueLen() != len(value) {
			m.t.Fatalf("Find(%q) = %q %q, %t; want the value %q", field, f.Field(), f.Value(), ok, value)
		}
	}
	if _, ok := m.h.Find([]byte("no such field")); ok {
		m.t.Fatal("found a field that was never set")
	}
	m.checkMemory()
}

func (m *hashModel) checkMemory() {
	m.t.Helper()
	used := m.a.Used() - m.empty
	if !m.big {
		lp := m.h.pack()
		if err := listpack.Validate(lp, true); err != nil {
			m.t.Fatal(err)
		}
		if room := m.a.Size(m.h.e.Root()); int64(room) != used || room < len(lp) || room > 2*len(lp)+8 {
			m.t.Fatalf("a listpack of %d bytes has a block of %d, %d bytes are in use", len(lp), room, used)
		}
		return
	}
	for field, value := range m.want {
		used -= int64(arena.RoundUp(pairSize(len(field), len(value))))
	}
	// The remainder is the table's root, directory and buckets.
	if limit := int64(400 + 40*len(m.want)); used < 0 || used > limit {
		m.t.Fatalf("%d bytes in use in addition to the pairs of %d fields", used, len(m.want))
	}
}

func (m *hashModel) free() {
	m.t.Helper()
	Free(m.a, m.h.e)
	if m.a.Used() != m.empty {
		m.t.Fatalf("leaked %d bytes", m.a.Used()-m.empty)
	}
}

// run interprets ops as operations of two bytes each. The fields and values include integers, empty strings, the
// maximum listpack length, and the lengths at which a pair's header grows.
func (m *hashModel) run(ops []byte) {
	value := func(b byte) string {
		switch b % 8 {
		case 0:
			return fmt.Sprint(int(b) * 1001)
		case 1:
			return strings.Repeat("v", int(b))
		case 2:
			return strings.Repeat("w", 250+int(b)/32)
		case 3:
			return ""
		default:
			return fmt.Sprintf("value-%d", b)
		}
	}
	field := func(b byte) string {
		if b%3 == 0 {
			return fmt.Sprint(int(b) - 100)
		}
		return fmt.Sprintf("field-%d", b)
	}
	for i := 0; i+1 < len(ops); i += 2 {
		op, b := ops[i], ops[i+1]
		switch op % 8 {
		case 0, 1:
			m.delete(field(b))
		case 2:
			m.set(field(b), value(op), field(b+1), value(b), field(b), value(b))
		case 3:
			m.set(value(b), value(op))
		default:
			m.set(field(b), value(op))
		}
		m.check()
	}
	m.free()
}

func TestHashAgainstMap(t *testing.T) {
	for _, l := range []HashLimits{{512, 64}, {0, 64}, {8, 1000}, {100, 1000}, {1000, 1000}, {1000, 7}} {
		for seed := range campaign.Seeds(t, 10) {
			t.Run(fmt.Sprint(l, seed), func(t *testing.T) {
				rng := rand.New(rand.NewPCG(seed, 1))
				ops := make([]byte, 500)
				for i := range ops {
					ops[i] = byte(rng.Uint32())
				}
				newHashModel(t, l).run(ops)
			})
		}
	}
}

func FuzzHash(f *testing.F) {
	f.Add([]byte("\x04\x01\x05\x01\x00\x01\x02\x07"), uint8(3), uint8(64))
	f.Fuzz(func(t *testing.T, ops []byte, entries, value uint8) {
		newHashModel(t, HashLimits{int(entries), int(value)}).run(ops[:min(len(ops), 400)])
	})
}

// A large hash grows and shrinks by thousands of fields without losing any, and never converts back to a listpack.
func TestHashGrowsAndShrinks(t *testing.T) {
	m := newHashModel(t, HashLimits{512, 64})
	for i := range 3000 {
		m.set(fmt.Sprintf("field:%d", i), fmt.Sprint(i))
	}
	m.check()
	for i := range 2990 {
		m.delete(fmt.Sprintf("field:%d", i))
	}
	m.check()
	m.free()
}

// A large hash can be freed incrementally, and each step frees about the requested amount.
func TestHashFreeSteps(t *testing.T) {
	m := newHashModel(t, HashLimits{512, 64})
	for i := range 5000 {
		m.set(fmt.Sprintf("field:%d", i), "1")
	}
	d := Detach(m.h.e)
	steps := 1
	for ; !FreeStep(m.a, &d, 100); steps++ {
	}
	if m.a.Used() != m.empty {
		t.Errorf("leaked %d bytes", m.a.Used()-m.empty)
	}
	if steps < 30 || steps > 50 {
		t.Errorf("%d steps of about 100 for 5000 fields", steps)
	}
}

func TestHashConversion(t *testing.T) {
	long, limit := strings.Repeat("x", 65), strings.Repeat("x", 64)
	for _, c := range []struct {
		name string
		do   func(m *hashModel)
		want entry.Encoding
	}{
		{"longest field and value", func(m *hashModel) { m.set(limit, limit) }, entry.Listpack},
		{"long field", func(m *hashModel) { m.set(long, "1") }, entry.HashTable},
		{"long value", func(m *hashModel) { m.set("1", long) }, entry.HashTable},
		{"long value replaced in the same command", func(m *hashModel) { m.set("a", long, "a", "1") }, entry.HashTable},
		{"long value without Prepare", func(m *hashModel) { m.h.Set([]byte("a"), []byte(long), m.limits) }, entry.HashTable},
		{"as many fields as allowed", func(m *hashModel) {
			m.set("a", "1", "b", "2")
			m.set("c", "3", "a", "4")
		}, entry.Listpack},
		{"as many, one twice", func(m *hashModel) { m.set("a", "1", "b", "2", "c", "3", "a", "4") }, entry.HashTable},
		{"one too many", func(m *hashModel) { m.set("a", "1", "b", "2", "c", "3", "d", "4") }, entry.HashTable},
		{"never back", func(m *hashModel) { m.set("a", long); m.delete("a"); m.set("b", "1") }, entry.HashTable},
		{"an update after the limit was lowered", func(m *hashModel) {
			m.set("a", "1", "b", "2")
			m.limits.Entries = 1
			m.set("a", "3")
		}, entry.HashTable},
	} {
		m := newHashModel(t, HashLimits{3, 64})
		c.do(m)
		if got := m.h.e.Encoding(); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

// A command must not grow a listpack beyond 1 GiB, regardless of the limits.
func TestHashPackSafety(t *testing.T) {
	m := newHashModel(t, HashLimits{1000, 1 << 30})
	part := bytes.Repeat([]byte("x"), 1<<20)
	args := make([][]byte, 1<<10)
	for i := range args {
		args[i] = part
	}
	m.h.Prepare(args, m.limits)
	if got := m.h.e.Encoding(); got != entry.HashTable {
		t.Errorf("%v, want a hashtable", got)
	}
}

// A cursor scan visits every field that exists for the entire scan, however the hash is modified.
func TestHashScanGuarantee(t *testing.T) {
	for seed := range campaign.Seeds(t, 100) {
		rng := rand.New(rand.NewPCG(seed, 2))
		m := newHashModel(t, HashLimits{50, 64})
		missing := map[string]bool{}
		for i := range 20 + rng.IntN(400) {
			name := fmt.Sprintf("stays:%d", i)
			m.set(name, "1")
			missing[name] = true
		}
		extra := 0
		grow := rng.IntN(2) == 0
		for p, first := (table.Page{}), true; first || p.Full || p.Cursor != 0; first = false {
			if first || p.Full {
				p.Full, p.Remaining = false, 1+rng.IntN(30)
			}
			for it := m.h.ScanPage(&p); it.Next(); {
				delete(missing, string(it.Field()))
			}
			if rng.IntN(30) == 0 {
				grow = !grow
			}
			for range rng.IntN(40) {
				if grow {
					m.set(fmt.Sprintf("extra:%d", extra), "1")
					extra++
				} else if extra > 0 {
					extra--
					m.delete(fmt.Sprintf("extra:%d", extra))
				}
			}
		}
		if len(missing) != 0 {
			t.Fatalf("seed %d: not visited: %v", seed, slices.Collect(maps.Keys(missing)))
		}
		m.check()
	}
}

// A bucket chain that overflows the iterator's buffer is visited completely.
func TestHashLongChain(t *testing.T) {
	m := newHashModel(t, HashLimits{0, 64})
	for i := range 100 {
		m.set(fmt.Sprint(i), "1")
	}
	it := HashIterator{h: m.h}
	var refs []arena.Ref
	for b := range m.h.table().Buckets() {
		refs = m.h.table().Bucket(m.a, b, refs)
	}
	copy(it.refs[:], refs)
	it.load(refs)
	seen := map[string]bool{}
	for it.Next() {
		seen[string(it.Field())] = true
	}
	if len(seen) != 100 {
		t.Errorf("%d fields of 100 visited", len(seen))
	}
}

// forBothEncodings calls f with a hash of n fields f0, f1 ..., once as a listpack and once as a hashtable.
func forBothEncodings(t *testing.T, n int, f func(t *testing.T, h Hash)) {
	for _, l := range []HashLimits{{1 << 20, 64}, {0, 64}} {
		m := newHashModel(t, l)
		for i := range n {
			m.set(fmt.Sprintf("f%d", i), fmt.Sprint(i))
		}
		t.Run(m.h.e.Encoding().String(), func(t *testing.T) { f(t, m.h) })
	}
}

// checkUniform fails if the counts are not uniformly distributed, by a chi-square test at 6 standard deviations.
func checkUniform(t *testing.T, what string, counts map[string]int, fields int) {
	t.Helper()
	total := 0
	for _, n := range counts {
		total += n
	}
	mean := float64(total) / float64(fields)
	chi := float64(fields-len(counts)) * mean
	for _, n := range counts {
		d := float64(n) - mean
		chi += d * d / mean
	}
	df := float64(fields - 1)
	if d := chi - df; d*d > 36*2*df {
		t.Errorf("%s: chi-square %.0f with %.0f degrees of freedom", what, chi, df)
	}
}

func TestHashRandom(t *testing.T) {
	const fields = 60
	forBothEncodings(t, fields, func(t *testing.T, h Hash) {
		rng := rand.New(rand.NewPCG(1, 3))
		one, drawn := map[string]int{}, map[string]int{}
		for range 200 * fields {
			f := h.Random(rng)
			one[string(f.Field())]++
			if "f"+string(f.Value()) != string(f.Field()) {
				t.Fatalf("field %q with value %q", f.Field(), f.Value())
			}
		}
		checkUniform(t, "Random", one, fields)
		n := 0
		h.SampleWithReplacement(rng, 200*fields, func(f *HashField) { drawn[string(f.Field())]++; n++ })
		h.SampleWithReplacement(rng, 1, func(*HashField) { n++ })
		if n != 200*fields+1 {
			t.Errorf("SampleWithReplacement visited %d fields, want %d", n, 200*fields+1)
		}
		checkUniform(t, "Draw", drawn, fields)
	})
}

func TestHashSample(t *testing.T) {
	const fields = 60
	forBothEncodings(t, fields, func(t *testing.T, h Hash) {
		rng := rand.New(rand.NewPCG(1, 4))
		for _, n := range []int{0, 1, 2, 7, 15, 16, 30, 59, 60} {
			counts := map[string]int{}
			for range 300 {
				seen := map[string]bool{}
				h.Sample(rng, n, func(f *HashField) {
					seen[string(f.Field())] = true
					counts[string(f.Field())]++
				})
				if len(seen) != n {
					t.Fatalf("%d different fields, want %d", len(seen), n)
				}
			}
			if n > 0 {
				checkUniform(t, fmt.Sprintf("Sample of %d", n), counts, fields)
			}
		}
	})
}
