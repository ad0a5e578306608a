package types

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/base/num"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/intset"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/table"
	"vermilion/internal/testutil/campaign"
)

// setModel pairs a set with a reference map.
type setModel struct {
	t      testing.TB
	a      *arena.Arena
	s      Set
	empty  int64 // bytes in use without the set
	limits SetLimits
	want   map[string]bool
	enc    entry.Encoding // expected encoding
}

// Limits under which sets of strings are always hashtables, or stay listpacks.
var (
	noListpacks = SetLimits{Ints: 512}
	packs       = SetLimits{Ints: 512, Entries: 128, Value: 64}
)

func newSetModel(t testing.TB, limits SetLimits) *setModel {
	a, err := arena.New(arena.MaxSize)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Release() })
	return addSetModel(t, a, limits)
}

// addSetModel creates an additional set in arena a.
func addSetModel(t testing.TB, a *arena.Arena, limits SetLimits) *setModel {
	shape := entry.Shape{Type: entry.Set, Encoding: entry.IntSet, KeyLen: 1}
	e := shape.Init(a, a.Alloc(shape.Size()), []byte("k"))
	m := &setModel{t: t, a: a, s: SetOf(a, e), empty: a.Used(), limits: limits, want: map[string]bool{}}
	enc, root := NewSet(a, []byte("1"), 1, limits)
	e.SetRoot(root)
	e.SetEncoding(enc)
	m.enc = enc
	return m
}

func (m *setModel) add(member string) {
	raw := []byte(member)
	if added := m.s.Add(raw, m.limits); added == m.want[member] {
		m.t.Fatalf("Add(%q) = %t, but the member was there: %t", member, added, m.want[member])
	}
	clear(raw) // the set must have stored a copy
	if !m.want[member] {
		m.enc = m.encodingWith(member)
		m.want[member] = true
	}
}

// encodingWith returns the expected encoding after adding a new member.
func (m *setModel) encodingWith(member string) entry.Encoding {
	_, isInt := num.ParseInt([]byte(member))
	fits := len(m.want) < m.limits.Entries && len(member) <= m.limits.Value
	switch {
	case m.enc == entry.IntSet && isInt:
		if len(m.want) < m.limits.Ints {
			return entry.IntSet
		}
		return entry.HashTable
	case m.enc == entry.IntSet:
		for old := range m.want {
			fits = fits && len(old) <= m.limits.Value
		}
	}
	if m.enc != entry.HashTable && fits {
		return entry.Listpack
	}
	return entry.HashTable
}

func (m *setModel) remove(member string) {
	if removed := m.s.Remove([]byte(member)); removed != m.want[member] {
		m.t.Fatalf("Remove(%q) = %t, but the member was there: %t", member, removed, m.want[member])
	}
	delete(m.want, member)
}

// check compares the results of all read operations with the model, and verifies the memory accounting.
func (m *setModel) check() {
	m.t.Helper()
	if err := m.a.Check(); err != nil {
		m.t.Fatal(err)
	}
	if got := m.s.e.Encoding(); got != m.enc {
		m.t.Fatalf("encoding %v with %d members, want %v", got, len(m.want), m.enc)
	}
	if m.s.Len() != len(m.want) {
		m.t.Fatalf("Len() = %d, want %d", m.s.Len(), len(m.want))
	}
	got := map[string]bool{}
	m.s.Each(func(member []byte) {
		if got[string(member)] {
			m.t.Fatalf("%q is visited twice", member)
		}
		got[string(member)] = true
	})
	if !maps.Equal(got, m.want) {
		m.t.Fatalf("the set is %v, want %v", got, m.want)
	}
	for member := range m.want {
		if !m.s.Has([]byte(member)) {
			m.t.Fatalf("%q is not found", member)
		}
	}
	for _, absent := range []string{"no such member", "-77777", "008"} {
		if m.s.Has([]byte(absent)) {
			m.t.Fatalf("found %q, which was never added", absent)
		}
	}
	m.checkMemory()
}

func (m *setModel) checkMemory() {
	m.t.Helper()
	used := m.a.Used() - m.empty
	if m.enc != entry.HashTable {
		b, validate := m.s.ints, intset.Validate
		if m.enc == entry.Listpack {
			b, validate = m.s.pack, listpack.Validate
		}
		if len(m.want) > 0 {
			if err := validate(b(), true); err != nil {
				m.t.Fatal(err)
			}
		}
		if room, size := m.a.Size(m.s.e.Root()), len(b()); int64(room) != used || room < size || room > 2*size+8 {
			m.t.Fatalf("an %v of %d bytes has a block of %d, %d bytes are in use", m.enc, size, room, used)
		}
		return
	}
	for member := range m.want {
		used -= int64(arena.RoundUp(memberSize(len(member))))
	}
	// The remainder is the table's root, directory and buckets.
	if limit := int64(400 + 40*len(m.want)); used < 0 || used > limit {
		m.t.Fatalf("%d bytes in use in addition to %d members", used, len(m.want))
	}
}

func (m *setModel) free() {
	m.t.Helper()
	Free(m.a, m.s.e)
	if m.a.Used() != m.empty {
		m.t.Fatalf("leaked %d bytes", m.a.Used()-m.empty)
	}
}

// setMember maps a byte to a member. The members include integers of all widths, strings that resemble integers, and
// the lengths at which a member's header grows.
func setMember(b byte, strings []string) string {
	if n := int(b) - 180; n >= 0 {
		return strings[n%len(strings)]
	}
	return fmt.Sprint((int64(b) - 80) << (b % 50))
}

var someMembers = []string{
	"", "007", "+1", "-0", "9223372036854775807", "-9223372036854775808", "9223372036854775808", "a",
	strings.Repeat("m", 254), strings.Repeat("m", 255), strings.Repeat("m", 70000), "x", "y", "z", "1 ", "1.5",
}

// run interprets ops as operations of two bytes each. If integers is true, all members are integers.
func (m *setModel) run(ops []byte, integers bool) {
	for i := 0; i+1 < len(ops); i += 2 {
		b := ops[i+1]
		if integers {
			b %= 180
		}
		if member := setMember(b, someMembers); ops[i]%8 < 3 {
			m.remove(member)
		} else {
			m.add(member)
		}
		m.check()
	}
	m.free()
}

func TestSetAgainstMap(t *testing.T) {
	for _, limits := range []SetLimits{
		noListpacks, packs, {}, {40, 50, 20}, {50, 40, 20}, {0, 128, 64}, {1 << 40, 1 << 40, 1 << 40}, {512, 10, 5},
	} {
		for seed := range campaign.Seeds(t, 20) {
			t.Run(fmt.Sprint(limits, seed), func(t *testing.T) {
				rng := rand.New(rand.NewPCG(seed, 1))
				ops := make([]byte, 600)
				for i := range ops {
					ops[i] = byte(rng.Uint32())
				}
				newSetModel(t, limits).run(ops, seed%2 == 0)
			})
		}
	}
}

func FuzzSet(f *testing.F) {
	f.Add([]byte("\x04\x01\x05\x01\x00\x01\x04\xf0"), uint8(3), uint8(2), uint8(9), true)
	f.Fuzz(func(t *testing.T, ops []byte, ints, entries, value uint8, integers bool) {
		newSetModel(t, SetLimits{int(ints), int(entries), int(value)}).run(ops[:min(len(ops), 400)], integers)
	})
}

// The initial encoding depends on the first member and on the number of members.
func TestNewSet(t *testing.T) {
	a := newSetModel(t, packs).a
	for _, c := range []struct {
		first string
		n     int
		want  entry.Encoding
	}{
		{"1", 1, entry.IntSet}, {"-5", 10, entry.IntSet}, {"1", 11, entry.Listpack}, {"1", 21, entry.HashTable},
		{"01", 1, entry.Listpack}, {"", 20, entry.Listpack}, {"", 21, entry.HashTable},
		{"12345", 11, entry.HashTable}, {"12345", 1, entry.IntSet},
	} {
		enc, root := NewSet(a, []byte(c.first), c.n, SetLimits{Ints: 10, Entries: 20, Value: 4})
		if enc != c.want {
			t.Errorf("%q and %d more: %v, want %v", c.first, c.n-1, enc, c.want)
		}
		a.Free(root)
	}
}

// A large set grows and shrinks by thousands of members without losing any, and never converts back to an intset.
func TestSetGrowsAndShrinks(t *testing.T) {
	m := newSetModel(t, noListpacks)
	for i := range 3000 {
		m.add(fmt.Sprint(i))
	}
	m.check()
	for i := range 2990 {
		m.remove(fmt.Sprint(i))
	}
	m.check()
	m.free()
}

// A large set can be freed incrementally, and each step frees about the requested amount.
func TestSetFreeSteps(t *testing.T) {
	m := newSetModel(t, noListpacks)
	for i := range 5000 {
		m.add(fmt.Sprintf("member:%d", i))
	}
	if n := FreeEffort(m.a, m.s.e); n != 5000 {
		t.Errorf("FreeEffort = %d, want 5000", n)
	}
	d := Detach(m.s.e)
	steps := 1
	for ; !FreeStep(m.a, &d, 100); steps++ {
	}
	if m.a.Used() != m.empty {
		t.Errorf("leaked %d bytes", m.a.Used()-m.empty)
	}
	if steps < 30 || steps > 50 {
		t.Errorf("%d steps of about 100 for 5000 members", steps)
	}
}

func TestSetCopy(t *testing.T) {
	for n, limits := range map[int]SetLimits{10: noListpacks, 100: {0, 128, 64}, 1000: noListpacks} {
		m := newSetModel(t, limits)
		for i := range n {
			m.add(fmt.Sprint(i))
		}
		usage := MemoryUsage(m.a, m.s.e, n)
		if int64(usage) != m.a.Used()-m.empty {
			t.Errorf("MemoryUsage of %d members = %d, want %d", n, usage, m.a.Used()-m.empty)
		}
		c := newSetModel(t, noListpacks)
		c.a.Free(c.s.e.Root())
		c.s.e.SetEncoding(m.s.e.Encoding())
		Copy(c.a, c.s.e, m.a, m.s.e)
		c.want, c.enc = m.want, m.enc
		m.free()
		c.check()
	}
}

// A temporary set can become a key's value, or be freed without leaking.
func TestTempSet(t *testing.T) {
	m := newSetModel(t, noListpacks)
	m.add("old")
	for _, c := range []struct {
		members []string
		at      entry.Encoding // initial encoding
		want    entry.Encoding
	}{
		{[]string{"1", "2"}, entry.IntSet, entry.IntSet},
		{[]string{"a", "3"}, entry.IntSet, entry.Listpack},
		{[]string{"-1", "3"}, entry.Listpack, entry.IntSet},
		{[]string{"3", "a"}, entry.Listpack, entry.Listpack},
		{[]string{"5", "4"}, entry.HashTable, entry.IntSet},
		{[]string{"01"}, entry.HashTable, entry.HashTable},
	} {
		temp := NewTempSet(m.a, c.at)
		m.want, m.enc = map[string]bool{}, c.want
		for _, member := range c.members {
			temp.Add([]byte(member), packs)
			m.want[member] = true
		}
		temp.PreferInts(packs)
		m.s.Replace(temp)
		m.check()
	}
	NewTempSet(m.a, entry.IntSet).Free()
	m.check()
	m.free()
}

// A cursor scan visits every member that exists for the entire scan, however the set is modified.
func TestSetScanGuarantee(t *testing.T) {
	for seed := range campaign.Seeds(t, 100) {
		rng := rand.New(rand.NewPCG(seed, 2))
		m := newSetModel(t, noListpacks)
		missing := map[string]bool{}
		for i := range 20 + rng.IntN(400) {
			name := fmt.Sprintf("stays:%d", i)
			m.add(name)
			missing[name] = true
		}
		extra := 0
		grow := rng.IntN(2) == 0
		for p, first := (table.Page{}), true; first || p.Full || p.Cursor != 0; first = false {
			if first || p.Full {
				p.Full, p.Remaining = false, 1+rng.IntN(30)
			}
			for it := m.s.ScanPage(&p); it.Next(); {
				delete(missing, string(it.Bytes()))
			}
			if rng.IntN(30) == 0 {
				grow = !grow
			}
			for range rng.IntN(40) {
				if grow {
					m.add(fmt.Sprint("extra:", extra))
					extra++
				} else if extra > 0 {
					extra--
					m.remove(fmt.Sprint("extra:", extra))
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
func TestSetLongChain(t *testing.T) {
	m := newSetModel(t, SetLimits{})
	for i := range 100 {
		m.add(fmt.Sprint(i))
	}
	it := SetIterator{s: m.s}
	var refs []arena.Ref
	for b := range m.s.table().Buckets() {
		refs = m.s.table().Bucket(m.a, b, refs)
	}
	copy(it.refs[:], refs)
	it.load(refs)
	seen := map[string]bool{}
	for it.Next() {
		seen[string(it.Bytes())] = true
	}
	if len(seen) != 100 {
		t.Errorf("%d members of 100 visited", len(seen))
	}
}

// forSetEncodings calls f with a set of the integers below n in each encoding.
func forSetEncodings(t *testing.T, n int, f func(t *testing.T, s Set)) {
	for _, limits := range []SetLimits{noListpacks, {0, 1 << 20, 64}, {}} {
		m := newSetModel(t, limits)
		for i := range n {
			m.add(fmt.Sprint(i))
		}
		t.Run(m.s.e.Encoding().String(), func(t *testing.T) { f(t, m.s) })
	}
}

func TestSetRandom(t *testing.T) {
	const members = 60
	forSetEncodings(t, members, func(t *testing.T, s Set) {
		rng := rand.New(rand.NewPCG(1, 3))
		counts := map[string]int{}
		for range 200 * members {
			m := s.Random(rng)
			counts[string(m.Bytes())]++
		}
		checkUniform(t, "Random", counts, members)
	})
}

func TestSetSample(t *testing.T) {
	const members = 60
	forSetEncodings(t, members, func(t *testing.T, s Set) {
		rng := rand.New(rand.NewPCG(1, 4))
		for _, n := range []int{0, 1, 2, 7, 15, 16, 30, 59, 60} {
			counts := map[string]int{}
			for range 300 {
				seen := map[string]bool{}
				s.Sample(rng, n, func(member []byte) {
					seen[string(member)] = true
					counts[string(member)]++
				})
				if len(seen) != n {
					t.Fatalf("%d different members, want %d", len(seen), n)
				}
			}
			if n > 0 {
				checkUniform(t, fmt.Sprintf("Sample of %d", n), counts, members)
			}
		}
	})
}
