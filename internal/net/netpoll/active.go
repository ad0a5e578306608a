package netpoll

import (
	"sync/atomic"
	"time"

	"vermilion/internal/base/cores"
)

// activity says which loops are active, that is, receive connections; see [Options.Move].
type activity struct {
	count   atomic.Int32 // the loops before this index are active, unless one of the flags is set
	all     atomic.Bool  // see Poll.KeepAllActive
	stalled atomic.Bool  // the first loop is stalled, so the others serve new connections
	// Incrementing generation makes each connection choose a loop again when it next becomes readable.
	generation atomic.Uint32

	// Only the first loop uses the remaining fields.
	balance balance
	start   totals // at the start of the current sample
}

// totals holds the counters whose differences make a sample.
type totals struct {
	active  int
	now     time.Duration // since Poll.began
	cpuTime time.Duration // of the active loops
	pauses  int64
	reads   uint64 // of the first loop
}

// initActivity makes the first loop active. If connections cannot migrate, it makes all loops active.
func (p *Poll) initActivity() {
	a := &p.activity
	a.count.Store(1)
	a.start.active = 1
	a.all.Store(p.opts.Move == nil)
	a.balance.cores = func() int { return min(cores.Available(), len(p.loops)) }
}

// rebalance samples the load and adjusts the number of active loops. The first loop calls it after each turn.
func (p *Poll) rebalance(now time.Duration) {
	a := &p.activity
	if a.stalled.Load() {
		p.SetActive(int(a.count.Load()))
	}
	start := a.start
	elapsed := now - start.now
	if elapsed < minSampleTime || (elapsed < maxSampleTime && p.loops[0].count.Reads-start.reads < minSampleReads) {
		return
	}
	end := p.readTotals(now)
	a.start = end
	if end.active != start.active || a.all.Load() { // another goroutine has chosen the number
		a.balance.reset()
		return
	}
	n := a.balance.next(sample{
		active: end.active, elapsed: elapsed, cpuTime: end.cpuTime - start.cpuTime, pauses: end.pauses - start.pauses,
	})
	if n != end.active {
		p.SetActive(n)
		a.start = p.readTotals(now)
	}
}

// readTotals must be called on the first loop.
func (p *Poll) readTotals(now time.Duration) totals {
	t := totals{active: int(p.activity.count.Load()), now: now, reads: p.loops[0].count.Reads}
	for _, l := range p.loops[:t.active] {
		t.cpuTime += l.CPUTime()
	}
	if p.opts.Pauses != nil {
		t.pauses = p.opts.Pauses()
	}
	return t
}

// SetActive makes the first n loops active, until the load calls for another number. n must be between 1 and the number
// of loops. SetActive has no effect while all loops are kept active. It is safe to call from any goroutine.
func (p *Poll) SetActive(n int) {
	a := &p.activity
	a.stalled.Store(false)
	if !a.all.Load() {
		a.count.Store(int32(n))
		p.redistribute()
	}
}

// KeepAllActive sets whether all loops are active regardless of the load. Without [Options.Move], they always are. It
// is safe to call from any goroutine.
func (p *Poll) KeepAllActive(on bool) {
	if p.opts.Move != nil && p.activity.all.Swap(on) != on {
		p.redistribute()
	}
}

// redistribute applies a change of the active loops to the connections and the listeners.
func (p *Poll) redistribute() {
	for _, l := range p.loops {
		l.assigned.Store(0)
		l.reviewed.Store(0)
	}
	p.activity.generation.Add(1)
	p.watchListeners()
}

func (p *Poll) watchListeners() {
	p.acceptors.Range(func(_, a any) bool {
		_ = a.(loopAcceptor).watch(p) // on failure, the remaining loops still accept connections
		return true
	})
}

// Active returns the number of active loops. The others may still have connections that are idle or cannot migrate. It
// is safe to call from any goroutine.
func (p *Poll) Active() int {
	if p.activity.all.Load() {
		return len(p.loops)
	}
	return int(p.activity.count.Load())
}

// stalledAfter is how long one iteration of the first loop may take before that loop counts as stalled. While it is
// stalled, the other loops serve new connections.
const stalledAfter = 50 * time.Millisecond

// CheckStalled lets the other loops serve new connections while the first loop is stalled, and replaces a goroutine
// that is blocked in the work of Options.MayBlock. It should be called a few times per second, from a goroutine that is
// not a loop.
func (p *Poll) CheckStalled() {
	for _, l := range p.loops {
		l.watchBlocking()
	}
	a, l := &p.activity, p.loops[0]
	if a.all.Load() || a.stalled.Load() || l.Asleep() {
		return
	}
	last := l.lastTurn.Load()
	if time.Since(p.began)-time.Duration(last) > stalledAfter && l.lastTurn.Load() == last {
		a.stalled.Store(true)
		p.watchListeners()
	}
}

// Sharing reports whether other loops than the first currently receive connections.
func (p *Poll) Sharing() bool { return p.Active() > 1 || p.activity.stalled.Load() }

// receivingLoops returns the loops to which new connections may be assigned.
func (p *Poll) receivingLoops() []*Loop {
	if p.activity.stalled.Load() {
		return p.loops[1:]
	}
	return p.loops[:p.Active()]
}

// Asleep reports whether the loop is waiting for work. It is safe to call from any goroutine.
func (l *Loop) Asleep() bool { return l.inbox.asleep.Load() }
