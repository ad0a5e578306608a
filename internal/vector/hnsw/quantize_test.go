package hnsw

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"vermilion/internal/base/race"
)

// quantizedAndExact returns two graphs of the same vectors. Only the first uses quantization.
func quantizedAndExact(t *testing.T, metric Metric, vectors [][]float32) (both [2]*Graph) {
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
		t.Fatalf("the graphs have %d and %d bytes: there are no quantized copies", both[0].Bytes(), both[1].Bytes())
	}
	return both
}

func skipWithDetector(t *testing.T) {
	if race.Enabled {
		t.Skip("single-goroutine test that takes up to a minute with the race detector")
	}
}

// translated returns a function that moves vectors to one region, whose coordinates have a magnitude of about far.
func translated(far float32) func(int, []float32) {
	return func(_ int, v []float32) {
		r := rand.New(rand.NewPCG(5, 1))
		for k := range v {
			v[k] += far * float32(r.NormFloat64())
		}
	}
}

// TestQuantization checks that quantization preserves recall and returns exact distances, even for vectors that their
// quantized copies cannot distinguish.
func TestQuantization(t *testing.T) {
	skipWithDetector(t)
	for _, test := range []struct {
		name   string
		metric Metric
		change func(i int, v []float32)
	}{
		{"angles", Cosine, translated(0)}, {"products", IP, translated(0)},
		{"squares", L2, translated(0)}, {"alike", Cosine, translated(30)},
		{"nearly the same", Cosine, translated(150)}, {"far out", L2, translated(300)},
		{"some with a huge number", IP, func(i int, v []float32) {
			v[0] = 0
			if i < 1000 && i%5 == 0 {
				v[0] = 2000
			}
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			vectors := hardVectors(1100, minQuantizedDim+5, 1)
			for i, v := range vectors {
				test.change(i, v)
			}
			both, queries := quantizedAndExact(t, test.metric, vectors[:1000]), vectors[1000:]
			if quantized, exact := recall(both[0], queries, 10, 15), recall(both[1], queries, 10, 15); quantized < exact-0.04 {
				t.Errorf("recall is %.3f with quantization and %.3f without", quantized, exact)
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

// TestQuantizationOfDegenerateVectors checks that zero and non-finite vectors hide no other vectors.
func TestQuantizationOfDegenerateVectors(t *testing.T) {
	vectors := hardVectors(600, minQuantizedDim, 1)
	for i, x := range []float32{0, float32(math.Inf(1)), float32(math.NaN()), math.MaxFloat32, 1e-44} {
		clear(vectors[50*i])
		vectors[50*i][3] = x
	}
	g := quantizedAndExact(t, Cosine, vectors)[0]
	for i, v := range vectors {
		if hits := g.Search(nil, Float32Bytes(v), 1, 20, nil); len(hits) != 1 || (i%50 != 0 && hits[0].Node != Node(i+1)) {
			t.Errorf("vector %d finds %v", i+1, hits)
		}
	}
}

// TestLinkingWithQuantization checks that the level-0 search finds the nearest nodes when it starts from the queue of
// an upper level.
func TestLinkingWithQuantization(t *testing.T) {
	skipWithDetector(t)
	vectors := hardVectors(2050, minQuantizedDim, 1)
	for i, v := range vectors {
		translated(300)(i, v)
	}
	g, found := quantizedAndExact(t, L2, vectors[:2000])[0], 0
	for _, q := range vectors[2000:] {
		nearest, s := g.SearchExact(nil, Float32Bytes(q), 10, nil), g.enter()
		s.setQuery(Float32Bytes(q))
		s.descend(g, 1)
		s.searchLevel(1, 100)
		s.searchLevelQuantized(0, 100)
		for _, h := range nearest {
			found += boolToInt(slices.ContainsFunc(s.queue, func(c candidate) bool { return c.node() == h.Node }))
		}
		s.leave()
	}
	if found < 475 {
		t.Errorf("%d of the 500 nearest were found", found)
	}
}
