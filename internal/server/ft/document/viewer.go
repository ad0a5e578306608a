package document

import (
	"time"

	"vermilion/internal/base/cores"
	"vermilion/internal/keyspace"
	"vermilion/internal/search/exec"
	"vermilion/internal/server/engine"
)

// Viewer is a worker that reads keys for a search: that of an event loop, which is inside the gate, or one beside the
// loops, which enters it only to read.
type Viewer struct {
	*keyspace.Worker
	scriptSuspended func() bool // nil on an event loop
	db              *keyspace.DB
	slots           *engine.SlotMap // nil: all keys count

	entered   bool // it is beside the loops, and inside the gate just now
	lockedAll bool // see WithAllKeys
}

// NewViewer returns a Viewer for a worker that is inside the gate. If slots is not nil, only the keys of the slots that
// this node serves or imports are visible.
func NewViewer(w *keyspace.Worker, db *keyspace.DB, slots *engine.SlotMap) *Viewer {
	return &Viewer{Worker: w, db: db, slots: slots}
}

// NewBackgroundViewer is like NewViewer for a worker that runs off the event loops and is outside the gate. After
// entering the gate, the Viewer waits until scriptSuspended returns false.
func NewBackgroundViewer(
	w *keyspace.Worker, db *keyspace.DB, slots *engine.SlotMap, scriptSuspended func() bool,
) *Viewer {
	return &Viewer{Worker: w, db: db, slots: slots, scriptSuspended: scriptSuspended}
}

// Background reports whether the Viewer runs off the event loops.
func (v *Viewer) Background() bool { return v.scriptSuspended != nil }

// DB returns the database that the Viewer reads.
func (v *Viewer) DB() *keyspace.DB { return v.db }

// FiltersSlots reports whether some keys may be hidden because of their slots.
func (v *Viewer) FiltersSlots() bool { return v.slots != nil }

// ServesKey says whether a key is one that clients of this node can have. Others are copies that came too early, or
// were left behind when their slot moved: the owner of the slot shows the document.
func (v *Viewer) ServesKey(k keyspace.Key) bool {
	if v.slots == nil {
		return true
	}
	slot := v.Space().SlotOf(k)
	return v.slots.IsOurs(slot) || v.slots.IsImporting(slot)
}

// Yield is what a search calls between its steps. Beside the event loops it lets these have the core: they would else
// wait for milliseconds where there are more searches than cores.
func (v *Viewer) Yield() {
	if v.Background() && !v.entered {
		cores.Yield()
	}
}

// WithGate calls a function inside the gate.
func (v *Viewer) WithGate(f func()) {
	if v.Background() && !v.entered {
		v.enter()
		v.entered = true
		defer func() {
			v.entered = false
			v.Leave()
		}()
		v.Now = v.Space().Now().UnixMilli()
	}
	f()
}

// WithKeys calls a function while the keys are locked.
func (v *Viewer) WithKeys(keys []keyspace.Key, f func()) {
	if v.lockedAll {
		f()
		return
	}
	v.WithGate(func() {
		v.Lock(v.db, keys)
		defer v.Unlock()
		f()
	})
}

// WithAllKeys calls f while no key can change. The visitor must be inside the gate.
func (v *Viewer) WithAllKeys(f func()) {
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
func (v *Viewer) enter() {
	v.Enter()
	for v.scriptSuspended() {
		v.Leave()
		time.Sleep(time.Millisecond)
		v.Enter()
	}
}

// IsExpired reports whether a key, which must be locked, has expired and nobody has removed it yet.
func (v *Viewer) IsExpired(k keyspace.Key) bool {
	e := v.db.Peek(k)
	return !e.IsNil() && v.db.Expired(v.Worker, e)
}

// ServesHit is counts for a hit whose key is not locked.
func (v *Viewer) ServesHit(h *exec.Hit) bool {
	if v.slots == nil {
		return true
	}
	served := false
	v.WithGate(func() { served = v.ServesKey(v.Space().Key(h.Key)) })
	return served
}
