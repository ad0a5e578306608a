package hnsw

import (
	"math"
	"slices"
	"unsafe"
)

// A walk spends most of its time waiting for vectors to come from memory. So a graph of FP32 may keep a rough copy of
// each vector in Q8, a quarter as large. The walk measures these, and only the nodes that may be answered are measured
// exactly:
//
//	walk, rough: 2000 vectors ──> its queue: 100 ──> endRough, exact: the first 16 or 32 ──> 10 hits
//
// All distances that others see are exact. Where vectors are so much alike that their copies can't tell them apart,
// endRough notices it, and the walk is repeated exactly.

// leastRough is from how many dimensions on rough copies pay. A search takes half of its time with 128 dimensions.
const leastRough = 64

// roughLayout is the layout of the rough copies; nil if a graph has none.
func roughLayout(o Options) *layout {
	if !o.Quantize || o.Flat || o.Type != FP32 || o.Dim < leastRough {
		return nil
	}
	l := newLayout(Options{Dim: o.Dim, Type: Q8, Metric: o.Metric, M: o.M, Quantize: true})
	if o.Metric == L2 {
		l.stride += 4 // see squares
	}
	return l
}

// squares is behind the scale of a rough copy for L2: the square of its length.
func (l *layout) squares(p unsafe.Pointer) *float32 { return (*float32)(unsafe.Add(l.trailer(p), 4)) }

// roughSquares makes distances by L2 of the products that the kernel has found for rough copies.
func (l *layout) roughSquares(out []float32, query unsafe.Pointer, vectors []unsafe.Pointer) {
	own, factor := *l.squares(query), *l.scale(query)*2/(127*127)
	for i, p := range vectors[:len(out)] {
		products, scale := float32(int32(math.Float32bits(out[i]))), *l.scale(p)
		out[i] = own + *l.squares(p) - products*factor*scale
	}
}

// roughStride is how many bytes a rough copy takes; 0 if there are none.
func (l *layout) roughStride() uintptr {
	if l.rough == nil {
		return 0
	}
	return l.rough.stride
}

func (v *view) roughVector(n Node) unsafe.Pointer { return v.column(n, v.stride, v.rough.stride) }

// roughen writes the rough copy of a vector. Unlike encode it need not round as Redis does, and so is quicker. Numbers
// that are not finite give a copy that is of no use, which endRough notices.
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
	if l.options.Metric == L2 {
		*l.rough.squares(to) = float32(sumsOf(numbers[int8](code)).squares) * (scale / 127) * (scale / 127)
	}
}

// walkQuickly is walk, by rough copies where that pays. The queue has exact distances afterwards.
func (s *searcher) walkQuickly(level, effort int) {
	if level > 0 || s.view.rough == nil {
		s.walk(level, effort)
		return
	}
	s.beginRough()
	for _, c := range s.queue { // exact distances could not be compared with rough ones
		s.collect(c.node())
	}
	nodes, distances := s.measureNear()
	s.queue = s.queue[:0]
	s.enqueue(nodes, distances, effort)
	s.walk(level, effort)
	if !s.endRough(effort, nil) {
		s.walk(level, effort)
	}
}

// beginRough has the walk go on by rough copies, if the graph has any.
func (s *searcher) beginRough() {
	v := s.view
	if v.rough == nil {
		return
	}
	s.roughCode = slices.Grow(s.roughCode[:0], int(v.rough.stride))[:v.rough.stride]
	v.roughen(unsafe.Pointer(&s.roughCode[0]), s.query)
	s.isRough, s.coarsest = true, 0
}

// refinedAtOnce is after how many nodes endRough looks whether it has enough.
const refinedAtOnce = 16

// endRough ends what beginRough began. It leaves those nodes in the queue that may be among the nearest k which can be
// answered, with their exact distances. It says whether the rough ones were good enough to find them: their errors must
// be small beside the differences between the nodes.
func (s *searcher) endRough(k int, accept func(Node) bool) (good bool) {
	wasRough := s.isRough
	s.isRough = false
	if !wasRough || len(s.queue) == 0 {
		return true
	}
	rest := s.queue
	spread := rest[len(rest)-1].distance() - rest[len(rest)/4].distance()
	var wrong, worst float32 // the sum of the errors, and the largest
	for s.queue = rest[:0]; len(rest) > 0; {
		// No error so far would bring the next node in front of the kth, even if it were twice as large.
		if len(s.queue) >= max(k, 1) && rest[0].distance()-s.queue[max(k, 1)-1].distance() > 2*worst {
			break
		}
		var rough [refinedAtOnce]float32
		for ; len(rest) > 0 && len(s.near) < len(rough); rest = rest[1:] {
			if n := rest[0].node(); s.mayAnswer(n, accept) {
				rough[len(s.near)] = rest[0].distance()
				s.collect(n)
			}
		}
		nodes, exact := s.measure(s.query)
		for i, d := range exact {
			off := max(d-rough[i], rough[i]-d)
			wrong, worst = wrong+off, max(worst, off)
			s.queue, _ = insert(s.queue, candidateOf(d, nodes[i]), cap(s.queue))
		}
	}
	return wrong < spread/4*float32(len(s.queue)) && s.coarsestError() < spread/2 // NaN is not good
}

// noteCoarsest is for walks by IP. There a vector with one huge number may be near, although its copy has lost all
// other numbers and seems far away; endRough would never come to see its error.
func (s *searcher) noteCoarsest(copies []unsafe.Pointer) {
	for _, p := range copies {
		if scale := *s.view.rough.scale(p); scale > s.coarsest {
			s.coarsest = scale
		}
	}
}

// coarsestError is the usual error of the coarsest copy that was noted. Rounding is off by a step over the root of 12.
func (s *searcher) coarsestError() float32 {
	if s.coarsest == 0 {
		return 0
	}
	return s.coarsest / 127 / 3.46 * length(unsafe.Slice((*float32)(s.query), s.view.size))
}
