package types

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
)

// smallSlices holds limits under which slices often switch between dense and sparse.
var smallSlices = ArrayLimits{Slice: 64, Sparse: 6, Dense: 4}

// arrayModel pairs an array with a reference map.
type arrayModel struct {
	t     *rapid.T
	x     Array
	want  map[uint64]string
	limit ArrayLimits
}

func (m *arrayModel) index(name string) uint64 {
	return rapid.OneOf(
		rapid.Uint64Range(0, 300), rapid.Uint64Range(0, 300), rapid.Uint64Range(0, 1<<20),
		rapid.Uint64Range(math.MaxUint64-300, NoIndex-1), rapid.Uint64Range(0, NoIndex-1),
	).Draw(m.t, name)
}

// arrayValues generates values of every slot representation, including the boundary cases.
var arrayValues = rapid.OneOf(
	rapid.Map(rapid.Int64(), func(n int64) string { return fmt.Sprint(n) }),
	rapid.Map(rapid.Float64(), func(f float64) string { return fmt.Sprint(f) }),
	rapid.SampledFrom([]string{
		"", "0", "-0", "00", "+1", "1.", ".5", "0.5", "-0.0", "1.50", "3.25", "0.1",
		"1e3", "nan", "inf", "1234567", "12345678",
		"2305843009213693951", "2305843009213693952", "-2305843009213693952", "-2305843009213693953",
		"\x00\x00", "\xff", strings.Repeat("x", 5000),
	}),
	rapid.String(),
)

func (m *arrayModel) change() {
	from := m.index("from")
	switch rapid.IntRange(0, 9).Draw(m.t, "op") {
	case 0, 1, 2, 3:
		v := arrayValues.Draw(m.t, "value")
		_, had := m.want[from]
		if isNew := m.x.Set(from, []byte(v), m.limit); isNew == had {
			m.t.Fatalf("Set(%d) = %v, want the opposite", from, isNew)
		}
		m.want[from] = v
	case 4, 5:
		for i := range uint64(rapid.IntRange(1, 100).Draw(m.t, "many")) {
			if from+i < NoIndex {
				m.x.Set(from+i, fmt.Append(nil, i), m.limit)
				m.want[from+i] = fmt.Sprint(i)
			}
		}
	default:
		to := from + rapid.SampledFrom([]uint64{0, 0, 1, 10, 100, math.MaxUint64}).Draw(m.t, "more")
		if to < from {
			to = m.index("to")
		}
		had := len(m.want)
		maps.DeleteFunc(m.want, func(i uint64, _ string) bool { return from <= i && i <= to })
		if n := m.x.DeleteRange(from, to, m.limit); n != had-len(m.want) {
			m.t.Fatalf("deleted %d values in [%d, %d], want %d", n, from, to, had-len(m.want))
		}
	}
}

func (m *arrayModel) check() {
	order := slices.Sorted(maps.Keys(m.want))
	length := uint64(0)
	if len(order) > 0 {
		length = order[len(order)-1] + 1
	}
	if m.x.Count() != len(order) || m.x.Len() != length {
		m.t.Fatalf("got Count %d and Len %d, want %d and %d", m.x.Count(), m.x.Len(), len(order), length)
	}
	from, to := m.index("low"), m.index("high")
	m.checkEach(order, from, to)
	m.checkEach(order, 0, NoIndex)
	m.checkEach(order, NoIndex, 0)
	var buf [32]byte
	for _, i := range []uint64{from, to} {
		v := m.x.Get(i)
		if want, ok := m.want[i]; v.IsNil() == ok || (ok && string(v.Text(&buf)) != want) {
			m.t.Fatalf("index %d: got %q, want %q", i, v.Text(&buf), want)
		}
	}
}

func (m *arrayModel) checkEach(order []uint64, from, to uint64) {
	var want, got []string
	for _, i := range order {
		if min(from, to) <= i && i <= max(from, to) {
			want = append(want, fmt.Sprintf("%d %.99q", i, m.want[i]))
		}
	}
	if from > to {
		slices.Reverse(want)
	}
	m.x.Each(from, to, func(i uint64, v ArrayValue) bool {
		var buf [32]byte
		got = append(got, fmt.Sprintf("%d %.99q", i, v.Text(&buf)))
		return true
	})
	if !slices.Equal(got, want) {
		m.t.Fatalf("range [%d, %d]: got\n%.500s, want\n%.500s", from, to, got, want)
	}
}

// TestArray checks that an array and its copies behave like a map under random operations, and that no memory leaks.
func TestArray(t *testing.T) {
	a := pairsArena(t)
	rapid.Check(t, func(t *rapid.T) {
		before := a.Used()
		limits := rapid.SampledFrom([]ArrayLimits{
			smallSlices, {Slice: 4096, Sparse: 10, Dense: 5}, {Slice: 256},
		}).Draw(t, "limits")
		temp := NewTempArray(a, limits)
		m := &arrayModel{t: t, x: temp.Array, want: map[uint64]string{}, limit: limits}
		for range rapid.IntRange(1, 30).Draw(t, "changes") {
			m.change()
			m.check()
		}
		m.checkCopy(a)
		temp.Free()
		if a.Used() != before {
			t.Fatalf("leaked %d bytes", a.Used()-before)
		}
	})
}

func (m *arrayModel) checkCopy(a *arena.Arena) {
	if m.x.Count() == 0 {
		return // keys never hold empty arrays
	}
	shape := entry.Shape{Type: entry.Array, Encoding: entry.Native, KeyLen: 1}
	r := a.Alloc(shape.Size())
	e := shape.Init(a, r, []byte("k"))
	Copy(a, e, a, m.x.e)
	twin := *m
	twin.x = ArrayOf(a, e)
	twin.check()
	before := a.Used()
	said := MemoryUsage(a, e, math.MaxInt)
	Free(a, e)
	if got := before - a.Used(); said != int(got) {
		m.t.Fatalf("array uses %d bytes, but reports %d", got, said)
	}
	a.Free(r)
	m.check()
}

// TestArraySize checks that consecutive values take little more memory than their slots.
func TestArraySize(t *testing.T) {
	a := pairsArena(t)
	limits := ArrayLimits{Slice: 4096, Sparse: 10, Dense: 5}
	before := a.Used()
	temp := NewTempArray(a, limits)
	const n = 1 << 18
	for i := range uint64(n) {
		temp.Set(i, fmt.Append(nil, i), limits)
	}
	if each := float64(a.Used()-before) / n; each > 9.1 {
		t.Errorf("%g bytes for each value", each)
	}
	temp.Free()
}
