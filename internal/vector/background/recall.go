package background

import (
	"sync/atomic"
	"time"

	"vermilion/internal/base/cores"
	"vermilion/internal/vector/hnsw"
)

// idleFactor is the ratio of the sampler's idle time to its working time. It limits the sampler to 2% of a core.
const idleFactor = 50

// sampler measures recall by repeating sampled queries with an exact search, one at a time. Clients cannot measure
// recall themselves, because a reply does not show which neighbors were missed. The results are used to report the
// recall to the operator and to calibrate the efSearch of each graph.
type sampler struct {
	idle    atomic.Bool // the sampler is ready for the next query
	queries chan query

	// summed over all samples: expected counts the true nearest neighbors, and found counts those that the approximate
	// search returned
	found, expected atomic.Int64
}

// query is a sampled search for the k nearest neighbors of vector.
type query struct {
	graph  *hnsw.Graph
	vector []float32
	k, ef  int
}

// SampleRecall passes a query to the sampler if the sampler is idle. Otherwise it drops the query, at the cost of one
// atomic load. The caller must hold the lock that protects g, and must not change vector afterwards.
func (w *Workers) SampleRecall(g *hnsw.Graph, vector []float32, k, ef int) {
	s := &w.sampler
	if s.idle.Load() && !g.UsesBruteForce(ef) && s.idle.CompareAndSwap(true, false) {
		s.queries <- query{g, vector, k, ef} // does not block: the channel is empty while the sampler is idle
	}
}

// Recall returns how many true nearest neighbors the sampled queries have found, and how many there were.
func (w *Workers) Recall() (found, expected int64) {
	return w.sampler.found.Load(), w.sampler.expected.Load()
}

// run measures samples until stop is closed.
func (s *sampler) run(stop <-chan struct{}) {
	for {
		s.idle.Store(true)
		select {
		case <-stop:
			return
		case q := <-s.queries:
			began := time.Now()
			found, expected := q.graph.MeasureRecall(hnsw.Float32Bytes(q.vector), q.k, q.ef, cores.Yield)
			s.found.Add(int64(found))
			s.expected.Add(int64(expected))
			select {
			case <-stop:
				return
			case <-time.After(idleFactor * time.Since(began)):
			}
		}
	}
}
