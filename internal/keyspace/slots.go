package keyspace

import (
	"vermilion/internal/base/invariants"
	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
)

// In cluster mode a slot is a part of its own. Its shard must be locked by w for what follows, or the gate closed.

// SlotOf is the hash slot of a key, in cluster mode.
func (s *Space) SlotOf(k Key) int { return s.partOf(k.Hash) }

// LockSlot locks the shard that a slot lives in; the worker must hold none.
func (w *Worker) LockSlot(slot int) { w.LockShard(slot & (len(w.s.shards) - 1)) }

// SlotLen is the number of keys in a slot.
func (db *DB) SlotLen(slot int) int { return db.parts[slot].keys.Len() }

// SlotLen is the number of keys in a slot, in all databases.
func (s *Space) SlotLen(slot int) (n int) {
	for _, db := range s.dbs {
		n += db.SlotLen(slot)
	}
	return n
}

// hides says whether a part is a hidden slot.
func (s *Space) hides(part int) bool { return s.Hidden != nil && s.Hidden(part) }

// ListedIn is SlotLen, but 0 if the slot is hidden.
func (db *DB) ListedIn(slot int) int {
	if db.s.hides(slot) {
		return 0
	}
	return db.SlotLen(slot)
}

// Hides says whether an entry is of a hidden slot.
func (s *Space) Hides(e entry.Entry) bool {
	return s.Hidden != nil && s.Hidden(s.SlotOf(s.Key(e.Key())))
}

// Listed is Len without the keys of hidden slots.
func (db *DB) Listed(w *Worker) int {
	if invariants.Enabled {
		w.mustCoverDB(db)
	}
	n := db.Len(w)
	for slot := 0; db.s.Hidden != nil && slot < len(db.parts); slot++ {
		if db.s.Hidden(slot) {
			w.LockSlot(slot)
			n -= db.SlotLen(slot)
			w.Unlock()
		}
	}
	return max(n, 0) // others write meanwhile
}

// EachInSlot visits up to most entries of a slot; visit may change nothing.
func (db *DB) EachInSlot(w *Worker, slot, most int, visit func(e entry.Entry)) {
	if invariants.Enabled {
		w.mustCoverDB(db)
	}
	p, a := &db.parts[slot], db.s.shard(slot).a
	for place, first := uint64(0), true; (first || place != 0) && most > 0; first = false {
		w.refs, place = p.keys.Walk(a, place, w.refs[:0])
		for _, r := range w.refs[:min(most, len(w.refs))] {
			visit(entry.At(a, r))
			most--
		}
	}
}

// EmptySlot deletes all keys of a slot, in all databases, and logs the deletions. Keyspace events are sent only if gone
// is set: the keys are deleted, not just moved to another node.
func (s *Space) EmptySlot(w *Worker, slot int, gone bool) {
	for _, db := range s.dbs {
		db.emptySlot(w, slot, gone)
	}
}

func (db *DB) emptySlot(w *Worker, slot int, gone bool) {
	names := make([][]byte, 0, db.SlotLen(slot))
	db.EachInSlot(w, slot, cap(names), func(e entry.Entry) { names = append(names, append([]byte(nil), e.Key()...)) })
	db.dropNamed(w, names, gone)
}

// EmptySlotStep is EmptySlot for about most keys of one database whose slot has moved, from a place on, 0 being its
// start. It returns where the next step goes on, and whether there is one. The worker must hold no lock.
func (db *DB) EmptySlotStep(w *Worker, slot int, place uint64, most int) (next uint64, more bool) {
	var names [][]byte
	at, next := db.ScanSlots(w, slot, slot, place, most, func(e entry.Entry) {
		names = append(names, append([]byte(nil), e.Key()...))
	})
	w.LockSlot(slot)
	defer w.Unlock()
	db.dropNamed(w, names, false)
	return next, at == slot
}

// dropNamed deletes keys of a slot.
func (db *DB) dropNamed(w *Worker, names [][]byte, gone bool) {
	for _, name := range names {
		k := db.s.Key(name)
		if db.Delete(w, k, true) {
			db.logDeletion(w, true, name)
			db.modified(w, k, false)
			if gone {
				w.Notify(config.NotifyGeneric, "del", db, name)
			}
			w.Dirty++
		}
	}
}
