package types

import (
	"runtime"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/vector/hnsw"
)

// bytes is the memory that v has outside of its arena.
func (v *vectors) bytes() int {
	n := int(unsafe.Sizeof(*v)) + 4*len(*v.elements.Load())
	if v.reduction != nil {
		n += ReductionBytes(v.reduction.From, v.reduction.To)
	}
	for _, c := range v.columns {
		n += c.Bytes()
	}
	if v.graph != nil {
		n += v.graph.Bytes()
	}
	return n
}

// VectorTotals are figures of all vector sets of an arena, or of several arenas.
type VectorTotals struct {
	Sets, Elements int
	Bytes          int // outside of the arena, most of them in graphs
}

// Add adds o to t.
func (t *VectorTotals) Add(o VectorTotals) {
	t.Sets += o.Sets
	t.Elements += o.Elements
	t.Bytes += o.Bytes
}

// VectorTotalsOf are those of an arena. Sets that are being freed are among them.
func VectorTotalsOf(a *arena.Arena) VectorTotals { return outsideOf(a).totals }

// charge tells the arena how much memory v has now, and brings its totals up to date.
func (v *vectors) charge(a *arena.Arena) {
	now := VectorTotals{Sets: 1, Bytes: v.bytes()}
	if v.graph != nil {
		now.Elements = v.graph.Len()
		if v.graph.Reclaimable() > 0 {
			outsideOf(a).untrimmed[v] = struct{}{}
		}
	}
	v.count(a, now)
}

// TrimVectorSets releases the memory of removed elements that searches or snapshots have held on to, for a few vector
// sets of an arena. It reports whether another call may release more right away.
func TrimVectorSets(a *arena.Arena) (more bool) {
	const maxSets = 16
	untrimmed, seen := outsideOf(a).untrimmed, 0
	for v := range untrimmed { // in random order, so each set has its turn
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

func (v *vectors) count(a *arena.Arena, now VectorTotals) {
	old := v.counted
	v.counted = now
	a.Charge(now.Bytes - old.Bytes)
	now.Sets -= old.Sets
	now.Elements -= old.Elements
	now.Bytes -= old.Bytes
	outsideOf(a).totals.Add(now)
}

func vectorsAt(a *arena.Arena, root arena.Ref) *vectors { return outsideOf(a).vectors[root] }

// freeVectors closes the graph, which ends searches soon, waits for them, and frees about n elements.
func freeVectors(a *arena.Arena, root arena.Ref, n int) (done bool) {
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
	v.count(a, VectorTotals{})
	delete(outsideOf(a).vectors, root)
	delete(outsideOf(a).untrimmed, v)
	return true
}

func (v *vectors) close() {
	if v.graph != nil {
		v.graph.leave()
		v.graph = nil
	}
}

// sharedGraph is a graph with several users: its vector set, and a snapshot, which may still read it when the set has
// gone. The last one closes it.
type sharedGraph struct {
	*hnsw.Graph
	users atomic.Int32
}

func share(g *hnsw.Graph) *sharedGraph {
	s := &sharedGraph{Graph: g}
	s.users.Store(1)
	return s
}

func (s *sharedGraph) leave() {
	if s.users.Add(-1) == 0 {
		s.Close()
	}
}

// Release frees what the values of an arena have outside of it. It says no as long as searches read the arena, which
// they will not do for long. Then it is to be called again; at last the arena itself must be released.
func Release(a *arena.Arena) (done bool) {
	done = true
	for _, v := range outsideOf(a).vectors {
		v.close()
		done = done && !v.searches.busy()
	}
	return done
}

// vectorsEffort is very high while there are searches: they should not be waited for under a lock.
func vectorsEffort(a *arena.Arena, root arena.Ref) int {
	if vectorsAt(a, root).searches.busy() {
		return heavy
	}
	return tableEffort(a, root)
}

func vectorsUsage(a *arena.Arena, root arena.Ref, samples int) int {
	v := vectorsAt(a, root)
	return tableUsage(a, root, samples) + v.names.Bytes() + v.bytes()
}

func vectorsWeight(a *arena.Arena, root arena.Ref) int {
	v := vectorsAt(a, root)
	return tableWeight(a, root) + v.names.Bytes() + v.bytes()
}

// moveVectors is kind.copyRoot. A vector set is only copied to be moved: the command COPY refuses it, as in Redis. So
// the copy takes over the graph, and what is left of the old value can only be freed.
func moveVectors(into, from *arena.Arena, root arena.Ref) arena.Ref {
	old := vectorsAt(from, root) // which is freed when no search reads it any more
	v := &vectors{
		graph: old.graph, reduction: old.reduction, attributes: old.attributes, added: old.added,
		attributeBytes: old.attributeBytes,
	}
	old.graph = nil
	old.charge(from)
	return newVectorRoot(into, v)
}

func moveElements(c *Copying) (done bool) {
	v := vectorsAt(c.into, c.dst.Root)
	done = c.entries(hashPair, func(r arena.Ref) (arena.Ref, uint64) {
		p, n := pairAt(c.from, r), nodeAt(c.from, r)
		moved := newPair(c.into, p.field(), p.value())
		v.insertName(c.into, moved)
		v.setElement(c.into, n, moved)
		return moved, hashField(p.field())
	})
	v.charge(c.into)
	return done
}

func freezeVectors(a *arena.Arena, e entry.Entry) (n, blocks int, parts frozenParts) {
	s := VectorSetOf(a, e)
	s.graph.users.Add(1)
	return s.Len(), 0, &frozenVectors{
		vectorForm: s.form(), of: s.graph, graph: s.graph.Freeze(), kept: map[hnsw.Node]keptElement{},
	}
}

// frozenVectors is the walk over a frozen vector set, in the order of the nodes. The graph keeps itself as it was; of
// an element that is changed or removed before the walk has come to its node, name and attributes are kept.
type frozenVectors struct {
	vectorForm
	of    *sharedGraph
	graph *hnsw.Frozen
	kept  map[hnsw.Node]keptElement
	node  hnsw.SavedNode // scratch
}

type keptElement struct{ name, attributes []byte }

// keep keeps the element of a node that is about to change. If it was kept already, the node has another one now.
func (z *frozenVectors) keep(s VectorSet, n hnsw.Node) {
	if _, kept := z.kept[n]; kept || !z.graph.IsUnread(n) {
		return
	}
	name, attributes, _ := s.Element(n)
	z.kept[n] = keptElement{append([]byte{}, name...), append([]byte{}, attributes...)}
}

func (z *frozenVectors) read(f *Frozen, max int, v Visitor) (done bool) {
	if z.graph.LinkNext() { // one in each step, because others wait for this shard's lock
		return false
	}
	if f.seen == 0 {
		v.ObjectPart(z.saveHead)
	}
	live := vectorsAt(f.a, f.value.Root)
	for bytes := 0; max > 0 && bytes < stepBytes; max-- {
		if !z.graph.Next(&z.node) {
			return z.drop(f, 0)
		}
		n := hnsw.Node(z.node.ID)
		e, kept := z.kept[n]
		if kept {
			delete(z.kept, n)
		} else {
			p := pairAt(f.a, live.element(n))
			e = keptElement{p.field(), p.value()[nodeSize:]}
		}
		v.ObjectPart(func(to object.Writer) { z.saveElement(to, e.name, e.attributes, &z.node) })
		f.seen++
		bytes += len(e.attributes) + len(z.node.Vector)
	}
	return false
}

func (z *frozenVectors) drop(*Frozen, int) (done bool) {
	z.graph.Close()
	z.of.leave()
	return true
}
