package hnsw

import (
	"slices"
	"testing"
)

// TestEFForRecall checks that, after some measurements, EFForRecall returns an efSearch that reaches the target.
func TestEFForRecall(t *testing.T) {
	const dim, k = 32, 10
	g := New(Options{Dim: dim})
	defer g.Close()
	for _, v := range hardVectors(12000/slowness, dim, 1) {
		g.Add(Float32Bytes(v))
	}
	g.Link(12000)
	if e := g.EFForRecall(0.9, k); e != 100 {
		t.Errorf("without measurements, ef is %d", e)
	}
	pauses, found, wanted := 0, 0, 0
	for _, q := range hardVectors(200/slowness, dim, 2) {
		f, w := g.MeasureRecall(Float32Bytes(q), k, 40, func() { pauses++ })
		found, wanted = found+f, wanted+w
	}
	others := hardVectors(200/slowness, dim, 3)
	if slowness > 1 {
		return // such a small graph is searched by brute force
	}
	share, queries := g.Recall()
	if is := recall(g, others, k, 40); share < is-0.02 || share > is+0.02 || queries != 200 || pauses == 0 {
		t.Errorf("%d searches have found %v; others find %v; %d pauses", queries, share, is, pauses)
	}
	if s := float64(found) / float64(wanted); s < share-0.01 || s > share+0.01 {
		t.Errorf("%d of %d were found, and on average %v", found, wanted, share)
	}
	var all []int
	for _, want := range []float64{0.85, 0.9, 0.95, 0.98, 0.99} {
		ef := g.EFForRecall(want, k)
		all = append(all, ef)
		if is := recall(g, others, k, ef); is < want-0.015 || is > want+0.05 {
			t.Errorf("ef %d for recall %v finds %v", ef, want, is)
		}
	}
	if !slices.IsSorted(all) || all[0] == all[len(all)-1] {
		t.Errorf("ef %v", all)
	}
	if a, b := g.EFForRecall(0.9, 100), g.EFForRecall(0.9, 1000); a < 100 || b < 5*a {
		t.Errorf("ef %d for 100 hits, %d for 1000", a, b)
	}
}

// TestMeasureRecallOnClosedGraph checks that a graph may be closed before a search is replayed.
func TestMeasureRecallOnClosedGraph(t *testing.T) {
	g := New(Options{Dim: 4})
	vectors := hardVectors(4000, 4, 1)
	for _, v := range vectors {
		g.Add(Float32Bytes(v))
	}
	g.Link(4000)
	_, wanted := g.MeasureRecall(Float32Bytes(vectors[0]), 1, 10, g.Close)
	if _, again := g.MeasureRecall(Float32Bytes(vectors[0]), 1, 10, nil); wanted+again != 0 || g.Bytes() != 0 {
		t.Errorf("%d and %d hits were wanted; %d bytes are left", wanted, again, g.Bytes())
	}
}
