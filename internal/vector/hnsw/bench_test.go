package hnsw

import (
	"math"
	"math/rand/v2"
	"testing"
)

// hardVectors returns a single cloud of vectors whose variance decays slowly across dimensions, on which HNSW misses
// some neighbors. Data in many small clusters would be too easy.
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

// recall returns the fraction of the true k nearest neighbors that Search finds.
func recall(g *Graph, queries [][]float32, k, ef int) float64 {
	found := 0
	var truth, hits []Hit
	for _, q := range queries {
		truth, hits = g.SearchExact(truth[:0], Float32Bytes(q), k, nil), g.Search(hits[:0], Float32Bytes(q), k, ef, nil)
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

// withAndWithoutQuantization runs a benchmark in both modes.
func withAndWithoutQuantization(b *testing.B, run func(b *testing.B, quantized bool)) {
	b.Run("exact", func(b *testing.B) { run(b, false) })
	b.Run("quantized", func(b *testing.B) { run(b, true) })
}

func benchGraph(b *testing.B, quantized bool) *Graph {
	g := New(Options{Dim: benchDim, Quantize: quantized})
	b.Cleanup(g.Close)
	for _, v := range hardVectors(benchSize, benchDim, 1) {
		g.Add(Float32Bytes(v))
		g.Link(1)
	}
	return g
}

// BenchmarkInsert adds and links 20,000 vectors.
func BenchmarkInsert(b *testing.B) { withAndWithoutQuantization(b, benchmarkInsert) }

func benchmarkInsert(b *testing.B, quantized bool) {
	for b.Loop() {
		benchGraph(b, quantized)
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*benchSize), "µs/vector")
}

func BenchmarkSearch(b *testing.B) { withAndWithoutQuantization(b, benchmarkSearch) }

func benchmarkSearch(b *testing.B, quantized bool) {
	g := benchGraph(b, quantized)
	b.Logf("%d bytes of overhead per vector", g.Bytes()/g.Len()-4*benchDim)
	queries := hardVectors(500, benchDim, 2)
	recall := recall(g, queries, 10, 100)
	i := 0
	var hits []Hit
	for b.Loop() {
		hits = g.Search(hits[:0], Float32Bytes(queries[i%len(queries)]), 10, 100, nil)
		i++
	}
	b.ReportMetric(recall, "recall")
}
