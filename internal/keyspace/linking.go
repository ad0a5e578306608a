package keyspace

import (
	"slices"
	"sync"

	"vermilion/internal/base/cores"
	"vermilion/internal/vector/hnsw"
)

// A new vector is found at once, but to link it with its neighbours in the graph takes longer than all else that VADD
// does. Others do that in the background, outside the gate and without the shard's lock, so that neither the client nor
// other commands wait:
//
//	VADD, HSET ── LinkSoon ──> linking.graphs ──> LinkInBackground: a vector, one of the next graph, another one ...
//	                 └──> Worker.Crowd ── AwaitLinks: where too many wait, who adds some has to wait, too
//
// The queue has no names of keys: a set may get another name, and go to another database, before its turn comes.

// linking is the queue of graphs, those of vector sets and of indexes, in which vectors wait to be linked.
type linking struct {
	mu     sync.Mutex
	graphs []*hnsw.Graph
	wake   chan struct{}
	late   []late
}

// A Crowd is a graph in which too many vectors wait to be linked, and how many a worker has added while that was so.
// The zero Crowd is none.
type Crowd struct {
	graph *hnsw.Graph
	added int
}

// late is who waits for vectors of a graph to be linked.
type late struct {
	graph *hnsw.Graph
	until uint32 // the graph's Progress
	goOn  func()
}

// LinkSoon has new vectors of a graph linked in the background. If too many wait for that already, the graph is the
// worker's Crowd.
func (w *Worker) LinkSoon(g *hnsw.Graph) {
	if g.TrySchedule() {
		w.s.linking.push(g)
	}
	if g.Backlogged() {
		w.Crowd.graph = g
		w.Crowd.added++
	}
}

// AwaitLinks has goOn called, by any goroutine, when as many vectors were linked as the worker has added to its Crowd,
// or that is none any more. Others who wait have theirs linked before. The worker forgets the Crowd.
func (w *Worker) AwaitLinks(goOn func()) {
	c, l := w.Crowd, w.s.linking
	w.Crowd = Crowd{}
	l.mu.Lock()
	from := c.graph.Progress()
	for _, one := range l.late {
		if one.graph == c.graph && int32(one.until-from) > 0 {
			from = one.until
		}
	}
	l.late = append(l.late, late{c.graph, from + uint32(c.added), goOn})
	l.mu.Unlock()
	l.release(c.graph) // which may be no crowd any more
}

// LinkCrowd links as many vectors as the worker has added to its Crowd, if it has one. That takes long: the worker must
// have no lock.
func (w *Worker) LinkCrowd() {
	for ; w.Crowd.added > 0; w.Crowd.added-- {
		w.Crowd.graph.Link(1)
		cores.Yield()
	}
	w.Crowd = Crowd{}
}

// release lets those go on who have waited long enough for a graph.
func (l *linking) release(g *hnsw.Graph) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.late) == 0 {
		return
	}
	all, progress := !g.Backlogged() || g.Closed(), g.Progress()
	l.late = slices.DeleteFunc(l.late, func(one late) bool {
		over := one.graph == g && (all || int32(progress-one.until) >= 0)
		if over {
			one.goOn()
		}
		return over
	})
}

func (l *linking) push(g *hnsw.Graph) {
	l.mu.Lock()
	l.graphs = append(l.graphs, g)
	l.mu.Unlock()
	signal(l.wake)
}

func (l *linking) pop() (g *hnsw.Graph, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.graphs) == 0 {
		return nil, false
	}
	g = l.graphs[0]
	l.graphs[0] = nil // the array is to keep nothing that has gone
	l.graphs = l.graphs[1:]
	return g, true
}

// LinkInBackground links vectors until stop is closed. Several goroutines may do that.
func (s *Space) LinkInBackground(stop <-chan struct{}) {
	cores.GiveWay()
	for {
		select {
		case <-stop:
			return
		case <-s.linking.wake:
		}
		for g, ok := s.linking.pop(); ok; g, ok = s.linking.pop() {
			select {
			case <-stop:
				return
			default:
			}
			if g.LinkNext() {
				s.linking.push(g) // which wakes another goroutine, if one waits
			}
			s.linking.release(g)
			cores.Yield()
		}
	}
}
