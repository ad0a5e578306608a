package hnsw

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"vermilion/internal/base/race"
)

// roughAndExact returns two graphs of the same vectors, the first one with rough copies.
func roughAndExact(t *testing.T, metric Metric, vectors [][]float32) (both [2]*Graph) {
	for i := range both {
		g := New(Options{Dim: len(vectors[0]), Metric: metric, EFConstruction: 30, Quantize: i == 0})
		t.Cleanup(g.Close)
		for _, v := range vectors {
			g.Add(Float32Bytes(v))
			g.Link(1)
		}
		both[i] = g
	}
	if both[0].Bytes() < both[1].Bytes()*11/10 {
		t.Fatalf("the graphs have %d and %d bytes: there are no rough copies", both[0].Bytes(), both[1].Bytes())
	}
	return both
}

func skipWithDetector(t *testing.T) {
	if race.Enabled {
		t.Skip("all happens in one goroutine, and takes up to a minute with the race detector")
	}
}

// moved moves all vectors to one place, whose numbers are about so far from 0.
func moved(far float32) func(int, []float32) {
	return func(_ int, v []float32) {
		r := rand.New(rand.NewPCG(5, 1))
		for k := range v {
			v[k] += far * float32(r.NormFloat64())
		}
	}
}

// TestRoughCopies: a graph with rough copies finds as much as one without, and tells exact distances. That holds also
// for vectors that their copies can't tell apart.
func TestRoughCopies(t *testing.T) {
	skipWithDetector(t)
	for _, test := range []struct {
		name   string
		metric Metric
		change func(i int, v []float32)
	}{
		{"angles", Cosine, moved(0)}, {"products", IP, moved(0)},
		{"squares", L2, moved(0)}, {"alike", Cosine, moved(30)},
		{"nearly the same", Cosine, moved(150)}, {"far out", L2, moved(300)},
		{"some with a huge number", IP, func(i int, v []float32) {
			v[0] = 0
			if i < 1000 && i%5 == 0 {
				v[0] = 2000
			}
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			vectors := hardVectors(1100, leastRough+5, 1)
			for i, v := range vectors {
				test.change(i, v)
			}
			both, queries := roughAndExact(t, test.metric, vectors[:1000]), vectors[1000:]
			if rough, exact := recall(both[0], queries, 10, 15), recall(both[1], queries, 10, 15); rough < exact-0.04 {
				t.Errorf("%.3f of the nearest are found by rough copies, and %.3f without", rough, exact)
			}
			for _, accept := range []func(Node) bool{nil, func(n Node) bool { return n%4 != 0 }} {
				for _, h := range both[0].Search(nil, Float32Bytes(queries[0]), 10, 15, accept) {
					if want := both[1].Distance(h.Node, Float32Bytes(queries[0])); h.Distance != want {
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
		if hits := g.Search(nil, Float32Bytes(v), 1, 20, nil); len(hits) != 1 || i%50 != 0 && hits[0].Node != Node(i+1) {
			t.Errorf("vector %d finds %v", i+1, hits)
		}
	}
}

// TestLinkingByRoughCopies: the walk on level 0 finds the nearest also when it begins with the queue of a higher level.
func TestLinkingByRoughCopies(t *testing.T) {
	skipWithDetector(t)
	vectors := hardVectors(2050, leastRough, 1)
	for i, v := range vectors {
		moved(300)(i, v)
	}
	g, found := roughAndExact(t, L2, vectors[:2000])[0], 0
	for _, q := range vectors[2000:] {
		nearest, s := g.SearchExact(nil, Float32Bytes(q), 10, nil), g.enter()
		s.encode(Float32Bytes(q))
		s.descend(g, 1)
		s.walk(1, 100)
		s.walkQuickly(0, 100)
		for _, h := range nearest {
			found += btoi(slices.ContainsFunc(s.queue, func(c candidate) bool { return c.node() == h.Node }))
		}
		s.leave()
	}
	if found < 475 {
		t.Errorf("%d of the 500 nearest were found", found)
	}
}
