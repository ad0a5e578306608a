package registry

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
	editions map[*Generation]*Index // left to be filled; read inside the gate, changed with the gate closed
	// searches wait for it, so it takes no rests: see refill.go. Written before it begins
	awaited bool
	lists   []savedLists // of the file that was loaded. Likewise
	walked  bool         // over all keys; only vectors are left to be linked. Written with the gate closed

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
func (r *Registry) fill(editions map[*Generation]*Index) {
	if r.Conditions.Any(engine.IsLoading) {
		return
	}
	saved := r.saved
	r.saved = nil
	if len(editions) == 0 {
		return
	}
	if r.next == nil {
		r.next = &scan{editions: map[*Generation]*Index{}}
		go crash.Guarded(r.run)()
	}
	for g, ix := range editions {
		g.scan, r.next.editions[g] = r.next, ix
		g.stopped, g.partly = false, 0
		ix.hasSkipped = ix.skipsKeys
		r.active.add(ix)
		if parts := saved[headOf(ix.Name, listsField)]; parts != nil {
			r.next.lists = append(r.next.lists, savedLists{g.Core, parts, g.panics, g.failures})
		}
		r.next.awaited = r.next.awaited || !g.refilled.IsZero()
		for i, f := range g.Schema.Fields {
			g.Core.BeginGraphRestore(i, saved[headOf(ix.Name, f.Name)])
		}
	}
}

// isEmpty says whether there are no keys to fill an index with; the gate must be closed.
func (r *Registry) isEmpty() bool {
	n := 0
	r.Space.DB(0).Tables(func(keys, _ *table.Table, _ *arena.Arena) { n += keys.Len() })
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
func (r *Registry) run() {
	w := <-r.scanner
	defer func() { r.scanner <- w }()
	var sc *scan
	w.Exclusively(func() { sc, r.next = r.next, nil })
	for i := range sc.lists {
		sc.lists[i].expect(r)
	}
	db := r.Space.DB(0)
	w.Enter()
	sc.total.Store(int64(db.Len(w)))
	w.Leave()
	var names [scanStep][]byte
	pace := keyspace.NewPacer()
	cursor, full := uint64(0), false
	for step, more := 1, true; more; step++ {
		w.Enter()
		w.Now = r.Space.Now().UnixMilli()
		found := names[:0]
		cursor = db.Scan(w, cursor, scanStep, func(e entry.Entry) { found = append(found, slices.Clone(e.Key())) })
		for _, name := range found {
			r.index(sc, w, db, r.Space.Key(name))
		}
		sc.seen.Add(int64(len(found)))
		full = step%scanLook == 0 && r.isFull()
		if full {
			full = r.isFullAfterEviction(w)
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
		r.IndexingStats.RestoredDocuments.Add(int64(l.of.FinishRestore()))
	}
	var filled []*Generation
	w.Exclusively(func() {
		filled, sc.walked = slices.Collect(maps.Keys(sc.editions)), true
		r.ResumePostponed()
	})
	for _, g := range filled { // one that was dropped meanwhile has no vectors left
		r.IndexingStats.RestoredVectors.Add(int64(g.Core.FinishGraphRestore()))
		for _, graph := range g.Core.Graphs() {
			for r.Vectors.Link(graph, &w.Debt); graph.Backlogged(); r.Vectors.Link(graph, &w.Debt) {
				w.Debt.WorkOff()
			}
		}
	}
	w.Exclusively(func() {
		if full && cursor != 0 {
			r.Log.Warningf("Search: maxmemory does not allow to index the other keys")
			sc.giveUp()
		} else {
			r.end(sc)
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
func (r *Registry) isFull() bool {
	r.MeasureMemory()
	if r.IsReplica() && r.Cfg.ReplicaIgnoreMaxmemory { // it has to index what its master has
		return false
	}
	limit := int64(r.Cfg.Maxmemory)
	return limit != 0 && r.MemoryOverLimit()-r.account.Unflushed() > limit/20
}

// isFullAfterEviction evicts keys and then asks isFull again: a cache is always full, and still needs its indexes after
// a restart. The worker is inside the gate, and leaves it meanwhile.
func (r *Registry) isFullAfterEviction(w *keyspace.Worker) bool {
	w.Leave()
	r.Cron.EvictAndWait()
	w.Enter()
	return r.isFull()
}

// giveUp leaves the editions as they are; the gate must be closed. Those that are older go on answering.
func (sc *scan) giveUp() {
	for g := range sc.editions {
		g.scan, g.partly = nil, sc.progress()
		g.failures.noteIndex("Used memory is more than max memory, cancelling the scan", nil)
		g.failures.filled()
		if g.replaces {
			g.abandon()
		}
	}
	clear(sc.editions)
}

// index has the editions of a scan know a key.
func (r *Registry) index(sc *scan, w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) {
	w.Lock(db, []keyspace.Key{k})
	defer w.Unlock()
	defer crash.GuardKey(k.Name)
	for g, ix := range sc.editions {
		if g.Covers(k.Name) {
			if err := g.update(w, db, k); err != nil {
				g.failures.note(g, k.Name, err, true)
			}
			if o := ix.Observer(); o != nil && g == ix.Current() {
				o.DocumentChanged(w, db, k)
			}
		}
	}
}

// end puts the editions of a scan that are complete in force; the gate must be closed. One that replaces another index
// waits for the other nodes of a cluster.
func (r *Registry) end(sc *scan) {
	for g, ix := range sc.editions {
		g.scan = nil
		g.failures.filled()
		g.reportFailure(nil)
		if g.Failed() { // an older edition goes on answering
			continue
		}
		if !g.replaces || r.Slots == nil || !r.Slots.Sharded {
			r.Cutover(ix, g)
		}
	}
	clear(sc.editions)
	r.Owner.CutoverPending()
}

// Cutover puts an edition in force, in place of older ones; the gate must be closed.
func (r *Registry) Cutover(ix *Index, g *Generation) {
	i := slices.Index(ix.editions, g)
	if i < 0 { // a newer one has, or will, or the index is gone
		return
	}
	if g.replaces {
		ix.endObserver("The index was replaced")
		ix.before = nil
		ix.measureCommands()
	}
	ix.former = append(ix.former, ix.editions[:i]...)
	ix.editions, g.replaces = ix.editions[i:], false
}
