package radix

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"vermilion/internal/testutil/campaign"
)

func byKey(a, b Item) int { return cmp.Compare(a.Key, b.Key) }

func randomItems(n int, mask uint64) []Item {
	r, items := rand.New(rand.NewPCG(1, mask)), make([]Item, n)
	for i := range items {
		items[i] = Item{r.Uint64() & mask, i}
	}
	return items
}

func TestSort(t *testing.T) {
	pauses := 0
	s := Sorter{Pause: func() { pauses++ }}
	for _, n := range []int{0, 1, smallInput, smallInput + 1, 3*pauseEvery + 1, cacheItems + 1} {
		for _, mask := range []uint64{0, 0xF00, 0xFF0000FF, 1<<64 - 1} {
			items := randomItems(n, mask)
			s.Sort(items)
			if !slices.IsSortedFunc(items, byKey) {
				t.Errorf("%d items with the bits %x are not in order", n, mask)
			}
			slices.SortFunc(items, func(a, b Item) int { return a.N - b.N })
			if !slices.Equal(items, randomItems(n, mask)) {
				t.Errorf("sorting %d items with key mask %x lost items", n, mask)
			}
		}
	}
	if pauses == 0 {
		t.Error("there was no pause")
	}
}

// TestSortTexts uses a small alphabet, including the zero byte, so that texts share prefixes of all lengths.
func TestSortTexts(t *testing.T) {
	r := rand.New(rand.NewPCG(campaign.Seed(t)+1, 1))
	texts, items := make([][]byte, 5000), make([]Item, 5000)
	for i := range texts {
		texts[i] = bytes.Repeat([]byte("a"), r.IntN(10*maxPrefixes))
		for range r.IntN(6) {
			texts[i] = append(texts[i], "\x00a\xff"[r.IntN(3)])
		}
		items[i] = Item{Prefix(texts[i]), i}
	}
	new(Sorter).SortTexts(items, func(n int) []byte { return texts[n] })
	for i, want := range slices.SortedFunc(slices.Values(texts), bytes.Compare) {
		if got := texts[items[i].N]; !bytes.Equal(got, want) {
			t.Fatalf("text %d is %q, want %q", i, got, want)
		}
	}
}

func BenchmarkMillion(b *testing.B) {
	items := randomItems(1_000_000, 1<<64-1)
	for name, sort := range map[string]func([]Item){
		"radix":  new(Sorter).Sort,
		"slices": func(items []Item) { slices.SortFunc(items, byKey) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				sort(slices.Clone(items))
			}
		})
	}
}
