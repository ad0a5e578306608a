package keyspace

import (
	"hash/maphash"
	"maps"

	"vermilion/internal/base/invariants"
)

// A blessed key is a key that is exempt from eviction. Such keys are rare, so each partition keeps their names in a
// map, which is nil until the first key is blessed.

// Bless sets whether the existing key k is exempt from eviction, and reports whether the setting changed.
func (db *DB) Bless(w *Worker, k Key, on bool) (changed bool) {
	p := db.partition(k)
	switch {
	case p.isBlessed(k.Name) == on:
		return false
	case !on:
		delete(p.blessed, string(k.Name))
		db.counts[db.s.StripeOf(k)].blessed--
		return true
	case p.blessed == nil:
		p.blessed = map[string]struct{}{}
		db.s.anyBlessed.Store(true)
	}
	p.blessed[string(k.Name)] = struct{}{}
	db.counts[db.s.StripeOf(k)].blessed++
	return true
}

// Blessed reports whether k is exempt from eviction.
func (db *DB) Blessed(k Key) bool { return db.partition(k).isBlessed(k.Name) }

func (p *partition) isBlessed(name []byte) bool {
	_, ok := p.blessed[string(name)]
	return ok
}

// ScanBlessed visits the names of blessed keys, starting at cursor. It processes a whole stripe at a time, until it has
// visited at least count names. It returns the next cursor, or 0 at the end. The guarantees of SCAN apply.
func (db *DB) ScanBlessed(w *Worker, cursor uint64, count int, visit func(name string)) uint64 {
	if invariants.Enabled {
		w.mustCoverDB(db)
	}
	stripes := len(db.s.stripes)
	for i := int(min(cursor, uint64(stripes))); i < stripes; i++ {
		if count <= 0 {
			return uint64(i)
		}
		w.LockStripe(i)
		for j := i; j < len(db.partitions); j += stripes {
			for name := range db.partitions[j].blessed {
				if _, overridden := db.s.overrides[maphash.String(db.s.seed, name)]; !overridden {
					visit(name)
					count--
				}
			}
		}
		w.Unlock()
		for _, h := range db.s.overridesBetween(positionIn(i, 0), positionIn(i+1, 0)) { // see scan_overrides.go
			if k := db.s.lockOverridden(w, h); db.Blessed(k) {
				visit(string(k.Name))
				count--
			}
			w.Unlock()
		}
	}
	return 0
}

// BlessedKeys holds the names of the blessed keys, indexed by database. It is nil if there are none.
type BlessedKeys []map[string]struct{}

// Has reports whether the named key of database db is in the set.
func (b BlessedKeys) Has(db int, name []byte) bool {
	if b == nil {
		return false
	}
	_, ok := b[db][string(name)]
	return ok
}

// CountBlessed returns the number of blessed keys. It locks the stripes one at a time.
func (s *Space) CountBlessed(w *Worker) (n int) {
	if !s.anyBlessed.Load() {
		return 0
	}
	for db := range s.UsedDBs {
		db.readStripes(w, func(i int) { n += db.counts[i].blessed })
	}
	return n
}

// BlessedKeys returns a copy of the names of all blessed keys. The gate must be held exclusively.
func (s *Space) BlessedKeys() BlessedKeys {
	if !s.anyBlessed.Load() {
		return nil
	}
	all := make(BlessedKeys, len(s.dbs))
	for i, db := range s.dbs {
		all[i] = map[string]struct{}{}
		for j := range db.partitions {
			maps.Copy(all[i], db.partitions[j].blessed)
		}
	}
	return all
}

// HasBlessed reports whether any key has ever been blessed. Any goroutine may call it.
func (s *Space) HasBlessed() bool { return s.anyBlessed.Load() }
