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

// backfill fills some editions with the keys that are there.
type backfill struct {
	generations map[*Generation]*Index // left to be filled; read inside the gate, changed with the gate closed
	// searches wait for it, so it takes no rests: see refill.go. Written before it begins
	urgent   bool
	segments []savedSegments // of the file that was loaded. Likewise
	scanned  bool            // over all keys; only vectors are left to be linked. Written with the gate closed

	seen, total atomic.Int64 // keys
}

const (
	keysPerStep      = 16                     // keys read at a time
	backfillBurst    = 200 * time.Microsecond // while others want the cores; see keyspace.Pace
	memoryCheckSteps = 64                     // steps after which it looks whether there is memory left

	// firstYieldStep is the step after which it first yields: clients expect an index of a few keys to be there at
	// once.
	firstYieldStep = 4
)

// startBackfill begins to fill editions of some indexes; the gate must be closed. While data is loaded it does nothing:
// Refill comes later.
func (r *Registry) startBackfill(generations map[*Generation]*Index) {
	if r.Conditions.Any(engine.IsLoading) {
		return
	}
	loaded := r.loadedChunks
	r.loadedChunks = nil
	if len(generations) == 0 {
		return
	}
	if r.nextBackfill == nil {
		r.nextBackfill = &backfill{generations: map[*Generation]*Index{}}
		go crash.Guarded(r.runBackfill)()
	}
	for g, ix := range generations {
		g.backfill, r.nextBackfill.generations[g] = r.nextBackfill, ix
		g.abandoned, g.partialProgress = false, 0
		ix.indexedSkippedKeys = ix.skipsInitialScan
		r.active.add(ix)
		if chunks := loaded[chunkHeader(ix.Name, segmentsField)]; chunks != nil {
			saved := savedSegments{g.Core, chunks, g.panics, g.failures}
			r.nextBackfill.segments = append(r.nextBackfill.segments, saved)
		}
		r.nextBackfill.urgent = r.nextBackfill.urgent || !g.rebuildStart.IsZero()
		for i, f := range g.Schema.Fields {
			g.Core.BeginGraphRestore(i, loaded[chunkHeader(ix.Name, f.Name)])
		}
	}
}

// keyspaceIsEmpty says whether there are no keys to fill an index with; the gate must be closed.
func (r *Registry) keyspaceIsEmpty() bool {
	n := 0
	r.Space.DB(0).Tables(func(keys, _ *table.Table, _ *arena.Arena) { n += keys.Len() })
	return n == 0
}

// progress is how much of the keys was looked at, from 0 to 1.
func (b *backfill) progress() float64 {
	total := b.total.Load()
	if total == 0 {
		return 0
	}
	return min(1, float64(b.seen.Load())/float64(total))
}

// runBackfill walks over all keys. It ends early when no edition is left to be filled.
func (r *Registry) runBackfill() {
	w := <-r.backfillWorker
	defer func() { r.backfillWorker <- w }()
	var b *backfill
	w.Exclusively(func() { b, r.nextBackfill = r.nextBackfill, nil })
	for i := range b.segments {
		b.segments[i].beginRestore(r)
	}
	db := r.Space.DB(0)
	w.Enter()
	b.total.Store(int64(db.Len(w)))
	w.Leave()
	var names [keysPerStep][]byte
	pace := keyspace.NewPacer()
	cursor, overMemory := uint64(0), false
	for step, more := 1, true; more; step++ {
		w.Enter()
		w.Now = r.Space.Now().UnixMilli()
		found := names[:0]
		cursor = db.Scan(w, cursor, keysPerStep, func(e entry.Entry) { found = append(found, slices.Clone(e.Key())) })
		for _, name := range found {
			r.backfillKey(b, w, db, r.Space.Key(name))
		}
		b.seen.Add(int64(len(found)))
		overMemory = step%memoryCheckSteps == 0 && r.isOverMemory()
		if overMemory {
			overMemory = r.isOverMemoryAfterEviction(w)
		}
		more = cursor != 0 && len(b.generations) != 0 && !overMemory
		w.Leave()
		w.Debt.WorkOff()
		awaitMerges(w)
		if step < firstYieldStep {
			continue
		}
		cores.Yield()
		if cores.Contended() && !b.urgent {
			pace.Step(backfillBurst)
		}
	}
	for _, l := range b.segments {
		r.IndexingStats.RestoredDocuments.Add(int64(l.core.FinishRestore()))
	}
	var filled []*Generation
	w.Exclusively(func() {
		filled, b.scanned = slices.Collect(maps.Keys(b.generations)), true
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
		if overMemory && cursor != 0 {
			r.Log.Warningf("Search: maxmemory does not allow to index the other keys")
			b.abort()
		} else {
			r.finishBackfill(b)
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

// isOverMemory says whether the server takes clearly more memory than it may. Eviction has then not helped, and an
// index must not take what is left of the machine's. Write buffers that are about to be packed do not count. Inside the
// gate.
func (r *Registry) isOverMemory() bool {
	r.MeasureMemory()
	if r.IsReplica() && r.Cfg.ReplicaIgnoreMaxmemory { // it has to index what its master has
		return false
	}
	limit := int64(r.Cfg.Maxmemory)
	return limit != 0 && r.MemoryOverLimit()-r.account.Unflushed() > limit/20
}

// isOverMemoryAfterEviction evicts keys and then asks isOverMemory again: a cache is always full, and still needs its
// indexes after a restart. The worker is inside the gate, and leaves it meanwhile.
func (r *Registry) isOverMemoryAfterEviction(w *keyspace.Worker) bool {
	w.Leave()
	r.Cron.EvictAndWait()
	w.Enter()
	return r.isOverMemory()
}

// abort leaves the editions as they are; the gate must be closed. Those that are older go on answering.
func (b *backfill) abort() {
	for g := range b.generations {
		g.backfill, g.partialProgress = nil, b.progress()
		g.failures.recordIndex("Used memory is more than max memory, cancelling the scan", nil)
		g.failures.backfillDone()
		if g.replacement {
			g.abandon()
		}
	}
	clear(b.generations)
}

// backfillKey has the editions of a scan know a key.
func (r *Registry) backfillKey(b *backfill, w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) {
	w.Lock(db, []keyspace.Key{k})
	defer w.Unlock()
	defer crash.GuardKey(k.Name)
	for g, ix := range b.generations {
		if g.Covers(k.Name) {
			if err := g.update(w, db, k); err != nil {
				g.failures.record(g, k.Name, err, true)
			}
			if o := ix.Observer(); o != nil && g == ix.Current() {
				o.DocumentChanged(w, db, k)
			}
		}
	}
}

// finishBackfill puts the editions of a scan that are complete in force; the gate must be closed. One that replaces
// another index waits for the other nodes of a cluster.
func (r *Registry) finishBackfill(b *backfill) {
	for g, ix := range b.generations {
		g.backfill = nil
		g.failures.backfillDone()
		g.reportFailure(nil)
		if g.Failed() { // an older edition goes on answering
			continue
		}
		if !g.replacement || r.Slots == nil || !r.Slots.Sharded {
			r.Cutover(ix, g)
		}
	}
	clear(b.generations)
	r.Owner.CutoverPending()
}

// Cutover puts an edition in force, in place of older ones; the gate must be closed.
func (r *Registry) Cutover(ix *Index, g *Generation) {
	i := slices.Index(ix.generations, g)
	if i < 0 { // a newer one has, or will, or the index is gone
		return
	}
	if g.replacement {
		ix.endObserver("The index was replaced")
		ix.previous = nil
		ix.measureCommands()
	}
	ix.retired = append(ix.retired, ix.generations[:i]...)
	ix.generations, g.replacement = ix.generations[i:], false
}
