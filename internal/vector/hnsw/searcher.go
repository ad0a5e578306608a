package hnsw

import (
	"sync"
	"sync/atomic"
	"unsafe"
)

// searcher holds the scratch space and the visited set of one search. Searchers are pooled across all graphs.
//
// Searchers also implement epoch-based reclamation. A search records the global epoch when it starts, and each deletion
// increments the epoch. The slot of a deleted node is reused, and the memory of a closed graph is freed, only after all
// searches that started earlier have ended. Searches therefore take no lock and never block writers.
type searcher struct {
	graph atomic.Pointer[Graph]
	since atomic.Uint64 // epoch in which the search started; 0 if idle

	view  *view
	query unsafe.Pointer // query vector, in the stored format
	// visited set, one bit per node; small enough to fit in a core's cache even with a million nodes
	visited      []uint64
	visitedNodes []Node // nodes whose bits are set in visited

	queue    []candidate            // nearest candidates so far, nearest first
	hits     []candidate            // nearest eligible nodes, nearest first
	batch    []Node                 // nodes whose distances are computed next
	vectors  []unsafe.Pointer       // vector addresses of the last batch
	out      []float32              // distances of the last batch
	queryBuf []byte                 // buffer for an encoded input query
	pause    func()                 // called periodically during long searches; may be nil
	chosen   [maxLevel + 1][]choice // neighbors selected for the node being linked, indexed by level

	duplicates []Node // postponed duplicates; see duplicates.go
	exhaustive bool   // the graph is so small that a new node links to all others, including duplicates

	keepHistory bool        // whether the traversal appends to history
	history     []candidate // all candidates whose distances the traversal has computed

	useQuantized   bool    // whether the traversal uses the quantized copies
	quantizedQuery []byte  // quantized copy of the query
	maxScale       float32 // largest quantization scale that an inner-product traversal has seen
}

// candidate packs a distance and a node into one integer that sorts by distance. The lowest bit is set once the node
// has been expanded, that is, its links have been followed.
type candidate uint64

const expanded candidate = 1

var (
	epoch     atomic.Uint64 // starts at 1 and is incremented for each retired node or block
	searchers struct {
		sync.Mutex
		idle []*searcher
		all  atomic.Pointer[[]*searcher]
	}
)

func init() { epoch.Store(1) }

// enter starts a search, which the caller must end with leave. It returns nil if the graph is closed.
func (g *Graph) enter() *searcher {
	s := g.pin()
	if g.closed.Load() {
		s.leave()
		return nil
	}
	s.refresh(g)
	return s
}

// pin prevents the graph's memory from being freed until leave is called. It is for callers that read nodes without
// traversing the graph.
func (g *Graph) pin() *searcher {
	s := takeSearcher()
	s.graph.Store(g)
	s.since.Store(epoch.Load())
	s.view = g.store.view.Load()
	return s
}

func takeSearcher() *searcher {
	searchers.Lock()
	defer searchers.Unlock()
	if last := len(searchers.idle) - 1; last >= 0 {
		s := searchers.idle[last]
		searchers.idle = searchers.idle[:last]
		return s
	}
	s := &searcher{}
	all := []*searcher{s}
	if old := searchers.all.Load(); old != nil {
		all = append(all, *old...)
	}
	searchers.all.Store(&all)
	return s
}

// leave ends a search. The last search to leave a closed graph frees the graph's memory.
func (s *searcher) leave() {
	g := s.graph.Load()
	if len(s.batch) != 0 { // a panic interrupted the traversal; reset for the next search, which may use another graph
		clear(s.visited)
		s.batch = s.batch[:0]
	}
	s.view = nil
	s.pause = nil
	s.keepHistory = false
	s.useQuantized = false
	s.exhaustive = false
	s.since.Store(0)
	s.graph.Store(nil)
	searchers.Lock()
	searchers.idle = append(searchers.idle, s)
	searchers.Unlock()
	if g.closed.Load() {
		g.release()
	}
}

// oldestSearch returns the epoch of the oldest running search in the graph, or the maximum uint64 if there is none.
func (g *Graph) oldestSearch() uint64 {
	oldest := ^uint64(0)
	if all := searchers.all.Load(); all != nil {
		for _, s := range *all {
			if since := s.since.Load(); since != 0 && s.graph.Load() == g {
				oldest = min(oldest, since)
			}
		}
	}
	return oldest
}

// pauseEvery is the number of vectors that a search processes between calls of searcher.interrupted. That amounts to
// several calls per millisecond.
const pauseEvery = 2048

// interrupted calls the pause function, if any, and reports whether the search should stop because the graph is closed.
func (s *searcher) interrupted() bool {
	if s.pause != nil {
		s.pause()
	}
	return s.graph.Load().closed.Load()
}

// resetVisited empties the visited set and the postponed duplicates.
func (s *searcher) resetVisited() {
	if len(s.visited) < 4*len(s.visitedNodes) {
		clear(s.visited)
	} else {
		for _, n := range s.visitedNodes {
			s.visited[n/64] = 0
		}
	}
	s.visitedNodes, s.duplicates = s.visitedNodes[:0], s.duplicates[:0]
}

func (s *searcher) isVisited(n Node) bool { return s.visited[n/64]>>(n%64)&1 != 0 }

// visit adds n, which must be in the searcher's view, to the visited set.
func (s *searcher) visit(n Node) {
	s.visited[n/64] |= 1 << (n % 64)
	s.visitedNodes = append(s.visitedNodes, n)
}
