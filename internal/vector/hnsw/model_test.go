package hnsw

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// check verifies the invariants of a graph that is not being modified.
func (g *Graph) check(t *testing.T) {
	t.Helper()
	v := g.store.view.Load()
	waiting := map[Node]bool{}
	for n := range g.pending.all() {
		waiting[n] = true
	}
	count := 0
	for n := Node(1); uint32(n) < v.slots; n++ {
		flags := v.state(n).load()
		if flags&alive == 0 {
			continue
		}
		count++
		if waiting[n] == (flags&linked != 0) {
			t.Fatalf("node %d: pending %v, flags %b", n, waiting[n], flags)
		}
		for level := range g.Level(n) + 1 {
			neighbors := g.Neighbors(nil, n, level)
			for i, m := range neighbors {
				switch {
				case m == n || slices.Contains(neighbors[:i], m):
					t.Fatalf("level %d: node %d has neighbors %v", level, n, neighbors)
				case !v.has(m, level):
					t.Fatalf("level %d: node %d links to nonexistent node %d", level, n, m)
				case !slices.Contains(g.Neighbors(nil, m, level), n):
					t.Fatalf("level %d: node %d links to %d, but there is no reverse link", level, n, m)
				}
			}
		}
	}
	if count != g.Len() {
		t.Fatalf("found %d nodes, but Len = %d", count, g.Len())
	}
	entry, level := g.entry.get()
	if entry != 0 && (!v.has(entry, level) || g.Level(entry) != level || waiting[entry]) {
		t.Fatalf("entry point is node %d on level %d", entry, level)
	}
}

// frozenModel is the expected content of a Frozen.
type frozenModel struct {
	f     *Frozen
	all   map[Node][]float32
	links map[Node][][]Node // nil if some nodes were pending
}

func (g *Graph) freezeModel(all map[Node][]float32) *frozenModel {
	m := &frozenModel{g.Freeze(), maps.Clone(all), nil}
	if len(m.f.pending) != 0 {
		return m
	}
	m.links = map[Node][][]Node{}
	for n := range all {
		m.links[n] = g.linksOf(n)
	}
	return m
}

// read reads up to limit nodes and reports whether all nodes have been read.
func (m *frozenModel) read(t *testing.T, limit int) bool {
	t.Helper()
	for s := new(SavedNode); limit > 0; limit-- {
		if !m.f.Next(s) {
			if len(m.all) != 0 {
				t.Fatalf("%d frozen nodes were not read", len(m.all))
			}
			m.f.Close()
			return true
		}
		n := Node(s.ID)
		raw, _ := m.f.g.store.view.Load().encode(nil, Float32Bytes(m.all[n]))
		if m.all[n] == nil || !slices.Equal(raw, s.Vector) {
			t.Fatalf("snapshot node %d has the wrong vector or should not exist", n)
		}
		for level, neighbors := range m.links[n] {
			if len(neighbors) != len(s.Links[level]) {
				t.Fatalf("snapshot node %d, level %d: got %v, want %v", n, level, s.Links[level], neighbors)
			}
			for i, o := range neighbors {
				if s.Links[level][i] != uint64(o) {
					t.Fatalf("snapshot node %d, level %d: got %v, want %v", n, level, s.Links[level], neighbors)
				}
			}
		}
		delete(m.all, n)
	}
	return false
}

// TestModel applies random changes to a graph, compares it with a map, and reads snapshots incrementally meanwhile.
func TestModel(t *testing.T) {
	for seed := range campaign.Seeds(t, 40) {
		r := rand.New(rand.NewPCG(seed, 7))
		const dim = 5
		g := New(Options{Dim: dim, M: 4, EFConstruction: 20})
		all := map[Node][]float32{}
		var frozen []*frozenModel
		for step := range 3000 {
			switch what := r.IntN(100); {
			case what < 45-step/1000*10:
				v := randomVector(r, dim)
				n := g.Add(Float32Bytes(v))
				if n == 0 || all[n] != nil {
					t.Fatalf("seed %d: node %d was allocated twice", seed, n)
				}
				all[n] = v
			case what < 75 && len(all) > 0:
				nodes := slices.Sorted(maps.Keys(all))
				n := nodes[r.IntN(len(nodes))]
				g.Delete(n)
				delete(all, n)
			case what < 90:
				g.Link(r.IntN(20))
			case what < 92 && len(frozen) < 3:
				frozen = append(frozen, g.freezeModel(all))
			case what < 96:
				frozen = slices.DeleteFunc(frozen, func(m *frozenModel) bool { return m.read(t, r.IntN(50)) })
			default:
				k := 1 + r.IntN(5) // small enough to avoid brute force
				hits := g.Search(nil, Float32Bytes(randomVector(r, dim)), k, 1, nil)
				if len(hits) != min(k, len(all)) {
					t.Fatalf("seed %d: %d hits of %d, %d wanted", seed, len(hits), len(all), k)
				}
				for _, h := range hits {
					if all[h.Node] == nil {
						t.Fatalf("seed %d: deleted node %d was found", seed, h.Node)
					}
				}
			}
			if step%50 == 0 {
				g.check(t)
			}
		}
		for _, m := range frozen {
			m.f.Close()
		}
		g.Close()
	}
}

// checkFrozen reads a snapshot during concurrent changes and checks that all links are bidirectional.
func checkFrozen(t *testing.T, f *Frozen) {
	t.Helper()
	defer f.Close()
	type link struct {
		from, to uint64
		level    int
	}
	links, count, alone := map[link]bool{}, 0, 0
	for s := new(SavedNode); f.Next(s); count++ {
		if len(s.Links[0]) == 0 {
			alone++
		}
		for level, neighbors := range s.Links {
			for _, to := range neighbors {
				links[link{s.ID, to, level}] = true
			}
		}
	}
	for l := range links {
		if !links[link{l.to, l.from, l.level}] {
			t.Errorf("snapshot link has no reverse link: %v", l)
		}
	}
	if alone > 0 {
		t.Errorf("%d frozen nodes have no links", alone)
	}
	if count != f.Len() {
		t.Errorf("%d frozen nodes were read instead of %d", count, f.Len())
	}
}

// TestConcurrent runs searches, a writer and two linkers concurrently, and closes the graph during the searches.
func TestConcurrent(t *testing.T) {
	const dim, size = 8, 1000
	g := New(Options{Dim: dim, M: 6, EFConstruction: 30})
	r := rand.New(rand.NewPCG(5, 6))
	var nodes []Node
	for range size {
		nodes = append(nodes, g.Add(Float32Bytes(randomVector(r, dim))))
	}
	var end atomic.Bool
	var linkers, searches sync.WaitGroup
	for i := range uint64(2) {
		linkers.Go(func() {
			for !end.Load() {
				g.Link(10)
			}
		})
		searches.Go(func() {
			r := rand.New(rand.NewPCG(i, 8))
			for !end.Load() {
				if hits := g.Search(nil, Float32Bytes(randomVector(r, dim)), 10, 20, nil); len(hits) < 9 {
					t.Errorf("%d hits", len(hits))
					return
				}
			}
			for g.Search(nil, Float32Bytes(randomVector(r, dim)), 10, 20, nil) != nil { // until the graph is closed
			}
		})
	}
	for i := range 1500 / slowness {
		if i%100 == 0 {
			checkFrozen(t, g.Freeze())
		}
		at := r.IntN(size)
		g.Delete(nodes[at])
		v := randomVector(r, dim)
		nodes[at] = g.Add(Float32Bytes(v))
		if hit := g.Search(nil, Float32Bytes(v), 1, 20, nil); len(hit) != 1 || hit[0].Distance > 1e-5 {
			t.Errorf("a new vector was not found: %v", hit)
		}
	}
	end.Store(true)
	linkers.Wait()
	g.Link(size)
	g.check(t)
	g.Close()
	searches.Wait()
}
