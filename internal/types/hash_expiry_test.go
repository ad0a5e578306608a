package types

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/table"
)

// timedField is the expected state of a field in timedModel.
type timedField struct {
	value  string
	expiry int64
}

// timedModel pairs a hash with expiring fields with a reference map.
type timedModel struct {
	t      *rapid.T
	a      *arena.Arena
	e      entry.Entry
	limits HashLimits
	now    int64
	want   map[string]timedField
}

func (m *timedModel) hash() Hash { return HashOf(m.a, m.e).AsOf(m.now) }

func (m *timedModel) live(f timedField) bool { return f.expiry == 0 || f.expiry >= m.now }

// step applies one random operation to the hash and the map.
func (m *timedModel) step() {
	name := fmt.Sprint("f", rapid.IntRange(0, 40).Draw(m.t, "field"))
	value := strings.Repeat("v", rapid.SampledFrom([]int{0, 3, 4, 30, 300}).Draw(m.t, "length"))
	ms := rapid.Int64Range(0, 30).Draw(m.t, "time")
	h := m.hash()
	was, had := m.want[name]
	had = had && m.live(was)
	created := !had
	switch rapid.IntRange(0, 7).Draw(m.t, "op") {
	case 0:
		created = h.Set([]byte(name), []byte(value), m.limits)
		m.want[name] = timedField{value, 0}
	case 1, 2:
		created = h.SetWithExpiry([]byte(name), []byte(value), ms, m.limits)
		m.want[name] = timedField{value, ms}
	case 3:
		created = h.SetKeepTTL([]byte(name), []byte(value), m.limits)
		if !had {
			was.expiry = 0
		}
		m.want[name] = timedField{value, was.expiry}
	case 4:
		if had {
			h.AllowExpiry()
			h.SetExpiry([]byte(name), ms)
			m.want[name] = timedField{was.value, ms}
		}
	case 5:
		_, there := m.want[name]
		if h.Delete([]byte(name)) != there {
			m.t.Fatalf("Delete(%q) did not return %t", name, there)
		}
		delete(m.want, name)
	case 6:
		m.expire(rapid.IntRange(1, 20).Draw(m.t, "most"))
	case 7:
		m.now = max(m.now, ms)
	}
	if created == had {
		m.t.Fatalf("%q: created = %t, but existed = %t", name, created, had)
	}
}

func (m *timedModel) expire(limit int) {
	if !m.e.Encoding().Expiring() {
		return
	}
	gone, last := 0, int64(0)
	n := Expire(m.a, m.e, m.now, limit, func(name []byte) {
		f, ok := m.want[string(name)]
		if !ok || m.live(f) || f.expiry < last {
			m.t.Fatalf("%q (%v) expired unexpectedly or out of order; previous expiry was %d", name, f, last)
		}
		delete(m.want, string(name))
		gone, last = gone+1, f.expiry
	})
	if left := len(m.want) - m.liveFields(); n != gone || (n < limit && left != 0) {
		m.t.Fatalf("Expire removed %d fields with limit %d; %d expired fields remain", n, limit, left)
	}
}

func (m *timedModel) liveFields() (n int) {
	for _, f := range m.want {
		if m.live(f) {
			n++
		}
	}
	return n
}

// check compares the results of all read operations with the model.
func (m *timedModel) check() {
	h, live := m.hash(), m.liveFields()
	if h.Len() != len(m.want) || h.LiveLen() != live {
		m.t.Fatalf("%d fields, %d live; want %d, %d", h.Len(), h.LiveLen(), len(m.want), live)
	}
	first := int64(0)
	for name, want := range m.want {
		f, ok := h.Find([]byte(name))
		same := !ok || (f.ValueLen() == len(want.value) && want == timedField{string(f.Value()), f.Expiry()})
		if ok != m.live(want) || !same {
			m.t.Fatalf("at time %d, Find(%q) = %q with expiry %d, %t; want %v", m.now, name, f.Value(), f.Expiry(), ok, want)
		}
		if want.expiry != 0 && (first == 0 || want.expiry < first) {
			first = want.expiry
		}
	}
	if ms, ok := NextExpiry(m.a, m.e); ms != first || ok != (first != 0) {
		m.t.Fatalf("the first expires at %d, %t; want %d", ms, ok, first)
	}
	m.checkWalks(h, live)
	m.checkOrder()
}

func (m *timedModel) checkWalks(h Hash, live int) {
	got := map[string]timedField{}
	for it := h.Fields(); it.Next(); {
		got[string(it.Field())] = timedField{string(it.Value()), it.Expiry()}
	}
	want := maps.Clone(m.want)
	maps.DeleteFunc(want, func(_ string, f timedField) bool { return !m.live(f) })
	if !maps.Equal(got, want) {
		m.t.Fatalf("at %d the hash is %v, want %v", m.now, got, want)
	}
	paged := 0
	for p, more := (table.Page{Remaining: 10}), true; more; more = p.Cursor != 0 {
		p.Remaining, p.Full = 10, false
		for it := h.ScanPage(&p); it.Next(); paged++ {
		}
	}
	rng, sampled := rand.New(rand.NewPCG(1, 2)), map[string]bool{}
	h.Sample(rng, live/2, func(f *HashField) { sampled[string(f.Field())] = m.live(m.want[string(f.Field())]) })
	if paged != live || len(sampled) != live/2 {
		m.t.Fatalf("scan returned %d fields, and a sample of %d returned %d; the hash has %d", paged, live/2, len(sampled), live)
	}
	if live > 0 {
		f := h.Random(rng)
		sampled[string(f.Field())] = m.live(m.want[string(f.Field())])
		h.SampleWithReplacement(rng, 5, func(f *HashField) { sampled[string(f.Field())] = m.live(m.want[string(f.Field())]) })
	}
	for name, ok := range sampled {
		if !ok {
			m.t.Fatalf("sampled %q, which has expired", name)
		}
	}
}

func (m *timedModel) checkOrder() {
	if m.e.Encoding() == entry.ListpackEx {
		if err := listpack.Validate(HashOf(m.a, m.e).pack(), true); err != nil {
			m.t.Fatal(err)
		}
	}
	if m.e.Encoding() != entry.HashTableEx {
		return
	}
	if err := expiringRootAt(m.a, m.e.Root()).order.Check(m.a, func(x, y arena.Ref) int {
		if c := cmp.Compare(expiryAt(m.a, x), expiryAt(m.a, y)); c != 0 {
			return c
		}
		return bytes.Compare(hashElements.name(m.a, x), hashElements.name(m.a, y))
	}, expiryHint); err != nil {
		m.t.Fatal(err)
	}
}

func (m *timedModel) checkCopy() {
	s := entry.ShapeOf(m.e)
	r := m.a.Alloc(s.Size())
	e := s.Init(m.a, r, m.e.Key())
	Copy(m.a, e, m.a, m.e)
	twin := *m
	twin.e = e
	twin.check()
	Free(m.a, e)
	m.a.Free(r)
}

// TestExpiringHash checks a hash with expiring fields against a model in all encodings, and checks for leaks.
func TestExpiringHash(t *testing.T) {
	a := pairsArena(t)
	rapid.Check(t, func(t *rapid.T) {
		before := a.Used()
		s := entry.Shape{Type: entry.Hash, Encoding: entry.Listpack, KeyLen: 1}
		r := a.Alloc(s.Size())
		e := s.Init(a, r, []byte("k"))
		e.SetRoot(NewHash(a))
		limits := HashLimits{Entries: rapid.SampledFrom([]int{0, 12, 100}).Draw(t, "entries"), Value: 64}
		m := &timedModel{t: t, a: a, e: e, limits: limits, want: map[string]timedField{}}
		for range rapid.IntRange(0, 80).Draw(t, "steps") {
			m.step()
			m.check()
		}
		m.checkCopy()
		Free(a, e)
		a.Free(r)
		if a.Used() != before {
			t.Fatalf("leaked %d bytes", a.Used()-before)
		}
	})
}

// TestLongNames checks the name lengths at which the length prefix grows, with and without an expiry.
func TestLongNames(t *testing.T) {
	a := pairsArena(t)
	for _, n := range []int{0, 1, 253, 254, 255, 256, 70000} {
		name := []byte(strings.Repeat("n", n))
		for _, ms := range []int64{0, 1, 1<<48 - 1} {
			r := newExpiringPair(a, name, name[:n/2], ms)
			p := pairAt(a, r)
			if !slices.Equal(p.field(), name) || len(p.value()) != n/2 || p.expiry() != ms {
				t.Errorf("length %d, expiry %d: got field length %d, value length %d, expiry %d", n, ms, len(p.field()), len(p.value()), p.expiry())
			}
			a.Free(r)
		}
	}
}
