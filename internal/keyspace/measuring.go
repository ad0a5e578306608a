package keyspace

import (
	"sync/atomic"
	"time"

	"vermilion/internal/base/cores"
	"vermilion/internal/types"
)

// Nobody sees what a search in a vector set has missed. So some searches are repeated exactly in the background: their
// sets learn which effort they need, and the operator sees how much is found. Searches do no more for it than to look
// whether a query is wanted, and one in a while hands over its own:
//
//	VSIM ── Repeat ──> measuring.queries ──> MeasureInBackground: measure, rest, want the next one

// measureRest is how many times as long as it has worked the measuring rests: it takes a fiftieth of a core at most.
const measureRest = 50

// measuring is where queries wait to be repeated: one at a time.
type measuring struct {
	wanted  atomic.Bool
	queries chan types.Query

	trueHits, found atomic.Int64 // of all queries until now
}

// Repeat hands a search over if one is wanted. The set's shard must be locked.
func (s *Space) Repeat(set types.VectorSet, to []float32, count, effort int) {
	m := &s.measuring
	if m.wanted.Load() && !set.Graph().UsesBruteForce(effort) && m.wanted.CompareAndSwap(true, false) {
		m.queries <- set.Query(to, count, effort) // there is room: the last one was taken before this was wanted
	}
}

// MeasureInBackground repeats searches until stop is closed.
func (s *Space) MeasureInBackground(stop <-chan struct{}) {
	m := &s.measuring
	for {
		m.wanted.Store(true)
		select {
		case <-stop:
			return
		case q := <-m.queries:
			began := time.Now()
			found, wanted := q.Measure(cores.Yield)
			m.found.Add(int64(found))
			m.trueHits.Add(int64(wanted))
			select {
			case <-stop:
				return
			case <-time.After(measureRest * time.Since(began)):
			}
		}
	}
}

// VectorTotals are figures of all vector sets; the gate must be closed.
func (s *Space) VectorTotals() (t types.VectorTotals) {
	for _, sh := range s.shards {
		t.Add(types.VectorTotalsOf(sh.a))
	}
	return t
}

// Recall is how many of the true hits searches in vector sets have found, as far as they were repeated.
func (s *Space) Recall() (found, trueHits int64) {
	return s.measuring.found.Load(), s.measuring.trueHits.Load()
}
