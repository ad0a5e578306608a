package hnsw

import "math"

// Which effort a search needs depends on the data. So a graph learns it: Measure repeats a query with one effort after
// the other, compares with what is true, and EFForRecall asks that experience.

const (
	leastEffort  = 16
	efforts      = 11   // that are tried: 16, 32 ... 16384
	leastQueries = 10   // from so many on there is experience
	recent       = 200  // about so many queries count; older ones are forgotten, because data changes
	guess        = 10   // without experience the effort is this, divided by the share that may be missed
	mostRepeated = 1000 // hits of a search that is repeated
)

// depths are for how many hits recall is measured: of the nearest it is higher than of the hundred nearest.
var depths = [...]int{1, 10, 100}

// experience is what searches have found of the true nearest, on average.
type experience struct {
	queries int
	asked   float64 // by queries as clients have asked them
	found   [len(depths)][efforts]float64
}

// MeasureRecall repeats a search for the k nearest that a client has made, finds out what it has missed, and learns
// from it. That takes some times as long as to look at every vector. pause is called several times in each millisecond.
// found is how many of wanted true hits the search had; wanted is 0 if there was nothing to learn.
func (g *Graph) MeasureRecall(query []byte, k, effort int, pause func()) (found, wanted int) {
	k = min(k, mostRepeated)
	effort = max(effort, k)
	s := g.enter()
	if s == nil {
		return 0, 0
	}
	defer s.leave()
	if g.UsesBruteForce(effort) {
		return 0, 0
	}
	s.pause = pause
	s.encode(query)
	s.lookAtAll(max(k, depths[len(depths)-1]), nil)
	truth := s.answer(nil)
	next := experience{}
	if old := g.recall.Load(); old != nil {
		next = *old
	}
	next.queries++
	for i := range efforts {
		complete := g.UsesBruteForce(leastEffort << i)
		if !complete {
			s.repeat(g, depths[len(depths)-1], leastEffort<<i)
		}
		for j, depth := range depths {
			share := 1.0
			if !complete {
				share = s.share(truth, depth)
			}
			next.learn(&next.found[j][i], share)
		}
	}
	s.repeat(g, k, effort)
	share := s.share(truth, k)
	next.learn(&next.asked, share)
	if g.closed.Load() {
		return 0, 0
	}
	g.recall.Store(&next)
	wanted = min(k, len(truth))
	return int(math.Round(share * float64(wanted))), wanted
}

// repeat leaves among the hits what a search of some effort finds.
func (s *searcher) repeat(g *Graph, k, effort int) {
	if !s.search(g, min(k, effort), effort, nil) {
		s.lookAtAll(k, nil)
	}
}

// share is how many of the true nearest k are among the hits. Others that are as near are as good.
func (s *searcher) share(truth []Hit, k int) float64 {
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

// learn brings an average up to date.
func (x *experience) learn(average *float64, value float64) {
	*average += (value - *average) / float64(min(x.queries, recent))
}

// EFForRecall is the effort with which a search finds a share of the k nearest, on average. The share is below 1.
// Without experience it is a guess that is enough for most data.
func (g *Graph) EFForRecall(share float64, k int) int {
	x := g.recall.Load()
	if x == nil || x.queries < leastQueries {
		return max(k, int(guess/(1-share)))
	}
	at, scale := len(depths)-1, float64(k)/float64(depths[len(depths)-1])
	for at > 0 && k <= depths[at-1] {
		at--
	}
	before := 0.0
	for i, found := range x.found[at] {
		effort := float64(int(leastEffort) << i)
		if found >= share {
			if i > 0 && !g.UsesBruteForce(int(effort)) { // somewhere between this and the one before
				effort *= math.Exp2((share-before)/(found-before) - 1)
			}
			return max(k, int(math.Ceil(effort*max(scale, 1))))
		}
		before = found
	}
	return leastEffort << efforts
}

// Recall is the share of the true hits that searches have found which Measure has repeated, on average, and the number
// of these searches.
func (g *Graph) Recall() (share float64, queries int) {
	x := g.recall.Load()
	if x == nil {
		return 0, 0
	}
	return x.asked, x.queries
}
