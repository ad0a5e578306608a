package keyspace

import (
	"sync"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/valuelog"
	"vermilion/internal/types"
)

// Snapshot is a point-in-time view of all keys that is streamed to a sink while commands keep changing the keys. It
// uses copy-on-write per entry instead of fork. To capture an entry means to pass it to the sink.
//
// Every entry has a snapshot bit. Starting a snapshot flips the bit's meaning, which marks all entries as not captured
// in constant time. Walk captures the entries bucket by bucket and updates their bits. A worker that is about to change
// an uncaptured entry captures it first, and new entries count as captured. So every key that existed at the start is
// captured exactly once, with its value at that time.
//
// A value that is too large to capture at once is frozen, which means that it becomes copy-on-write per element:
// writers can still change it, but they keep the old elements for the snapshot (see types.Frozen). Frozen values are
// queued, and Walk later reads them in steps.
//
// Other goroutines can share the scan with Walk; see SnapshotScanner.
//
// The snapshot keeps references to the tables and arenas. If Space.ReplaceWith replaces all data, the old tables and
// arenas live until the snapshot ends.
type Snapshot struct {
	s          *Space
	sink       SnapshotSink
	bit        bool              // the value that the snapshot bit has in captured and new entries
	partitions [][]partition     // indexed by database; nil for one that was empty
	scans      [][]partitionScan // indexed like partitions
	usedDBs    []int             // the databases that were not empty
	unclaimed  atomic.Int64      // the number of partitions of usedDBs that no helper has taken; may become negative
	arenas     []*arena.Arena    // indexed by stripe
	aborted    bool              // no more entries are passed to the sink
	complete   bool              // Walk has read everything; owned by the goroutine that calls Walk
	mu         sync.Mutex        // protects queue; no other lock is taken under it
	queue      []frozenKey       // the frozen values, oldest first
	copied     atomic.Int64      // the sum of frozenKey.copied over queue
	ended      atomic.Bool
	longSteps  atomic.Bool
	writers    waitingWriters // see snapshot_backlog.go

	log      *valuelog.Log                    // has the cold values, or is nil; see cold_scan.go
	retained map[valuelog.Address]retainedKey // protected by mu
}

// partitionScan is the progress of the scan of one partition. The lock of the partition's stripe protects it.
type partitionScan struct {
	cursor uint64
	done   bool
}

// frozenKey is a key whose value is frozen.
type frozenKey struct {
	*types.Frozen
	db, stripe int
	copied     int64 // bytes on the heap for a compressed string; see copySize
}

// SnapshotSink receives the contents of a snapshot. Key and QueuedBytes may be called concurrently and at any time. All
// other methods are called by the goroutine that runs Snapshot.Walk. A large value arrives as BeginLarge, its elements
// and EndLarge, with calls of BetweenSteps and Key in between.
type SnapshotSink interface {
	// Key receives an entry with a small value, from database db and arena a. It is called under the stripe's lock or
	// with the gate held exclusively.
	Key(w *Worker, db int, a *arena.Arena, e entry.Entry)
	// QueuedBytes returns the memory of the entries that Key has received and that have not been written yet.
	QueuedBytes() int
	// BeginLarge starts a key of database db with a large value. Its f.Len elements follow, several per lock
	// acquisition. BeginLarge and EndLarge are called without locks.
	BeginLarge(db int, f *types.Frozen)
	types.LongVisitor
	// Direct calls visit, which passes long strings to the sink. Both run outside the gate and without locks, so the
	// sink can write the strings out instead of copying them. Direct returns false to abort the walk.
	Direct(visit func()) bool
	// EndLarge ends the large value. It is not called if the sink aborts the walk.
	EndLarge()
	// BetweenSteps is called outside the gate and without locks, so it may do I/O. It returns false to abort the walk.
	BetweenSteps() bool
}

const (
	snapshotBytes    = 64 << 10 // approximate bytes captured per lock acquisition
	longStepBuckets  = 8        // buckets scanned per lock acquisition; see SetLongSteps
	prefetchedBytes  = 256      // of each entry; the CPU prefetches the rest of a longer one by itself
	snapshotElements = 256      // elements of a large value read per lock acquisition
)

// BeginSnapshot starts a snapshot. sink receives each existing key once, with the current index of its database. No
// other snapshot of the same data may be running. The gate must be held exclusively.
func (s *Space) BeginSnapshot(sink SnapshotSink) *Snapshot {
	if s.snapshot != nil {
		panic("BUG: keyspace: a snapshot begins while one is running")
	}
	s.snapshotBit = !s.snapshotBit
	sn := &Snapshot{s: s, sink: sink, bit: s.snapshotBit, arenas: s.arenas(), log: s.log}
	for _, db := range s.dbs {
		db.origin = db.Index
		partitions := db.partitions
		if db.Len() == 0 { // in a cluster, even an unused database has 16,384 partitions
			partitions = nil
		} else {
			sn.usedDBs = append(sn.usedDBs, db.Index)
		}
		sn.partitions = append(sn.partitions, partitions)
		sn.scans = append(sn.scans, make([]partitionScan, len(partitions)))
	}
	if s.ColdValues() == 0 { // otherwise helpers would retain the cold keys before Walk has read the log
		sn.unclaimed.Store(int64(len(sn.usedDBs) * s.partitions))
	}
	s.snapshot = sn
	return sn
}

// Walk captures all remaining entries and reads all large values, in small steps. It returns false if the sink aborted
// the walk. w must be outside the gate. The same goroutine must then call End.
func (sn *Snapshot) Walk(w *Worker) (complete bool) {
	afterStep := func() bool { return sn.sink.BetweenSteps() && sn.readFrozen(w) && sn.readRetained(w, retainedBatch) }
	sn.complete = sn.readLog(w) && sn.captureAll(w, afterStep) && sn.readRetained(w, 0)
	return sn.complete
}

// SetLongSteps selects whether a step of the scan takes several buckets instead of one. That is faster, because more
// cache misses overlap, but a command that needs the stripe then has to sleep. Any goroutine may call it.
func (sn *Snapshot) SetLongSteps(on bool) { sn.longSteps.Store(on) }

// captureAll captures all remaining entries in small steps. After each step it calls afterStep without holding locks.
// If afterStep returns false, captureAll stops and returns false.
func (sn *Snapshot) captureAll(w *Worker, afterStep func() bool) bool {
	for scanner := sn.newFullScanner(w); scanner.Step(); {
		if !afterStep() {
			return false
		}
	}
	return afterStep() // there may have been no step
}

// step captures the next entries of partition i of a database, and reports whether there are more.
func (sn *Snapshot) step(w *Worker, db, i int) (more bool) {
	w.Enter()
	defer w.Leave()
	stripe := i & (len(sn.arenas) - 1)
	w.LockStripe(stripe)
	defer w.Unlock()
	a, scan := sn.arenas[stripe], &sn.scans[db][i]
	buckets := 1
	if sn.longSteps.Load() {
		buckets = longStepBuckets
	}
	next := *scan
	w.refs = w.refs[:0]
	for n := 0; n < buckets && !next.done; n++ {
		w.refs, next.cursor = sn.partitions[db][i].keys.Walk(a, next.cursor, w.refs)
		next.done = next.cursor == 0
	}
	PrefetchEntries(a, w.refs)
	weight := 0
	for _, r := range w.refs {
		if weight > snapshotBytes {
			return true // keep the cursor; the next step skips the entries already captured
		}
		if e := entry.At(a, r); e.SnapshotBit() != sn.bit {
			weight += sn.capture(w, stripe, db, e)
		}
	}
	*scan = next
	return !next.done
}

// PrefetchEntries prefetches entries that are about to be captured.
func PrefetchEntries(a *arena.Arena, refs []arena.Ref) {
	const cacheLine = 64
	for _, r := range refs {
		prefetch.ForWrite(a.Ptr(r)) // the snapshot bit is in the first line
		size := min(a.Size(r), prefetchedBytes)
		for offset := cacheLine; offset < size; offset += cacheLine {
			prefetch.Line(unsafe.Add(a.Ptr(r), offset))
		}
		prefetch.Line(unsafe.Add(a.Ptr(r), size-1)) // entries are not aligned to lines
	}
}

// readFrozen reads all frozen values, oldest first. It returns false if the sink aborts.
func (sn *Snapshot) readFrozen(w *Worker) bool {
	for {
		k, ok := sn.nextFrozen()
		if !ok {
			return true
		}
		sn.sink.BeginLarge(k.db, k.Frozen)
		for !k.step(w, func() bool { return k.Step(snapshotElements, sn.sink) }) {
			if k.HasLong() && !sn.sink.Direct(func() { k.VisitLong(sn.sink, stripeLock{w, k.stripe}) }) {
				return false
			}
			if !sn.sink.BetweenSteps() {
				return false
			}
		}
		sn.sink.EndLarge()
		sn.dropFirstFrozen()
		if !sn.sink.BetweenSteps() {
			return false
		}
	}
}

// step calls f under the lock of the frozen value's stripe and returns its result.
func (k frozenKey) step(w *Worker, f func() bool) bool {
	lock := stripeLock{w, k.stripe}
	lock.Lock()
	defer lock.Unlock()
	return f()
}

// stripeLock is a sync.Locker with which a worker that is outside the gate locks one stripe.
type stripeLock struct {
	w      *Worker
	stripe int
}

func (l stripeLock) Lock() {
	l.w.Enter()
	l.w.LockStripe(l.stripe)
}

func (l stripeLock) Unlock() {
	l.w.Unlock()
	l.w.Leave()
}

// nextFrozen returns the head of the queue.
func (sn *Snapshot) nextFrozen() (k frozenKey, ok bool) {
	sn.mu.Lock()
	defer sn.mu.Unlock()
	if len(sn.queue) == 0 {
		return k, false
	}
	return sn.queue[0], true
}

func (sn *Snapshot) dropFirstFrozen() {
	sn.mu.Lock()
	defer sn.mu.Unlock()
	sn.copied.Add(-sn.queue[0].copied)
	sn.queue[0] = frozenKey{}
	sn.queue = sn.queue[1:]
}

// End ends the snapshot. w must be outside the gate.
func (sn *Snapshot) End(w *Worker) {
	sn.ended.Store(true)
	if !sn.complete {
		sn.abort(w)
	}
	w.CloseGate()
	if sn.isCurrent() {
		sn.s.snapshot = nil
	} else {
		for k, ok := sn.nextFrozen(); ok; k, ok = sn.nextFrozen() {
			k.Abandon()
			sn.dropFirstFrozen()
		}
		dropLog(sn.log)
		go releaseArenas(sn.arenas)
	}
	w.OpenAndLeave()
}

// abort cleans up after an unfinished walk. It releases the frozen values and marks the remaining entries as captured,
// because the next snapshot requires all entries to have the same bit. Neither step is needed if the data has been
// replaced.
func (sn *Snapshot) abort(w *Worker) {
	w.CloseGate()
	sn.aborted = true
	w.OpenAndLeave()
	for address := range sn.takeRetained(0) {
		sn.release(address)
	}
	isCurrent := func() bool {
		w.Enter()
		defer w.Leave()
		return sn.isCurrent()
	}
	if !sn.captureAll(w, isCurrent) {
		return
	}
	for k, ok := sn.nextFrozen(); ok && isCurrent(); k, ok = sn.nextFrozen() {
		for !k.step(w, func() bool { return k.Cancel(lazyStep) }) {
		}
		sn.dropFirstFrozen()
	}
}

// isCurrent reports whether the snapshot is running and its data has not been replaced. The caller must be inside the
// gate.
func (sn *Snapshot) isCurrent() bool { return sn.s.snapshot == sn }

// preserve lets any running snapshots capture an entry that is about to change.
func (db *DB) preserve(w *Worker, k Key, e entry.Entry) {
	if sn := db.s.snapshot; sn != nil && e.SnapshotBit() != sn.bit {
		sn.capture(w, db.stripeOf(k).index, db.origin, e)
	}
	if ss := db.s.slotSnapshot; ss != nil {
		ss.preserve(w, db, k, e)
	}
}

// capture adds an uncaptured entry to the snapshot. It returns the cost of doing so, on the scale of types.ReadCost.
func (sn *Snapshot) capture(w *Worker, stripe, db int, e entry.Entry) (weight int) {
	e.SetSnapshotBit(sn.bit)
	if sn.aborted {
		return 0
	}
	if e.Cold() {
		sn.retain(db, e)
		return retainedOverhead
	}
	a := sn.arenas[stripe]
	weight, large := types.ReadCost(a, e)
	copied := sn.copySize(a, e)
	if !large && copied == 0 {
		sn.sink.Key(w, db, a, e)
		return weight
	}
	f := types.Freeze(a, e)
	sn.copied.Add(copied)
	sn.mu.Lock()
	sn.queue = append(sn.queue, frozenKey{f, db, stripe, copied})
	sn.mu.Unlock()
	return snapshotBytes / 8 // an estimate of the cost of freezing
}
