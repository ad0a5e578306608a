package keyspace

import (
	"vermilion/internal/base/invariants"
	"vermilion/internal/config"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// undoLog lets a worker roll back a sequence of commands. It holds a before-image, a copy of the value, for each key
// that the commands may change. It also holds back the notifications of the changes until EndUndo. The changed keys
// stay locked until EndUndo or Rollback, so no client can observe a change that is rolled back.
type undoLog struct {
	active  bool
	images  []beforeImage
	pending []notification
	names   []byte // backing store of the key names in images and pending

	sawMicros bool // a command has called Worker.NowMicros
	owesEntry bool // a key has expired without the entry for its expiry stream; see Worker.MustRollBack

	// The worker's counters at BeginUndo.
	dirty int64
	stats Stats
}

// beforeImage is the state of a key before its first change.
type beforeImage struct {
	db    *DB
	key   Key
	entry arena.Ref // a copy of the entry that is in no table; 0 if the key did not exist
}

// notification is a deferred call of Worker.Notify or, if event is empty, of DB.modified.
type notification struct {
	db         *DB
	key        Key
	event      string
	class      config.NotifyFlags
	byCommand  bool
	isMetadata bool // see MetadataModified
}

// Limits on before-images. They keep the cost of a copy close to the cost of the command that needs it.
const (
	maxImages      = 128
	maxImageBytes  = 16 << 10
	maxImageBlocks = 64
)

// maxRetainedNotifications is the largest list of notifications that a worker keeps for reuse.
const maxRetainedNotifications = 1024

// CanUndo reports whether the server's settings allow the worker to roll back changes.
func (w *Worker) CanUndo() bool { return !w.NeedsElementNames() && !w.s.localExpiry }

// BeginUndo starts a sequence of commands that ends with EndUndo or Rollback. CanUndo must be true, and the worker's
// unit must be empty. Before each command, the caller must call DB.Acquire for each of the command's keys, and after
// it, MustRollBack. The commands must change nothing but the values and expiry times of those keys.
func (w *Worker) BeginUndo() {
	u := &w.undo
	u.active, u.sawMicros = true, false
	u.owesEntry = false
	u.dirty, u.stats = w.Dirty, w.Stats
}

// MustRollBack reports whether the commands since BeginUndo have expired a key that has an expiry stream. The stream
// has no before-image, so it has not got its entry. Acquire cannot foresee this, because one command can both give a
// key a past deadline and find it expired.
func (w *Worker) MustRollBack() bool { return w.undo.owesEntry }

// Acquire prepares k for a command that follows BeginUndo. It locks k if necessary, and saves a before-image if the
// command may change k. It returns false if the command must not run: the lock is not available, another command may
// have seen a later time on k, or the change could not be rolled back cheaply.
func (db *DB) Acquire(w *Worker, k Key, forWrite bool) bool {
	if st := db.stripeOf(k); !w.tryLock(st) || !w.adoptTimeLate(st) {
		return false
	}
	if w.s.Hooks.Log != nil {
		w.orderAfterWriters(db, []Key{k})
	}
	if w.undo.hasImage(db, k) {
		return true
	}
	e, _ := db.find(k)
	switch {
	case e.IsNil():
		return !forWrite || db.saveImage(w, k, e)
	case e.Type() != entry.String && e.Volatile(): // even a read may remove expired elements
		return false
	case db.Expired(w, e):
		// Even a read deletes the key. Whether that counts as a change for WATCH depends on the state of the key at the
		// time of the notification, so the notification cannot be deferred.
		return len(db.stripeOf(k).watched) == 0 && db.saveImage(w, k, e)
	}
	return !forWrite || db.saveImage(w, k, e)
}

func (u *undoLog) hasImage(db *DB, k Key) bool {
	for i := range u.images {
		image := &u.images[i]
		if image.key.Hash == k.Hash && image.db == db && string(image.key.Name) == string(k.Name) {
			return true
		}
	}
	return false
}

// retain returns a copy of k that is valid until the log is reset.
func (u *undoLog) retain(k Key) Key {
	from := len(u.names)
	u.names = append(u.names, k.Name...)
	return Key{u.names[from:len(u.names):len(u.names)], k.Hash}
}

// saveImage records the before-image of k and reports whether that was possible. e is k's entry, and may be nil.
func (db *DB) saveImage(w *Worker, k Key, e entry.Entry) bool {
	u := &w.undo
	if len(u.images) == maxImages || !w.canServe(db, k) {
		return false
	}
	var saved arena.Ref
	if !e.IsNil() {
		e = db.Value(k, e)
		a, shape := db.arena(k), entry.ShapeOf(e)
		if shape.Size() > maxImageBytes || !isCheapToCopy(a, e) || db.Blessed(k) || !a.CanAlloc(2*maxImageBytes) {
			return false
		}
		saved = a.Alloc(shape.Size())
		image := shape.Init(a, saved, k.Name)
		types.Copy(a, image, a, e)
		image.SetClock(e.Clock())
		if ms, ok := e.Expiry(); ok {
			image.SetExpiry(ms)
		}
	}
	u.images = append(u.images, beforeImage{db, u.retain(k), saved})
	return true
}

// isCheapToCopy reports whether e's value is small, and consists of nothing but blocks in the arena a.
func isCheapToCopy(a *arena.Arena, e entry.Entry) bool {
	switch e.Type() {
	case entry.String, entry.List, entry.Set, entry.ZSet, entry.Hash, entry.Stream:
		return !e.Frozen() && types.FreeEffort(a, e) <= maxImageBlocks &&
			types.MemoryUsage(a, e, maxImageBlocks) <= maxImageBytes
	}
	return false
}

// postpone records a notification for EndUndo.
func (u *undoLog) postpone(n notification) {
	n.key = u.retain(n.key)
	u.pending = append(u.pending, n)
}

// EndUndo keeps the changes since BeginUndo and delivers their notifications.
func (w *Worker) EndUndo() {
	if invariants.Enabled { // each command has had its own ACL check
		defer w.SetScope(nil)()
	}
	u := &w.undo
	if invariants.Enabled && u.owesEntry {
		panic("BUG: keyspace: an expiry was kept without the entry for its expiry stream")
	}
	u.active = false
	for _, image := range u.images {
		if image.entry != 0 {
			a := image.db.arena(image.key)
			types.Free(a, entry.At(a, image.entry))
			a.Free(image.entry)
		}
	}
	for _, n := range u.pending {
		switch {
		case n.isMetadata:
			n.db.MetadataModified(w, n.key)
		case n.event == "":
			n.db.modified(w, n.key, n.byCommand)
		default:
			w.Notify(n.class, n.event, n.db, n.key.Name)
		}
	}
	u.reset()
}

// Rollback reverts the changes since BeginUndo, and discards their notifications and propagation records.
func (w *Worker) Rollback() {
	if invariants.Enabled { // each command has had its own ACL check
		defer w.SetScope(nil)()
	}
	u := &w.undo
	for _, image := range u.images {
		image.db.restore(w, image.key, image.entry)
	}
	w.unit.reset()
	u.stats.StripeLocks, u.stats.Commits = w.Stats.StripeLocks, w.Stats.Commits // this work is not undone
	w.Dirty, w.Stats = u.dirty, u.stats
	u.active = false
	u.reset()
}

// restore replaces k with its before-image. To a running snapshot this is an ordinary deletion followed by an
// insertion.
func (db *DB) restore(w *Worker, k Key, saved arena.Ref) {
	if e, p := db.find(k); !e.IsNil() {
		db.remove(w, k, e, p, false)
	}
	if saved == 0 {
		return
	}
	a := db.arena(k)
	image := entry.At(a, saved)
	shape := entry.ShapeOf(image)
	e := db.insert(w, k, &shape)
	e.CopyPayload(image)
	e.SetClock(image.Clock())
	if ms, ok := image.Expiry(); ok {
		e.SetExpiry(ms)
		db.indexExpiry(w, k, ms)
	}
	db.indexValue(w, k, e)
	if db.s.tier != nil {
		db.weigh(k)
	}
	a.Free(saved)
}

func (u *undoLog) reset() {
	if cap(u.names) > maxRetainedUnitBytes || cap(u.pending) > maxRetainedNotifications {
		*u = undoLog{}
		return
	}
	u.images = u.images[:0]
	u.pending = u.pending[:0]
	u.names = u.names[:0]
}
