package hnsw

import (
	"iter"
	"sync/atomic"
)

// waiting are the nodes that are not linked yet. Searches look at each of them.
//
//	ring    . . 7 . 9 4 12 . .       0 where a node was linked or deleted
//	            |       |    |
//	           from   next  to
//
// Nodes before next are being linked by somebody. Changes need the graph's lock.
type waiting struct {
	ring           atomic.Pointer[[]uint32] // its length is a power of two
	from, next, to atomic.Uint32            // they only grow
}

// mostWaiting is how many vectors should wait at most. Every search looks at them, and every snapshot has to link them,
// at 0.1 to 0.5 ms each.
const mostWaiting = 200

// allWaiting are the vectors of all graphs that wait.
var allWaiting atomic.Int64

// TotalPending is how many vectors wait to be linked in all graphs of the process.
func TotalPending() int { return int(allWaiting.Load()) }

// add adds a node.
func (w *waiting) add(n Node) {
	ring := w.ring.Load()
	from, to := w.from.Load(), w.to.Load()
	if ring == nil || int(to-from) == len(*ring) {
		larger := make([]uint32, 16)
		if ring != nil {
			larger = make([]uint32, 2*len(*ring))
			for i := from; i != to; i++ {
				larger[i&uint32(len(larger)-1)] = (*ring)[i&uint32(len(*ring)-1)]
			}
		}
		ring = &larger
		w.ring.Store(ring)
	}
	atomic.StoreUint32(&(*ring)[to&uint32(len(*ring)-1)], uint32(n))
	w.to.Store(to + 1)
	allWaiting.Add(1)
}

// TrySchedule says that vectors wait to be linked, and that nobody has been told so since the last LinkNext: the caller
// has to see to it that LinkNext is called.
func (g *Graph) TrySchedule() bool {
	return g.waiting.left() > 0 && g.queued.CompareAndSwap(false, true)
}

// LinkNext links a vector. If more are left it says yes, and the caller is to see to these as after Enqueue.
func (g *Graph) LinkNext() (more bool) {
	g.queued.Store(false) // first, or vectors that are added meanwhile would be forgotten
	return g.Link(1) > 0 && g.TrySchedule()
}

// Backlogged says that too many vectors wait to be linked. Whoever adds others has to wait until as many are.
func (g *Graph) Backlogged() bool { return g.waiting.left() > mostWaiting }

// Progress grows by one, modulo 2^32, with each vector that ceases to wait. The oldest ones count.
func (g *Graph) Progress() uint32 { return g.waiting.from.Load() }

// take returns the next node to be linked, or 0.
func (w *waiting) take() Node {
	for w.next.Load() != w.to.Load() {
		i := w.next.Load()
		w.next.Store(i + 1)
		if n := w.at(i); n != 0 {
			return n
		}
	}
	w.shrink()
	return 0
}

func (w *waiting) at(i uint32) Node {
	ring := *w.ring.Load()
	return Node(atomic.LoadUint32(&ring[i&uint32(len(ring)-1)]))
}

// remove takes a node out that was linked or deleted, if it is there.
func (w *waiting) remove(n Node) {
	for i := w.from.Load(); i != w.to.Load(); i++ {
		if w.at(i) == n {
			ring := *w.ring.Load()
			atomic.StoreUint32(&ring[i&uint32(len(ring)-1)], 0)
			allWaiting.Add(-1)
			break
		}
	}
	w.shrink()
}

func (w *waiting) shrink() {
	for i := w.from.Load(); i != w.next.Load() && w.at(i) == 0; i++ {
		w.from.Store(i + 1)
	}
}

// forget takes all nodes out.
func (w *waiting) forget() {
	for range w.all() {
		allWaiting.Add(-1)
	}
	w.from.Store(w.to.Load())
	w.next.Store(w.to.Load())
}

// left is how many nodes are not linked yet; some may be deleted.
func (w *waiting) left() int { return int(w.to.Load() - w.from.Load()) }

// all are the nodes, for a search that has no lock.
func (w *waiting) all() iter.Seq[Node] {
	return func(yield func(Node) bool) {
		from, to := w.from.Load(), w.to.Load()
		for i := from; i != to; i++ {
			if n := w.at(i); n != 0 && !yield(n) {
				return
			}
		}
	}
}
