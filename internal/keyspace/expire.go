package keyspace

import (
	"time"

	"vermilion/internal/config"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
)

// ExpiryMode says what becomes of a key whose time has come.
type ExpiryMode uint8

// The modes of expiry.
const (
	ExpireDelete ExpiryMode = iota // a master removes it
	ExpireHide                     // a replica hides it and waits for its master's DEL; so with import-mode
	ExpireKeep                     // loading: it is there; the same for a Worker that Obeys
)

// SetExpiryMode sets what becomes of expired keys; the gate must be closed.
func (s *Space) SetExpiryMode(m ExpiryMode) { s.expiry = m }

// ExpiryMode is what SetExpiryMode set.
func (s *Space) ExpiryMode() ExpiryMode { return s.expiry }

// SetActiveExpire switches the active search for expired keys.
func (s *Space) SetActiveExpire(on bool) { s.noActive.Store(!on) }

// expired says that an entry with an expiry has to be treated as gone.
func (db *DB) expired(w *Worker, e entry.Entry) bool {
	ms, _ := e.Expiry()
	return w.Now > ms && w.s.expiry != ExpireKeep && !w.FromMaster && !w.ImportSource
}

// Expired says whether e is past its time, for commands that look at entries which a lookup did not return.
func (db *DB) Expired(w *Worker, e entry.Entry) bool { return e.HasExpiry() && db.expired(w, e) }

// dropExpired removes an entry whose time has come, unless this server may only hide it.
func (db *DB) dropExpired(w *Worker, k Key, e entry.Entry, p table.Probe) {
	if db.s.deletesExpired(k) {
		db.expire(w, k, e, p)
	}
}

// deletesExpired reports whether it is up to this server to delete k, or its elements, when they have expired.
func (s *Space) deletesExpired(k Key) bool {
	return s.expiry == ExpireDelete && (s.Migrating == nil || !s.Migrating(s.SlotOf(k)))
}

// expire removes an entry whose time has come. Writers do so even where readers only hide it (a replica that takes
// writes), as in Redis; otherwise the key would be there twice.
func (db *DB) expire(w *Worker, k Key, e entry.Entry, p table.Probe) {
	w.Stats.Expired++
	lazy := w.s.cfg.LazyfreeLazyExpire
	db.remove(w, k, e, p, lazy)
	db.logDeletion(w, lazy, k.Name)
	w.Notify(config.NotifyExpired, "expired", db, k.Name)
	db.modified(w, k, false)
}

// SetExpiry gives k, whose entry Write returned, an expiry in Unix milliseconds, and returns the entry, which may
// have moved.
func (db *DB) SetExpiry(w *Worker, k Key, e entry.Entry, ms int64) entry.Entry {
	if e.HasExpiry() {
		e.SetExpiry(ms)
		_, p := db.find(k)
		db.retagExpiry(w, k, p.Ref(), ms)
		return e
	}
	_, p := db.find(k)
	s := entry.ShapeOf(e)
	s.Expiry = true
	e = db.move(k, e, p, &s)
	e.SetExpiry(ms)
	db.indexExpiry(w, k, ms)
	return e
}

// Persist takes k's expiry away and returns the entry, which may have moved, and whether it had one.
func (db *DB) Persist(w *Worker, k Key, e entry.Entry) (entry.Entry, bool) {
	if !e.HasExpiry() {
		return e, false
	}
	_, p := db.find(k)
	s := entry.ShapeOf(e)
	s.Expiry = false
	return db.move(k, e, p, &s), true
}

// The index of expiries: see the package comment.

const (
	nearShift = 8  // a near tag's unit is 256 ms
	farShift  = 14 // a far tag's unit is 16 s, so that two of them are 128 near ones
	nearTags  = 128
	farTags   = 127
)

func nearTag(unit int64) uint8 { return uint8(uint64(unit)%nearTags) + 1 }
func farTag(unit int64) uint8  { return uint8(uint64(unit)%farTags) + 1 + nearTags }

// expiryTag is the tag of k's expiry ms when it is set at the time now; both are Unix ms. What is due in the present
// far unit or the next one has a near tag. Any other entry has a far one: that of its time, or, since the tags go
// round, of an earlier time at which it will get another one. The hash spreads these over all units.
func expiryTag(k Key, ms, now int64) uint8 {
	unit, present := ms>>farShift, now>>farShift
	if unit <= present+1 {
		return nearTag(ms >> nearShift)
	}
	if unit > present+farTags-2 {
		unit = present + farTags/2 + int64(k.Hash%(farTags/2))
	}
	return farTag(unit)
}

// tagCount is how many entries of a shard have each tag, in all databases.
type tagCount struct {
	present table.TagSet // tags that any entry has
	n       [256]uint32
}

func (c *tagCount) add(tag uint8) {
	c.n[tag]++
	c.present.Add(tag)
}

func (c *tagCount) drop(tag uint8) {
	c.n[tag]--
	if c.n[tag] == 0 {
		c.present.Remove(tag)
	}
}

// expiryIndex is an index of entries by the time at which to look at them: see the package comment. Its methods need
// the lock of the shard, sh, that it lives in.
type expiryIndex struct {
	table.Table
	pass expiryPass
}

// add puts the entry in block r, whose key is k, into the index.
func (d *expiryIndex) add(w *Worker, sh *Shard, k Key, r arena.Ref, ms int64) {
	tag := expiryTag(k, ms, w.Now)
	d.Insert(sh.a, k.Hash, tag, r, w.s.hash)
	sh.tags.add(tag)
	d.pass.extendLookback(min(ms, w.Now))
}

// find is the place of an entry that is in the index.
func (d *expiryIndex) find(a *arena.Arena, k Key, r arena.Ref) table.Probe {
	p, ok := d.FindRef(a, k.Hash, r)
	if !ok {
		panic("BUG: keyspace: an entry with an expiry is not in the index of expiries")
	}
	return p
}

func (d *expiryIndex) repoint(a *arena.Arena, k Key, old, r arena.Ref) {
	p := d.find(a, k, old)
	p.Replace(r)
}

// retag gives an entry another time. extendLookback must follow if that may have come already.
func (d *expiryIndex) retag(sh *Shard, k Key, r arena.Ref, ms, now int64) {
	p, tag := d.find(sh.a, k, r), expiryTag(k, ms, now)
	sh.tags.drop(p.Tag())
	sh.tags.add(tag)
	p.SetTag(tag)
}

func (d *expiryIndex) remove(sh *Shard, k Key, r arena.Ref, hash table.Hash) {
	p := d.find(sh.a, k, r)
	sh.tags.drop(p.Tag())
	d.Delete(sh.a, k.Hash, p, hash)
}

// empty drops all entries.
func (d *expiryIndex) empty(sh *Shard) {
	d.EachTag(sh.a, sh.tags.drop)
	d.Clear(sh.a)
	d.pass = expiryPass{}
}

func (db *DB) indexExpiry(w *Worker, k Key, ms int64) {
	_, p := db.find(k)
	db.partition(k).expires.add(w, db.shardOf(k), k, p.Ref(), ms)
	db.trackLocalExpiry(w, k)
}

func (db *DB) repointExpiry(k Key, old, r arena.Ref) {
	db.partition(k).expires.repoint(db.arena(k), k, old, r)
}

func (db *DB) retagExpiry(w *Worker, k Key, r arena.Ref, ms int64) {
	d := &db.partition(k).expires
	d.retag(db.shardOf(k), k, r, ms, w.Now)
	d.pass.extendLookback(min(ms, w.Now))
	db.trackLocalExpiry(w, k)
}

func (db *DB) unindexExpiry(k Key, r arena.Ref) {
	db.partition(k).expires.remove(db.shardOf(k), k, r, db.s.hash)
}

// expiryPass is where the search for expired entries stands in one index. A pass reads all buckets from the last to the
// first; what has become due since the pass before began carries a tag between that time and now. The direction
// matters: removing what is due shrinks the table, which moves entries from its end to lower buckets, and those the
// pass has still to come to. Growth moves entries the other way, past the pass; so a pass looks back over two.
type expiryPass struct {
	left   uint32 // buckets to go; 0 between passes
	began  int64  // start of this pass, Unix ms; 0 if there was none yet, and no entry either
	before int64  // start of the last one
	since  int64  // start of the one before that
}

// start begins a pass over the index, which lives in sh, at the time now. It returns false if there is nothing to do:
// no entry of the shard has a tag that the pass would look for.
func (d *expiryIndex) start(sh *Shard, now int64) bool {
	e := &d.pass
	if d.Len() == 0 {
		if e.began != 0 { // a node of a cluster has thousands of empty parts, which need not be written to
			*e = expiryPass{}
		}
		return false
	}
	if set := dueTags(e.before, now); !set.Intersects(&sh.tags.present) {
		*e = expiryPass{began: now, before: now, since: now}
		return false
	}
	*e = expiryPass{began: now, before: e.began, since: e.before, left: uint32(d.Buckets())}
	return true
}

// extendLookback makes the next passes find an entry that got its tag at the time ms, or was due then already. That may
// have been before the last pass: a long script's clock stands still, a replica takes over what its master sent, and a
// system's clock may go back.
func (e *expiryPass) extendLookback(ms int64) {
	if e.began == 0 {
		e.began, e.before = ms, ms
	}
	e.began, e.before = min(e.began, ms), min(e.before, ms)
}

const (
	maxBucketsPerStep = 256 // buckets read, or parts passed over, under one lock
	maxKeysPerStep    = 32  // keys removed under one lock
)

// ExpireCycle searches all databases for expired keys and removes them. It works for at most budget, and rests up to
// pausesPerCycle times. It goes on where the last call stopped; so there may be one caller only. The worker must be
// outside the gate. It returns the number of keys removed, how long it has worked and whether it got round.
func (s *Space) ExpireCycle(w *Worker, budget time.Duration) (removed int, worked time.Duration, done bool) {
	if s.noActive.Load() {
		return 0, 0, true
	}
	pace := NewPacer()
	indexes := s.expiryIndexes()
	for todo := indexes; todo > 0; {
		n, passed := s.expireStep(w, s.expireNext, s.Now().UnixMilli())
		removed += n
		s.expireNext = (s.expireNext + passed) % indexes
		todo -= passed
		done = todo <= 0
		worked = pace.Worked()
		if worked > budget {
			break
		}
		pace.Step(budget / pausesPerCycle)
	}
	w.Enter() // statistics are read with the gate closed
	defer w.Leave()
	w.Stats.ActiveExpireNs += int64(worked)
	w.Stats.ExpiredActive += int64(removed)
	if !done {
		w.Stats.ExpireTimeCapReached++
	}
	return removed, worked, done
}

// expiryIndexes is how many indexes of expiries there are.
func (s *Space) expiryIndexes() int { return len(s.dbs) * (s.partitions + len(s.shards)) }

// expireStep goes on with the pass over one index, at the time now in Unix ms. It returns how many indexes are
// finished. Those of a shard come one after the other, database by database: first that of keys with elements that
// expire, then those of its parts. Where nothing expires, as in most databases and in most parts of a cluster's node,
// many are passed over under one lock.
func (s *Space) expireStep(w *Worker, next int, now int64) (removed, passed int) {
	w.Enter()
	defer w.Leave()
	if s.expiry != ExpireDelete {
		return 0, s.expiryIndexes() - next
	}
	each := 1 + s.partitions/len(s.shards) // indexes of a shard in one database
	all := each * len(s.dbs)
	i, n := next/all, next%all
	w.LockShard(i)
	defer w.Unlock()
	w.Now = now
	sh := s.shards[i]
	db, d := s.dbs[n/each], s.dbs[n/each].expiryIndexAt(i, n%each)
	for d.pass.left == 0 && !d.start(sh, now) {
		n++
		passed++
		if n == all || passed > maxBucketsPerStep {
			return 0, passed
		}
		db = s.dbs[n/each]
		d = db.expiryIndexAt(i, n%each)
	}
	if n%each == 0 {
		removed = db.expireElementsOf(w, sh, d)
	} else {
		removed = db.expireKeysOf(w, sh, d)
	}
	if d.pass.left == 0 {
		passed++
	}
	return removed, passed
}

// expiryIndexAt is index number n of a shard in this database.
func (db *DB) expiryIndexAt(shard, n int) *expiryIndex {
	if n == 0 {
		return &db.elements[shard]
	}
	return &db.partitions[shard+(n-1)*len(db.s.shards)].expires
}

// next is the entries of the next bucket of a pass that are to be looked at; ok is false if there is none.
func (d *expiryIndex) next(w *Worker, a *arena.Arena, set *table.TagSet) (refs []arena.Ref, ok bool) {
	d.pass.left = min(d.pass.left, uint32(d.Buckets()))
	if d.pass.left == 0 {
		return nil, false
	}
	d.pass.left--
	w.refs = d.Tagged(a, int(d.pass.left), set, w.refs[:0])
	return w.refs, true
}

// expireKeysOf removes some keys whose time has come.
func (db *DB) expireKeysOf(w *Worker, sh *Shard, d *expiryIndex) (removed int) {
	set := dueTags(d.pass.since, w.Now)
	for range maxBucketsPerStep {
		refs, ok := d.next(w, sh.a, &set)
		if !ok {
			break
		}
		for _, r := range refs {
			removed += db.expireRef(w, sh.a, r)
		}
		if removed >= maxKeysPerStep {
			break
		}
	}
	return removed
}

// expireRef removes the entry in block r if its time has come, and returns how many it has removed.
func (db *DB) expireRef(w *Worker, a *arena.Arena, r arena.Ref) int {
	e := entry.At(a, r)
	if !db.expired(w, e) {
		k := db.s.Key(e.Key())
		ms, _ := e.Expiry()
		db.partition(k).expires.retag(db.shardOf(k), k, r, ms, w.Now)
		return 0
	}
	// The name is copied because the entry is freed before the deletion is reported.
	w.name = append(w.name[:0], e.Key()...)
	k := db.s.Key(w.name)
	if !db.s.deletesExpired(k) {
		db.retagExpiry(w, k, r, w.Now) // the next pass looks again
		return 0
	}
	e, p := db.find(k)
	db.expire(w, k, e, p)
	return 1
}

// dueTags is the set of tags of expiries in [from, to], with those of the far unit that comes next: its entries have to
// get near tags in time.
func dueTags(from, to int64) (set table.TagSet) {
	from = min(from, to)
	last := to >> nearShift
	for unit := max(from>>nearShift, last-nearTags+1); unit <= last; unit++ {
		set.Add(nearTag(unit))
	}
	last = to>>farShift + 1
	for unit := max(from>>farShift, last-farTags+1); unit <= last; unit++ {
		set.Add(farTag(unit))
	}
	return set
}
