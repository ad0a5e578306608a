package hnsw

import (
	"math"
	"slices"
	"unsafe"
)

// Whoever measures each of many vectors wants to miss none. Rough copies help there, too, because their errors have a
// bound. With q and v of length 1, and their copies Q and V:
//
//	q·v - Q·V  =  (q-Q)·v + Q·(v-V)  <=  length of q-Q  +  sum of Q's absolute values * half a step of V
//
// So a copy tells how far its vector is away at least, and only those vectors are measured that may be near enough.

// leastSifted is how many nodes there must be for each one that is wanted.
const leastSifted = 16

// sifts says whether sift can be used for so many nodes, and pays.
func (s *searcher) sifts(nodes int, wanted Bounds) bool {
	isFew := wanted.K <= min(nodes/leastSifted, sortedHits) || wanted.Radius < 1
	return s.view.rough != nil && s.view.options.Metric.isAngle() && wanted.K > 0 && nodes > together && isFew
}

// sift returns those of some nodes that may be wanted.
func (s *searcher) sift(nodes []Node, wanted Bounds) (left []Node) {
	least, limit := s.leastDistances(nodes), wanted.Radius
	if wanted.K <= min(len(nodes), sortedHits) {
		limit = min(limit, s.reachOf(nodes, least, wanted.K))
	}
	for i, d := range least {
		if !(d > limit) { // also if one of them is no number
			left = append(left, nodes[i])
		}
	}
	return left
}

// leastDistances returns how far each of some nodes is away at least.
func (s *searcher) leastDistances(nodes []Node) []float32 {
	s.beginRough()
	fixed, byScale := s.roughErrors()
	least := make([]float32, 0, len(nodes))
	for some := range slices.Chunk(nodes, together) {
		s.near = append(s.near, some...)
		_, rough := s.measureNear()
		for i, p := range s.vectors {
			least = append(least, rough[i]-fixed-*s.view.rough.scale(p)*byScale)
		}
	}
	s.isRough = false
	return least
}

// roughErrors returns the two parts of the bound for the query; the second one is to be multiplied by a copy's scale.
func (s *searcher) roughErrors() (fixed, byScale float32) {
	l := s.view.rough
	step := float64(*l.scale(unsafe.Pointer(&s.roughCode[0]))) / 127
	var squares, sum float64
	for i, x := range unsafe.Slice((*float32)(s.query), l.size) {
		rough := float64(int8(s.roughCode[i])) * step
		squares, sum = squares+(float64(x)-rough)*(float64(x)-rough), sum+math.Abs(rough)
	}
	const rounding = 1e-4 // more than that of floats adds
	return float32(math.Sqrt(squares) + rounding), float32(sum / 127 / 2)
}

// reachOf returns a distance within which k of some nodes lie: the largest one of those that seem to be the nearest.
func (s *searcher) reachOf(nodes []Node, least []float32, k int) (reach float32) {
	s.hits = s.hits[:0]
	for i, d := range least {
		if len(s.hits) < k || !(d >= s.hits[k-1].distance()) {
			s.hits, _ = insert(s.hits, candidateOf(d, nodes[i]), k)
		}
	}
	for _, c := range s.hits {
		s.collect(c.node())
	}
	_, exact := s.measure(s.query)
	return slices.Max(exact)
}
