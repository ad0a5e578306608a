package probabilistic

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"math/big"
	"slices"
	"strconv"
	"testing"
)

// The tests in this file compare the estimates with exact answers and with the error bounds in the documentation. Their
// input is fixed, so that the statistical ones cannot fail by chance.

// fill adds the items "prefix 0" to "prefix n-1" to a filter, which grows as needed.
func fill[F growable](f F, prefix string, n int) F {
	for i := range n {
		item := fmt.Append(nil, prefix, " ", i)
		if f.Add(item, nil, noSnapshot) == NeedsGrowth {
			size, _, grow := growth(f)
			f = append(f, make([]byte, size-len(f))...)
			grow(f, noSnapshot)
			f.Add(item, nil, noSnapshot)
		}
	}
	return f
}

// positiveRate returns the fraction of n items that a filter seems to contain. None of them has been added.
func positiveRate(contains func(item []byte) bool, round, n int) float64 {
	positives := 0
	var item []byte
	for i := range n {
		item = strconv.AppendInt(item[:0], int64(round*n+i), 10)
		if contains(item) {
			positives++
		}
	}
	return float64(positives) / float64(n)
}

func TestBloomErrorRate(t *testing.T) {
	const rounds = 10 // the rate of a single small filter depends much on its items
	for _, rate := range []float64{0.25, 0.01, 0.001, 0.0001} {
		for _, capacity := range []int{1, 10, 100, 1000} {
			for _, subFilters := range []int{1, 5} {
				settings := BloomSettings{
					Capacity: int64(capacity), ErrorRate: rate, Expansion: 2, NonScaling: subFilters == 1, Pad: true,
				}
				got := 0.0
				for round := range rounds {
					b := fill(emptyBloom(settings), fmt.Sprint("round ", round), capacity<<subFilters-capacity)
					contains := func(item []byte) bool { return b.Contains(item, nil) }
					got += positiveRate(contains, round, int(max(10/rate, 1000))) / rounds
				}
				if got > 1.25*rate {
					t.Errorf("%+v: the error rate is %.2g", settings, got)
				}
			}
		}
	}
}

// Padding is bounded, and leaves alone the filters that do not need it.
func TestBloomPadding(t *testing.T) {
	for _, test := range []struct {
		capacity int64
		rate     float64
		maxExtra int
	}{
		{100, 0.01, 0}, {1000, 0.001, 0}, {1_000_000, 1e-6, 0},
		{10, 0.001, 4 << 10}, {1, 1e-300, maxPaddedFilters * maxPaddedBytes},
	} {
		settings := BloomSettings{Capacity: test.capacity, ErrorRate: test.rate, Expansion: 2}
		plain := fill(emptyBloom(settings), "item", 5000)
		settings.Pad = true
		padded := fill(emptyBloom(settings), "item", 5000)
		if extra := len(padded) - len(plain); extra < 0 || extra > test.maxExtra {
			t.Errorf("%+v: padding takes %d bytes, want at most %d", settings, extra, test.maxExtra)
		}
	}
}

func TestCuckooErrorRate(t *testing.T) {
	for _, capacity := range []int64{16, 1024} {
		for _, bucketSize := range []int64{1, 2, 8} {
			settings := CuckooSettings{Capacity: capacity, BucketSize: bucketSize, MaxIterations: 20, Expansion: 2}
			c := fill(emptyCuckoo(settings), "item", 3*int(capacity))
			got := positiveRate(func(item []byte) bool { return c.Contains(item, nil) }, 0, 20_000)
			if bound := float64(c.NumFilters()) * 2 * float64(bucketSize) / 255; got > bound {
				t.Errorf("%+v: the error rate is %.2g, want at most %.2g", settings, got, bound)
			}
		}
	}
}

// An item that is alone in a filter is counted exactly, even if its two buckets are the same.
func TestCuckooCountsExactly(t *testing.T) {
	for i := range 100 {
		c := emptyCuckoo(CuckooSettings{Capacity: 8, BucketSize: 2, MaxIterations: 20, Expansion: 1})
		for copies := 1; copies <= 6; copies++ {
			c, _ = addItem(t, c, strconv.Itoa(i))
			if got := c.Count([]byte(strconv.Itoa(i))); got != copies {
				t.Fatalf("item %d was added %d times, but its count is %d", i, copies, got)
			}
		}
	}
}

// frequencies maps the number of an item to its count.
var frequencies = map[string]func(i int) uint64{
	"constant": func(int) uint64 { return 1 },
	"Zipf":     func(i int) uint64 { return uint64(100_000 / (i + 1)) },
	"flat top": func(i int) uint64 { return uint64(1 + 50_000*(1/(1+i/100))) },
}

// An estimate exceeds the count by 2/width of the total with a probability of at most 2^-depth. Neither the order of
// the items nor merging makes a difference.
func TestCountMinErrorBound(t *testing.T) {
	const items, width, depth = 5000, 200, 5
	for name, count := range frequencies {
		forward, backward := newCountMin(t, width, depth), newCountMin(t, width, depth)
		halves := []CountMin{newCountMin(t, width, depth), newCountMin(t, width, depth)}
		total := uint64(0)
		for i := range items {
			forward.Add([]byte(strconv.Itoa(i)), count(i), noSnapshot)
			backward.Add([]byte(strconv.Itoa(items-1-i)), count(items-1-i), noSnapshot)
			halves[i%2].Add([]byte(strconv.Itoa(i)), count(i), noSnapshot)
			total += count(i)
		}
		halves[0].Merge(halves, []int64{1, 1}, noSnapshot)
		if !bytes.Equal(forward, backward) || !bytes.Equal(forward, halves[0]) || forward.Count() != total {
			t.Errorf("%s: the sketches of the same items differ, or do not have the total %d", name, total)
		}
		misses := 0
		for i := range items {
			switch got := forward.Estimate([]byte(strconv.Itoa(i))); {
			case got < count(i):
				t.Fatalf("%s: item %d has the estimate %d, want at least %d", name, i, got, count(i))
			case got > count(i)+2*total/width:
				misses++
			}
		}
		if misses > items>>depth {
			t.Errorf("%s: %d of %d estimates are beyond the bound", name, misses, items)
		}
	}
}

// countMinFields returns the fields, in encoding version 1, of a sketch with one counter that holds the given bytes.
func countMinFields(counterSize uint64, counter ...byte) []byte {
	var fields fieldBuffer
	for _, n := range []uint64{1, 1, 0, counterSize} {
		fields.Uint(n)
	}
	fields.Text(counter)
	return fields.Bytes()
}

// Counters of each size, and the total, are exact up to their limits and stay there.
func TestCountMinCounterSizes(t *testing.T) {
	limits := map[uint64]int64{1: math.MaxUint8, 2: math.MaxUint16, 4: math.MaxUint32, 8: math.MaxInt64}
	for size, limit := range limits {
		loaded, err := deserialize(CountMinType, countMinFields(size, make([]byte, size)...), 1)
		if err != nil {
			t.Fatalf("counters of %d bytes: %v", size, err)
		}
		s, exact := CountMin(loaded), new(big.Int)
		upTo := func(limit int64) uint64 {
			return slices.MinFunc([]*big.Int{exact, big.NewInt(limit)}, (*big.Int).Cmp).Uint64()
		}
		for _, n := range []int64{0, 1, limit - 2, 1, 0, 1, math.MaxInt64, math.MaxInt64, math.MaxInt64} {
			exact.Add(exact, big.NewInt(n))
			got, ok := s.Add([]byte("a"), uint64(n), noSnapshot)
			if got != upTo(limit) || ok != (exact.Cmp(big.NewInt(limit)) <= 0) || s.Count() != upTo(math.MaxInt64) {
				t.Fatalf("counters of %d bytes at %v: got %d, %t and the total %d", size, exact, got, ok, s.Count())
			}
			var inParts fieldBuffer
			_ = CountMinType.SaveLarge(io.NewSectionReader(bytes.NewReader(s), 0, int64(len(s))), &inParts)
			saved := serialize(CountMinType, s)
			again, err := deserialize(CountMinType, saved, CountMinType.VersionOf(s))
			if err != nil || !bytes.Equal(again, s) || !bytes.Equal(inParts.Bytes(), saved) {
				t.Fatalf("%x was saved as %x and %x, and loaded as %x, %v", s, saved, inParts.Bytes(), again, err)
			}
		}
	}
	for _, fields := range [][]byte{
		countMinFields(0), countMinFields(3, 0, 0, 0), countMinFields(16, make([]byte, 16)...),
		countMinFields(1<<32+1, 0), countMinFields(2, 0), countMinFields(8, 0, 0, 0, 0, 0, 0, 0, 0x80),
	} {
		if _, err := deserialize(CountMinType, fields, 1); !errors.Is(err, errCountMin) {
			t.Errorf("loading %x: error %v, want %v", fields, err, errCountMin)
		}
	}
}

// No count is too high. In a table with room for all items, the list is exact, whichever items come first.
func TestTopKAgainstExactCounts(t *testing.T) {
	const items, k = 300, 10
	orders := []func(int) int{func(i int) int { return i }, func(i int) int { return items - 1 - i }}
	for name, count := range frequencies {
		for _, width := range []uint32{8, 10_000} {
			for _, order := range orders {
				e := newTopK(TopKParams{K: k, Width: width, Depth: 5, Decay: 0.9})
				for i := range items {
					e.Add([]byte(strconv.Itoa(order(i))), uint32(count(order(i))), ignoreExpelled)
				}
				isExact := width > items
				for i := range items {
					if got := uint64(e.Count([]byte(strconv.Itoa(i)))); got > count(i) || (isExact && got != count(i)) {
						t.Errorf("%s, width %d: item %d has the count %d, want %d", name, width, i, got, count(i))
					}
				}
				list := e.List()
				if len(list) != k {
					t.Errorf("%s, width %d: the list has %d items, want %d", name, width, len(list), k)
				}
				for place, top := range list {
					i, _ := strconv.Atoi(string(top.Text))
					if got := uint64(top.Count); got > count(i) || (isExact && got != count(place)) {
						t.Errorf("%s, width %d: place %d has item %d with the count %d", name, width, place, i, got)
					}
				}
			}
		}
	}
}
