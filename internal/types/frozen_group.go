package types

import (
	"bytes"
	"container/heap"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/tree"
)

// frozenGroup reads a consumer group of a frozen stream. The RDB format lists a pending entry twice, so the reader
// scans the group's pending entries list (PEL) and then the PEL of each consumer.
//
// Before an entry is first modified or removed, it is copied for each of the two scans that has yet to pass it. Its ID
// is added to excluded, so that all scans skip it. A new entry is also excluded, but is not copied.
type frozenGroup struct {
	ref             arena.Ref
	ownedBySnapshot bool // the group was deleted from the stream, so the snapshot must free it
	info            GroupInfo
	consumers       []frozenConsumer
	consumerIndex   map[arena.Ref]int // index in consumers, by ref; deleted consumers are removed
	excluded        map[StreamID]struct{}

	sentInfo          bool // StreamGroup has been called
	scan              pendingScan
	sentCount         bool // StreamConsumers has been called
	nextConsumer      int  // index of the next consumer to report
	numReleased       int  // number of pending entries that have no consumer
	released          releaseHeap
	sentReleasedCount bool // StreamReleasedCount has been called
}

type frozenConsumer struct {
	ref      arena.Ref
	info     ConsumerInfo
	sentInfo bool // StreamConsumer has been called
	scan     pendingScan
}

// pendingScan is an incremental scan of a PEL. It proceeds in ID order, so an entry's ID shows whether the scan has
// passed the entry.
type pendingScan struct {
	next      StreamID       // the scan has passed all lower IDs
	atEnd     bool           // the scan has passed all IDs
	preserved []pendingBlock // copies that have yet to be reported
}

func newFrozenGroup(a *arena.Arena, r arena.Ref) *frozenGroup {
	b := groupAt(a, r)
	g := &frozenGroup{ref: r, consumerIndex: map[arena.Ref]int{}, excluded: map[StreamID]struct{}{}}
	g.info = GroupInfo{
		Name: append([]byte(nil), nameAt(a, r, groupNameAt)...), Last: b.lastID, EntriesRead: b.entriesRead,
		Pending: b.pending.Len(),
	}
	g.numReleased = g.info.Pending
	b.consumers.Walk(a, func(it tree.Item) bool {
		c := consumerAt(a, it.Ref)
		g.consumerIndex[it.Ref] = len(g.consumers)
		info := ConsumerInfo{bytes.Clone(nameAt(a, it.Ref, consumerNameAt)), c.seenMs, c.activeMs, c.pending.Len()}
		g.consumers = append(g.consumers, frozenConsumer{ref: it.Ref, info: info})
		g.numReleased -= info.Pending
		return true
	})
	return g
}

// preservePending must be called before the pending entry in block r is modified or removed, if the stream's frozen
// flag is set.
func (g Group) preservePending(r arena.Ref) {
	f, p := g.s.frozenGroup(g.r), pendingAt(g.s.a, r)
	if f == nil {
		return
	}
	if _, ok := f.excluded[p.id]; ok {
		return
	}
	f.excluded[p.id] = struct{}{}
	f.scan.preserve(p)
	if p.consumer != 0 {
		f.consumers[f.consumerIndex[p.consumer]].scan.preserve(p)
	}
}

// excludePending must be called when a pending entry is added, if the stream's frozen flag is set.
func (g Group) excludePending(id StreamID) {
	if f := g.s.frozenGroup(g.r); f != nil {
		f.excluded[id] = struct{}{}
	}
}

// forgetConsumer must be called before the consumer in block r is freed, if the stream's frozen flag is set. The
// consumer's pending entries must have been preserved.
func (g Group) forgetConsumer(r arena.Ref) {
	f := g.s.frozenGroup(g.r)
	if f == nil {
		return
	}
	if i, ok := f.consumerIndex[r]; ok {
		f.consumers[i].scan.atEnd = true
		delete(f.consumerIndex, r)
	}
}

// preserve copies p unless the scan has passed it.
func (s *pendingScan) preserve(p *pendingBlock) {
	if !s.atEnd && !p.id.Less(s.next) {
		s.preserved = append(s.preserved, *p)
	}
}

func (s *pendingScan) isDone() bool { return s.atEnd && len(s.preserved) == 0 }

// step passes up to limit entries to visit, and returns the number of entries processed. It calls pel to get the PEL
// only if the scan has not reached the end.
func (s *pendingScan) step(
	a *arena.Arena, pel func() *tree.Tree, excluded map[StreamID]struct{}, limit int, visit func(p *pendingBlock),
) (n int) {
	for ; n < limit && len(s.preserved) > 0; n++ {
		last := len(s.preserved) - 1
		visit(&s.preserved[last])
		s.preserved = s.preserved[:last]
	}
	if s.atEnd || n >= limit {
		return n
	}
	it := pendingFrom(a, pel(), s.next)
	for ; n < limit && !s.atEnd; n++ {
		if !it.Next() {
			s.atEnd = true
			break
		}
		p := pendingAt(a, it.r)
		if _, ok := excluded[p.id]; !ok {
			visit(p)
		}
		next, ok := p.id.Next()
		s.next, s.atEnd = next, !ok
	}
	return n
}

// read passes about limit items to v and reports whether the group is finished. If the group was deleted during the
// snapshot, this method also frees its consumers and PEL. The caller frees the group's own block.
func (g *frozenGroup) read(a *arena.Arena, limit int, v StreamVisitor) (done bool) {
	return g.readPending(a, limit, v) && g.readConsumers(a, limit, v) && g.readReleased(limit, v) &&
		(!g.ownedBySnapshot || freeGroup(a, g.ref, limit))
}

// readPending passes up to limit entries of the group's PEL to v, and reports whether all have been passed.
func (g *frozenGroup) readPending(a *arena.Arena, limit int, v StreamVisitor) (done bool) {
	if !g.sentInfo {
		v.StreamGroup(g.info)
		g.sentInfo = true
		g.released = make(releaseHeap, 0, g.numReleased)
	}
	pel := func() *tree.Tree { return &groupAt(a, g.ref).pending }
	g.scan.step(a, pel, g.excluded, limit, func(p *pendingBlock) {
		if p.consumer == 0 {
			heap.Push(&g.released, *p)
		}
		v.StreamPending(p.delivery())
	})
	return g.scan.isDone()
}

// readConsumers passes about limit consumers and entries of their PELs to v, and reports whether all have been passed.
func (g *frozenGroup) readConsumers(a *arena.Arena, limit int, v StreamVisitor) (done bool) {
	if !g.sentCount {
		v.StreamConsumers(len(g.consumers))
		g.sentCount = true
	}
	for ; g.nextConsumer < len(g.consumers); g.nextConsumer++ {
		c := &g.consumers[g.nextConsumer]
		if !c.sentInfo {
			v.StreamConsumer(c.info)
			c.sentInfo = true
		}
		pel := func() *tree.Tree { return &consumerAt(a, c.ref).pending }
		limit -= c.scan.step(a, pel, g.excluded, limit, func(p *pendingBlock) { v.StreamOwned(p.delivery()) })
		if !c.scan.isDone() {
			return false
		}
		limit--
	}
	return true
}

// readReleased passes up to limit released entries to v, and reports whether all have been passed.
func (g *frozenGroup) readReleased(limit int, v StreamVisitor) (done bool) {
	if !g.sentReleasedCount {
		v.StreamReleasedCount(g.numReleased)
		g.sentReleasedCount = true
	}
	for range min(limit, len(g.released)) {
		p := heap.Pop(&g.released).(pendingBlock)
		v.StreamReleased(p.delivery())
	}
	return len(g.released) == 0
}

// delivery describes the entry for a StreamVisitor. A released entry has no delivery time.
func (p *pendingBlock) delivery() Delivery {
	if p.consumer == 0 {
		return Delivery{ID: p.id, Count: p.count}
	}
	return Delivery{p.id, p.deliveredMs, p.count}
}

// releaseHeap orders the entries that XNACK has released by their release sequence numbers, which they hold in
// deliveredMs. Unlike a sort, a heap spreads the work over many steps.
type releaseHeap []pendingBlock

func (h releaseHeap) Len() int           { return len(h) }
func (h releaseHeap) Less(i, j int) bool { return h[i].deliveredMs < h[j].deliveredMs }
func (h releaseHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *releaseHeap) Push(p any)        { *h = append(*h, p.(pendingBlock)) }

func (h *releaseHeap) Pop() any {
	last := len(*h) - 1
	p := (*h)[last]
	*h = (*h)[:last]
	return p
}
