package hnsw

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"
)

// documents maps between vectors and their nodes, as a search index does.
type documents struct {
	g       *Graph
	vectors [][]float32
	mu      sync.Mutex
	byNode  map[Node]int
}

func newDocuments(o Options, vectors [][]float32) *documents {
	return &documents{g: New(o), vectors: vectors, byNode: map[Node]int{}}
}

func (d *documents) add(i int) Node {
	n := d.g.Add(Float32Bytes(d.vectors[i]))
	d.mu.Lock()
	defer d.mu.Unlock()
	d.byNode[n] = i
	return n
}

func (d *documents) owners(first Node, owners []uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for k := range owners {
		owners[k] = 0
		if i, ok := d.byNode[first+Node(k)]; ok {
			owners[k] = uint64(i) + 1
		}
	}
}

func (d *documents) links() (pages [][]byte) {
	for page := range d.g.EncodeLinks(d.owners) {
		pages = append(pages, slices.Clone(page))
	}
	return pages
}

// neighbors returns the documents to which n is linked on a level.
func (d *documents) neighbors(n Node, level int) (all []int) {
	for _, m := range d.g.Neighbors(nil, n, level) {
		all = append(all, d.byNode[m])
	}
	slices.Sort(all)
	return all
}

// linkedDocuments returns a fully linked graph that also has slots of deleted vectors.
func linkedDocuments(t testing.TB, o Options, n int) *documents {
	d := newDocuments(o, hardVectors(n, o.Dim, 1))
	for i := range d.vectors {
		if node := d.add(i); i%10 == 3 {
			d.g.Delete(node)
			delete(d.byNode, node)
		}
	}
	if left := d.g.Link(n); left != 0 {
		t.Fatalf("%d vectors are not linked", left)
	}
	return d
}

// unlinkedDocuments returns a graph whose vectors await RestoreLinks.
func unlinkedDocuments(o Options, vectors [][]float32) *documents {
	d := newDocuments(o, vectors)
	d.g.DeferLinking()
	for i := range vectors {
		d.add(i)
	}
	return d
}

// TestRelinkGivesTheSameGraph adds the vectors in another order.
func TestRelinkGivesTheSameGraph(t *testing.T) {
	o := Options{Dim: 16, M: 8, Metric: L2}
	before := linkedDocuments(t, o, 5000/slowness)
	defer before.g.Close()
	after := newDocuments(o, before.vectors)
	defer after.g.Close()
	after.g.DeferLinking()
	nodes := map[int]Node{}
	for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(len(before.vectors)) {
		if i%10 != 3 {
			nodes[i] = after.add(i)
		}
	}
	query := Float32Bytes(before.vectors[5])
	if hits := after.g.Search(nil, query, 10, 10, nil); !slices.Equal(hits, after.g.SearchExact(nil, query, 10, nil)) {
		t.Error("a search before RestoreLinks is not a brute-force scan")
	}
	if n := after.g.RestoreLinks(before.links(), after.owners); n != len(nodes) {
		t.Errorf("links restored for %d of %d vectors", n, len(nodes))
	}
	after.g.check(t)
	if after.g.pending.len() != 0 {
		t.Errorf("%d vectors are pending", after.g.pending.len())
	}
	for n, i := range before.byNode {
		for level := range before.g.Level(n) + 1 {
			a, b := before.neighbors(n, level), after.neighbors(nodes[i], level)
			if !slices.Equal(a, b) {
				t.Fatalf("vector %d, level %d: got links %v, want %v", i, level, b, a)
			}
		}
	}
}

// TestRelinkChangedVectors changes a third of the vectors after the links were saved. Recall must match that of a
// rebuilt graph.
func TestRelinkChangedVectors(t *testing.T) {
	o := Options{Dim: 16, M: 8}
	d := linkedDocuments(t, o, 4500/slowness)
	pages := d.links()
	d.g.Close()
	for i, v := range hardVectors(len(d.vectors), o.Dim, 5) {
		if i%3 == 0 {
			d.vectors[i] = v
		}
	}
	recall := func(from [][]byte) int {
		after := newDocuments(o, d.vectors)
		defer after.g.Close()
		if from != nil {
			after.g.DeferLinking()
		}
		for i := range d.vectors {
			after.add(i)
		}
		if from != nil {
			n := after.g.RestoreLinks(from, after.owners)
			if lower := len(d.vectors) / 3; n < lower || n > 2*lower {
				t.Errorf("links restored for %d of %d vectors", n, len(d.vectors))
			}
			after.g.check(t)
		}
		for after.g.Link(1) > 0 {
		}
		after.g.check(t)
		found := 0
		for _, q := range hardVectors(100, o.Dim, 7) {
			truth := after.g.SearchExact(nil, Float32Bytes(q), 10, nil)
			for _, h := range after.g.Search(nil, Float32Bytes(q), 10, 20, nil) {
				if slices.Contains(truth, h) {
					found++
				}
			}
		}
		return found
	}
	if taken, anew := recall(pages), recall(nil); taken < anew*95/100 {
		t.Errorf("%d of 1000 nearest vectors were found, and %d in a graph without old links", taken, anew)
	}
}

// TestRelinkOtherMetric checks that links saved under another metric are ignored.
func TestRelinkOtherMetric(t *testing.T) {
	before := linkedDocuments(t, Options{Dim: 16, Metric: L2}, 500)
	defer before.g.Close()
	after := unlinkedDocuments(Options{Dim: 16, Metric: IP}, before.vectors)
	defer after.g.Close()
	if n := after.g.RestoreLinks(before.links(), after.owners); n != 0 {
		t.Errorf("%d vectors got the links of other vectors", n)
	}
	if left := after.g.pending.len(); left != len(after.vectors) {
		t.Errorf("%d of %d vectors are pending", left, len(after.vectors))
	}
}

// TestRelinkConcurrently adds, deletes, searches and saves vectors while links are being restored.
func TestRelinkConcurrently(t *testing.T) {
	o := Options{Dim: 16, M: 8}
	before := linkedDocuments(t, o, 6000/slowness)
	defer before.g.Close()
	after := newDocuments(o, before.vectors)
	defer after.g.Close()
	after.g.DeferLinking()
	var nodes []Node
	for i := range after.vectors {
		nodes = append(nodes, after.add(i))
	}
	done := make(chan struct{})
	var others sync.WaitGroup
	others.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			default:
			}
			if i < len(nodes)/2 {
				after.mu.Lock()
				delete(after.byNode, nodes[2*i])
				after.mu.Unlock()
				after.g.Delete(nodes[2*i])
				after.add(2 * i)
			}
			if hits := after.g.Search(nil, Float32Bytes(after.vectors[1]), 5, 20, nil); len(hits) != 5 {
				t.Errorf("%d hits", len(hits))
			}
		}
	})
	after.g.RestoreLinks(before.links(), after.owners)
	close(done)
	others.Wait()
	after.g.check(t)
	for after.g.Link(1) > 0 {
	}
	after.g.check(t)
}

// FuzzRelink restores arbitrary bytes as links. Every vector must remain reachable.
func FuzzRelink(f *testing.F) {
	o := Options{Dim: 4, M: 2}
	before := linkedDocuments(f, o, 200)
	defer before.g.Close()
	text := before.links()[0]
	f.Add(text, 0)
	f.Add(text, len(text)/2)
	f.Add(bytes.Replace(text, []byte{0}, []byte{1}, 50), 100)
	f.Fuzz(func(t *testing.T, text []byte, cut int) {
		after := unlinkedDocuments(o, before.vectors)
		defer after.g.Close()
		cut = min(max(0, cut), len(text))
		after.g.RestoreLinks([][]byte{text[:cut], text[cut:]}, after.owners)
		after.g.check(t)
		for after.g.Link(1) > 0 {
		}
		after.g.check(t)
	})
}

// TestRelinkDamagedFile corrupts the saved links at many positions.
func TestRelinkDamagedFile(t *testing.T) {
	o := Options{Dim: 4, M: 2}
	before := linkedDocuments(t, o, 300)
	defer before.g.Close()
	r := rand.New(rand.NewPCG(3, 4))
	whole := before.links()[0]
	for range 300 / slowness {
		text := slices.Clone(whole)
		for range 1 + r.IntN(20) {
			text[r.IntN(len(text))] = byte(r.Uint32())
		}
		after := unlinkedDocuments(o, before.vectors)
		after.g.RestoreLinks([][]byte{text[:r.IntN(len(text))]}, after.owners)
		after.g.check(t)
		after.g.Close()
	}
}

// TestRelinkEmptyPages checks that a file cannot cause allocations much larger than itself.
func TestRelinkEmptyPages(t *testing.T) {
	g := New(Options{Dim: 1})
	defer g.Close()
	g.DeferLinking()
	g.Add(Float32Bytes([]float32{1}))
	pages := make([][]byte, 5000)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	g.RestoreLinks(pages, func(Node, []uint64) {})
	runtime.ReadMemStats(&after)
	if after.TotalAlloc-before.TotalAlloc > 1000*uint64(len(pages)) {
		t.Errorf("%d empty pages allocated %d bytes", len(pages), after.TotalAlloc-before.TotalAlloc)
	}
}
