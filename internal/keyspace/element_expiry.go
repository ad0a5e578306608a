package keyspace

import (
	"bytes"

	"vermilion/internal/config"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// Elements that expire: fields of hashes and members of sets. What the value itself knows of them is told in package
// types. A key with such elements is in an index of its shard, under the time at which the first of them is due or an
// earlier one, and its entry says so (entry.Entry.Volatile). When an element loses its expiry, the index is not
// updated: the key is then looked at once in vain, when that time has come.

const maxElementsPerStep = 256 // elements removed under one lock

// expiringElements is how it is told, by type, that an element has expired.
var expiringElements = [entry.NumTypes]struct {
	command []byte
	class   config.NotifyFlags
	event   string
}{
	entry.Hash: {[]byte("HDEL"), config.NotifyHash, "hexpired"},
	entry.Set:  {[]byte("SREM"), config.NotifySet, "sexpired"},
}

// elementIndex is the index in which k is if elements of its value expire.
func (db *DB) elementIndex(k Key) *expiryIndex { return &db.elements[db.shardOf(k).index] }

// ElementExpiryTime is the time by which the worker finds elements expired, in Unix ms; 0 if it has to see them all.
func (w *Worker) ElementExpiryTime() int64 {
	if w.s.expiry == ExpireKeep || w.FromMaster || w.ImportSource {
		return 0
	}
	return w.Now
}

// ScheduleElementExpiry must follow when an element of k's value has got an expiry. It may follow whatever else changes
// expiries.
func (db *DB) ScheduleElementExpiry(w *Worker, k Key) {
	e, p := db.find(k)
	ms, ok := types.NextExpiry(db.arena(k), e)
	d, sh := db.elementIndex(k), db.shardOf(k)
	switch {
	case !ok && !e.Volatile():
	case !ok:
		d.remove(sh, k, p.Ref(), w.s.hash)
	case e.Volatile():
		d.retag(sh, k, p.Ref(), ms, w.Now)
		d.pass.extendLookback(min(ms, w.Now))
	default:
		d.add(w, sh, k, p.Ref(), ms)
	}
	e.SetVolatile(ok)
}

// scheduleNew is Schedule for an entry that has just got its value.
func (db *DB) scheduleNew(w *Worker, k Key, e entry.Entry) {
	if e.Encoding().Expiring() {
		db.ScheduleElementExpiry(w, k)
	}
}

// unscheduleElements takes k, whose entry e is in block r, out of the index if it is there.
func (db *DB) unscheduleElements(w *Worker, k Key, e entry.Entry, r arena.Ref) {
	if e.Type() != entry.String && e.Volatile() {
		db.elementIndex(k).remove(db.shardOf(k), k, r, w.s.hash)
	}
}

// VolatileElements is the number of keys with elements that expire.
func (db *DB) VolatileElements(w *Worker) (n int) {
	db.readShards(w, func(i int) { n += db.elements[i].Len() })
	return n
}

// hasExpiredElements says that elements of k's value have expired and are the worker's to remove.
func (db *DB) hasExpiredElements(w *Worker, k Key, e entry.Entry) bool {
	if !e.Volatile() || w.FromMaster || !db.s.deletesExpired(k) {
		return false
	}
	first, _ := types.NextExpiry(db.arena(k), e)
	return first < w.Now
}

// ExpireElements removes the elements of k's value that have expired, most at most, and k with the last of them. e is
// k's entry. It returns how many these were, and whether k is still there.
func (db *DB) ExpireElements(w *Worker, k Key, e entry.Entry, limit int) (n int, there bool) {
	if !db.hasExpiredElements(w, k, e) {
		return 0, true
	}
	db.preserve(w, k, e)
	how := &expiringElements[e.Type()]
	var absent [][]byte
	n = types.Expire(db.arena(k), e, w.Now, limit, func(name []byte) {
		w.Log(db.Index, how.command, k.Name, name)
		if w.NeedsElementNames() {
			absent = append(absent, bytes.Clone(name))
		}
	})
	w.Stats.ExpiredElements += int64(n)
	w.NotifyElements(how.class, how.event, db, k.Name, absent)
	return n, db.afterElementsExpired(w, k, e, false)
}

// afterElementsExpired is what follows the removal of expired elements. It says whether some are left; if not, k is
// deleted unless it is to be kept.
func (db *DB) afterElementsExpired(w *Worker, k Key, e entry.Entry, keep bool) (there bool) {
	there = types.NumItems(db.arena(k), e) > 0
	if there || keep {
		db.ScheduleElementExpiry(w, k)
	} else {
		e, p := db.find(k)
		db.remove(w, k, e, p, false)
		w.Notify(config.NotifyGeneric, "del", db, k.Name)
	}
	db.modified(w, k, false)
	return there
}

// ExpireNamed removes those of the named elements of k's value that have expired, and k with its last element: so a
// command that reads an element removes it if it is due. e is k's entry. It says whether k is still there.
//
// With keep the caller is about to change the value: a key that has no elements any more is left to it, to get others
// or to be deleted. Without, only the event del tells of the last element, as in Redis.
func (db *DB) ExpireNamed(w *Worker, k Key, e entry.Entry, names [][]byte, keep bool) (there bool) {
	if !db.hasExpiredElements(w, k, e) {
		return true
	}
	db.preserve(w, k, e)
	a, how, n := db.arena(k), &expiringElements[e.Type()], 0
	var absent [][]byte
	left := types.NumItems(a, e)
	for i := 0; i < len(names) && left > 0; i++ {
		if ms, ok := types.ElementExpiry(a, e, names[i], 0); !ok || ms == 0 || ms >= w.Now {
			continue
		}
		types.RemoveElement(a, e, names[i])
		w.Log(db.Index, how.command, k.Name, names[i])
		left--
		n++
		if (left > 0 || keep) && w.NeedsElementNames() {
			absent = append(absent, names[i])
		}
	}
	if n == 0 {
		return true
	}
	w.Stats.ExpiredElements += int64(n)
	if left > 0 || n > 1 || keep {
		w.NotifyElements(how.class, how.event, db, k.Name, absent)
	}
	return db.afterElementsExpired(w, k, e, keep)
}

// expireElementsOf removes some elements whose time has come.
func (db *DB) expireElementsOf(w *Worker, sh *Shard, d *expiryIndex) (removed int) {
	set := dueTags(d.pass.since, w.Now)
	for range maxBucketsPerStep {
		refs, ok := d.next(w, sh.a, &set)
		if !ok {
			break
		}
		for _, r := range refs {
			removed += db.expireElementsRef(w, sh, r, maxElementsPerStep-removed)
			if removed >= maxElementsPerStep {
				d.pass.left++ // comes to this bucket once more
				return removed
			}
		}
	}
	return removed
}

// expireElementsRef removes up to most elements of the value in the entry in block r.
func (db *DB) expireElementsRef(w *Worker, sh *Shard, r arena.Ref, limit int) (removed int) {
	e := entry.At(sh.a, r)
	w.name = append(w.name[:0], e.Key()...)
	k := db.s.Key(w.name)
	if db.Expired(w, e) && db.s.deletesExpired(k) {
		e, p := db.find(k)
		db.expire(w, k, e, p)
		return 1
	}
	removed, there := db.ExpireElements(w, k, e, limit)
	w.Stats.ExpiredElementsActive += int64(removed)
	if removed == 0 && there {
		db.ScheduleElementExpiry(w, k) // it gets a nearer tag
	}
	return removed
}
