package hnsw

import (
	"slices"
	"testing"
)

// TestIdenticalVectors checks that many copies of a central vector hide no neighbors and are all found, even after the
// first copies have been deleted.
func TestIdenticalVectors(t *testing.T) {
	const dim, size, every = 32, 3000, 10
	for _, o := range []Options{{Metric: L2}, {Metric: Cosine}} {
		o.Dim, o.EFConstruction = dim, 40
		g := New(o)
		vectors, centre := hardVectors(size, dim, 1), make([]float32, dim)
		for _, v := range vectors {
			for i, x := range v {
				centre[i] += x / size
			}
		}
		var duplicates []Node
		for i, v := range vectors {
			if i%every == 0 {
				duplicates = append(duplicates, g.Add(Float32Bytes(centre)))
			} else {
				g.Add(Float32Bytes(v))
			}
			g.Link(1)
		}
		for range 2 {
			g.check(t)
			missed := 0
			for _, q := range hardVectors(100, dim, 2) {
				if g.Search(nil, Float32Bytes(q), 10, 32, nil)[0].Distance != g.SearchExact(nil, Float32Bytes(q), 1, nil)[0].Distance {
					missed++
				}
			}
			if missed > 3 {
				t.Errorf("%+v: %d of 100 searches miss the nearest vector", o, missed)
			}
			hits := g.Search(nil, Float32Bytes(centre), 50, 50, nil)
			if len(hits) != 50 || !slices.Contains(duplicates, hits[49].Node) {
				t.Errorf("%+v: search for the duplicates returned %v", o, hits)
			}
			wanted := duplicates[len(duplicates)/2]
			accept := func(n Node) bool { return n == wanted || !slices.Contains(duplicates, n) }
			if hits := g.Search(nil, Float32Bytes(centre), 1, 32, accept); hits[0].Node != wanted {
				t.Errorf("%+v: search for one duplicate returned %v", o, hits)
			}
			for _, n := range duplicates[:len(duplicates)/2] {
				g.Delete(n)
			}
			duplicates = duplicates[len(duplicates)/2:]
		}
		g.Close()
	}
}
