package hnsw

import "math"

// The efSearch needed for a given recall depends on the data, so a graph calibrates it. MeasureRecall replays a query
// with increasing efSearch values and compares the results with a brute-force search. EFForRecall interpolates between
// these measurements.

const (
	minEF           = 16
	efSteps         = 11   // number of efSearch values measured: 16, 32, ..., 16384
	minQueries      = 10   // queries needed before the measurements are used
	recallWindow    = 200  // approximate window of the moving averages, in queries
	defaultEFFactor = 10   // without measurements, efSearch is defaultEFFactor / (1 - target recall)
	maxReplayK      = 1000 // maximum k of a replayed search
)

// recallKs lists the values of k for which recall@k is measured. Recall is higher for small k.
var recallKs = [...]int{1, 10, 100}

// recallStats holds moving averages of the measured recall.
type recallStats struct {
	queries   int
	requested float64 // recall with the k and efSearch that clients requested
	found     [len(recallKs)][efSteps]float64
}

// MeasureRecall replays a client's search for the k nearest vectors, compares the result with the exact one, and
// updates the graph's recall statistics. It costs several times as much as a brute-force search, and calls yield
// several times per millisecond. It returns the number of true neighbors that the search found, and the total number of
// true neighbors. Both are 0 if nothing was measured.
func (g *Graph) MeasureRecall(query []byte, k, ef int, yield func()) (found, total int) {
	k = min(k, maxReplayK)
	ef = max(ef, k)
	s := g.enter()
	if s == nil {
		return 0, 0
	}
	defer s.leave()
	if g.UsesBruteForce(ef) {
		return 0, 0
	}
	s.pause = yield
	s.setQuery(query)
	s.bruteForce(max(k, recallKs[len(recallKs)-1]), nil)
	truth := s.appendHits(nil)
	next := recallStats{}
	if old := g.recall.Load(); old != nil {
		next = *old
	}
	next.queries++
	for i := range efSteps {
		complete := g.UsesBruteForce(minEF << i)
		if !complete {
			s.replay(g, recallKs[len(recallKs)-1], minEF<<i)
		}
		for j, depth := range recallKs {
			recall := 1.0
			if !complete {
				recall = s.recallAt(truth, depth)
			}
			next.update(&next.found[j][i], recall)
		}
	}
	s.replay(g, k, ef)
	recall := s.recallAt(truth, k)
	next.update(&next.requested, recall)
	if g.closed.Load() {
		return 0, 0
	}
	g.recall.Store(&next)
	total = min(k, len(truth))
	return int(math.Round(recall * float64(total))), total
}

// replay runs a search with the given ef and leaves the result in s.hits.
func (s *searcher) replay(g *Graph, k, ef int) {
	if !s.search(g, min(k, ef), ef, nil) {
		s.bruteForce(k, nil)
	}
}

// recallAt returns the fraction of the true k nearest neighbors that are in s.hits. Ties count as correct.
func (s *searcher) recallAt(truth []Hit, k int) float64 {
	k = min(k, len(truth))
	if k == 0 {
		return 1
	}
	found := 0
	for _, c := range s.hits[:min(k, len(s.hits))] {
		if c.distance() <= truth[k-1].Distance {
			found++
		}
	}
	return float64(found) / float64(k)
}

// update adds a sample to a moving average.
func (x *recallStats) update(average *float64, value float64) {
	*average += (value - *average) / float64(min(x.queries, recallWindow))
}

// EFForRecall returns the efSearch that achieves, on average, the recall target for the k nearest neighbors. target
// must be below 1. Without enough measurements it returns an estimate that suffices for most data.
func (g *Graph) EFForRecall(target float64, k int) int {
	x := g.recall.Load()
	if x == nil || x.queries < minQueries {
		return max(k, int(defaultEFFactor/(1-target)))
	}
	at, scale := len(recallKs)-1, float64(k)/float64(recallKs[len(recallKs)-1])
	for at > 0 && k <= recallKs[at-1] {
		at--
	}
	prevRecall := 0.0
	for i, found := range x.found[at] {
		ef := float64(int(minEF) << i)
		if found >= target {
			if i > 0 && !g.UsesBruteForce(int(ef)) { // interpolate between this ef and the previous one
				ef *= math.Exp2((target-prevRecall)/(found-prevRecall) - 1)
			}
			return max(k, int(math.Ceil(ef*max(scale, 1))))
		}
		prevRecall = found
	}
	return minEF << efSteps
}

// Recall returns the average recall of the searches that MeasureRecall has replayed, and their number.
func (g *Graph) Recall() (recall float64, queries int) {
	x := g.recall.Load()
	if x == nil {
		return 0, 0
	}
	return x.requested, x.queries
}
