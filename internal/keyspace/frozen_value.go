package keyspace

import (
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// FrozenValue is a point-in-time view of one large value, which is read in steps while commands keep changing the key.
// It never delays a Snapshot. Instead, the view is lost if a snapshot captures the value, or if all data is replaced.
type FrozenValue struct {
	s      *Space
	frozen *types.Frozen
	stripe int
	arena  *arena.Arena
}

// Freeze returns a view of the large value (see types.ReadCost) in e, the entry of the locked key k. It returns nil if
// the value has a view already. Otherwise the caller must call Read.
func (db *DB) Freeze(k Key, e entry.Entry) *FrozenValue {
	a := db.Arena(k)
	if types.IsFrozen(a, e) {
		return nil
	}
	db.s.frozenValues.Add(1)
	return &FrozenValue{s: db.s, frozen: types.Freeze(a, e), stripe: db.s.StripeOf(k), arena: a}
}

// Read passes the value to visitor, releases the view, and reports whether it has passed all of it. It calls
// betweenSteps without locks, and gives up if that returns false. w must be outside the gate.
func (v *FrozenValue) Read(w *Worker, visitor types.LongVisitor, betweenSteps func() bool) (complete bool) {
	defer v.s.frozenValues.Add(-1)
	f := v.frozen
	lock := &frozenValueLock{FrozenValue: v, stripeLock: stripeLock{w, v.stripe}, betweenSteps: betweenSteps}
	for done := false; !done; {
		if f.HasLong() {
			f.VisitLong(visitor, lock)
		}
		lock.Lock()
		switch {
		case v.isReplaced():
			done = true
		case f.Interrupted():
			done = f.Cancel(lazyStep)
		default:
			done = f.Step(snapshotElements, visitor)
		}
		complete = !f.Interrupted()
		lock.Unlock()
	}
	return complete
}

// isReplaced reports whether the value's arena has left the keyspace. The caller must be inside the gate.
func (v *FrozenValue) isReplaced() bool { return v.s.stripes[v.stripe].a != v.arena }

// frozenValueLock is the lock for one step of FrozenValue.Read. It interrupts a view that must not be read any further.
type frozenValueLock struct {
	*FrozenValue
	stripeLock   stripeLock
	betweenSteps func() bool
	gaveUp       bool
}

func (l *frozenValueLock) Lock() {
	l.stripeLock.Lock()
	if l.isReplaced() {
		l.frozen.Abandon()
	} else if l.gaveUp {
		l.frozen.Interrupt()
	}
}

func (l *frozenValueLock) Unlock() {
	l.stripeLock.Unlock()
	l.gaveUp = l.gaveUp || !l.betweenSteps()
}
