package migrate

import (
	"errors"
	"sync"
	"time"
)

// stallLimit is how long the first cutover keeps applications from writing while the target does not respond. Each
// later one waits twice as long, so that a target that is merely slow gets its cutover in the end.
const stallLimit = 5 * time.Second

var errStalled = errors.New("the target stopped responding during the cutover")

// waits records since when the tool's requests have been waiting for the target. A nil *waits records nothing.
type waits struct {
	mu    sync.Mutex
	since map[*client]time.Time
}

func (w *waits) record(c *client, since time.Time) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.since == nil {
		w.since = map[*client]time.Time{}
	}
	w.since[c] = since
}

func (w *waits) end(c *client) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.since, c)
}

func (w *waits) longest() (longest time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, since := range w.since {
		longest = max(longest, time.Since(since))
	}
	return longest
}

// A stallWatch lets applications write to the source again if the target stalls during a cutover. The requests to the
// target keep waiting, for --patience. Until the watch ends, it alone may use migration.fence and migration.pause.
type stallWatch struct {
	stop    chan struct{}
	stalled chan struct{} // closed when the source has been given back
	running sync.WaitGroup
}

func (m *migration) startStallWatch() {
	w := &stallWatch{stop: make(chan struct{}), stalled: make(chan struct{})}
	m.stallWatch = w
	w.running.Go(func() {
		for limit := stallLimit << m.stalls; m.targetWaits.longest() < limit; {
			select {
			case <-w.stop:
				return
			case <-time.After(retryAfter):
			}
		}
		m.stalls++
		m.report.warn("%v", errStalled)
		m.resumeWrites()
		close(w.stalled)
	})
}

// endStallWatch returns errStalled if the source may have accepted writes since startStallWatch.
func (m *migration) endStallWatch() error {
	w := m.stallWatch
	if w == nil {
		return nil
	}
	m.stallWatch = nil
	close(w.stop)
	w.running.Wait()
	select {
	case <-w.stalled:
		return errStalled
	default:
		return nil
	}
}
