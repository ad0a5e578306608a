package keyspace

import (
	"slices"

	"vermilion/internal/base/invariants"
	"vermilion/internal/config"
)

// Hooks are the parts of a server that must hear of changes. They are called by the worker that made the change, under
// the locks that made it, and may not wait. A nil hook costs one comparison. They are set while the gate is closed.
type Hooks struct {
	// Log receives the deletions that no command asked for, as commands with the same effect, in order. The server
	// itself appends the commands of clients. Worker.LogTo says whether they go to the file, to replicas or to both.
	Log func(w *Worker, db int, argv ...[]byte)
	// Notify receives keyspace events (notify-keyspace-events), among them new for each key that comes to be.
	Notify func(w *Worker, class config.NotifyFlags, event string, db int, key []byte)
	// NotifyElements receives those keyspace events that are about elements of a value, with their names, which are not
	// used after the call.
	NotifyElements func(w *Worker, class config.NotifyFlags, event string, db int, key []byte, names [][]byte)
}

// A Listener hears of every change of the data, whatever makes it, so that it can keep something that follows from the
// data: what clients have in their caches, or an index. As with Hooks, it may not wait.
type Listener interface {
	// Changed says, under the lock of k's shard, that k was made, changed or removed: as a command asked for, or by
	// expiry, eviction or the departure of its slot. A key that is renamed or moved counts as two keys.
	Changed(w *Worker, db *DB, k Key, byCommand bool)
	// Flushed says, with the gate closed, that all that some databases had is gone.
	Flushed(w *Worker, dbs []*DB)
	// Swapped says, with the gate closed, that a and b have exchanged what they have.
	Swapped(w *Worker, a, b *DB)
	// Loaded says, with the gate closed, that keys have come without a call of Changed: from a file or a master.
	Loaded(w *Worker)
}

// Listen has l hear of changes from now on, or no longer. The gate must be closed. Without listeners a change costs one
// comparison.
//
// A listener may call Listen from Emptied, Swapped or Loaded. The list is copied on write, so the notification in
// progress still reaches every listener that was registered when it began.
func (s *Space) Listen(l Listener, on bool) {
	i := slices.Index(s.Listeners, l)
	if on && i < 0 {
		s.Listeners = append(slices.Clone(s.Listeners), l)
	} else if !on && i >= 0 {
		s.Listeners = slices.Delete(slices.Clone(s.Listeners), i, i+1)
	}
}

// Loaded tells the listeners that keys were loaded into the databases; the gate must be closed.
func (s *Space) Loaded(w *Worker) {
	for _, l := range s.Listeners {
		l.Loaded(w)
	}
}

var (
	delCommand    = []byte("DEL")
	unlinkCommand = []byte("UNLINK")
)

// Notify reports a keyspace event.
func (w *Worker) Notify(class config.NotifyFlags, event string, db *DB, key []byte) {
	if f := w.s.Hooks.Notify; f != nil && !w.NoEvents {
		f(w, class, event, db.Index, key)
	}
}

// NeedsElementNames says whether NotifyElements needs names; if not, none have to be gathered.
func (w *Worker) NeedsElementNames() bool { return w.s.Hooks.NotifyElements != nil && !w.NoEvents }

// NotifyElements reports a keyspace event that is about elements of k's value.
func (w *Worker) NotifyElements(class config.NotifyFlags, event string, db *DB, key []byte, names [][]byte) {
	w.Notify(class, event, db, key)
	if len(names) > 0 && w.NeedsElementNames() {
		w.s.Hooks.NotifyElements(w, class, event, db.Index, key, names)
	}
}

// Modified reports that k's value changed to the listeners and to the clients that watch the key or wait for it.
func (db *DB) Modified(w *Worker, k Key) { db.modified(w, k, true) }

func (db *DB) modified(w *Worker, k Key, byCommand bool) {
	if invariants.Enabled && !byCommand { // expiry and eviction are not the command's doing
		defer w.SetScope(nil)()
	}
	for _, l := range w.s.Listeners {
		l.Changed(w, db, k, byCommand)
	}
	sh := db.shardOf(k)
	if len(sh.watched) != 0 {
		db.touchWatched(sh, k)
	}
	if len(sh.waiting) != 0 {
		db.signal(w, sh, k)
	}
}

// notifyFlushed says that some databases have lost what they had.
func (s *Space) notifyFlushed(w *Worker, dbs []*DB) {
	if invariants.Enabled {
		for _, db := range dbs {
			w.mustCoverDB(db)
		}
	}
	s.Flushes++
	s.signalAll(w, s.dbs...)
	for _, l := range s.Listeners {
		l.Flushed(w, dbs)
	}
}

func (db *DB) logDeletion(w *Worker, lazy bool, key []byte) {
	if w.s.Hooks.Log == nil {
		return
	}
	cmd := delCommand
	if lazy {
		cmd = unlinkCommand
	}
	w.Log(db.Index, cmd, key)
}
