package keyspace

import (
	"slices"

	"vermilion/internal/base/invariants"
	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
)

// Hooks are the callbacks for propagation and keyspace events. The worker that made a change calls the hooks while it
// still holds the locks for that change, so hooks must not block. Any hook may be nil. Hooks are set with the gate held
// exclusively.
type Hooks struct {
	// Log receives, in order, the commands to propagate to the AOF and the replicas: the commands of clients, and the
	// deletions caused by expiry and eviction. Worker.LogTo selects the AOF, the replicas or both.
	// Log serializes the command into Worker.Record.
	Log func(w *Worker, db int, argv ...[]byte)
	// Commit receives the units that Log has serialized for one worker, in the order in which the AOF and the replicas
	// must get them; see write_buffer.go. It may be called by another worker, and must not retain r. It returns
	// the log offset that must be durable for the units to survive a crash, or 0 if there is none.
	Commit func(r *Record) (offset int64)
	// TakesPieces allows a large unit to reach Commit in pieces, while the gate is held exclusively. Each piece begins
	// with MULTI, and only the last one ends with EXEC.
	TakesPieces bool
	// Notify receives keyspace events (notify-keyspace-events), including "new" for each created key.
	Notify func(w *Worker, class config.NotifyFlags, event string, db int, key []byte)
	// NotifyElements receives the keyspace events that concern elements of a value, with the names of the elements. The
	// names are valid only during the call.
	NotifyElements func(w *Worker, class config.NotifyFlags, event string, db int, key []byte, names [][]byte)
	// Wake receives the name of a key that has changed, and whose blocked commands the worker cannot serve. It must
	// arrange a call of Worker.Wake, and may retain the name.
	Wake func(name []byte)
}

// A Listener is notified of every change to the data, whatever its cause, so that it can maintain derived state such as
// a search index or the CLIENT TRACKING table. Its methods must not block.
type Listener interface {
	// Changed is called, under the lock of k's stripe, after k was created, changed or deleted. byCommand is false if k
	// expired, was evicted, or was deleted because this node no longer owns its hash slot. Renaming or moving a key
	// causes one call for the source and one for the destination.
	Changed(w *Worker, db *DB, k Key, byCommand bool)
	// Flushed is called, with the gate held exclusively, after the databases were emptied.
	Flushed(w *Worker, dbs []*DB)
	// Swapped is called, with the gate held exclusively, after a and b have exchanged their contents.
	Swapped(w *Worker, a, b *DB)
	// Loaded is called, with the gate held exclusively, after keys were loaded from a file or a master. Changed is not
	// called for those keys.
	Loaded(w *Worker)
}

// Listen registers l if enable is true, and unregisters it otherwise. The gate must be held exclusively.
//
// A listener may call Listen from Flushed, Swapped or Loaded. The list is copied on write, so the notification in
// progress still reaches every listener that was registered when the notification began.
func (s *Space) Listen(l Listener, enable bool) {
	i := slices.Index(s.Listeners, l)
	if enable && i < 0 {
		s.Listeners = append(slices.Clone(s.Listeners), l)
	} else if !enable && i >= 0 {
		s.Listeners = slices.Delete(slices.Clone(s.Listeners), i, i+1)
	}
}

// Loaded notifies the listeners that keys were loaded. The gate must be held exclusively.
func (s *Space) Loaded(w *Worker) {
	for _, l := range s.Listeners {
		l.Loaded(w)
	}
}

var (
	delCommand    = []byte("DEL")
	unlinkCommand = []byte("UNLINK")
)

// Notify publishes a keyspace event.
func (w *Worker) Notify(class config.NotifyFlags, event string, db *DB, key []byte) {
	switch f := w.s.Hooks.Notify; {
	case f == nil || w.NoEvents:
	case w.undo.active:
		w.undo.postpone(notification{db: db, key: Key{Name: key}, event: event, class: class})
	default:
		w.beginChange()
		f(w, class, event, db.Index, key)
	}
}

// NeedsElementNames reports whether NotifyElements uses the element names. If not, the caller need not collect them.
func (w *Worker) NeedsElementNames() bool { return w.s.Hooks.NotifyElements != nil && !w.NoEvents }

// NotifyElements publishes a keyspace event that concerns the named elements of a key.
func (w *Worker) NotifyElements(class config.NotifyFlags, event string, db *DB, key []byte, names [][]byte) {
	w.Notify(class, event, db, key)
	if len(names) > 0 && w.NeedsElementNames() {
		w.beginChange()
		w.s.Hooks.NotifyElements(w, class, event, db.Index, key, names)
	}
}

// Modified reports a change of k's value to the listeners and to the clients that watch k or are blocked on it.
func (db *DB) Modified(w *Worker, k Key) { db.modified(w, k, true) }

// MetadataModified is like Modified, but tells only the listeners. It is for changes that replies can show, but that
// do not fail a transaction, such as those of a stream's consumer groups.
func (db *DB) MetadataModified(w *Worker, k Key) {
	switch {
	case len(w.s.Listeners) == 0:
	case w.undo.active:
		w.undo.postpone(notification{db: db, key: k, isMetadata: true})
	default:
		w.beginChange()
		for _, l := range w.s.Listeners {
			l.Changed(w, db, k, true)
		}
	}
}

func (db *DB) modified(w *Worker, k Key, byCommand bool) {
	db.announce(w, k, byCommand)
	if st := db.stripeOf(k); len(st.waiting) != 0 && !w.undo.active {
		db.signal(w, st, k)
	}
}

// announce is like modified, but leaves out the clients that are blocked on k.
func (db *DB) announce(w *Worker, k Key, byCommand bool) {
	if invariants.Enabled && !byCommand { // expiry and eviction are outside the command's ACL scope
		defer w.SetScope(nil)()
	}
	st := db.stripeOf(k)
	st.finishedWith = entry.NoCodec
	if db.s.compression.OfNodes {
		db.compressAfterWrite(w, k)
	}
	if db.s.tier != nil {
		db.tierAfterWrite(w, k)
	}
	if w.undo.active {
		if len(w.s.Listeners) != 0 || len(st.watched) != 0 || len(st.waiting) != 0 {
			w.undo.postpone(notification{db: db, key: k, byCommand: byCommand})
		}
		return
	}
	w.beginChange()
	for _, l := range w.s.Listeners {
		l.Changed(w, db, k, byCommand)
	}
	if len(st.watched) != 0 {
		db.touchWatched(st, k)
	}
}

// notifyFlushed notifies blocked clients and listeners that the databases were emptied.
func (s *Space) notifyFlushed(w *Worker, dbs []*DB) {
	if invariants.Enabled {
		for _, db := range dbs {
			w.mustCoverDB(db)
		}
	}
	s.Flushes++
	for _, db := range dbs {
		db.replaced++
	}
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
