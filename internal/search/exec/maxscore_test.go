package exec

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/segment"
	"vermilion/internal/testutil/campaign"
)

// A search with pruning returns the same hits as a search with Explain, which scores every document. The average text
// length varies between segments, and some documents have a static score other than 1.
func TestPruningKeepsHits(t *testing.T) {
	ix, r := index.New(benchmarkSchema), rand.New(rand.NewPCG(campaign.Seed(t)+1, 2))
	defer ix.Close()
	word := func() string { return fmt.Sprint("w", min(r.IntN(60), r.IntN(60), r.IntN(60))) }
	for batch, longest := range []int{6, 30, 4, 60, 12} {
		for i := range 2000 {
			words := make([]string, 1+r.IntN(longest))
			for k := range words {
				words[k] = word()
			}
			d := index.Document{Key: fmt.Append(nil, batch, ":", i), Score: 1, Fields: make([]index.Value, 3)}
			if r.IntN(50) == 0 {
				d.Score = []float64{0, 0.5, 1 + float64(batch%2)}[r.IntN(3)]
			}
			d.Fields[0] = index.Value{Present: true, Texts: [][]byte{[]byte(strings.Join(words, " "))}}
			if err := ix.Put(&d); err != nil {
				t.Fatal(err)
			}
		}
		flushUnmerged(ix)
	}
	for range 400 {
		parts := make([]query.Node, 1+r.IntN(3))
		for k := range parts {
			a := query.Attributes{Weight: float64(r.IntN(4)), Slop: -1}
			parts[k] = (&query.Term{Attributes: a, Text: word()})
			if r.IntN(4) == 0 {
				parts[k] = &query.Affix{Attributes: a, Text: word()[:2], Prefix: true}
			}
		}
		a := query.Attributes{Weight: float64(1 + r.IntN(2)), Slop: -1}
		q := []query.Node{&query.And{Attributes: a, Children: parts}, &query.Or{Attributes: a, Children: parts}}[r.IntN(2)]
		o := Options{SortBy: ByScore, Limit: 1 + r.IntN(30)}
		got := find(t, ix, q, o)
		o.Explain = true
		want := find(t, ix, q, o)
		if got.Total != want.Total || len(got.Hits) != len(want.Hits) {
			t.Fatalf("%d hits of %d, want %d of %d", len(got.Hits), got.Total, len(want.Hits), want.Total)
		}
		for i, h := range want.Hits {
			if g := got.Hits[i]; g.ID != h.ID || math.Abs(g.Score-h.Score) > 1e-9 {
				t.Fatalf("hit %d is %s with %v, want %s with %v", i, g.Key, g.Score, h.Key, h.Score)
			}
		}
	}
}

// For any threshold, pruning keeps every document with a higher score, however small the margin. The texts have similar
// lengths, so that many postings of a term have nearly equal scores.
func TestCompetitiveDocumentsAreKept(t *testing.T) {
	ix, r := index.New(benchmarkSchema), rand.New(rand.NewPCG(1, 2))
	defer ix.Close()
	word := func() string { return fmt.Sprint("w", r.IntN(60)) }
	for i := range 10_000 {
		words := make([]string, 10+r.IntN(3))
		for k := range words {
			words[k] = word()
		}
		putText(t, ix, fmt.Sprint(i), strings.Join(words, " "))
	}
	flushUnmerged(ix)
	for i := range 30 {
		parts := make([]query.Node, 2+r.IntN(2))
		for k := range parts {
			parts[k] = &query.Term{Attributes: query.Attributes{Weight: 1 + r.Float64(), Slop: -1}, Text: word()}
		}
		a := defaultAttrs()
		q := []query.Node{&query.And{Attributes: a, Children: parts}, &query.Or{Attributes: a, Children: parts}}[i%2]
		hits := find(t, ix, q, Options{SortBy: ByScore, Limit: 50, WithTerms: true}).Hits
		s := newSearcher(ix, &Options{})
		root, view := s.plan(q), &s.Views[0]
		for k, h := range hits {
			found := segment.NewBitset(view.MaxDoc)
			root.findDocs(0, found)
			kept := new(accumulator).keepCompetitive(nil, view, found, root.(bulkScorer), s.AvgLength, h.Score*(1-1e-6))
			for _, better := range hits[:k+1] {
				if _, doc := s.locate(better.ID); !slices.Contains(kept, doc) {
					t.Fatalf("%s with score %v was pruned at threshold %v", better.Key, better.Score, h.Score)
				}
			}
		}
		s.close()
	}
}

// flushUnmerged flushes the open segment and inflates its size, so that the merge policy leaves it on its own.
func flushUnmerged(ix *index.Index) {
	ix.Flush()
	setFlushedSizes(ix, 1<<30)
}

// setFlushedSizes overrides the estimated size of all flushed segments. The index must be idle.
func setFlushedSizes(ix *index.Index, size int) {
	s := ix.Snapshot(nil)
	defer s.Release()
	for _, view := range s.Views[:len(s.Views)-1] {
		view.Size = size
	}
}
