package keyspace

import "time"

const (
	pauseDuration  = time.Millisecond // sleep between two bursts: the shortest that Go's timers keep to
	pausesPerCycle = 50               // rests in a turn of the cron, which has 100 ms for it
)

// Pacer has a goroutine that works in the background rest between short bursts. One that always has something to do is
// given its core for a whole slice of the kernel's, 3 to 4 ms, and an event loop that wakes up on that core waits until
// it is over.
type Pacer struct {
	began  time.Time // of this burst
	worked time.Duration
}

// NewPacer begins a burst.
func NewPacer() Pacer { return Pacer{began: time.Now()} }

// Worked is the time spent in bursts until now.
func (p *Pacer) Worked() time.Duration { return p.worked + time.Since(p.began) }

// Step is called between two small steps of the work, with nothing locked. It sleeps if the burst has lasted that long.
func (p *Pacer) Step(burst time.Duration) {
	if d := time.Since(p.began); d >= burst {
		p.worked += d
		time.Sleep(pauseDuration)
		p.began = time.Now()
	}
}
