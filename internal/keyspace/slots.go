package keyspace

import (
	"vermilion/internal/base/invariants"
	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
)

// In cluster mode a slot is a part of its own. Its shard must be locked by w for what follows, or the gate closed.

// SlotOf is the hash slot of a key, in cluster mode.
func (s *Space) SlotOf(k Key) int { return s.partitionOf(k.Hash) }

// LockSlot locks the shard that a slot lives in; the worker must hold none.
func (w *Worker) LockSlot(slot int) { w.LockShard(slot & (len(w.s.shards) - 1)) }

// SlotLen is the number of keys in a slot.
func (db *DB) SlotLen(slot int) int { return db.partitions[slot].keys.Len() }

// SlotLen is the number of keys in a slot, in all databases.
func (s *Space) SlotLen(slot int) (n int) {
	for _, db := range s.dbs {
		n += db.SlotLen(slot)
	}
	return n
}

// isHiddenSlot says whether a part is a hidden slot.
func (s *Space) isHiddenSlot(part int) bool { return s.Hidden != nil && s.Hidden(part) }

// VisibleSlotLen is SlotLen, but 0 if the slot is hidden.
func (db *DB) VisibleSlotLen(slot int) int {
	if db.s.isHiddenSlot(slot) {
		return 0
	}
	return db.SlotLen(slot)
}

// IsHidden says whether an entry is of a hidden slot.
func (s *Space) IsHidden(e entry.Entry) bool {
	return s.Hidden != nil && s.Hidden(s.SlotOf(s.Key(e.Key())))
}

// VisibleLen is Len without the keys of hidden slots.
func (db *DB) VisibleLen(w *Worker) int {
	if invariants.Enabled {
		w.mustCoverDB(db)
	}
	n := db.Len(w)
	for slot := 0; db.s.Hidden != nil && slot < len(db.partitions); slot++ {
		if db.s.Hidden(slot) {
			w.LockSlot(slot)
			n -= db.SlotLen(slot)
			w.Unlock()
		}
	}
	return max(n, 0) // others write meanwhile
}

// EachInSlot visits up to most entries of a slot; visit may change nothing.
func (db *DB) EachInSlot(w *Worker, slot, limit int, visit func(e entry.Entry)) {
	if invariants.Enabled {
		w.mustCoverDB(db)
	}
	p, a := &db.partitions[slot], db.s.shard(slot).a
	for cursor, first := uint64(0), true; (first || cursor != 0) && limit > 0; first = false {
		w.refs, cursor = p.keys.Walk(a, cursor, w.refs[:0])
		for _, r := range w.refs[:min(limit, len(w.refs))] {
			visit(entry.At(a, r))
			limit--
		}
	}
}

// EmptySlot deletes all keys of a slot, in all databases, and logs the deletions. Keyspace events are sent only if gone
// is set: the keys are deleted, not just moved to another node.
func (s *Space) EmptySlot(w *Worker, slot int, absent bool) {
	for _, db := range s.dbs {
		db.emptySlot(w, slot, absent)
	}
}

func (db *DB) emptySlot(w *Worker, slot int, absent bool) {
	names := make([][]byte, 0, db.SlotLen(slot))
	db.EachInSlot(w, slot, cap(names), func(e entry.Entry) { names = append(names, append([]byte(nil), e.Key()...)) })
	db.deleteKeys(w, names, absent)
}

// EmptySlotStep is EmptySlot for about most keys of one database whose slot has moved, from a place on, 0 being its
// start. It returns where the next step goes on, and whether there is one. The worker must hold no lock.
func (db *DB) EmptySlotStep(w *Worker, slot int, cursor uint64, limit int) (next uint64, more bool) {
	var names [][]byte
	at, next := db.ScanSlots(w, slot, slot, cursor, limit, func(e entry.Entry) {
		names = append(names, append([]byte(nil), e.Key()...))
	})
	w.LockSlot(slot)
	defer w.Unlock()
	db.deleteKeys(w, names, false)
	return next, at == slot
}

// deleteKeys deletes keys of a slot.
func (db *DB) deleteKeys(w *Worker, names [][]byte, absent bool) {
	for _, name := range names {
		k := db.s.Key(name)
		if db.Delete(w, k, true) {
			db.logDeletion(w, true, name)
			db.modified(w, k, false)
			if absent {
				w.Notify(config.NotifyGeneric, "del", db, name)
			}
			w.Dirty++
		}
	}
}
