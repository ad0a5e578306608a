package master

import (
	"context"
	"sync"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/server/propagate"
)

// progressSignal wakes goroutines that wait for replicas or for the append-only file.
type progressSignal struct {
	mu sync.Mutex    // leaf lock
	ch chan struct{} // nil if no goroutine is waiting
}

// next returns a channel that the next broadcast closes.
func (p *progressSignal) next() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ch == nil {
		p.ch = make(chan struct{})
	}
	return p.ch
}

func (p *progressSignal) broadcast() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ch != nil {
		close(p.ch)
		p.ch = nil
	}
}

// Await is the equivalent of WAIT for a goroutine outside the gate. It requests acknowledgments from the replicas, and
// calls reached inside the gate whenever there may have been progress. The argument of reached holds the offsets that
// cover all writes before the call to Await.
//
// Await returns nil as soon as reached returns true, or the cause of ctx if ctx is done first.
func (m *Master) Await(ctx context.Context, reached func(to propagate.Offsets) bool) error {
	const recheck = 100 * time.Millisecond // reached may also depend on state that does not signal progress
	to := m.Changes.Offsets()
	for asked := false; ; asked = true {
		progress, done := m.progressed.next(), false
		if err := m.WithGate(func(*keyspace.Worker) { done = reached(to) }); err != nil || done {
			return err
		}
		if !asked {
			m.needAcks.Store(true)
			m.Loops[0].Post(func() {}) // wake a loop, which sends the request at the end of its iteration
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-progress:
		case <-time.After(recheck):
		}
	}
}

// OnDisk reports whether the append-only file is either synced up to to.File or disabled. The caller must be inside the
// gate.
func (m *Master) OnDisk(to propagate.Offsets) bool {
	return !m.persist.AOF.Enabled() || m.persist.Synced(to.File)
}
