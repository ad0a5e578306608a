package ft

import (
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/search"
	"vermilion/internal/server/engine"
)

// A search must see a transaction, a script or a command on several keys entirely or not at all, but an index hears of
// their changes one by one. So a search reads a snapshot that is taken while none of them is half done:
//
//   - Those that close the gate can't be, because the snapshot is taken inside the gate. A search among their own
//     commands sees their earlier writes.
//   - The others hold the edition's sequence lock from their first change until they unlock their keys. If one does,
//     the search locks all shards, which waits for it, and takes the snapshot then.

// snapshot returns a consistent snapshot of the edition, which must be released. keys are those of INKEYS.
func (e *edition) snapshot(v *visitor, keys [][]byte) (snapshot *search.Snapshot) {
	v.inside(func() {
		if version, ok := e.writes.BeginRead(); ok {
			snapshot = e.core.Snapshot(keys)
			if e.writes.Validate(version) {
				return
			}
			snapshot.Release()
		}
		v.lockAll(func() { snapshot = e.core.Snapshot(keys) })
	})
	return snapshot
}

// tags returns the values that documents have in a TAG field.
func (e *edition) tags(v *visitor, field int) [][]byte {
	snapshot := e.snapshot(v, nil)
	defer snapshot.Release()
	return snapshot.Tags(field)
}

// visitorOf returns the visitor for a worker that is inside the gate.
func (s *Search) visitorOf(w *keyspace.Worker) *visitor {
	return &visitor{Worker: w, server: s, db: s.Space.DB(0), slots: s.Slots}
}

// lockAll calls f while no key can change. The visitor must be inside the gate.
func (v *visitor) lockAll(f func()) {
	if v.lockedAll {
		f()
		return
	}
	v.LockAll()
	v.lockedAll = true
	defer func() {
		v.lockedAll = false
		v.Unlock()
	}()
	f()
}

// enter enters the gate from beside the event loops. A slow script opens the gate now and then, so that clients can be
// told BUSY; a search that began before it waits for its end.
func (v *visitor) enter() {
	v.Enter()
	for v.server.scriptSuspended() {
		v.Leave()
		time.Sleep(time.Millisecond)
		v.Enter()
	}
}

// scriptSuspended reports whether a slow script is half done, unless the server is shutting down. Inside the gate.
func (s *Search) scriptSuspended() bool { return s.Conditions.Any(engine.IsBusy) && s.ctx.Err() == nil }
