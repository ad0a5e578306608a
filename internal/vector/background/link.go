package background

import (
	"slices"
	"sync"

	"vermilion/internal/base/backpressure"
	"vermilion/internal/base/cores"
	"vermilion/internal/vector/hnsw"
)

// linker is a round-robin queue of graphs that have unlinked vectors, which were added but not yet connected to their
// HNSW neighbors. Searches find such vectors by brute force, so a long backlog makes searches slow.
//
// The queue holds graphs, not key names, because a vector set may be renamed or moved while it is queued.
type linker struct {
	mu      sync.Mutex
	graphs  []*hnsw.Graph
	waiters []waiter
	wake    chan struct{}
}

// waiter is a writer that is paused until enough vectors of a graph have been linked.
type waiter struct {
	graph  *hnsw.Graph
	target uint32 // the value of graph.Progress to wait for
	resume func()
}

// Link schedules the linking of the vectors that were added to g. If g has too many unlinked vectors, Link adds one
// unit of work to debt, the writer's backpressure account. After the writer has released its locks, it must then wait
// for one vector to be linked, or link one itself.
func (w *Workers) Link(g *hnsw.Graph, debt *backpressure.Debt) {
	if g.TrySchedule() {
		w.linker.push(g)
	}
	if g.Backlogged() {
		debt.Add(backlog{&w.linker, g})
	}
}

// backlog presents the unlinked vectors of one graph as a backpressure.Queue.
type backlog struct {
	linker *linker
	graph  *hnsw.Graph
}

// Await implements backpressure.Queue. It calls resume after n more vectors have been linked. If other writers are
// already waiting for the same graph, the count starts when the last of them resumes.
func (b backlog) Await(n int, resume func()) {
	l := b.linker
	l.mu.Lock()
	from := b.graph.Progress()
	for _, other := range l.waiters {
		if other.graph == b.graph && int32(other.target-from) > 0 {
			from = other.target
		}
	}
	l.waiters = append(l.waiters, waiter{b.graph, from + uint32(n), resume})
	l.mu.Unlock()
	l.resumeWaiters(b.graph) // the backlog may have shrunk already
}

// Process implements backpressure.Queue.
func (b backlog) Process(n int) {
	for range n {
		b.graph.Link(1)
		cores.Yield()
	}
}

// resumeWaiters resumes the writers that have waited long enough for g.
func (l *linker) resumeWaiters(g *hnsw.Graph) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiters) == 0 {
		return
	}
	resumeAll, progress := !g.Backlogged() || g.Closed(), g.Progress()
	l.waiters = slices.DeleteFunc(l.waiters, func(w waiter) bool {
		done := w.graph == g && (resumeAll || int32(progress-w.target) >= 0)
		if done {
			w.resume()
		}
		return done
	})
}

// push appends g to the queue and wakes an idle goroutine.
func (l *linker) push(g *hnsw.Graph) {
	l.mu.Lock()
	l.graphs = append(l.graphs, g)
	l.mu.Unlock()
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (l *linker) pop() (g *hnsw.Graph, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.graphs) == 0 {
		return nil, false
	}
	g = l.graphs[0]
	l.graphs[0] = nil // the backing array must not keep the graph alive
	l.graphs = l.graphs[1:]
	return g, true
}

// run links one vector of each queued graph in turn, until stop is closed. Several goroutines may run it.
func (l *linker) run(stop <-chan struct{}) {
	cores.LowerPriority()
	for {
		select {
		case <-stop:
			return
		case <-l.wake:
		}
		for g, ok := l.pop(); ok; g, ok = l.pop() {
			select {
			case <-stop:
				return
			default:
			}
			if g.LinkNext() {
				l.push(g)
			}
			l.resumeWaiters(g)
			cores.Yield()
		}
	}
}
