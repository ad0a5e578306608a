package engine

import (
	"sync"
	"sync/atomic"
	"time"
)

// Rates are the instantaneous figures of INFO: averages over sixteen samples, one per cron turn.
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
	RateInput    // of clients, replication aside
	RateOutput
	RateReplInput
	RateReplOutput
	RateTurns // of the event loops
	RateWork  // µs of processor time that they take
	rateCount
)

// published are a loop's counters as of its last tick, for the cron.
type published [rateCount]atomic.Int64

func (l *Loop) publish() {
	l.published[RateCommands].Store(l.Count.Commands)
	l.published[RateInput].Store(l.Count.NetInput)
	l.published[RateOutput].Store(l.Count.NetOutput)
	l.published[RateReplOutput].Store(l.Count.ReplOutput)
}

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
		case RateReplInput: // not only loops count it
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

// KBPerSecond is the sum of some rates of bytes in KiB per second.
func (r *Rates) KBPerSecond(of ...int) float64 {
	sum := int64(0)
	for _, i := range of {
		sum += r.Get(i)
	}
	return float64(sum) / 1024
}

// Get is the average of a rate, per second.
func (r *Rates) Get(i int) (perSec int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, v := range r.samples[i] {
		perSec += v
	}
	return perSec / int64(len(r.samples[i]))
}

// idleCommandsPerSec is how many commands in a second are no load: they come from monitoring, from replicas or from the
// master.
const idleCommandsPerSec = 10

// isIdle says that nearly nothing has been asked of the server for as long as rates are measured.
func (r *Rates) isIdle() bool { return r.Get(RateCommands) < idleCommandsPerSec }

func (r *Rates) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	turns, work := r.prev[RateTurns], r.prev[RateWork] // which are counted from the start of the process on
	r.prev, r.samples = [rateCount]int64{RateTurns: turns, RateWork: work}, [rateCount][16]int64{}
}
