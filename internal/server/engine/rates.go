package engine

import (
	"sync"
	"sync/atomic"
	"time"
)

// Rates computes the instantaneous_* fields of INFO as averages of 16 samples, one per cron cycle.
type Rates struct {
	mu      sync.Mutex
	last    time.Time
	prev    [rateCount]int64
	samples [rateCount][16]int64
	next    int
}

// The measured rates.
const (
	RateCommands = iota
	RateInput    // bytes from clients, excluding replication
	RateOutput
	RateReplInput
	RateReplOutput
	RateTurns // event loop iterations
	RateWork  // CPU time of the event loops, in µs
	rateCount
)

// publishedCounters holds a loop's counters as of its last tick, for the cron to read.
type publishedCounters [rateCount]atomic.Int64

func (l *Loop) publish() {
	l.published[RateCommands].Store(l.Count.Commands)
	l.published[RateInput].Store(l.Count.NetInput)
	l.published[RateOutput].Store(l.Count.NetOutput)
	l.published[RateReplOutput].Store(l.Count.ReplOutput)
	l.publishedChanges.Store(l.Worker.Dirty)
}

// RecentChanges returns the number of changes that the loops have made to the dataset since startup, as of their last
// ticks. Any goroutine may call it.
func (e *Engine) RecentChanges() (n int64) {
	for _, l := range e.Loops {
		n += l.publishedChanges.Load()
	}
	return n
}

// sample records the rate of each counter since the previous call.
func (r *Rates) sample(s *Engine, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	elapsed := now.Sub(r.last).Milliseconds()
	loops := s.Poll.Stats()
	for i := range r.prev {
		sum := int64(0)
		for _, l := range s.Loops {
			sum += l.published[i].Load()
		}
		switch i {
		case RateReplInput: // counted globally, because some replication input is read outside the event loops
			sum = s.Counters.ReplInput.Load()
		case RateTurns:
			sum = int64(loops.Turns)
		case RateWork:
			sum = loops.CPUTime.Microseconds()
		}
		if elapsed > 0 && sum >= r.prev[i] {
			r.samples[i][r.next] = (sum - r.prev[i]) * 1000 / elapsed
		}
		r.prev[i] = sum
	}
	r.last, r.next = now, (r.next+1)%len(r.samples[0])
}

// KBPerSecond returns the sum of the given byte rates in KiB per second.
func (r *Rates) KBPerSecond(rates ...int) float64 {
	sum := int64(0)
	for _, i := range rates {
		sum += r.Get(i)
	}
	return float64(sum) / 1024
}

// Get returns the average per second of rate i.
func (r *Rates) Get(i int) (perSec int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, v := range r.samples[i] {
		perSec += v
	}
	return perSec / int64(len(r.samples[i]))
}

// idleCommandsPerSec is the command rate below which the server counts as idle. It is not zero, because monitoring and
// replication send a few commands even to an idle server.
const idleCommandsPerSec = 10

// isIdle reports whether the server has had almost no commands during the sampled period.
func (r *Rates) isIdle() bool { return r.Get(RateCommands) < idleCommandsPerSec }

func (r *Rates) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	// CONFIG RESETSTAT does not reset the counters behind these two rates, so keep their previous values.
	turns, work := r.prev[RateTurns], r.prev[RateWork]
	r.prev, r.samples = [rateCount]int64{RateTurns: turns, RateWork: work}, [rateCount][16]int64{}
}
