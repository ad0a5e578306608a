package probabilistic

import (
	"encoding/binary"
	"math"
	"testing"

	"pgregory.net/rapid"

	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/object"
)

func newCountMin(t rapid.TB, width, depth uint64) CountMin {
	t.Helper()
	size, ok := CountMinSize(width, depth, DefaultCounterSize)
	if !ok {
		t.Fatalf("no sketch of %d x %d", width, depth)
	}
	s := make(CountMin, size+5) // a block may be longer than the sketch
	MakeCountMin(s, width, depth, DefaultCounterSize)
	return s
}

// savedFields records the fields that a sketch is saved as, for Load to read back.
type savedFields struct {
	object.Writer // supplies the methods that sketches never call
	numbers       []uint64
	text          []byte
}

func (p *savedFields) Uint(n uint64) { p.numbers = append(p.numbers, n) }
func (p *savedFields) Text(b []byte) { p.text = append([]byte{}, b...) }
func (p *savedFields) Load() ([]byte, error) {
	return CountMinType.Load(&reader{savedFields: *p}, 0, new(offheap.Buffer))
}

type reader struct {
	object.Reader // supplies the methods that sketches never call
	savedFields
}

func (r *reader) Uint() (n uint64, err error) {
	n, r.numbers = r.numbers[0], r.numbers[1:]
	return n, nil
}
func (r *reader) Text() ([]byte, error) { return r.text, nil }

// TestCountMin checks that an estimate is never below the true count, and is exact if the item has a counter to itself.
// It also checks that writes are announced in advance, and that a sketch survives saving and loading.
func TestCountMin(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newCountMin(t, rapid.Uint64Range(1, 50).Draw(t, "width"), rapid.Uint64Range(1, 5).Draw(t, "depth"))
		counted, total := map[string]uint64{}, uint64(0)
		for range rapid.IntRange(0, 50).Draw(t, "adds") {
			item, n := rapid.StringN(0, 9, 9).Draw(t, "item"), rapid.Uint64Range(0, 1000).Draw(t, "n")
			was, told := append(CountMin{}, s...), map[int]bool{}
			got, _ := s.Add([]byte(item), n, func(from, to int) {
				for i := from; i < to; i++ {
					told[i] = true
				}
			})
			for i := range s {
				if s[i] != was[i] && !told[i] {
					t.Fatalf("byte %d was modified without a beforeWrite call", i)
				}
			}
			counted[item] += n
			total += n
			if got < counted[item] || (len(counted) == 1 && got != counted[item]) {
				t.Fatalf("%q was added %d times, but the estimate is %d", item, counted[item], got)
			}
		}
		var saved savedFields
		CountMinType.Save(s, &saved)
		loaded, err := saved.Load()
		if err != nil || string(loaded) != string(s[:len(s)-5]) {
			t.Fatalf("save and load: error %v, got %x, want %x", err, loaded, s)
		}
		for item, n := range counted {
			if got := CountMin(loaded).Estimate([]byte(item)); got < n {
				t.Errorf("Estimate(%q) = %d, want at least %d", item, got, n)
			}
		}
		if s.Count() != total {
			t.Errorf("Count() = %d, want %d", s.Count(), total)
		}
	})
}

// Counters saturate, and a merge whose sum is negative or overflows changes nothing.
func TestCountMinLimits(t *testing.T) {
	ignore := func(int, int) {}
	s, other := newCountMin(t, 3, 2), newCountMin(t, 3, 2)
	other.Add([]byte("a"), 2, ignore)
	for _, n := range []uint64{math.MaxUint32 - 1, 1, 1, math.MaxInt64} {
		s.Add([]byte("a"), n, ignore)
	}
	if got := s.Estimate([]byte("a")); got != math.MaxUint32 {
		t.Errorf("%d", got)
	}
	before := string(s)
	for _, weights := range [][]int64{{1, 1}, {-1, 0}, {0, math.MinInt64}, {2, 0}, {0, math.MaxInt64}} {
		if s.Merge([]CountMin{s, other}, weights, ignore) || string(s) != before {
			t.Errorf("Merge with weights %d succeeded or modified the sketch, want a failure", weights)
		}
	}
	if !s.Merge([]CountMin{other, other}, []int64{5, -2}, ignore) || s.Estimate([]byte("a")) != 6 || s.Count() != 6 {
		t.Errorf("after a weighted merge, got estimate %d and count %d, want 6 and 6", s.Estimate([]byte("a")), s.Count())
	}
}

// A serialized sketch whose dimensions do not match its data is rejected.
func TestCountMinCorrupt(t *testing.T) {
	for _, numbers := range [][]uint64{
		{0, 0, 0}, {1, 0, 0}, {3, 2, 0}, {2, 1, 0}, {1 << 32, 1 << 32, 0}, {1 << 63, 4, 0}, {math.MaxUint64, 1, 0},
	} {
		p := savedFields{numbers: numbers, text: binary.LittleEndian.AppendUint32(nil, 7)}
		if _, err := p.Load(); err == nil {
			t.Errorf("loading header %d with a single counter succeeded, want an error", numbers)
		}
	}
}
