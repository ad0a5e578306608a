package hnsw

import (
	"math"
	"slices"
	"unsafe"
)

// This file prunes brute-force searches without losing exactness, using a bound on the quantization error. For unit
// vectors q and v with quantized copies Q and V:
//
//	q·v - Q·V  =  (q-Q)·v + Q·(v-V)  <=  L2 norm of (q-Q)  +  L1 norm of Q * half the quantization step of V
//
// A quantized copy thus gives a lower bound on the distance, and exact distances are computed only for vectors whose
// bound is small enough.

// minPruneRatio is the minimum ratio of scanned nodes to requested hits at which pruning pays off.
const minPruneRatio = 16

// shouldPrune reports whether pruning is possible and worthwhile for the given number of nodes.
func (s *searcher) shouldPrune(nodes int, bounds Bounds) bool {
	selective := bounds.K <= min(nodes/minPruneRatio, maxSortedHits) || bounds.Radius < 1
	possible := s.view.quantized != nil && s.view.options.Metric.isAngular()
	return possible && bounds.K > 0 && nodes > batchSize && selective
}

// prune returns the nodes that may satisfy bounds.
func (s *searcher) prune(nodes []Node, bounds Bounds) (kept []Node) {
	lower, limit := s.lowerBounds(nodes), bounds.Radius
	if bounds.K <= min(len(nodes), maxSortedHits) {
		limit = min(limit, s.kthUpperBound(nodes, lower, bounds.K))
	}
	for i, d := range lower {
		if !(d > limit) { // also true if either value is NaN
			kept = append(kept, nodes[i])
		}
	}
	return kept
}

// lowerBounds returns a lower bound on the distance of each node.
func (s *searcher) lowerBounds(nodes []Node) []float32 {
	s.beginQuantized()
	constant, perScale := s.errorBound()
	lower := make([]float32, 0, len(nodes))
	for batch := range slices.Chunk(nodes, batchSize) {
		s.batch = append(s.batch, batch...)
		_, quantized := s.computeQueryDistances()
		for i, p := range s.vectors {
			lower = append(lower, quantized[i]-constant-*s.view.quantized.scale(p)*perScale)
		}
	}
	s.useQuantized = false
	return lower
}

// errorBound returns the two terms of the error bound for the query. The bound for a quantized vector is constant +
// perScale * the vector's scale.
func (s *searcher) errorBound() (constant, perScale float32) {
	l := s.view.quantized
	step := float64(*l.scale(unsafe.Pointer(&s.quantizedQuery[0]))) / 127
	var squares, sum float64
	for i, x := range unsafe.Slice((*float32)(s.query), l.size) {
		quantized := float64(int8(s.quantizedQuery[i])) * step
		squares, sum = squares+(float64(x)-quantized)*(float64(x)-quantized), sum+math.Abs(quantized)
	}
	const rounding = 1e-4 // margin for floating-point rounding
	return float32(math.Sqrt(squares) + rounding), float32(sum / 127 / 2)
}

// kthUpperBound returns an upper bound on the distance of the kth nearest node: the largest exact distance among the k
// nodes with the smallest lower bounds.
func (s *searcher) kthUpperBound(nodes []Node, lower []float32, k int) (bound float32) {
	s.hits = s.hits[:0]
	for i, d := range lower {
		if len(s.hits) < k || !(d >= s.hits[k-1].distance()) {
			s.hits, _ = insert(s.hits, candidateOf(d, nodes[i]), k)
		}
	}
	for _, c := range s.hits {
		s.collect(c.node())
	}
	_, exact := s.computeDistances(s.query)
	return slices.Max(exact)
}
