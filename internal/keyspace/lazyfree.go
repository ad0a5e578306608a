package keyspace

import (
	"sync/atomic"
	"time"

	"vermilion/internal/base/invariants"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
	"vermilion/internal/types"
)

const (
	// values with at most this many blocks are freed at once, as in Redis
	lazyFreeThreshold = 64
	// and so many if nobody has asked for the background: about half a millisecond
	forcedLazyFreeThreshold = 8192
	lazyStep                = 512                  // blocks freed under one lock
	lazyBurst               = time.Millisecond / 4 // see Pace; a million members take 150 ms then

	// maxTrash is how many values may wait in a shard; what is discarded then is freed at once. Clients that keep a
	// shard busy with making and unlinking large values would otherwise fill the memory: freeing has a turn only
	// between their commands.
	maxTrash = 16
)

// trash is a detached value, or a detached part of a flushed database, that waits for background freeing.
type trash struct {
	value    types.Detached
	implicit bool         // Redis would have freed the value at once: it is not counted as freed in the background
	keys     *table.Table // a flushed part's keys, whose values and entries go with it; nil: it is a value
	db       int          // of the keys when snapshot began
	// snapshot was running when the keys were flushed, or is nil. It reads the same table, and is handed what it has
	// not met before that is freed.
	snapshot *Snapshot
}

// lazyFreer frees in the background what is too large to be freed while others wait. Values stay in their shard's
// arena, so they are freed in small steps under the shard's lock.
type lazyFreer struct {
	pending atomic.Int64 // objects
	wake    chan struct{}
}

// discard leaves a value to the background; under the shard's lock.
func (sh *Shard) discard(s *Space, t trash) {
	sh.trash = append(sh.trash, t)
	s.lazy.pending.Add(1)
	signal(s.lazy.wake)
}

// signal wakes a goroutine that waits for wake, which holds one signal if there is none.
func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

// LazyFreePending is the number of objects that wait to be freed in the background.
func (s *Space) LazyFreePending() int64 { return s.lazy.pending.Load() }

// FreeInBackground frees what is discarded until stop is closed.
func (s *Space) FreeInBackground(stop <-chan struct{}) {
	w := s.NewWorker()
	for {
		select {
		case <-stop:
			return
		case <-s.lazy.wake:
			s.freeTrash(w, stop)
		}
	}
}

// freeTrash frees everything that was discarded, in small steps, unless stop is closed before.
func (s *Space) freeTrash(w *Worker, stop <-chan struct{}) {
	pace := NewPacer()
	for i := range s.shards {
		for s.freeStep(w, i) {
			select {
			case <-stop:
				return
			default:
				pace.Step(lazyBurst)
			}
		}
	}
}

func (s *Space) freeStep(w *Worker, i int) (more bool) {
	w.Enter()
	defer w.Leave()
	w.LockShard(i)
	defer w.Unlock()
	return s.freeSome(w, s.shards[i])
}

// freeSome goes on with the shard's last piece of trash and says whether anything is left.
func (s *Space) freeSome(w *Worker, sh *Shard) (more bool) {
	n := len(sh.trash)
	if n == 0 {
		return false
	}
	t := sh.trash[n-1]
	sh.trash = sh.trash[:n-1]
	switch {
	case t.keys != nil:
		s.freeEntries(w, sh, t)
		if t.keys.Len() > 0 {
			sh.trash = append(sh.trash, t)
		}
	case !types.FreeStep(sh.a, &t.value, lazyStep):
		sh.trash = append(sh.trash, t)
	case t.implicit:
		s.lazy.pending.Add(-1)
	default:
		s.countFreed(w)
	}
	return len(sh.trash) > 0
}

func (s *Space) countFreed(w *Worker) {
	s.lazy.pending.Add(-1)
	w.Stats.LazyFreed++
}

// freeEntries frees some keys of a detached part. A large value becomes a piece of trash of its own.
func (s *Space) freeEntries(w *Worker, sh *Shard, t trash) {
	sn := t.snapshot
	if sn != nil && !sn.isCurrent() { // it has ended
		sn = nil
	}
	for blocks := 0; blocks < lazyStep && t.keys.Len() > 0; {
		w.refs = t.keys.PopBatch(sh.a, w.refs[:0])
		for _, r := range w.refs {
			e := entry.At(sh.a, r)
			if sn != nil && e.SnapshotBit() != sn.bit {
				blocks += sn.capture(w, sh.index, t.db, e) * lazyStep / snapshotBytes
			}
			effort := types.FreeEffort(sh.a, e)
			if e.Frozen() && types.TransferToSnapshot(sh.a, e) {
				s.countFreed(w)
				blocks++
			} else if effort > lazyStep {
				sh.trash = append(sh.trash, trash{value: types.Detach(e)})
				blocks++
			} else {
				types.Free(sh.a, e)
				s.countFreed(w)
				blocks += effort
			}
			sh.a.Free(r)
		}
	}
}

// FlushAll empties every database; the gate must be closed.
func (s *Space) FlushAll(w *Worker, lazy bool) (removed int64) {
	return s.flush(w, s.dbs, lazy)
}

// Flush empties one database; the gate must be closed.
func (s *Space) Flush(w *Worker, db *DB, lazy bool) (removed int64) {
	return s.flush(w, []*DB{db}, lazy)
}

// minReplaceBytes is how much data goes key by key in less time than it takes to replace the arenas.
const minReplaceBytes = 1 << 20

// flush empties some databases. If no other one has keys, it costs the same however much data there is: an empty twin
// takes over. The keys go one by one if the address space has no room for a twin.
func (s *Space) flush(w *Worker, dbs []*DB, lazy bool) (removed int64) {
	removed = s.countKeys(dbs)
	s.publishUsed()
	if s.UsedMemory() > minReplaceBytes && removed == s.countKeys(s.dbs) {
		if empty, err := s.NewStaging(); err == nil {
			s.replaceWith(w, empty, dbs)
			if lazy {
				w.Stats.LazyFreed += removed
			}
			return removed
		}
	}
	if removed > 0 {
		for _, db := range dbs {
			s.emptyDB(w, db, lazy)
		}
	}
	s.notifyFlushed(w, dbs)
	return removed
}

// countKeys is the number of keys in some databases; the gate must be closed.
func (s *Space) countKeys(dbs []*DB) (n int64) {
	for i, sh := range s.shards {
		if sh.a.Used() == 0 {
			continue // a node of a cluster has hundreds of parts in a shard
		}
		for _, db := range dbs {
			for j := i; j < s.partitions; j += len(s.shards) {
				n += int64(db.partitions[j].keys.Len())
			}
		}
	}
	return n
}

// emptyDB empties a database key by key, in the background if lazy or if a snapshot has to be handed the keys.
func (s *Space) emptyDB(w *Worker, db *DB, lazy bool) {
	db.touchAllWatched(w, nil)
	for i, sh := range s.shards {
		db.elements[i].empty(sh)
	}
	old := db.partitions
	db.partitions = make([]partition, len(old))
	for i := range old {
		p, sh := &old[i], s.shard(i)
		n := int64(p.keys.Len())
		if n == 0 {
			continue
		}
		p.expires.empty(sh)
		sh.trash = append(sh.trash, trash{keys: &p.keys, db: db.origin, snapshot: s.snapshot})
		s.lazy.pending.Add(n)
	}
	if lazy || s.snapshot != nil {
		signal(s.lazy.wake)
		return
	}
	counted := w.Stats.LazyFreed
	for _, sh := range s.shards {
		for s.freeSome(w, sh) {
		}
	}
	w.Stats.LazyFreed = counted // nothing of this was lazy
	s.publishUsed()
}

// Swap exchanges the content of two databases; the gate must be closed.
func (s *Space) Swap(w *Worker, a, b *DB) {
	if invariants.Enabled {
		w.mustCoverDB(a)
		w.mustCoverDB(b)
	}
	if a == b {
		return
	}
	a.touchAllWatched(w, b)
	b.touchAllWatched(w, a)
	a.partitions, b.partitions = b.partitions, a.partitions
	a.elements, b.elements = b.elements, a.elements
	a.origin, b.origin = b.origin, a.origin
	s.signalAll(w, a, b)
	for _, l := range s.Listeners {
		l.Swapped(w, a, b)
	}
}
