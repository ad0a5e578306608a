package keyspace

import (
	"hash/maphash"
	"maps"
	"slices"

	"vermilion/internal/types"
)

// The part in which a key lives follows from the hash of its name, so a renamed key most often belongs to another part,
// and its value, which lies in its shard's arena, would have to be copied: with a million elements that would lock the
// two shards for half a second. Instead a large value stays where it is, and the new name moves to its part.
//
//	RENAME new live      before: Key("live") = part 3      new ──> part 9: a million elements
//	                     after:  Key("live") = part 9     live ──> part 9: the same
//
// If further versions of live are made under the name new as well, live has to move only once. In a cluster the part is
// the slot: there both names of a RENAME have the same one.

// home is the part of a name that does not live where its hash says.
type home struct {
	name string
	part int
}

// homesLooked is how many homes are looked at when there is a new one, and given up if neither a key nor a client needs
// them.
const homesLooked = 4

// settled is the hash of a key whose name has the hash h.
func (s *Space) settled(h uint64) uint64 {
	if at, ok := s.homes[h]; ok {
		return h&^(s.mask<<partShift) | uint64(at.part)<<partShift
	}
	return h
}

// Settlements counts the names that have moved to another part: a Key made before the last one may be wrong.
func (s *Space) Settlements() int64 { return s.settlements }

// Costly says that k's value is so large that it should not be copied to make it that of the key to.
func (db *DB) Costly(k, to Key) bool {
	e := db.Peek(k)
	if e.IsNil() || db.arena(k) == db.arena(to) {
		return false
	}
	_, large := types.ReadCost(db.arena(k), e)
	return large
}

// Settle has the name of to live in the part of k from now on, and returns its key. If a database has a key of that
// name, it stays where it is. The gate must be closed.
func (s *Space) Settle(w *Worker, to, k Key) Key {
	if s.hasName(to) {
		return to
	}
	s.moveName(w, to, s.partOf(k.Hash))
	looked := 0
	for _, at := range s.homes { // in another order each time
		looked++
		if looked > homesLooked {
			break
		}
		if old := s.Key([]byte(at.name)); at.name != string(to.Name) && !s.hasName(old) && !s.awaited(old) {
			s.moveName(w, old, s.partOf(maphash.Bytes(s.seed, old.Name)))
		}
	}
	return s.Key(to.Name)
}

// hasName says whether any database has a key of that name.
func (s *Space) hasName(k Key) bool {
	for _, db := range s.dbs {
		if db.parts[s.partOf(k.Hash)].keys.Len() == 0 {
			continue
		}
		e, _ := db.find(k)
		if !e.IsNil() {
			return true
		}
	}
	return false
}

// awaited says whether a client waits for a key of that name or watches it.
func (s *Space) awaited(k Key) bool {
	sh := s.shards[s.ShardOf(k)]
	if sh.waiting[string(k.Name)] != nil {
		return true
	}
	return len(sh.watched) > 0 && slices.ContainsFunc(s.dbs, func(db *DB) bool {
		return sh.watched[watchKey{db, string(k.Name)}] != nil
	})
}

// moveName changes the part of a name, which no database has, and all that is noted of it under its old hash.
func (s *Space) moveName(w *Worker, k Key, part int) {
	h := maphash.Bytes(s.seed, k.Name)
	if s.partOf(h) == part {
		delete(s.homes, h)
	} else {
		if s.homes == nil {
			s.homes = map[uint64]home{}
		}
		s.homes[h] = home{string(k.Name), part}
	}
	s.settlements++
	now := s.Key(k.Name)
	from, to := s.shards[s.ShardOf(k)], s.shards[s.ShardOf(now)]
	if l := from.waiting[string(k.Name)]; l != nil {
		delete(from.waiting, string(k.Name))
		l.key.Hash = now.Hash
		to.addWaiting(l)
	}
	for _, db := range s.dbs {
		if len(from.own)+len(from.watched) == 0 {
			break
		}
		delete(from.own, ownKey{db, string(k.Name)})
		id := watchKey{db, string(k.Name)}
		if list := from.watched[id]; list != nil {
			delete(from.watched, id)
			to.addWatched(id, list)
			for _, it := range list {
				it.key.Hash = now.Hash
			}
		}
	}
	correct := func(other *Key) {
		if other.Hash == k.Hash && string(other.Name) == string(k.Name) {
			other.Hash = now.Hash
		}
	}
	for _, sh := range s.shards {
		if len(sh.waiting) == 0 { // quicker than to begin a walk through the map
			continue
		}
		for _, l := range sh.waiting {
			for _, waiter := range l.queue {
				for _, keys := range [...][]Key{waiter.Keys, waiter.Also} {
					for i := range keys {
						correct(&keys[i])
					}
				}
			}
		}
	}
	for i := range w.Ready {
		correct(&w.Ready[i].Key)
	}
}

// adoptHomes has all names live where they do in t, a twin that is about to take over; the gate must be closed.
func (s *Space) adoptHomes(w *Worker, t *Space) {
	for _, homes := range []map[uint64]home{maps.Clone(s.homes), t.homes} {
		for _, at := range homes {
			name := []byte(at.name)
			if part := t.partOf(t.Key(name).Hash); part != s.partOf(s.Key(name).Hash) {
				s.moveName(w, s.Key(name), part)
			}
		}
	}
}
