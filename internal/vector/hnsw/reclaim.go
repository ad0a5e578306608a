package hnsw

import (
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/crash"
)

// Memory is released by epoch-based reclamation. The graph's arrays are split into chunks, each stored in one
// allocation (a block). When a node is deleted or a chunk is reallocated, the old memory is retired with the current
// epoch. It is freed when all searches that started in an earlier epoch have ended. See searcher.

// heap accounts for the blocks of one graph. Its methods require Graph.mu.
type heap struct {
	bytes        atomic.Int64 // total size of all blocks
	permanent    []block      // allocations that last as long as the graph
	retired      []retiredBlock
	retiredBytes int
}

// retiredBlock is a block and the first epoch in which searches cannot reach it.
type retiredBlock struct {
	block
	epoch uint64
}

// retired is a deleted node and the first epoch in which searches cannot reach it.
type retired struct {
	node  Node
	epoch uint64
}

func (h *heap) allocate(size int) block {
	b := allocate(size)
	h.bytes.Add(int64(b.size))
	return b
}

// allocateZeros returns zeroed memory that lasts as long as the graph.
func (h *heap) allocateZeros(size int) unsafe.Pointer {
	b := h.allocate(size)
	clear(unsafe.Slice((*byte)(b.p), size))
	h.permanent = append(h.permanent, b)
	return b.p
}

func (h *heap) retire(b block) {
	h.retired = append(h.retired, retiredBlock{b, epoch.Add(1)})
	h.retiredBytes += b.size
}

// freeRetired frees the retired blocks that no running search can reach. oldest is the epoch of the oldest running
// search.
func (h *heap) freeRetired(oldest uint64) {
	for len(h.retired) > 0 && h.retired[0].epoch <= oldest {
		b := h.retired[0].block
		h.retired = h.retired[1:]
		h.retiredBytes -= b.size
		h.bytes.Add(-int64(b.size))
		b.free()
	}
}

// Bytes returns the graph's memory usage.
func (g *Graph) Bytes() int { return int(g.store.heap.bytes.Load()) }

// Reclaimable returns the part of the memory usage that belongs to deleted vectors and will be released or reused.
// Running searches and open snapshots delay the release. After they end, the next Add or Delete continues the release;
// if there is none, the graph's owner must call Trim.
func (g *Graph) Reclaimable() int { return int(g.reclaimable.Load()) }

// Trim releases some of the reclaimable memory that is no longer used by any search. It copies at most a few megabytes,
// and reports whether another call may release more immediately.
func (g *Graph) Trim() (more bool) {
	const steps = 8
	for range steps {
		if g.Reclaimable() == 0 || !g.trimStep() {
			return false
		}
	}
	return true
}

// trimStep frees retired memory and compacts at most one chunk of the node array and one of the run array. (A run is a
// node's neighbor list on one upper level.) It reports whether it compacted a chunk.
func (g *Graph) trimStep() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed.Load() {
		return false
	}
	g.reclaim()
	compactedNodes := g.store.nodes.compact()
	compactedRuns := g.store.runs.compact()
	g.reclaim()
	g.noteReclaimable()
	return compactedNodes || compactedRuns
}

// reclaim frees the retired nodes and blocks that no search or snapshot can reach.
func (g *Graph) reclaim() {
	if len(g.retired) == 0 && len(g.store.heap.retired) == 0 {
		return
	}
	oldest := g.oldestSearch()
	i := 0
	for ; i < len(g.retired) && g.retired[i].epoch <= oldest && !g.isUnread(g.retired[i].node); i++ {
		g.store.freeNode(g.retired[i].node)
	}
	g.retired = g.retired[i:]
	if len(g.retired) == 0 {
		g.retired = nil // drop the backing array, which may be large
	}
	g.store.heap.freeRetired(oldest)
}

func (g *Graph) noteReclaimable() {
	s := &g.store
	nodes := (len(g.retired) + s.nodes.reclaimable()) * int(s.nodes.width)
	g.reclaimable.Store(int64(nodes + s.runs.reclaimable()*int(s.runs.width) + s.heap.retiredBytes))
}

// release frees the memory of a closed graph, unless a search or a snapshot still uses it.
func (g *Graph) release() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.oldestSearch() != ^uint64(0) || len(g.frozen) > 0 {
		return
	}
	g.pending.reset()
	s := &g.store
	blocks := s.runs.appendBlocks(s.nodes.appendBlocks(s.heap.permanent))
	for _, r := range s.heap.retired {
		blocks = append(blocks, r.block)
	}
	s.nodes.chunks = nil
	s.runs.chunks = nil
	s.heap.permanent = nil
	s.heap.retired = nil
	g.reclaimable.Store(0)
	bytes := s.heap.bytes.Swap(0)
	if bytes > purgeStep { // free in the background: returning a gigabyte to the operating system takes 0.2 s
		go crash.Guarded(func() { freeAll(blocks) })()
		return
	}
	freeAll(blocks)
}
