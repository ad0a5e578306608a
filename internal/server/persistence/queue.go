package persistence

import (
	"slices"
	"sync/atomic"
	"time"

	"vermilion/internal/base/simtime"
	"vermilion/internal/keyspace"
)

// The keyspace supports one snapshot at a time. A request made while another is running joins a queue, and
// EndSnapshot starts the oldest request before it opens the gate, so no later request can overtake it. The cron starts
// the requests that had to wait for something else, such as a script or the delay after a failure.

// A Requester identifies a request for a snapshot. It must be comparable. Each requester has at most one request in the
// queue.
type Requester any

// ownRequester is the type of the requesters in this package.
type ownRequester uint8

const (
	forSave    ownRequester = iota // BGSAVE SCHEDULE
	forRewrite                     // a scheduled AOF rewrite
	forBackup
	forRules // the save rules and the automatic AOF rewrite
)

type request struct {
	by    Requester
	start func(w *keyspace.Worker) (done bool)
}

// snapshotQueue holds the requests that wait for a snapshot.
type snapshotQueue struct {
	requests []request   // oldest first
	nonEmpty atomic.Bool // for goroutines outside the gate
	// holds counts the callers of CloseGateAfterSnapshots, who would cancel any snapshot that started.
	holds atomic.Int32

	// No snapshot starts before reservedUntil, except that of reservedFor; see TakeTurn.
	reservedFor   Requester
	reservedUntil time.Time

	enderMu simtime.Mutex    // guards ender; acquired before the gate
	ender   *keyspace.Worker // runs EndSnapshot, during which the next snapshot may already use the walkers
}

// snapshotRunning reports whether a snapshot is running, or a canceled snapshot or a stopped AOF log is still using its
// files. The caller must hold the gate.
func (p *Persistence) snapshotRunning() bool {
	return p.running != nil || p.saving != nil || p.AOF.logClosing()
}

// MustQueue reports whether a new snapshot has to wait for another. The caller must hold the gate.
func (p *Persistence) MustQueue() bool {
	return p.snapshotRunning() || time.Now().Before(p.queue.reservedUntil)
}

// Enqueue adds a request to the queue, unless the requester already has one. The gate must be held exclusively.
//
// When the request's turn has come, start is called with the gate held exclusively by w. It calls BeginRDB, if the
// snapshot is still needed, and returns true. If it returns false, the request keeps its place, but lets others pass.
func (p *Persistence) Enqueue(by Requester, start func(w *keyspace.Worker) (done bool)) {
	if !p.Queued(by) {
		p.queue.requests = append(p.queue.requests, request{by, start})
		p.queue.nonEmpty.Store(true)
	}
}

// Queued reports whether a requester has a request in the queue. The caller must hold the gate.
func (p *Persistence) Queued(by Requester) bool {
	return slices.ContainsFunc(p.queue.requests, func(r request) bool { return r.by == by })
}

// HasQueued reports whether the queue holds any request. Any goroutine may call it.
func (p *Persistence) HasQueued() bool { return p.queue.nonEmpty.Load() }

// withdraw removes the request of a requester, if it has one. The gate must be held exclusively.
func (p *Persistence) withdraw(by Requester) {
	q := &p.queue
	q.requests = slices.DeleteFunc(q.requests, func(r request) bool { return r.by == by })
	q.nonEmpty.Store(len(q.requests) != 0)
}

// StartQueued starts the oldest request that can start now, if any. w must hold the gate exclusively.
func (p *Persistence) StartQueued(w *keyspace.Worker) {
	for _, r := range slices.Clone(p.queue.requests) {
		if !p.mayStartQueued() {
			return
		}
		w.ReadClock()
		if r.start(w) {
			p.withdraw(r.by)
		}
	}
}

func (p *Persistence) mayStartQueued() bool {
	return !p.MustQueue() && p.Quiescent() && p.queue.holds.Load() == 0
}

// turnTimeout is how long the queue waits for a requester to come back and take its turn.
const turnTimeout = time.Second

// TakeTurn is Enqueue for a requester that has to choose the moment of its snapshot itself. It reports whether the
// caller may call BeginRDB now. If not, notify is called when the requester's turn has come, and other snapshots
// then wait up to turnTimeout for it to call TakeTurn again. notify must not block. The gate must be held exclusively.
func (p *Persistence) TakeTurn(by Requester, notify func()) bool {
	q := &p.queue
	if q.reservedFor == by {
		q.reservedFor, q.reservedUntil = nil, time.Time{}
	}
	if p.mayStartQueued() {
		p.withdraw(by)
		return true
	}
	p.Enqueue(by, func(*keyspace.Worker) bool {
		q.reservedFor, q.reservedUntil = by, time.Now().Add(turnTimeout)
		notify()
		return true
	})
	return false
}

// EndSnapshot must be called after WriteSnapshot, outside the gate. It calls record, unless that is nil, with the gate
// held exclusively by w. It then starts the next snapshot in the queue and closes b.Done.
func (p *Persistence) EndSnapshot(b *BackgroundSave, record func(w *keyspace.Worker)) {
	defer close(b.Done)
	p.queue.enderMu.Lock()
	defer p.queue.enderMu.Unlock()
	w := p.queue.ender
	w.CloseGate()
	defer w.OpenAndLeave()
	w.ReadClock()
	if p.running == b {
		p.running = nil
	}
	// FLUSHALL cancels a running save and starts its own at once, so saving may no longer refer to b.
	if p.saving == b {
		p.saving = nil
	}
	if b.isBGSAVE {
		p.lastSaveSecs, p.lastCopied = b.seconds(), b.Copied.Load()
	}
	if record != nil {
		record(w)
	}
	p.StartQueued(w)
}
