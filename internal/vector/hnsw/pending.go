package hnsw

import (
	"iter"
	"sync/atomic"
)

// pendingQueue is a ring buffer of the nodes that are not linked yet. Searches scan it without a lock.
//
//	ring    . . 7 . 9 4 12 . .       0 where a node was linked or deleted
//	            |       |    |
//	           head   next  tail
//
// The nodes in [head, next) are currently being linked. Changes require Graph.mu.
type pendingQueue struct {
	ring             atomic.Pointer[[]uint32] // the length is a power of two
	head, next, tail atomic.Uint32            // monotonically increasing, modulo 2^32
}

// maxPending is the number of pending vectors above which writers are slowed down. The number must stay small, because
// every search scans the pending vectors, and every snapshot has to link them, which takes 0.1 to 0.5 ms per vector.
const maxPending = 200

// totalPending counts the pending vectors of all graphs.
var totalPending atomic.Int64

// TotalPending returns the number of vectors, in all graphs of the process, that are not linked yet.
func TotalPending() int { return int(totalPending.Load()) }

// add appends n to the queue.
func (q *pendingQueue) add(n Node) {
	ring := q.ring.Load()
	head, tail := q.head.Load(), q.tail.Load()
	if ring == nil || int(tail-head) == len(*ring) {
		larger := make([]uint32, 16)
		if ring != nil {
			larger = make([]uint32, 2*len(*ring))
			for i := head; i != tail; i++ {
				larger[i&uint32(len(larger)-1)] = (*ring)[i&uint32(len(*ring)-1)]
			}
		}
		ring = &larger
		q.ring.Store(ring)
	}
	atomic.StoreUint32(&(*ring)[tail&uint32(len(*ring)-1)], uint32(n))
	q.tail.Store(tail + 1)
	totalPending.Add(1)
}

// TrySchedule reports whether the caller must schedule a call of LinkNext. That is the case if vectors are pending and
// no such call has been scheduled since the last one started.
func (g *Graph) TrySchedule() bool {
	return g.pending.len() > 0 && g.scheduled.CompareAndSwap(false, true)
}

// LinkNext links one pending vector. If it returns true, the caller must schedule another call.
func (g *Graph) LinkNext() (more bool) {
	// clear the flag before Link; otherwise vectors added concurrently might never be scheduled
	g.scheduled.Store(false)
	return g.Link(1) > 0 && g.TrySchedule()
}

// Backlogged reports whether too many vectors are pending. A writer must then wait until as many vectors have been
// linked as it has added.
func (g *Graph) Backlogged() bool { return g.pending.len() > maxPending }

// Progress returns a counter, modulo 2^32, of the vectors that have left the pending queue. It advances in queue order,
// so a vector is counted only after all older ones.
func (g *Graph) Progress() uint32 { return g.pending.head.Load() }

// take returns the next node to be linked, or 0.
func (q *pendingQueue) take() Node {
	for q.next.Load() != q.tail.Load() {
		i := q.next.Load()
		q.next.Store(i + 1)
		if n := q.at(i); n != 0 {
			return n
		}
	}
	q.shrink()
	return 0
}

func (q *pendingQueue) at(i uint32) Node {
	ring := *q.ring.Load()
	return Node(atomic.LoadUint32(&ring[i&uint32(len(ring)-1)]))
}

// remove removes a linked or deleted node from the queue, if present.
func (q *pendingQueue) remove(n Node) {
	for i := q.head.Load(); i != q.tail.Load(); i++ {
		if q.at(i) == n {
			ring := *q.ring.Load()
			atomic.StoreUint32(&ring[i&uint32(len(ring)-1)], 0)
			totalPending.Add(-1)
			break
		}
	}
	q.shrink()
}

func (q *pendingQueue) shrink() {
	for i := q.head.Load(); i != q.next.Load() && q.at(i) == 0; i++ {
		q.head.Store(i + 1)
	}
}

// reset empties the queue.
func (q *pendingQueue) reset() {
	for range q.all() {
		totalPending.Add(-1)
	}
	q.head.Store(q.tail.Load())
	q.next.Store(q.tail.Load())
}

// len returns the length of the queue, which may include removed entries.
func (q *pendingQueue) len() int { return int(q.tail.Load() - q.head.Load()) }

// all yields the pending nodes. It needs no lock.
func (q *pendingQueue) all() iter.Seq[Node] {
	return func(yield func(Node) bool) {
		head, tail := q.head.Load(), q.tail.Load()
		for i := head; i != tail; i++ {
			if n := q.at(i); n != 0 && !yield(n) {
				return
			}
		}
	}
}
