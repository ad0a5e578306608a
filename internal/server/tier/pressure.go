package tier

import "sync/atomic"

// memory is a measurement of the memory in use, in bytes.
type memory struct {
	limit   int64 // maxmemory; 0 for none
	excess  int64 // over the limit; negative if there is room
	buffers int64 // not part of excess, because they must not cause an eviction or a refusal
}

// freeIsBelow reports whether less than a percentage of the limit is free.
func (m memory) freeIsBelow(percent int64) bool {
	return m.limit != 0 && -m.excess < m.limit*percent/100
}

// withBuffers returns the measurement in which the buffers count toward the limit.
func (m memory) withBuffers() memory { return memory{limit: m.limit, excess: m.excess + m.buffers} }

// isShort reports whether values should be spilled. That loses nothing, so it also makes room for the buffers.
func (m memory) isShort() bool { return m.withBuffers().freeIsBelow(5) }

// isFull reports whether memory is as good as used up.
func (m memory) isFull() bool { return m.freeIsBelow(1) }

// maxResumeMargin is the most free memory, in bytes, that waiting writers need in order to go on.
const maxResumeMargin = 256 << 10

// admitsWriters reports whether waiting writers may go on. If they may not, isFull is true.
func (m memory) admitsWriters() bool { return !m.isFull() || -m.excess >= maxResumeMargin }

// A phase says how hard a sweep has to look for values to spill.
type phase int32

const (
	selective phase = iota // it spills the values that are used least
	thorough               // it spills all that it can
	exhausted              // likewise, but that is not enough
)

// pressure decides whether there is anything left to spill. A round of the sweep is vain if it frees at most a
// hundredth of maxmemory. The phase advances with each vain round that ends with full memory:
//
//	selective ──> thorough ──> exhausted
//
// So exhausted means that a whole round, which began and ended with full memory, has found next to nothing. The phase
// is selective again as soon as a round has freed enough, or memory has become free in another way.
//
// Any goroutine may call observe and is. The other methods belong to the one that runs the sweep.
type pressure struct {
	phase atomic.Int32
	freed int64 // bytes, in this round
}

func (p *pressure) is(ph phase) bool { return p.phase.Load() == int32(ph) }

// observe takes note of a measurement.
func (p *pressure) observe(m memory) {
	if !m.freeIsBelow(2) && !p.is(selective) {
		p.phase.Store(int32(selective))
	}
}

// record takes note of a step of the sweep, after which memory is m. It reports whether a vain round has ended.
func (p *pressure) record(freed int64, endsRound bool, m memory) (vain bool) {
	p.freed += freed
	enough := p.freed > m.limit/100
	vain = endsRound && !enough
	switch current := p.phase.Load(); {
	case enough:
		p.phase.Store(int32(selective))
	case vain && m.isFull():
		p.phase.CompareAndSwap(current, min(current+1, int32(exhausted)))
	case vain && current == int32(thorough):
		p.phase.Store(int32(selective))
	}
	if endsRound {
		p.freed = 0
	}
	return vain
}
