package ft

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
)

// Keys that are there before an index are indexed by a goroutine that walks the database in small steps beside the
// event loops:
//
//	FT.CREATE ── gate closed ──> the edition hears of changes from now on
//	                        └──> goroutine: Scan some keys under their shard's lock, index them, yield, ...
//
// A key that changes meanwhile is indexed by whoever changes it, under the same lock. So the walk never makes anything
// older than it is. One walk goes at a time; all indexes that come meanwhile share the next one.

// scan fills some editions with the keys that are there.
type scan struct {
	editions map[*edition]*index // left to be filled; read inside the gate, changed with the gate closed
	awaited  bool                // searches wait for it, so it takes no rests: see refill.go. Written before it begins
	lists    []savedLists        // of the file that was loaded. Likewise
	walked   bool                // over all keys; only vectors are left to be linked. Written with the gate closed

	seen, total atomic.Int64 // keys
}

const (
	scanStep  = 16                     // keys read at a time
	scanBurst = 200 * time.Microsecond // while others want the cores; see keyspace.Pace
	scanLook  = 64                     // steps after which it looks whether there is memory left

	// scanAtOnce is the step after which it first yields: clients expect an index of a few keys to be there at once.
	scanAtOnce = 4
)

// fill begins to fill editions of some indexes; the gate must be closed. While data is loaded it does nothing: Refill
// comes later.
func (s *Search) fill(editions map[*edition]*index) {
	if s.Conditions.Any(engine.IsLoading) {
		return
	}
	saved := s.saved
	s.saved = nil
	if len(editions) == 0 {
		return
	}
	if s.next == nil {
		s.next = &scan{editions: map[*edition]*index{}}
		go crash.Guarded(s.run)()
	}
	for e, ix := range editions {
		e.scan, s.next.editions[e] = s.next, ix
		e.stopped, e.partly = false, 0
		ix.hasSkipped = ix.skipsKeys
		s.active.add(ix)
		if parts := saved[headOf(ix.name, listsField)]; parts != nil {
			s.next.lists = append(s.next.lists, savedLists{e.core, parts, e.panics, e.failures})
		}
		s.next.awaited = s.next.awaited || !e.refilled.IsZero()
		for i, f := range e.schema.Fields {
			e.core.BeginGraphRestore(i, saved[headOf(ix.name, f.Name)])
		}
	}
}

// isEmpty says whether there are no keys to fill an index with; the gate must be closed.
func (s *Search) isEmpty() bool {
	n := 0
	s.Space.DB(0).Tables(func(keys, _ *table.Table, _ *arena.Arena) { n += keys.Len() })
	return n == 0
}

// progress is how much of the keys was looked at, from 0 to 1.
func (sc *scan) progress() float64 {
	total := sc.total.Load()
	if total == 0 {
		return 0
	}
	return min(1, float64(sc.seen.Load())/float64(total))
}

// run walks over all keys. It ends early when no edition is left to be filled.
func (s *Search) run() {
	w := <-s.scanner
	defer func() { s.scanner <- w }()
	var sc *scan
	w.Alone(func() { sc, s.next = s.next, nil })
	for i := range sc.lists {
		sc.lists[i].expect(s)
	}
	db := s.Space.DB(0)
	w.Enter()
	sc.total.Store(int64(db.Len(w)))
	w.Leave()
	var names [scanStep][]byte
	pace := keyspace.NewPace()
	cursor, full := uint64(0), false
	for step, more := 1, true; more; step++ {
		w.Enter()
		w.Now = s.Space.Now().UnixMilli()
		found := names[:0]
		cursor = db.Scan(w, cursor, scanStep, func(e entry.Entry) { found = append(found, slices.Clone(e.Key())) })
		for _, name := range found {
			s.index(sc, w, db, s.Space.Key(name))
		}
		sc.seen.Add(int64(len(found)))
		full = step%scanLook == 0 && s.isFull()
		if full {
			full = s.isFullAfterEviction(w)
		}
		more = cursor != 0 && len(sc.editions) != 0 && !full
		w.Leave()
		w.Debt.WorkOff()
		awaitMerges(w)
		if step < scanAtOnce {
			continue
		}
		cores.Yield()
		if cores.Wanted() && !sc.awaited {
			pace.Step(scanBurst)
		}
	}
	for _, l := range sc.lists {
		s.counters.revived.Add(int64(l.of.FinishRestore()))
	}
	var filled []*edition
	w.Alone(func() {
		filled, sc.walked = slices.Collect(maps.Keys(sc.editions)), true
		s.ResumePostponed()
	})
	for _, e := range filled { // one that was dropped meanwhile has no vectors left
		s.counters.relinked.Add(int64(e.core.FinishGraphRestore()))
		for _, g := range e.core.Graphs() {
			for s.Vectors.Link(g, &w.Debt); g.Backlogged(); s.Vectors.Link(g, &w.Debt) {
				w.Debt.WorkOff()
			}
		}
	}
	w.Alone(func() {
		if full && cursor != 0 {
			s.Log.Warningf("Search: maxmemory does not allow to index the other keys")
			sc.giveUp()
		} else {
			s.end(sc)
		}
	})
}

// awaitMerges blocks while the merges of segments are behind what a worker has indexed. It must hold no lock.
func awaitMerges(w *keyspace.Worker) {
	await := w.Backpressure
	if await == nil {
		return
	}
	w.Backpressure = nil
	done := make(chan struct{})
	await(func() { close(done) })
	<-done
}

// isFull says whether the server takes clearly more memory than it may. Eviction has then not helped, and an index must
// not take what is left of the machine's. Write buffers that are about to be packed do not count. Inside the gate.
func (s *Search) isFull() bool {
	s.measure()
	if s.IsReplica() && s.Cfg.ReplicaIgnoreMaxmemory { // it has to index what its master has
		return false
	}
	limit := int64(s.Cfg.Maxmemory)
	return limit != 0 && s.OverMemory()-s.account.Unflushed() > limit/20
}

// isFullAfterEviction evicts keys and then asks isFull again: a cache is always full, and still needs its indexes after
// a restart. The worker is inside the gate, and leaves it meanwhile.
func (s *Search) isFullAfterEviction(w *keyspace.Worker) bool {
	w.Leave()
	s.Cron.EvictAndWait()
	w.Enter()
	return s.isFull()
}

// giveUp leaves the editions as they are; the gate must be closed. Those that are older go on answering.
func (sc *scan) giveUp() {
	for e := range sc.editions {
		e.scan, e.partly = nil, sc.progress()
		e.failures.noteIndex("Used memory is more than max memory, cancelling the scan", nil)
		e.failures.filled()
		if e.replaces {
			e.abandon()
		}
	}
	clear(sc.editions)
}

// index has the editions of a scan know a key.
func (s *Search) index(sc *scan, w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) {
	w.Lock(db, []keyspace.Key{k})
	defer w.Unlock()
	defer crash.GuardKey(k.Name)
	for e, ix := range sc.editions {
		if e.covers(k.Name) {
			if err := e.update(w, db, k); err != nil {
				e.failures.note(e, k.Name, err, true)
			}
			if e == ix.answering() && ix.watches.Load() != nil {
				s.tell(ix, w, db, k)
			}
		}
	}
}

// end puts the editions of a scan that are complete in force; the gate must be closed. One that replaces another index
// waits for the other nodes of a cluster.
func (s *Search) end(sc *scan) {
	for e, ix := range sc.editions {
		e.scan = nil
		e.failures.filled()
		e.reportFailure(nil)
		if e.failed() { // an older edition goes on answering
			continue
		}
		if !e.replaces || s.Slots == nil || !s.Slots.Shared {
			s.takeOver(ix, e)
		}
	}
	clear(sc.editions)
	s.turnOverSoon()
}

// takeOver puts an edition in force, in place of older ones; the gate must be closed.
func (s *Search) takeOver(ix *index, e *edition) {
	i := slices.Index(ix.editions, e)
	if i < 0 { // a newer one has, or will, or the index is gone
		return
	}
	if e.replaces {
		s.endWatches(ix, "The index was replaced")
		ix.before = nil
		ix.measureCommands()
	}
	ix.former = append(ix.former, ix.editions[:i]...)
	ix.editions, e.replaces = ix.editions[i:], false
}
