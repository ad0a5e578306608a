package hnsw

import (
	"math"
	"math/rand/v2"
	"testing"
)

// hardVectors are one cloud whose directions matter less and less, but slowly: graphs miss some of the nearest there.
// Data in many small clusters is easy for every graph.
func hardVectors(n, dim int, seed uint64) [][]float32 {
	centre := rand.New(rand.NewPCG(1, 1))
	scale, middle := make([]float32, dim), make([]float32, dim)
	for i := range scale {
		scale[i] = float32(math.Pow(float64(i+1), -0.3))
		middle[i] = float32(centre.NormFloat64()) * scale[i]
	}
	r := rand.New(rand.NewPCG(seed, 2))
	all := make([][]float32, n)
	for i := range all {
		all[i] = make([]float32, dim)
		for j := range all[i] {
			all[i][j] = middle[j] + 0.8*float32(r.NormFloat64())*scale[j]
		}
	}
	return all
}

// recall is the share of the true nearest k that Search finds.
func recall(g *Graph, queries [][]float32, k, effort int) float64 {
	found := 0
	var truth, hits []Hit
	for _, q := range queries {
		truth, hits = g.SearchExact(truth[:0], Float32Bytes(q), k, nil), g.Search(hits[:0], Float32Bytes(q), k, effort, nil)
		known := map[Node]bool{}
		for _, h := range truth {
			known[h.Node] = true
		}
		for _, h := range hits {
			if known[h.Node] {
				found++
			}
		}
	}
	return float64(found) / float64(len(queries)*k)
}

const benchSize, benchDim = 20_000, 128

// bothWays runs a benchmark without rough copies and with them.
func bothWays(b *testing.B, run func(b *testing.B, rough bool)) {
	b.Run("exact", func(b *testing.B) { run(b, false) })
	b.Run("rough", func(b *testing.B) { run(b, true) })
}

func benchGraph(b *testing.B, rough bool) *Graph {
	g := New(Options{Dim: benchDim, Quantize: rough})
	b.Cleanup(g.Close)
	for _, v := range hardVectors(benchSize, benchDim, 1) {
		g.Add(Float32Bytes(v))
		g.Link(1)
	}
	return g
}

// BenchmarkInsert adds and links 20,000 vectors.
func BenchmarkInsert(b *testing.B) { bothWays(b, benchmarkInsert) }

func benchmarkInsert(b *testing.B, rough bool) {
	for b.Loop() {
		benchGraph(b, rough)
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*benchSize), "µs/vector")
}

func BenchmarkSearch(b *testing.B) { bothWays(b, benchmarkSearch) }

func benchmarkSearch(b *testing.B, rough bool) {
	g := benchGraph(b, rough)
	b.Logf("%d bytes beside the vector", g.Bytes()/g.Len()-4*benchDim)
	queries := hardVectors(500, benchDim, 2)
	share := recall(g, queries, 10, 100)
	i := 0
	var hits []Hit
	for b.Loop() {
		hits = g.Search(hits[:0], Float32Bytes(queries[i%len(queries)]), 10, 100, nil)
		i++
	}
	b.ReportMetric(share, "recall")
}
