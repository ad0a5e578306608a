package keyspace

import (
	"vermilion/internal/base/invariants"
	"vermilion/internal/config"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
	"vermilion/internal/types"
)

// LookupFlags suppress the side effects of a lookup.
type LookupFlags uint8

// Flags of Lookup.
const (
	NoTouch  LookupFlags = 1 << iota // do not update the access clock
	NoStats                          // do not count a hit or miss
	NoNotify                         // do not publish a keymiss event
	NoValue                          // do not read a cold value, because the caller needs only the key; see cold.go
)

// find returns k's entry, even if it has expired, and its position in the table.
func (db *DB) find(k Key) (entry.Entry, table.Probe) {
	a := db.arena(k)
	p := db.partition(k).keys.Find(a, k.Hash)
	for p.Next(a) {
		if e := entry.At(a, p.Ref()); string(e.Key()) == string(k.Name) {
			return e, p
		}
	}
	return entry.Entry{}, p
}

// Read returns k's entry for reading. The entry is nil if the key does not exist or has expired. It points into the
// arena, and is valid until the stripe is unlocked or the key is written.
func (db *DB) Read(w *Worker, k Key) entry.Entry { return db.Lookup(w, k, 0) }

// Lookup is Read with flags.
func (db *DB) Lookup(w *Worker, k Key, flags LookupFlags) entry.Entry {
	if invariants.Enabled {
		w.mustHold(db.stripeOf(k))
		w.mustCoverKey(db, k)
	}
	e, p := db.find(k)
	if !e.IsNil() && e.HasExpiry() && db.expired(w, e) {
		db.dropExpired(w, k, e, p)
		e = entry.Entry{}
	}
	if e.IsNil() {
		if flags&NoStats == 0 {
			w.Stats.Misses++
			if db.isCache() {
				w.Stats.CacheMisses++
			}
		}
		if flags&NoNotify == 0 {
			w.Notify(config.NotifyKeyMiss, "keymiss", db, k.Name)
		}
		return e
	}
	if flags&NoStats == 0 {
		w.Stats.Hits++
		if db.isCache() {
			w.Stats.CacheHits++
		}
	}
	if flags&NoTouch == 0 && !w.s.lrm {
		w.touch(e)
	}
	if e.Cold() && flags&NoValue == 0 {
		return db.readCold(w, k, e, p, flags)
	}
	if e.CompressedRoot() && flags&NoTouch == 0 {
		db.countRead(w, k, e)
	}
	return e
}

func (db *DB) isCache() bool { return db.s.cfg.HasCaches() && !db.s.cfg.Protects(db.Index) }

// Write returns k's entry for modification in place, after letting any running snapshot capture the old value. The
// entry is nil if the key does not exist or has expired.
func (db *DB) Write(w *Worker, k Key) entry.Entry {
	e := db.WriteKey(w, k)
	switch {
	case e.IsNil():
	case e.IsTriedCollection():
		db.expandForWrite(w, k, e)
	case e.Cold():
		return db.Resident(w, k)
	}
	return e
}

// WriteKey is like Write, for a command that changes the key's name or expiry, or replaces its value. The value must
// not be used, because it may be compressed or cold.
func (db *DB) WriteKey(w *Worker, k Key) entry.Entry {
	if invariants.Enabled {
		w.mustHold(db.stripeOf(k))
		w.mustCoverKey(db, k)
	}
	e, p := db.find(k)
	if e.IsNil() {
		return e
	}
	if e.HasExpiry() && db.expired(w, e) {
		db.expire(w, k, e, p)
		return entry.Entry{}
	}
	db.preserve(w, k, e)
	w.touch(e)
	return e
}

// Peek returns k's entry, even if it has expired, without any side effect.
func (db *DB) Peek(k Key) entry.Entry { return db.Value(k, db.PeekKey(k)) }

// PeekKey is like Peek, for a caller that does not use the value, which may be cold.
func (db *DB) PeekKey(k Key) entry.Entry {
	if invariants.Enabled {
		db.holderMustCoverKey(k)
	}
	e, _ := db.find(k)
	return e
}

// Add creates the key k, which must not exist, with a collection as its value. The collection's root block must be in
// the arena of k's stripe.
func (db *DB) Add(w *Worker, k Key, t entry.Type, enc entry.Encoding, root arena.Ref) entry.Entry {
	return db.AddWithExpiry(w, k, t, enc, root, NoExpiry)
}

// AddWithExpiry is like Add, and also sets the key's expiry, which is a Unix time in milliseconds or NoExpiry.
func (db *DB) AddWithExpiry(
	w *Worker, k Key, t entry.Type, enc entry.Encoding, root arena.Ref, expiry int64,
) entry.Entry {
	s := entry.Shape{Type: t, Encoding: enc, KeyLen: len(k.Name), Expiry: expiry >= 0, Weighed: db.s.tier != nil}
	e := db.insert(w, k, &s)
	e.SetRoot(root)
	db.indexValue(w, k, e)
	if s.Expiry {
		e.SetExpiry(expiry)
		db.indexExpiry(w, k, expiry)
	}
	return e
}

// Put is like Add, but overwrites any existing value and expiry.
func (db *DB) Put(w *Worker, k Key, t entry.Type, enc entry.Encoding, root arena.Ref) {
	s := entry.Shape{Type: t, Encoding: enc, KeyLen: len(k.Name), Weighed: db.s.tier != nil}
	e := db.overwrite(w, k, &s, NoExpiry)
	e.SetRoot(root)
	db.indexValue(w, k, e)
}

// insert creates an entry for a key that does not exist, and publishes the "new" event.
func (db *DB) insert(w *Worker, k Key, s *entry.Shape) entry.Entry {
	if invariants.Enabled {
		w.mustCoverKey(db, k)
	}
	if ss := db.s.slotSnapshot; ss != nil {
		ss.preserve(w, db, k, entry.Entry{})
	}
	a := db.arena(k)
	r := a.Alloc(s.Size())
	e := s.Init(a, r, k.Name)
	w.initMetadata(e)
	keys := &db.partition(k).keys
	oldBytes := keys.BucketBytes()
	keys.Insert(a, k.Hash, table.TagOf(k.Hash), r, w.s.hash)
	db.countKey(w, k, 1, oldBytes)
	db.countSpillable(k, e, 1)
	db.stripeOf(k).finishedWith = entry.NoCodec
	w.Notify(config.NotifyNew, "new", db, k.Name)
	return e
}

// move reallocates the entry at p with the memory layout s, and returns the new entry. It keeps the access clock and
// the snapshot bit. It keeps the value if the type, encoding, string length and frame length are unchanged, and the
// expiry if s has a field for one.
func (db *DB) move(k Key, e entry.Entry, p table.Probe, s *entry.Shape) entry.Entry {
	a := db.arena(k)
	old := p.Ref()
	r := a.Alloc(s.Size())
	n := s.Init(a, r, e.Key())
	n.SetClock(e.Clock())
	n.SetSnapshotBit(e.SnapshotBit())
	n.SetFrozen(e.Frozen())
	n.SetWeight(e.Weight())
	db.countSpillable(k, e, -1)
	db.countSpillable(k, n, 1)
	was := entry.ShapeOf(e)
	if was.Type == s.Type && was.Encoding == s.Encoding && was.StrLen == s.StrLen && was.FrameLen == s.FrameLen {
		n.CopyPayload(e)
	}
	p.Replace(r)
	if e.Type() != entry.String && e.Volatile() {
		n.SetVolatile(true)
		db.elementEntry(k, old).Repoint(a, r)
	}
	if ms, ok := e.Expiry(); ok {
		if s.Expiry {
			n.SetExpiry(ms)
			db.repointExpiry(k, old, r)
		} else {
			db.unindexExpiry(k, old)
		}
	}
	a.Free(old)
	return n
}

// Delete deletes k and reports whether it existed. An expired key counts as missing if this server is responsible for
// expiring it. On a replica, for example, it still counts as existing. If lazy is true, a large value is freed in the
// background.
func (db *DB) Delete(w *Worker, k Key, lazy bool) bool {
	if invariants.Enabled {
		w.mustHold(db.stripeOf(k))
		w.mustCoverKey(db, k)
	}
	e, p := db.find(k)
	if e.IsNil() {
		return false
	}
	if db.Expired(w, e) && db.s.deletesExpired(w, k) {
		db.expire(w, k, e, p)
		return false
	}
	db.remove(w, k, e, p, lazy)
	return true
}

// remove deletes the entry at p and frees its value.
func (db *DB) remove(w *Worker, k Key, e entry.Entry, p table.Probe, lazy bool) {
	db.preserve(w, k, e)
	db.freeValue(w, k, e, lazy)
	db.unlink(w, k, e, p)
}

// unlink removes the entry at p from all tables and frees the entry. It does not free the entry's value.
func (db *DB) unlink(w *Worker, k Key, e entry.Entry, p table.Probe) {
	a, r := db.arena(k), p.Ref()
	if e.HasExpiry() {
		db.unindexExpiry(k, r)
	}
	db.unindexValue(w, k, e, r)
	partition := db.partition(k)
	oldBytes := partition.keys.BucketBytes()
	partition.keys.Delete(a, k.Hash, p)
	db.countKey(w, k, -1, oldBytes)
	db.countSpillable(k, e, -1)
	if partition.blessed != nil {
		db.Bless(w, k, false)
	}
	a.Free(r)
}

// freeValue frees e's value. A large value is freed in the background if lazy is true. A very large value is freed in
// the background regardless of lazy. A value that a snapshot is still reading is left for the snapshot to free.
func (db *DB) freeValue(w *Worker, k Key, e entry.Entry, lazy bool) {
	if e.Cold() {
		db.s.log.Free(addressOf(e))
		return
	}
	a, limit := db.arena(k), forcedLazyFreeThreshold
	if e.Frozen() && types.TransferToSnapshot(a, e) {
		return
	}
	if lazy {
		limit = lazyFreeThreshold
	}
	if st := db.stripeOf(k); types.FreeEffort(a, e) > limit && len(st.freeQueue) < maxFreeQueueLen {
		st.discard(w.s, freeJob{value: types.Detach(e), implicit: !lazy})
		return
	}
	types.Free(a, e)
}

// Transfer moves k, with its expiry, to dstKey in database dst. dstKey must not exist. The value is copied only if the
// two keys are in different stripes.
func (db *DB) Transfer(w *Worker, k Key, dst *DB, dstKey Key) {
	e, p := db.find(k)
	if e.Cold() { // a record has the name and the database of its key
		dst.tookFromDisk(w, dstKey, ColdSize(e))
		e = db.promote(w, k, e, p)
	}
	db.preserve(w, k, e)
	s := entry.ShapeOf(e)
	s.KeyLen = len(dstKey.Name)
	n := dst.insert(w, dstKey, &s)
	e, p = db.find(k) // look k up again, because the insert may have changed the table
	if srcArena, dstArena := db.arena(k), dst.arena(dstKey); srcArena == dstArena {
		n.CopyPayload(e)
		n.SetFrozen(e.Frozen())
	} else {
		types.Copy(dstArena, n, srcArena, e)
		types.Free(srcArena, e)
	}
	n.SetClock(e.Clock())
	if ms, ok := e.Expiry(); ok {
		n.SetExpiry(ms)
		dst.indexExpiry(w, dstKey, ms)
	}
	if db.Blessed(k) {
		dst.Bless(w, dstKey, true)
	}
	dst.indexValue(w, dstKey, n)
	db.unlink(w, k, e, p)
}

// Copy copies k, with its expiry, to dstKey in database dst. dstKey must not exist.
func (db *DB) Copy(w *Worker, k Key, dst *DB, dstKey Key) {
	dst.tookFromDisk(w, dstKey, db.ColdSize(k))
	s := entry.ShapeOf(db.Peek(k))
	s.KeyLen = len(dstKey.Name)
	n := dst.insert(w, dstKey, &s)
	e := db.Peek(k)
	if c := db.s.copier; c.hasCopy(w, db, k, dst.arena(dstKey)) {
		c.transferTo(w, n)
	} else {
		types.Copy(dst.arena(dstKey), n, db.arena(k), e)
	}
	if ms, ok := e.Expiry(); ok {
		n.SetExpiry(ms)
		dst.indexExpiry(w, dstKey, ms)
	}
	dst.indexValue(w, dstKey, n)
}

// Tables calls visit with the key table, the expiry index and the arena of each partition, for statistics. The gate
// must be held exclusively.
func (db *DB) Tables(visit func(keys, expires *table.Table, a *arena.Arena)) {
	for i := range db.partitions {
		visit(&db.partitions[i].keys, &db.partitions[i].expires, db.s.stripe(i).a)
	}
}
