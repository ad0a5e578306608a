package hnsw

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// TestMemoryFollowsVectors shrinks a graph to a twentieth and grows it again. The vectors that remain are unchanged,
// and are found.
func TestMemoryFollowsVectors(t *testing.T) {
	for _, o := range []Options{{Flat: true}, {Type: Q8}, {Quantize: true}} {
		o.Dim, o.EFConstruction = 64, 16
		size := 2000
		g, r := New(o), rand.New(rand.NewPCG(campaign.Seed(t), 0))
		all := map[Node][]float32{}
		fill := func() {
			for len(all) < size {
				v := randomVector(r, o.Dim)
				all[g.Add(Float32Bytes(v))] = v
				g.Link(1)
			}
		}
		verify := func() {
			if !o.Flat {
				g.check(t)
			}
			for n, v := range all {
				if !g.VectorEquals(n, Float32Bytes(v)) {
					t.Fatalf("%+v: node %d has the wrong vector", o, n)
				}
			}
		}
		fill()
		full := g.Bytes()
		nodes := slices.Sorted(maps.Keys(all))
		r.Shuffle(size, func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
		for _, n := range nodes[size/20:] {
			g.Delete(n)
			delete(all, n)
		}
		g.Link(size)
		verify()
		if g.Bytes() > full/6 {
			t.Errorf("%+v: 5%% of the vectors still use %d of %d bytes", o, g.Bytes(), full)
		}
		for n, v := range all {
			if hits := g.SearchExact(nil, Float32Bytes(v), 1, nil); hits[0].Node != n {
				t.Fatalf("%+v: node %d is not found", o, n)
			}
		}
		fill()
		verify()
		if g.Bytes() > full*11/10 {
			t.Errorf("%+v: memory went from %d to %d bytes for the same number of vectors", o, full, g.Bytes())
		}
		g.Close()
	}
}

// TestTrim checks that memory pinned by a search counts as reclaimable, stays readable, and is released afterwards.
func TestTrim(t *testing.T) {
	const size = 4000
	g := New(Options{Dim: 64, Flat: true})
	defer g.Close()
	for _, v := range hardVectors(size, 64, 1) {
		g.Add(Float32Bytes(v))
	}
	full, s := g.Bytes(), g.enter()
	view := s.view.raw(size)
	want := slices.Clone(view)
	for n := range Node(size) {
		g.Delete(n + 1)
	}
	if g.Trim() || g.Bytes() != full || g.Reclaimable() < full*8/10 || !bytes.Equal(view, want) {
		t.Errorf("during a search: %d of %d bytes, %d reclaimable", g.Bytes(), full, g.Reclaimable())
	}
	s.leave()
	for g.Trim() {
	}
	if g.Bytes() > full/50 || g.Reclaimable() != 0 {
		t.Errorf("afterwards: %d of %d bytes, %d reclaimable", g.Bytes(), full, g.Reclaimable())
	}
}

// TestSearchWhileChunksMove checks that searches and snapshots see all live vectors while chunks are packed and
// expanded.
func TestSearchWhileChunksMove(t *testing.T) {
	const dim, size, every = 8, 600, 10
	g := New(Options{Dim: dim, M: 6, EFConstruction: 20})
	defer g.Close()
	vectors := hardVectors(size, dim, 1)
	nodes := make([]Node, size)
	for i, v := range vectors {
		nodes[i] = g.Add(Float32Bytes(v))
	}
	var end atomic.Bool
	var others sync.WaitGroup
	others.Go(func() {
		for i := 0; !end.Load(); i = (i + every) % size {
			g.Link(10)
			g.Search(nil, Float32Bytes(vectors[i]), 1, 2, nil)
			if hits := g.SearchExact(nil, Float32Bytes(vectors[i]), 1, nil); hits[0].Node != nodes[i] {
				t.Errorf("node %d is not found", nodes[i])
			}
			if !g.VectorEquals(nodes[i], Float32Bytes(vectors[i])) {
				t.Errorf("node %d has the wrong vector", nodes[i])
			}
		}
	})
	for range 4 {
		for i, n := range nodes {
			if i%every != 0 {
				g.Delete(n)
			}
		}
		frozen := g.Freeze()
		for i, v := range vectors {
			if i%every != 0 {
				nodes[i] = g.Add(Float32Bytes(v))
			}
		}
		for s, n := new(SavedNode), 0; n < frozen.Len(); n++ {
			if !frozen.Next(s) || (s.ID-1)%every != 0 || !g.VectorEquals(Node(s.ID), Float32Bytes(vectors[s.ID-1])) {
				t.Errorf("the snapshot has node %d", s.ID)
			}
		}
		frozen.Close()
	}
	end.Store(true)
	others.Wait()
	g.Link(size)
	g.check(t)
}

// A failed slot migration deletes the vectors that it has added, and relies on getting their memory back.
func TestUndoneInsertionsReleaseTheirMemory(t *testing.T) {
	const dim = 16
	g, r := New(Options{Dim: dim, EFConstruction: 16}), rand.New(rand.NewPCG(campaign.Seed(t), 0))
	defer g.Close()
	add := func(count int) (nodes []Node) {
		for range count {
			nodes = append(nodes, g.Add(Float32Bytes(randomVector(r, dim))))
			g.Link(1)
		}
		return nodes
	}
	add(1020)
	before := g.Bytes()
	for _, n := range add(1500) {
		g.Delete(n)
	}
	g.Trim()
	g.check(t)
	if after := g.Bytes(); after > before*101/100 {
		t.Errorf("memory went from %d to %d bytes", before, after)
	}

	nodes := add(10)
	s := g.enter()
	defer s.leave()
	for _, n := range nodes {
		g.Delete(n)
	}
	if after := g.Bytes() - g.Reclaimable(); after > before*110/100 {
		t.Errorf("during a search, memory went from %d to %d bytes", before, after)
	}
}
