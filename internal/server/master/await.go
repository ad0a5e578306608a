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
	mu sync.Mutex    // a leaf
	ch chan struct{} // nil: nobody waits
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

// Await is WAIT for a goroutine outside the gate. It asks the replicas for their offsets, and calls reached inside the
// gate, with the offsets of all changes before the call, whenever there may be progress. It returns nil as soon as that
// reports true, and otherwise the cause of ctx.
func (a *Replicas) Await(ctx context.Context, reached func(to propagate.Reach) bool) error {
	const recheck = 100 * time.Millisecond // for what else reached depends on
	to := a.Changes.Reach()
	for asked := false; ; asked = true {
		progress, done := a.progressed.next(), false
		if err := a.Look(func(*keyspace.Worker) { done = reached(to) }); err != nil || done {
			return err
		}
		if !asked {
			a.askAcks.Store(true)
			a.Loops[0].Post(func() {}) // the end of its turn sends the request
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-progress:
		case <-time.After(recheck):
		}
	}
}

// OnDisk reports whether the append-only file is synced up to an offset, or is off. Inside the gate.
func (a *Replicas) OnDisk(to propagate.Reach) bool {
	return !a.persist.AOF.On() || a.persist.Synced(to.File)
}
