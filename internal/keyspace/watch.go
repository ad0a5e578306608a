package keyspace

import (
	"sync/atomic"

	"vermilion/internal/base/invariants"
)

// Watcher detects changes to a set of keys, for WATCH. A Watcher belongs to one event loop, but any worker that changes
// a watched key sets the Watcher's changed flag, under that key's lock.
//
// A key that had already expired when it was watched counts as missing, so its deletion is not a change. A key that
// expires later counts as changed even before it is deleted; the Expired method detects that case.
type Watcher struct {
	changed atomic.Bool
	watches []*watch
	bytes   int64
}

// watchKey identifies a key in one database.
type watchKey struct {
	db  *DB
	key string
}

// watch links one Watcher to one key. Both the Watcher and the key's stripe refer to it.
type watch struct {
	watcher *Watcher
	db      *DB
	key     Key
	// wasExpired is set if the key had expired but had not been deleted when it was watched. It is protected by the
	// key's lock.
	wasExpired bool
}

// watchOverhead estimates the bytes of a watch and its entry in Stripe.watched, excluding their copies of the key name.
const watchOverhead = 176

// maxSpareWatches is the largest capacity of Watcher.watches that Unwatch keeps for reuse.
const maxSpareWatches = 64

// Watch adds k, whose stripe must be locked, to the watched keys.
func (wr *Watcher) Watch(w *Worker, db *DB, k Key) {
	st := db.stripeOf(k)
	if invariants.Enabled {
		w.mustHold(st)
		w.mustCoverKey(db, k)
	}
	id := watchKey{db, string(k.Name)}
	for _, other := range st.watched[id] {
		if other.watcher == wr {
			return
		}
	}
	e, _ := db.find(k)
	it := &watch{watcher: wr, db: db, key: k.Clone(), wasExpired: !e.IsNil() && db.Expired(w, e)}
	st.addWatched(id, []*watch{it})
	wr.watches = append(wr.watches, it)
	wr.bytes += watchOverhead + 2*int64(len(k.Name))
}

// addWatched appends watches to a key's list.
func (st *Stripe) addWatched(id watchKey, list []*watch) {
	if st.watched == nil {
		st.watched = map[watchKey][]*watch{}
	}
	st.watched[id] = append(st.watched[id], list...)
}

// Unwatch removes all watches and clears the changed flag. w must hold either the locks of all watched keys or no locks
// at all.
func (wr *Watcher) Unwatch(w *Worker) {
	for _, it := range wr.watches {
		st := it.db.stripeOf(it.key)
		if w.holds(st) {
			st.unwatch(it)
			continue
		}
		w.LockStripe(st.index)
		st.unwatch(it)
		w.Unlock()
	}
	clear(wr.watches)
	wr.watches, wr.bytes = wr.watches[:0], 0
	if cap(wr.watches) > maxSpareWatches {
		wr.watches = nil
	}
	wr.changed.Store(false)
}

// unwatch removes a watch from its key's list, unless a change of the key has already removed it.
func (st *Stripe) unwatch(it *watch) {
	id := watchKey{it.db, string(it.key.Name)}
	list := st.watched[id]
	for i, other := range list {
		if other != it {
			continue
		}
		if len(list) == 1 {
			delete(st.watched, id)
			return
		}
		last := len(list) - 1
		list[i], list[last] = list[last], nil
		st.watched[id] = list[:last]
		return
	}
}

// Changed reports whether a watched key has changed. A false result is reliable only while all watched keys are locked,
// because otherwise another worker can change a key at any moment.
func (wr *Watcher) Changed() bool { return wr.changed.Load() }

// SetChanged makes Changed return true until Unwatch.
func (wr *Watcher) SetChanged() { wr.changed.Store(true) }

// Expired reports whether a watched key has expired since it was watched. All the keys must be locked.
func (wr *Watcher) Expired(w *Worker) bool {
	for _, it := range wr.watches {
		if it.wasExpired {
			continue
		}
		if e, _ := it.db.find(it.key); !e.IsNil() && it.db.Expired(w, e) {
			return true
		}
	}
	return false
}

// AppendKeys appends the watched keys to dst.
func (wr *Watcher) AppendKeys(dst []Key) []Key {
	for _, it := range wr.watches {
		dst = append(dst, it.key)
	}
	return dst
}

// Len returns the number of watched keys.
func (wr *Watcher) Len() int { return len(wr.watches) }

// Bytes returns the estimated memory of the watches.
func (wr *Watcher) Bytes() int64 { return wr.bytes }

// touchWatched marks the watchers of k as changed. It also removes their watches from k's list, because a watcher that
// is already marked need not be notified of further changes.
func (db *DB) touchWatched(st *Stripe, k Key) {
	list := st.watched[watchKey{db, string(k.Name)}]
	if list == nil {
		return
	}
	e, _ := db.find(k)
	absent := e.IsNil()
	kept := list[:0]
	for _, it := range list {
		switch {
		case !it.wasExpired:
			it.watcher.changed.Store(true)
		case absent:
			it.wasExpired = false // the key already counted as missing, so this is not a change
			kept = append(kept, it)
		default:
			kept = append(kept, it)
		}
	}
	st.keepWatched(watchKey{db, string(k.Name)}, list, kept)
}

// keepWatched replaces a key's list of watches with kept, which is a prefix of the same slice.
func (st *Stripe) keepWatched(id watchKey, list, kept []*watch) {
	if len(kept) == 0 {
		delete(st.watched, id)
		return
	}
	clear(list[len(kept):])
	st.watched[id] = kept
}

// touchAllWatched marks the watchers of db's keys as changed. It is called before db's contents are replaced by those
// of replacement, which is nil for a flush. A key that is missing or expired both before and after does not count as
// changed. The gate must be held exclusively.
func (db *DB) touchAllWatched(w *Worker, replacement *DB) {
	for _, st := range db.s.stripes {
		for id, list := range st.watched {
			if id.db == db {
				db.touchReplaced(w, st, id, list, replacement)
			}
		}
	}
}

// TouchSlots marks the watchers of all keys in some slots as changed, whether or not the keys exist. It is called when
// another server begins to change them. The gate must be held exclusively.
func (s *Space) TouchSlots(has func(slot int) bool) {
	for _, st := range s.stripes {
		for id, list := range st.watched {
			if !has(s.SlotOf(list[0].key)) {
				continue
			}
			for _, it := range list {
				it.watcher.changed.Store(true)
			}
			st.keepWatched(id, list, nil)
		}
	}
}

// TouchLoaded marks the watchers of all existing keys as changed, and adds the awaited keys to w.Ready. It is called
// after a load into the emptied keyspace, which does neither. The gate must be held exclusively.
func (s *Space) TouchLoaded(w *Worker) {
	for _, db := range s.dbs {
		db.touchAllWatched(w, nil)
	}
	s.signalAll(w, s.dbs...)
}

// touchReplaced does the work of touchAllWatched for one key.
func (db *DB) touchReplaced(w *Worker, st *Stripe, id watchKey, list []*watch, replacement *DB) {
	k := db.s.Key([]byte(id.key))
	before, _ := db.find(k)
	existsAfter, stale := false, false
	if replacement != nil {
		after, _ := replacement.find(k)
		existsAfter = !after.IsNil()
		stale = existsAfter && replacement.Expired(w, after)
	}
	if before.IsNil() && !existsAfter {
		return
	}
	kept := list[:0]
	for _, it := range list {
		switch {
		case it.wasExpired && (!existsAfter || stale), !it.wasExpired && before.IsNil() && stale:
			it.wasExpired = stale
			kept = append(kept, it)
		default:
			it.watcher.changed.Store(true)
		}
	}
	st.keepWatched(id, list, kept)
}
