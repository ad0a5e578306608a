package hnsw

import (
	"cmp"
	"math"
	"slices"
	"testing"
)

// TestPruningIsExact checks that Distances omits most nodes outside the bounds, and no node within them.
func TestPruningIsExact(t *testing.T) {
	for name, test := range map[string]struct {
		change func(i int, v []float32)
		limit  int // maximum number of survivors among 1000 nodes
	}{
		"plain":           {func(int, []float32) {}, 300},
		"one large":       {func(_ int, v []float32) { v[7] += 30 }, 1000},
		"some large":      {func(i int, v []float32) { v[i%5] += float32(i % 4 * 10) }, 1000},
		"equal ones":      {func(i int, v []float32) { copy(v, hardVectors(1, len(v), uint64(i%40))[0]) }, 500},
		"rounded one way": {roundedOneWay, 1000},
		"too short to be given length 1": {func(i int, v []float32) {
			if i%500 == 5 {
				clear(v)
				v[0], v[1] = 1e-45, 1e-45
			}
		}, 1000},
		"no numbers": {func(i int, v []float32) {
			if i%300 == 1 {
				v[0] = float32(math.NaN())
			}
		}, 300},
	} {
		t.Run(name, func(t *testing.T) {
			g := New(Options{Dim: minQuantizedDim + 7, Metric: Cosine, Quantize: true})
			defer g.Close()
			vectors := hardVectors(1020, minQuantizedDim+7, 1)
			var nodes []Node
			for i, v := range vectors {
				test.change(i, v)
				if i < 1000 {
					nodes = append(nodes, g.Add(Float32Bytes(v)))
				}
			}
			for _, q := range vectors[1000:] {
				checkPruning(t, g, Float32Bytes(q), nodes, 1, test.limit)
				checkPruning(t, g, Float32Bytes(q), nodes, 10, test.limit)
			}
		})
	}
}

// roundedOneWay builds a vector whose quantization errors all have the same direction, so that they add up.
func roundedOneWay(i int, v []float32) {
	for k := range v {
		v[k] = float32(math.Round(float64(20+v[k]))) + [2]float32{0.49, -0.49}[i%2]
	}
	v[0] = 127
}

func checkPruning(t *testing.T, g *Graph, query []byte, nodes []Node, k, limit int) {
	t.Helper()
	all := g.Distances(nil, query, nodes, Bounds{K: len(nodes), Radius: 2})
	if len(all) != len(nodes) {
		t.Fatalf("%d of %d nodes were measured", len(all), len(nodes))
	}
	all = slices.DeleteFunc(all, func(h Hit) bool { return h.Distance != h.Distance })
	slices.SortFunc(all, func(a, b Hit) int { return cmp.Compare(a.Distance, b.Distance) })
	bound := all[k-1].Distance
	for _, wanted := range []Bounds{{K: k, Radius: 2}, {K: math.MaxInt, Radius: bound}} {
		left := g.Distances(nil, query, nodes, wanted)
		if len(left) > limit {
			t.Errorf("%+v: %d nodes are left", wanted, len(left))
		}
		for _, h := range all {
			if h.Distance <= bound && !slices.Contains(left, h) {
				t.Errorf("%+v: %v is missing", wanted, h)
			}
		}
	}
}
