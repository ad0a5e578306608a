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

// partitionOverride is the part of a name that does not live where its hash says.
type partitionOverride struct {
	name      string
	partition int
}

// overrideGCSample is how many homes are looked at when there is a new one, and given up if neither a key nor a client
// needs them.
const overrideGCSample = 4

// applyOverride is the hash of a key whose name has the hash h.
func (s *Space) applyOverride(h uint64) uint64 {
	if at, ok := s.overrides[h]; ok {
		return h&^(s.mask<<partitionShift) | uint64(at.partition)<<partitionShift
	}
	return h
}

// OverrideEpoch counts the names that have moved to another part: a Key made before the last one may be wrong.
func (s *Space) OverrideEpoch() int64 { return s.overrideEpoch }

// CostlyToMove says that k's value is so large that it should not be copied to make it that of the key to.
func (db *DB) CostlyToMove(k, to Key) bool {
	e := db.Peek(k)
	if e.IsNil() || db.arena(k) == db.arena(to) {
		return false
	}
	_, large := types.ReadCost(db.arena(k), e)
	return large
}

// OverridePartition has the name of to live in the part of k from now on, and returns its key. If a database has a key
// of that name, it stays where it is. The gate must be closed.
func (s *Space) OverridePartition(w *Worker, to, k Key) Key {
	if s.existsInAnyDB(to) {
		return to
	}
	s.moveName(w, to, s.partitionOf(k.Hash))
	looked := 0
	for _, at := range s.overrides { // in another order each time
		looked++
		if looked > overrideGCSample {
			break
		}
		if old := s.Key([]byte(at.name)); at.name != string(to.Name) && !s.existsInAnyDB(old) && !s.isAwaitedOrWatched(old) {
			s.moveName(w, old, s.partitionOf(maphash.Bytes(s.seed, old.Name)))
		}
	}
	return s.Key(to.Name)
}

// existsInAnyDB says whether any database has a key of that name.
func (s *Space) existsInAnyDB(k Key) bool {
	for _, db := range s.dbs {
		if db.partitions[s.partitionOf(k.Hash)].keys.Len() == 0 {
			continue
		}
		e, _ := db.find(k)
		if !e.IsNil() {
			return true
		}
	}
	return false
}

// isAwaitedOrWatched says whether a client waits for a key of that name or watches it.
func (s *Space) isAwaitedOrWatched(k Key) bool {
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
	if s.partitionOf(h) == part {
		delete(s.overrides, h)
	} else {
		if s.overrides == nil {
			s.overrides = map[uint64]partitionOverride{}
		}
		s.overrides[h] = partitionOverride{string(k.Name), part}
	}
	s.overrideEpoch++
	now := s.Key(k.Name)
	from, to := s.shards[s.ShardOf(k)], s.shards[s.ShardOf(now)]
	if l := from.waiting[string(k.Name)]; l != nil {
		delete(from.waiting, string(k.Name))
		l.key.Hash = now.Hash
		to.addWaiting(l)
	}
	for _, db := range s.dbs {
		if len(from.localExpiries)+len(from.watched) == 0 {
			break
		}
		delete(from.localExpiries, localKey{db, string(k.Name)})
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
				for _, keys := range [...][]Key{waiter.Keys, waiter.ExtraKeys} {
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

// adoptOverrides has all names live where they do in t, a twin that is about to take over; the gate must be closed.
func (s *Space) adoptOverrides(w *Worker, t *Space) {
	for _, overrides := range []map[uint64]partitionOverride{maps.Clone(s.overrides), t.overrides} {
		for _, at := range overrides {
			name := []byte(at.name)
			if part := t.partitionOf(t.Key(name).Hash); part != s.partitionOf(s.Key(name).Hash) {
				s.moveName(w, s.Key(name), part)
			}
		}
	}
}
