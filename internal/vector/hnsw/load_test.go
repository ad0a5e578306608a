package hnsw

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

func savedGraph(t testing.TB, o Options, n int) (all []SavedNode) {
	r := rand.New(rand.NewPCG(1, 2))
	g := New(o)
	defer g.Close()
	for range n {
		g.Add(Float32Bytes(randomVector(r, o.Dim)))
	}
	if left := g.Link(n); left != 0 {
		t.Fatalf("%d vectors are not linked", left)
	}
	f := g.Freeze()
	defer f.Close()
	for s := new(SavedNode); f.Next(s); s = new(SavedNode) {
		all = append(all, *s)
	}
	return all
}

func load(o Options, all []SavedNode) (*Graph, error) {
	l := NewLoader(o, len(all))
	defer l.Close()
	for i := range all {
		if _, err := l.Add(&all[i]); err != nil {
			return nil, err
		}
	}
	return l.Finish()
}

func TestSavedGraphIsTheSame(t *testing.T) {
	for _, code := range []ElementType{FP32, Q8, BIN} {
		o := Options{Dim: 70, Type: code}
		all := savedGraph(t, o, 150)
		g, err := load(o, all)
		if err != nil {
			t.Fatal(err)
		}
		g.check(t)
		for i, s := range all {
			n := Node(i + 1)
			raw, scale := g.Raw(nil, n)
			if !bytes.Equal(s.Vector, raw) || s.Scale != scale || s.Norm != g.Norm(n) || len(s.Links) != g.Level(n)+1 {
				t.Errorf("code %d: node %d is not what was saved", code, n)
			}
		}
		g.Close()
	}
}

// TestLoadAnyIDs checks that links resolve to the same nodes regardless of the IDs in the file.
func TestLoadAnyIDs(t *testing.T) {
	o := Options{Dim: 5, M: 4}
	for name, idOf := range map[string]func(uint64) uint64{
		"those of the nodes": func(n uint64) uint64 { return n },
		"falling to 0":       func(n uint64) uint64 { return 100 - n },
		"far apart":          func(n uint64) uint64 { return n << 12 },
		"around 2^31":        func(n uint64) uint64 { return 1<<31 - 50 + n },
		"beyond 32 bits":     func(n uint64) uint64 { return n << 40 },
	} {
		want, all := savedGraph(t, o, 100), savedGraph(t, o, 100)
		for i := range all {
			all[i].ID = idOf(all[i].ID)
			for _, ids := range all[i].Links {
				for j, id := range ids {
					ids[j] = idOf(id)
				}
			}
		}
		g, err := load(o, all)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for i, s := range want {
			for level, ids := range s.Links {
				got := g.Neighbors(nil, Node(i+1), level)
				if !slices.EqualFunc(got, ids, func(n Node, id uint64) bool { return uint64(n) == id }) {
					t.Errorf("%s: node %d has the links %v on level %d, want %v", name, i+1, got, level, ids)
				}
			}
		}
		g.Close()
	}
}

// TestLoadLargeGraph loads a ring that is large enough for growAhead, into previously used memory. It also checks
// truncated input, and that nodes added after loading get clean slots.
func TestLoadLargeGraph(t *testing.T) {
	const n = 5 * preallocMinNodes
	o, all := Options{Dim: 200, M: 4}, make([]SavedNode, n)
	for i := range all {
		vector := make([]float32, o.Dim)
		vector[i%o.Dim] = 1
		ring := []uint64{uint64(i+1)%n + 1, uint64(i+n-1)%n + 1}
		all[i] = SavedNode{ID: uint64(i + 1), Vector: Float32Bytes(vector), Norm: 1, Links: [][]uint64{ring}}
	}
	l := NewLoader(o, n)
	for i := range n / 2 {
		if _, err := l.Add(&all[i]); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := l.Finish(); err == nil {
		t.Error("Finish accepted a graph with half of its nodes")
	}
	l.Close()
	g, err := load(o, all)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	for i, s := range all {
		if raw, _ := g.Raw(nil, Node(i+1)); !bytes.Equal(raw, s.Vector) || len(g.Neighbors(nil, Node(i+1), 0)) != 2 {
			t.Fatalf("node %d is not what was saved", i+1)
		}
	}
	if links := g.Neighbors(nil, g.Add(all[0].Vector), 0); len(links) != 0 {
		t.Errorf("a new node has the links %v", links)
	}
}

// TestLoadMoreLinks checks that links beyond a node's capacity are dropped in both directions.
func TestLoadMoreLinks(t *testing.T) {
	all := savedGraph(t, Options{Dim: 5, M: 16}, 200)
	g, err := load(Options{Dim: 5, M: 4}, all)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	g.check(t)
}

// TestLoadBadGraphs checks that a saved graph with a single corruption is rejected.
func TestLoadBadGraphs(t *testing.T) {
	o := Options{Dim: 5, M: 4}
	for name, spoil := range map[string]func(all []SavedNode) []SavedNode{
		"no vector":    func(all []SavedNode) []SavedNode { all[7].Vector = nil; return all },
		"twice":        func(all []SavedNode) []SavedNode { return append(all, all[7]) },
		"missing":      func(all []SavedNode) []SavedNode { return all[1:] },
		"no level":     func(all []SavedNode) []SavedNode { all[7].Links = nil; return all },
		"many levels":  func(all []SavedNode) []SavedNode { all[7].Links = make([][]uint64, 18); return all },
		"link to none": func(all []SavedNode) []SavedNode { all[7].Links[0][0] = 1 << 40; return all },
		"link to self": func(all []SavedNode) []SavedNode { all[7].Links[0][0] = all[7].ID; return all },
		"link twice":   func(all []SavedNode) []SavedNode { all[7].Links[0][0] = all[7].Links[0][1]; return all },
		"one way":      func(all []SavedNode) []SavedNode { all[7].Links[0] = all[7].Links[0][1:]; return all },
		"same ID": func(all []SavedNode) []SavedNode {
			return append(all, SavedNode{ID: 7, Vector: all[7].Vector, Links: [][]uint64{nil}})
		},
		"other level": func(all []SavedNode) []SavedNode {
			all[7].Links = append(all[7].Links, []uint64{all[8].ID})
			return all
		},
		"other partner": func(all []SavedNode) []SavedNode {
			all[7].Links[0], all[8].Links[0] = all[8].Links[0], all[7].Links[0]
			return all
		},
	} {
		if g, err := load(o, spoil(savedGraph(t, o, 100))); err == nil {
			t.Errorf("%s: no error", name)
			g.Close()
		}
	}
}

// TestLoadAnnouncedNodes checks that nodes which occur only as link targets use no memory.
func TestLoadAnnouncedNodes(t *testing.T) {
	o := Options{Dim: 1, M: 4096}
	l := NewLoader(o, 1<<20)
	defer l.Close()
	s := SavedNode{Vector: make([]byte, 4), Links: make([][]uint64, maxLevel+1)}
	for level := range s.Links {
		for range 4 * o.M {
			s.Links[level] = append(s.Links[level], uint64(len(s.Links[level])+level*4*o.M+1))
		}
	}
	if _, err := l.Add(&s); err != nil {
		t.Fatal(err)
	}
	if n := l.g.Bytes(); n > 4<<20 {
		t.Errorf("a node with links to others takes %d bytes", n)
	}
}
