package types

import (
	"cmp"
	"slices"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/tree"
)

// The claim queue of a consumer group holds its pending entries in the order in which XREADGROUP CLAIM claims them.
// Entries that XNACK has released from their consumers come first, in the order of their release. The other entries
// follow, ordered by delivery time and then by ID. The queue is a B+tree whose items are the same blocks that the
// group's pending entries list refers to. It is built when XREADGROUP CLAIM first needs it.

// queueHint returns the primary sort key of the pending entry in block r, which the tree caches as the entry's hint
// (see tree.Hint). The entry's ID breaks ties. A released entry has no consumer, and its deliveredMs holds its release
// sequence number. Other entries get the top bit set, so that they sort after all released entries.
func queueHint(a *arena.Arena, r arena.Ref) uint64 {
	const delivered = 1 << 63
	p := pendingAt(a, r)
	if p.consumer == 0 {
		return uint64(p.deliveredMs)
	}
	return delivered | uint64(p.deliveredMs)
}

// queueKey returns the hint and the comparison function that locate block r in the claim queue.
func queueKey(a *arena.Arena, r arena.Ref) (hint uint64, compare tree.Compare) {
	hint, id := queueHint(a, r), pendingAt(a, r).id
	return hint, func(a *arena.Arena, r arena.Ref) int {
		return cmp.Or(cmp.Compare(hint, queueHint(a, r)), id.Compare(pendingAt(a, r).id))
	}
}

// enqueue inserts the pending entry in block r into the queue, if the queue exists. It must be called after the entry
// is added or modified.
func (g Group) enqueue(r arena.Ref) {
	if b := g.block(); b.hasQueue {
		_, compare := queueKey(g.s.a, r)
		b.queue.Insert(g.s.a, tree.Item{Ref: r}, compare, queueHint)
	}
}

// dequeue removes the pending entry in block r from the queue, if the queue exists. It must be called before the entry
// is modified or removed.
func (g Group) dequeue(r arena.Ref) {
	if b := g.block(); b.hasQueue {
		hint, compare := queueKey(g.s.a, r)
		c, ok := b.queue.Find(g.s.a, hint, compare)
		if !ok {
			panic("BUG: types: a pending entry is not in the queue of its group")
		}
		b.queue.Delete(g.s.a, &c, queueHint)
	}
}

// ClaimQueue returns an iterator over the pending entries in the order of the claim queue. It builds the queue on first
// use.
func (g Group) ClaimQueue() PendingIterator {
	b, a := g.block(), g.s.a
	if !b.hasQueue {
		all := make([]arena.Ref, 0, b.pending.Len())
		b.pending.Walk(a, func(it tree.Item) bool {
			all = append(all, it.Ref)
			return true
		})
		slices.SortFunc(all, func(x, y arena.Ref) int {
			return cmp.Or(cmp.Compare(queueHint(a, x), queueHint(a, y)), pendingAt(a, x).id.Compare(pendingAt(a, y).id))
		})
		b.queue = tree.Build(a, tree.Plain, len(all), func() tree.Item {
			r := all[0]
			all = all[1:]
			return tree.Item{Ref: r}
		}, queueHint)
		b.hasQueue = true
	}
	return PendingIterator{Pending: Pending{a: a}, t: &b.queue, c: b.queue.First(a)}
}

// Release detaches a pending entry from its consumer, if any, and sets its delivery count, as XNACK does. Any consumer
// can then claim the entry immediately.
func (g Group) Release(p Pending, count uint64) {
	if g.s.e.Frozen() {
		g.preservePending(p.r)
	}
	g.dequeue(p.r)
	b := pendingAt(p.a, p.r)
	if b.consumer != 0 {
		deletePending(p.a, &consumerAt(p.a, b.consumer).pending, b.id)
	}
	b.consumer = 0
	b.count = count
	b.deliveredMs = g.nextReleaseSeq()
	g.enqueue(p.r)
}

// AddReleased adds a pending entry in the released state. The entry must not be pending already.
func (g Group) AddReleased(id StreamID, count uint64) {
	g.addPending(pendingBlock{id: id, deliveredMs: g.nextReleaseSeq(), count: count})
}

func (g Group) nextReleaseSeq() int64 {
	b := g.block()
	b.releaseSeq++
	return b.releaseSeq
}

// Released returns the number of pending entries that have no consumer.
func (g Group) Released() int {
	n := g.Len()
	g.EachConsumer(func(c Consumer) { n -= c.Len() })
	return n
}
