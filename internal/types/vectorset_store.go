package types

import (
	"runtime"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/object"
	"vermilion/internal/vector/hnsw"
)

// vectorSetType registers vector sets as a multi-block object type.
var vectorSetType = object.Type{Version: vectorSetVersion, MultiBlock: vectorSetBlocks{}}

// vectorSetBlocks implements object.MultiBlock for vector sets.
type vectorSetBlocks struct{}

// Len implements object.MultiBlock.
func (vectorSetBlocks) Len(a *arena.Arena, root arena.Ref) int { return rootTable(a, root).Len() }

// bytes returns the memory that v uses outside the arena.
func (v *vectors) bytes() int {
	n := int(unsafe.Sizeof(*v)) + 4*len(*v.elements.Load())
	if v.projection != nil {
		n += ProjectionBytes(v.projection.From, v.projection.To)
	}
	for _, c := range v.columns {
		n += c.Bytes()
	}
	if v.graph != nil {
		n += v.graph.Bytes()
	}
	return n
}

// VectorTotals holds statistics over all vector sets of one or more arenas.
type VectorTotals struct {
	Sets, Elements int
	Bytes          int // memory outside the arena, mostly HNSW graphs
}

// Add adds the totals in o to t.
func (t *VectorTotals) Add(o VectorTotals) {
	t.Sets += o.Sets
	t.Elements += o.Elements
	t.Bytes += o.Bytes
}

// VectorTotalsOf returns the totals of arena a, including sets that are being freed.
func VectorTotalsOf(a *arena.Arena) VectorTotals { return stateOf(a).totals }

// charge updates the arena's memory accounting and totals with the current size of v.
func (v *vectors) charge(a *arena.Arena) {
	totals := VectorTotals{Sets: 1, Bytes: v.bytes()}
	if v.graph != nil {
		totals.Elements = v.graph.Len()
		if v.graph.Reclaimable() > 0 {
			stateOf(a).untrimmed[v] = struct{}{}
		}
	}
	v.setTotals(a, totals)
}

// TrimVectorSets releases the HNSW graph memory of removed elements. This memory remains allocated if a search or a
// snapshot was still using it when the element was removed. One call processes a few vector sets of arena a, and
// reports whether another call could release more immediately.
func TrimVectorSets(a *arena.Arena) (more bool) {
	const maxSets = 16
	untrimmed, seen := stateOf(a).untrimmed, 0
	for v := range untrimmed { // map order is random, so no set is starved
		if v.graph != nil {
			more = v.graph.Trim()
			v.charge(a)
		}
		if v.graph == nil || v.graph.Reclaimable() == 0 {
			delete(untrimmed, v)
		}
		seen++
		if more || seen == maxSets {
			break
		}
	}
	return more
}

// setTotals replaces v's contribution to the arena's totals and memory accounting.
func (v *vectors) setTotals(a *arena.Arena, totals VectorTotals) {
	old := v.contribution
	v.contribution = totals
	a.Charge(totals.Bytes - old.Bytes)
	totals.Sets -= old.Sets
	totals.Elements -= old.Elements
	totals.Bytes -= old.Bytes
	stateOf(a).totals.Add(totals)
}

func vectorsAt(a *arena.Arena, root arena.Ref) *vectors { return stateOf(a).vectors[root] }

// FreeStep implements object.MultiBlock. It first closes the graph, which makes running searches end soon. It frees no
// elements until those searches have ended. From then on, each call frees about n elements.
func (vectorSetBlocks) FreeStep(a *arena.Arena, root arena.Ref, n int) (done bool) {
	v := vectorsAt(a, root)
	v.close()
	if v.searches.busy() {
		runtime.Gosched()
		return false
	}
	if !v.names.FreeStep(a, n, nil) || !freeEntries(a, root, n) {
		return false
	}
	v.searches.freeDropped(a, 0)
	v.searches.freeDropped(a, 1)
	v.setTotals(a, VectorTotals{})
	delete(stateOf(a).vectors, root)
	delete(stateOf(a).untrimmed, v)
	return true
}

func (v *vectors) close() {
	if v.graph != nil {
		v.graph.release()
		v.graph = nil
	}
}

// sharedGraph is a reference-counted HNSW graph. A snapshot may still hold a reference after the vector set has been
// deleted. Releasing the last reference closes the graph.
type sharedGraph struct {
	*hnsw.Graph
	refs atomic.Int32
}

func share(g *hnsw.Graph) *sharedGraph {
	s := &sharedGraph{Graph: g}
	s.refs.Store(1)
	return s
}

func (s *sharedGraph) release() {
	if s.refs.Add(-1) == 0 {
		s.Close()
	}
}

// Release frees the resources that the values in arena a hold outside the arena, namely the graphs of vector sets. It
// returns false if searches are still reading the arena. Those searches end soon, and the caller must then call Release
// again. Once Release has returned true, the caller must release the arena itself.
func Release(a *arena.Arena) (done bool) {
	done = true
	for _, v := range stateOf(a).vectors {
		v.close()
		done = done && !v.searches.busy()
	}
	return done
}

// FreeEffort implements object.MultiBlock. While searches are running, it reports a very high effort, so that the set
// is freed lazily. Otherwise the deleting command would have to wait for the searches to end, which it must not do
// while it holds a lock.
func (vectorSetBlocks) FreeEffort(a *arena.Arena, root arena.Ref) int {
	if vectorsAt(a, root).searches.busy() {
		return hugeCost
	}
	return tableFreeEffort(a, root)
}

// MemoryUsage implements object.MultiBlock.
func (vectorSetBlocks) MemoryUsage(a *arena.Arena, root arena.Ref, numSamples int) int {
	v := vectorsAt(a, root)
	return tableUsage(a, root, numSamples) + v.names.Bytes() + v.bytes()
}

// SaveCost implements object.MultiBlock.
func (vectorSetBlocks) SaveCost(a *arena.Arena, root arena.Ref) int {
	v := vectorsAt(a, root)
	return tableReadCost(a, root) + v.names.Bytes() + v.bytes()
}

// BeginCopy starts a copy of a vector set. The copy takes ownership of the graph, so afterward the only valid operation
// on the source is to free it. This is safe because a vector set is copied only in order to move it. The COPY command
// rejects vector sets, as in Redis.
func (vectorSetBlocks) BeginCopy(dstArena, srcArena *arena.Arena, root arena.Ref) arena.Ref {
	old := vectorsAt(srcArena, root) // freed later, when no search is reading it
	v := &vectors{
		graph: old.graph, projection: old.projection, numWithAttributes: old.numWithAttributes, added: old.added,
		attributeBytes: old.attributeBytes,
	}
	old.graph = nil
	old.charge(srcArena)
	return newVectorRoot(dstArena, v)
}

// ContinueCopy implements object.MultiBlock.
func (vectorSetBlocks) ContinueCopy(step object.CopyStep) (done bool) {
	v := vectorsAt(step.Into, step.Dst)
	done = copyEntries(step, hashPair, func(r arena.Ref) (arena.Ref, uint64) {
		p, n := pairAt(step.From, r), graphNodeAt(step.From, r)
		moved := newPair(step.Into, p.field(), p.value())
		v.insertName(step.Into, moved)
		v.setElement(step.Into, n, moved)
		return moved, hashField(p.field())
	})
	v.charge(step.Into)
	return done
}

// Freeze implements object.MultiBlock.
func (vectorSetBlocks) Freeze(a *arena.Arena, root arena.Ref) object.Snapshot {
	graph := vectorsAt(a, root).graph
	graph.refs.Add(1)
	return &frozenVectors{
		vectorHeader: vectorHeaderOf(a, root),
		shared:       graph,
		graph:        graph.Freeze(),
		preserved:    map[hnsw.Node]preservedElement{},
	}
}

// frozenVectors reads a vector set that is frozen (held by a snapshot), in node order. The graph implements
// copy-on-write for its own data. frozenVectors does the same for names and attributes: it copies them if an element is
// modified or removed before its node has been read.
type frozenVectors struct {
	vectorHeader
	shared      *sharedGraph
	graph       *hnsw.Frozen
	preserved   map[hnsw.Node]preservedElement
	node        hnsw.SavedNode // scratch value
	headerSaved bool
}

type preservedElement struct{ name, attributes []byte }

// preserve copies the element at node n before it is modified. If the node has a copy already, that copy holds the
// state at the time of the freeze, so it is kept.
func (z *frozenVectors) preserve(s VectorSet, n hnsw.Node) {
	if _, kept := z.preserved[n]; kept || !z.graph.IsUnread(n) {
		return
	}
	name, attributes, _ := s.Element(n)
	z.preserved[n] = preservedElement{append([]byte{}, name...), append([]byte{}, attributes...)}
}

// SaveStep implements object.Snapshot.
func (z *frozenVectors) SaveStep(
	a *arena.Arena, root arena.Ref, limit int, emit func(save func(to object.Writer)),
) (n int, done bool) {
	// Vectors are linked into the graph from a queue, which must be empty before the set is saved. Link only one vector
	// per step, because other clients are waiting for the stripe lock.
	if z.graph.LinkNext() {
		return 0, false
	}
	if !z.headerSaved {
		emit(z.saveHeader)
		z.headerSaved = true
	}
	live := vectorsAt(a, root)
	for bytes := 0; n < limit && bytes < stepBytes; n++ {
		if !z.graph.Next(&z.node) {
			return n, true
		}
		node := hnsw.Node(z.node.ID)
		e, ok := z.preserved[node]
		if ok {
			delete(z.preserved, node)
		} else {
			e.name, e.attributes = elementAt(a, live.element(node))
		}
		emit(func(to object.Writer) { z.saveElement(to, e.name, e.attributes, &z.node) })
		bytes += len(e.attributes) + len(z.node.Vector)
	}
	return n, false
}

// Close implements object.Snapshot.
func (z *frozenVectors) Close() {
	z.graph.Close()
	z.shared.release()
}
