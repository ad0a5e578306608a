package hnsw

import (
	"sync"
	"sync/atomic"
	"unsafe"
)

// searcher is what a search needs: room for its work, and a mark for each node that it has seen. Searchers are used
// again by all graphs.
//
// They are also how graphs know what is still seen. A search enters with the time of the clock, which each deletion
// turns on by one. The place of a deleted node is used again, and the memory of a closed graph given back, when all
// searches there have left or entered later. So searches take no lock, and nobody waits for them.
type searcher struct {
	graph atomic.Pointer[Graph]
	since atomic.Uint64 // when it entered; 0 if it has left

	view  *view
	query unsafe.Pointer // the vector that is searched for, in the graph's code
	marks []uint64       // a bit for each node: it was seen. Those of a million fit into the cache of a core
	seen  []Node         // the nodes whose bits are set

	queue   []candidate            // the nearest that were found, the nearest first
	hits    []candidate            // the same, of those that may be answered
	near    []Node                 // nodes to be measured
	vectors []unsafe.Pointer       // those of the nodes that were measured last
	out     []float32              // their distances
	code    []byte                 // the query, if it came from outside
	pause   func()                 // called now and then during long work; may be nil
	chosen  [maxLevel + 1][]choice // by level: neighbours for the node that is being linked

	duplicates []Node // that the walk has kept out of its queue: see duplicates.go
	exhaustive bool   // the graph is so small that the node is linked with all others, duplicates included

	remembers bool        // the walk fills met
	met       []candidate // all nodes that it has measured

	isRough   bool    // the walk measures rough copies
	roughCode []byte  // that of the query
	coarsest  float32 // the largest scale of a copy that a walk by IP has measured
}

// candidate is a distance and a node in one number, so that the nearer is the smaller one. The lowest bit says that the
// node's links were followed.
type candidate uint64

const followed candidate = 1

var (
	clock     atomic.Uint64 // counts what was retired, from 1
	searchers struct {
		sync.Mutex
		idle []*searcher
		all  atomic.Pointer[[]*searcher]
	}
)

func init() { clock.Store(1) }

// enter begins a search. It returns nil if the graph is closed.
func (g *Graph) enter() *searcher {
	s := g.pin()
	if g.closed.Load() {
		s.leave()
		return nil
	}
	s.refresh(g)
	return s
}

// pin keeps the graph's memory from being freed until leave, for a caller who reads nodes but does not walk.
func (g *Graph) pin() *searcher {
	s := takeSearcher()
	s.graph.Store(g)
	s.since.Store(clock.Load())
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

// leave ends a search. The last one in a closed graph frees its memory.
func (s *searcher) leave() {
	g := s.graph.Load()
	if len(s.near) != 0 { // a panic has interrupted a walk; the next search may be in another graph
		clear(s.marks)
		s.near = s.near[:0]
	}
	s.view, s.pause, s.remembers, s.isRough, s.exhaustive = nil, nil, false, false, false
	s.since.Store(0)
	s.graph.Store(nil)
	searchers.Lock()
	searchers.idle = append(searchers.idle, s)
	searchers.Unlock()
	if g.closed.Load() {
		g.release()
	}
}

// oldestSearch is when the oldest search in the graph entered; the largest number if there is none.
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

// restEvery is after how many vectors a search calls interrupted: several times in a millisecond.
const restEvery = 2048

// interrupted lets others work, if the search is to do that, and says whether its graph was closed, so that it can end:
// nobody will look at what it finds.
func (s *searcher) interrupted() bool {
	if s.pause != nil {
		s.pause()
	}
	return s.graph.Load().closed.Load()
}

// forget has the search see all nodes as new.
func (s *searcher) forget() {
	if len(s.marks) < 4*len(s.seen) {
		clear(s.marks)
	} else {
		for _, n := range s.seen {
			s.marks[n/64] = 0
		}
	}
	s.seen, s.duplicates = s.seen[:0], s.duplicates[:0]
}

func (s *searcher) hasSeen(n Node) bool { return s.marks[n/64]>>(n%64)&1 != 0 }

// see marks a node of the search's view.
func (s *searcher) see(n Node) {
	s.marks[n/64] |= 1 << (n % 64)
	s.seen = append(s.seen, n)
}
