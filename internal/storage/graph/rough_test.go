package graph

import (
	"math"
	"testing"
)

// roughAndExact returns two graphs of the same vectors, the first one with rough copies.
func roughAndExact(t *testing.T, metric Metric, vectors [][]float32) (both [2]*Graph) {
	for i := range both {
		g := New(Options{Dim: len(vectors[0]), Metric: metric, Effort: 30, Rough: i == 0})
		t.Cleanup(g.Close)
		for _, v := range vectors {
			g.Add(Floats(v))
			g.Link(1)
		}
		both[i] = g
	}
	if both[0].Bytes() < both[1].Bytes()*11/10 {
		t.Fatalf("the graphs have %d and %d bytes: there are no rough copies", both[0].Bytes(), both[1].Bytes())
	}
	return both
}

// TestRoughCopies: a graph with rough copies finds as much as one without, and tells exact distances. That holds also
// for vectors that are so much alike that all their copies are the same.
func TestRoughCopies(t *testing.T) {
	for _, test := range []struct {
		name   string
		metric Metric
		offset float32 // of all numbers
	}{{"angles", Cosine, 0}, {"products", IP, 0}, {"squares", L2, 0}, {"alike", Cosine, 30}, {"far out", L2, 300}} {
		t.Run(test.name, func(t *testing.T) {
			vectors := hardVectors(1100, leastRough+5, 1)
			for _, v := range vectors {
				for i := range v {
					v[i] += test.offset
				}
			}
			both, queries := roughAndExact(t, test.metric, vectors[:1000]), vectors[1000:]
			if rough, exact := recall(both[0], queries, 10, 15), recall(both[1], queries, 10, 15); rough < exact-0.04 {
				t.Errorf("%.3f of the nearest are found by rough copies, and %.3f without", rough, exact)
			}
			for _, accept := range []func(Node) bool{nil, func(n Node) bool { return n%4 != 0 }} {
				for _, h := range both[0].Search(nil, Floats(queries[0]), 10, 15, accept) {
					if want := both[1].Distance(h.Node, Floats(queries[0])); h.Distance != want {
						t.Errorf("node %d has a distance of %g instead of %g", h.Node, h.Distance, want)
					}
				}
			}
		})
	}
}

// TestRoughCopiesOfStrangeVectors: vectors of zeros, and with numbers that are not finite, hide no others.
func TestRoughCopiesOfStrangeVectors(t *testing.T) {
	vectors := hardVectors(600, leastRough, 1)
	for i, x := range []float32{0, float32(math.Inf(1)), float32(math.NaN()), math.MaxFloat32, 1e-44} {
		clear(vectors[50*i])
		vectors[50*i][3] = x
	}
	g := roughAndExact(t, Cosine, vectors)[0]
	for i, v := range vectors {
		if hits := g.Search(nil, Floats(v), 1, 20, nil); len(hits) != 1 || i%50 != 0 && hits[0].Node != Node(i+1) {
			t.Errorf("vector %d finds %v", i+1, hits)
		}
	}
}
