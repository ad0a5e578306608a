package hnsw

import (
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/crash"
)

// Memory is released by epoch-based reclamation: a deleted node, or the old block of a chunk, is retired with the time
// of the clock, and freed when all searches have ended that entered before that time. See searcher.

// heap accounts for the blocks of one graph. Its methods need the graph's lock.
type heap struct {
	bytes        atomic.Int64 // of all blocks
	permanent    []block      // those that are no chunks
	retired      []retiredBlock
	retiredBytes int
}

// retiredBlock is a block and the time on the clock from which on searches can't come to it.
type retiredBlock struct {
	block
	at uint64
}

// retired is the same for a deleted node.
type retired struct {
	node Node
	at   uint64
}

func (h *heap) allocate(size int) block {
	b := allocate(size)
	h.bytes.Add(int64(b.size))
	return b
}

// allocateZeros returns cleared memory that lasts as long as the graph.
func (h *heap) allocateZeros(size int) unsafe.Pointer {
	b := h.allocate(size)
	clear(unsafe.Slice((*byte)(b.p), size))
	h.permanent = append(h.permanent, b)
	return b.p
}

func (h *heap) retire(b block) {
	h.retired = append(h.retired, retiredBlock{b, clock.Add(1)})
	h.retiredBytes += b.size
}

// freeRetired frees the blocks that a search which entered at oldest can't read.
func (h *heap) freeRetired(oldest uint64) {
	for len(h.retired) > 0 && h.retired[0].at <= oldest {
		b := h.retired[0].block
		h.retired = h.retired[1:]
		h.retiredBytes -= b.size
		h.bytes.Add(-int64(b.size))
		b.free()
	}
}

// Bytes returns the memory that the graph has.
func (g *Graph) Bytes() int { return int(g.store.heap.bytes.Load()) }

// Reclaimable returns how much of Bytes belongs to deleted vectors and is about to be released or used again. Searches
// and Frozens delay that; Trim has to be called once they have ended, unless vectors are added or deleted anyway.
func (g *Graph) Reclaimable() int { return int(g.reclaimable.Load()) }

// Trim releases some of what Reclaimable counts, as far as no search needs it. It copies at most a few megabytes, and
// reports whether another call may release more right away.
func (g *Graph) Trim() (more bool) {
	const steps = 8
	for range steps {
		if g.Reclaimable() == 0 || !g.trimStep() {
			return false
		}
	}
	return true
}

// trimStep frees what was retired and packs at most one chunk of each array. It reports whether it has packed one.
func (g *Graph) trimStep() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed.Load() {
		return false
	}
	g.reclaim()
	packedNodes := g.store.nodes.compact()
	packedRuns := g.store.runs.compact()
	g.reclaim()
	g.noteReclaimable()
	return packedNodes || packedRuns
}

// reclaim frees the places of deleted nodes, and the old blocks of chunks, that no search and no reader of a frozen
// graph can come to.
func (g *Graph) reclaim() {
	if len(g.retired) == 0 && len(g.store.heap.retired) == 0 {
		return
	}
	oldest := g.oldestSearch()
	i := 0
	for ; i < len(g.retired) && g.retired[i].at <= oldest && !g.isAhead(g.retired[i].node); i++ {
		g.store.giveBack(g.retired[i].node)
	}
	g.retired = g.retired[i:]
	if len(g.retired) == 0 {
		g.retired = nil // the array may be large
	}
	g.store.heap.freeRetired(oldest)
}

func (g *Graph) noteReclaimable() {
	s := &g.store
	nodes := (len(g.retired) + s.nodes.excess()) * int(s.nodes.width)
	g.reclaimable.Store(int64(nodes + s.runs.excess()*int(s.runs.width) + s.heap.retiredBytes))
}

// release gives the memory of a closed graph back if no search is left in it.
func (g *Graph) release() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.oldestSearch() != ^uint64(0) || len(g.frozen) > 0 {
		return
	}
	g.waiting.forget()
	s := &g.store
	blocks := s.runs.appendBlocks(s.nodes.appendBlocks(s.heap.permanent))
	for _, r := range s.heap.retired {
		blocks = append(blocks, r.block)
	}
	s.nodes.chunks, s.runs.chunks, s.heap.permanent, s.heap.retired = nil, nil, nil, nil
	g.reclaimable.Store(0)
	bytes := s.heap.bytes.Swap(0)
	if bytes > purgeStep { // the system takes a fifth of a second for a gigabyte
		go crash.Guarded(func() { freeAll(blocks) })()
		return
	}
	freeAll(blocks)
}
