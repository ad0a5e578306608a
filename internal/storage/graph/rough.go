package graph

import (
	"math"
	"slices"
	"unsafe"
)

// A walk spends most of its time waiting for vectors to come from memory. So a graph of FP32 may keep a rough copy of
// each vector in Q8, a quarter as large. The walk on level 0 measures these, and only the nodes that are left in its
// queue are measured exactly:
//
//	upper levels, exact ──> level 0, rough: 2000 vectors ──> refine: the 100 of the queue, exact
//
// All distances that others see are exact. Where vectors are so much alike that their copies can't tell them apart,
// refine notices it, and the walk is repeated exactly.

// leastRough is from how many dimensions on rough copies pay. A search takes 0.9 of its time with 128 dimensions, and
// 0.6 with 768.
const leastRough = 256

// roughLayout is the layout of the rough copies; nil if a graph has none. By L2 it has none, because numbers that are
// large and differ little would all become the same.
func roughLayout(o Options) *layout {
	if !o.Rough || o.Flat || o.Code != FP32 || o.Metric == L2 || o.Dim < leastRough {
		return nil
	}
	return newLayout(Options{Dim: o.Dim, Code: Q8, Metric: o.Metric, Links: o.Links})
}

// roughStride is how many bytes a rough copy takes; 0 if there are none.
func (l *layout) roughStride() uintptr {
	if l.rough == nil {
		return 0
	}
	return l.rough.stride
}

func (v *view) roughVector(n Node) unsafe.Pointer {
	c, i := locate(uint32(n), v.shift)
	return unsafe.Add(v.chunks[c].rough, i*v.rough.stride)
}

// roughen writes the rough copy of a vector. Unlike encode it need not round as Redis does, and so is quicker. Numbers
// that are not finite give a copy that is of no use, which refine notices.
func (l *layout) roughen(to, vector unsafe.Pointer) {
	v, code := unsafe.Slice((*float32)(vector), l.size), unsafe.Slice((*byte)(to), l.size)
	most := uint32(0)
	for _, x := range v {
		most = max(most, math.Float32bits(x)&^(1<<31)) // without their signs, numbers are ordered as their bits are
	}
	scale := math.Float32frombits(most)
	*l.rough.scale(to) = scale
	// A small number plus 1.5 * 2^23 is rounded to a whole one, which the lowest bits of the sum then have.
	for i, factor := 0, 127/scale; i < len(v); i++ {
		code[i] = byte(math.Float32bits(v[i]*factor + 3<<22))
	}
}

// walkQuickly is walk, by rough copies where that pays.
func (s *searcher) walkQuickly(level, effort int) {
	if level == 0 {
		s.beginRough()
	}
	s.walk(level, effort)
	s.endRough(effort)
}

// beginRough has the walk go on by rough copies, if the graph has any.
func (s *searcher) beginRough() {
	v := s.view
	if v.rough == nil {
		return
	}
	s.roughCode = slices.Grow(s.roughCode[:0], int(v.rough.stride))[:v.rough.stride]
	v.roughen(unsafe.Pointer(&s.roughCode[0]), s.query)
	s.isRough = true
}

// endRough ends what beginRough began: the queue has exact distances afterwards.
func (s *searcher) endRough(effort int) {
	if s.isRough {
		if s.isRough = false; !s.refine() {
			s.walk(0, effort)
		}
	}
}

// refine gives the nodes in the queue their exact distances, and says whether the rough ones were good enough to find
// them: their errors must be small beside the differences between the nodes.
func (s *searcher) refine() (good bool) {
	if len(s.queue) == 0 {
		return true
	}
	var wrong float32 // the sum of the errors
	for some := range slices.Chunk(s.queue, together) {
		for _, c := range some {
			s.collect(c.node())
		}
		nodes, exact := s.measure(s.query)
		for i, d := range exact {
			off := d - some[i].distance()
			wrong += max(off, -off)
			some[i] = candidateOf(d, nodes[i])
		}
	}
	slices.Sort(s.queue)
	n := len(s.queue)
	return wrong/float32(n) < (s.queue[n-1].distance()-s.queue[n/4].distance())/4 // NaN is not good
}
