package keyspace

import (
	"slices"
	"sync/atomic"
)

// SeqLock is a sequence lock for data that a Listener derives from keys, such as a search index. A listener is notified
// of one key at a time, so its data is inconsistent while a multi-key command, a transaction or a script is half done.
// A reader inside the gate can use the SeqLock to detect that state without locking any key. Writers never wait for
// readers. The zero value is ready to use.
type SeqLock struct{ begun, ended atomic.Uint64 }

// BeginRead starts a read and returns a version to pass to Validate afterward. ok is false if a writer is active.
func (l *SeqLock) BeginRead() (version uint64, ok bool) {
	version = l.ended.Load()
	return version, l.Validate(version)
}

// Validate reports whether no writer has been active since BeginRead returned the version.
func (l *SeqLock) Validate(version uint64) bool { return l.begun.Load() == version }

// MarkCompound declares that the worker may make several changes before it unlocks its stripes. Worker.Lock does this
// automatically when it locks several keys.
func (w *Worker) MarkCompound() {
	if !w.closed {
		w.compound = true
	}
}

// BeginWrite marks a write to l as in progress until the worker unlocks its stripes. A listener calls BeginWrite before
// it changes the derived data. The call has no effect if the command makes only one change (see MarkCompound), so the
// listener itself must apply each single change atomically. It also has no effect if the worker holds the gate
// exclusively, because there are no readers then.
func (w *Worker) BeginWrite(l *SeqLock) {
	if w.compound && !slices.Contains(w.writing, l) {
		l.begun.Add(1)
		w.writing = append(w.writing, l)
	}
}

// endWrites ends the writes started by BeginWrite. The stripes are still locked.
func (w *Worker) endWrites() {
	for _, l := range w.writing {
		l.ended.Add(1)
	}
	clear(w.writing)
	w.writing, w.compound = w.writing[:0], false
}

// LockAll locks all stripes, and so waits for every command that is changing keys. The worker must hold no stripe
// locks.
func (w *Worker) LockAll() {
	if w.closed {
		return
	}
	for i := range w.s.stripes {
		w.lockWhole(i)
	}
}
