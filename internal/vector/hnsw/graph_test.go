package hnsw

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"vermilion/internal/base/race"
)

func randomVector(r *rand.Rand, dim int) []float32 {
	v := make([]float32, dim)
	for i := range v {
		v[i] = float32(r.NormFloat64())
	}
	return v
}

// slowness is the factor by which some tests reduce their work under the race detector.
var slowness = func() int {
	if race.Enabled {
		return 8
	}
	return 1
}()

// TestDegenerateVectors checks that many identical, zero or NaN vectors do not hide the other vectors.
func TestDegenerateVectors(t *testing.T) {
	const dim = 16
	inf := float32(math.Inf(1))
	for _, code := range []ElementType{FP32, Q8, BIN} {
		r := rand.New(rand.NewPCG(1, 9))
		g := New(Options{Dim: dim, Type: code, M: 8})
		same, zero := randomVector(r, dim), make([]float32, dim)
		var usual [][]float32
		for i := range 3000 / slowness {
			v, before := randomVector(r, dim), len(usual)
			switch i % 6 {
			case 0:
				usual = append(usual, v)
			case 1:
				v = zero
			case 2:
				v[3] = inf - inf
			case 3:
				v[3] = inf
			default:
				v = same
			}
			n := g.Add(Float32Bytes(v))
			g.Link(1)
			if i%7 == 3 {
				g.Delete(n)
				if len(usual) > before {
					usual = usual[:len(usual)-1]
				}
			}
		}
		g.check(t)
		found := 0
		for _, v := range usual {
			if h := g.Search(nil, Float32Bytes(v), 1, 40, nil); len(h) == 1 && h[0].Distance < 0.01 {
				found++
			}
		}
		if found < len(usual)*3/5 {
			t.Errorf("code %d: %d of %d vectors were found", code, found, len(usual))
		}
		g.Close()
	}
}

// TestFilter compares filtered searches with exact results, for filters that accept from half of the nodes to one node.
func TestFilter(t *testing.T) {
	g := New(Options{Dim: 16})
	defer g.Close()
	for _, v := range hardVectors(3000/slowness, 16, 1) {
		g.Add(Float32Bytes(v))
	}
	g.Link(2500 / slowness)
	for _, every := range []Node{1, 2, 10, 100, 1500, 5000} {
		accept := func(n Node) bool { return n%every == 0 }
		var accepted []Node
		for n := range Node(3100) { // a few more than the graph has
			if accept(n) {
				accepted = append(accepted, n)
			}
		}
		found, wanted := 0, 0
		for _, q := range hardVectors(30/slowness, 16, 2) {
			truth := g.SearchExact(nil, Float32Bytes(q), 10, accept)
			for _, k := range []int{10, 2 * maxSortedHits} {
				all, among := g.SearchExact(nil, Float32Bytes(q), k, accept), g.SearchAmong(nil, Float32Bytes(q), k, accepted)
				if !slices.Equal(all, among) {
					t.Fatalf("selectivity 1/%d: got %d hits among the matching nodes, want %d", every, len(among), len(all))
				}
			}
			hits := g.Search(nil, Float32Bytes(q), 10, 20, accept)
			if len(hits) != len(truth) || len(truth) != min(10, g.Len()/int(every)) {
				t.Fatalf("selectivity 1/%d: got %d hits, want %d", every, len(hits), len(truth))
			}
			for _, h := range truth {
				wanted++
				if slices.Contains(hits, h) {
					found++
				}
			}
		}
		if found < wanted*9/10 {
			t.Errorf("one of %d: %d of %d were found", every, found, wanted)
		}
	}
}

// TestFilterKeepsTies checks that a filtered search loses no visited node when it grows its queue. Binary vectors have
// few distinct distances, and many nodes tie with the end of the first queue.
func TestFilterKeepsTies(t *testing.T) {
	g := New(Options{Dim: 16, Type: BIN, EFConstruction: 20})
	defer g.Close()
	for _, v := range hardVectors(1000, 16, 1) {
		g.Add(Float32Bytes(v))
		g.Link(1)
	}
	s := g.enter()
	defer s.leave()
	for _, q := range hardVectors(30, 16, 2) {
		s.setQuery(Float32Bytes(q))
		s.descend(g, 0)
		if !s.searchFiltered(g, 8, func(n Node) bool { return n%2 == 0 }) {
			continue
		}
		for _, c := range s.history {
			if c.distance() < s.queue[len(s.queue)-1].distance() && !slices.Contains(s.queue, c|expanded) {
				t.Fatalf("node %d at a distance of %g is lost", c.node(), c.distance())
			}
		}
	}
}

// TestSearchAllocatesNothing checks that searching and linking do not allocate.
func TestSearchAllocatesNothing(t *testing.T) {
	if race.Enabled {
		t.Skip("the race detector allocates")
	}
	for _, code := range []ElementType{FP32, Q8, BIN} {
		g := New(Options{Dim: 8, Type: code})
		vectors := hardVectors(3000, 8, 1)
		for _, v := range vectors {
			g.Add(Float32Bytes(v))
		}
		g.Link(2500)
		var hits []Hit
		search := func() { hits = g.Search(hits[:0], Float32Bytes(vectors[0]), 10, 20, nil) }
		if n := testing.AllocsPerRun(100, search); n >= 1 {
			t.Errorf("code %d: %v allocations in a search", code, n)
		}
		if n := testing.AllocsPerRun(100, func() { g.Link(1) }); n >= 1 {
			t.Errorf("code %d: %v allocations to link a vector", code, n)
		}
		g.Close()
	}
}

// TestCloseFreesMemory closes a graph that a search and a Frozen still use. The last of them must free the memory.
func TestCloseFreesMemory(t *testing.T) {
	used := func() (n int64) {
		memory.Lock()
		defer memory.Unlock()
		for _, a := range memory.arenas {
			n += a.Used()
		}
		return n
	}
	before := used()
	g := New(Options{Dim: 8})
	for _, v := range hardVectors(500, 8, 1) {
		g.Add(Float32Bytes(v))
	}
	all := used()
	if int(all-before) != g.Bytes() {
		t.Errorf("%d bytes are in use, the graph says %d", all-before, g.Bytes())
	}
	f := g.Freeze()
	g.Search(nil, Float32Bytes(make([]float32, 8)), 1, 1, func(Node) bool {
		g.Close()
		f.Close()
		if used() != all {
			t.Error("memory was freed during a search")
		}
		return true
	})
	if n := used(); n != before {
		t.Errorf("%d bytes were not freed", n-before)
	}
}
