package keyspace

import (
	"sync"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// Snapshot is the state of all keys at one moment, which is handed over while others go on to change them. There is no
// fork.
//
// Every entry carries a bit; the meaning of the bit flips when a snapshot begins, so that all entries become "not met
// yet" at once and for nothing. The walk meets entries bucket by bucket and sets their bit; a worker that is about to
// change an entry that was not met hands it to the snapshot first; new entries count as met. So each key that existed
// at the start is handed over exactly once, as it was then.
//
// A value that is too large to be handed over at once is frozen (types.Frozen) by the walk or the writer that meets it,
// and queued. The walk reads what is in the queue in steps.
//
// The snapshot keeps the tables and arenas of its beginning. When all data is replaced (Space.ReplaceWith), the old
// ones belong to the snapshot alone and live until it ends.
type Snapshot struct {
	s          *Space
	sink       SnapshotSink
	bit        bool // the bit of entries that the snapshot has met, or need not meet
	partitions [][]partition
	arenas     []*arena.Arena // by shard
	aborted    bool           // it was cut short: nothing is handed over any more
	complete   bool           // the walk met and read everything; its caller's
	mu         sync.Mutex     // guards queue; nothing is locked under it
	queue      []frozenKey    // in the order in which they were frozen
}

// frozenKey is a key whose value is frozen.
type frozenKey struct {
	*types.Frozen
	db, shard int
}

// SnapshotSink receives a snapshot. Key may be called by any worker, by several at a time and between any two other
// calls; all other methods are called by the goroutine that is in Snapshot.Walk:
//
//	Key Key Pace Key Pace Big Element Element Pace Element Key Element EndLarge Pace Key Pace ...
type SnapshotSink interface {
	// Key receives a key whose value is small enough to be read at once, which was in database db and is in arena a,
	// under its shard's lock or with the gate closed.
	Key(w *Worker, db int, a *arena.Arena, e entry.Entry)
	// BeginLarge begins a key of database db with a large value. Its elements follow, f.Len in all, some under one lock
	// of the shard. Big and EndLarge are called without any lock.
	BeginLarge(db int, f *types.Frozen)
	types.Visitor
	// EndLarge ends what Big began, unless Pace ends the walk before.
	EndLarge()
	// BetweenSteps is called between two steps, outside the gate and all locks: here is time to write to a disk. It
	// says whether to go on.
	BetweenSteps() bool
}

const (
	snapshotBytes    = 64 << 10 // weight of the keys met under one lock, about
	snapshotElements = 256      // elements of a large value read under one lock
)

// BeginSnapshot starts a snapshot of all keys that exist now; the gate must be closed. sink receives each of them once,
// with the index that its database has now. One of the same data must have ended.
func (s *Space) BeginSnapshot(sink SnapshotSink) *Snapshot {
	if s.snapshot != nil {
		panic("BUG: keyspace: a snapshot begins while one is running")
	}
	s.snapshotBit = !s.snapshotBit
	sn := &Snapshot{s: s, sink: sink, bit: s.snapshotBit, arenas: s.arenas()}
	for _, db := range s.dbs {
		db.origin = db.Index
		sn.partitions = append(sn.partitions, db.partitions)
	}
	s.snapshot = sn
	return sn
}

// Walk meets what is left and reads all large values, in small steps, until that is done or the sink's Pace returns
// false. It says which. The worker must be outside the gate. End must follow, called by the same goroutine.
func (sn *Snapshot) Walk(w *Worker) (whole bool) {
	sn.complete = sn.eachStep(w, func() bool { return sn.sink.BetweenSteps() && sn.readFrozen(w) })
	return sn.complete
}

// eachStep meets what is left and calls between outside all locks, until it returns false.
func (sn *Snapshot) eachStep(w *Worker, between func() bool) bool {
	for db, parts := range sn.partitions {
		for i := range parts {
			for cursor, more := uint64(0), true; more; {
				cursor, more = sn.step(w, db, i, cursor)
				if !between() {
					return false
				}
			}
		}
	}
	return true
}

// step meets the entries at cursor in part i of a database, or some of them, and returns the cursor of the next step
// and whether there is one.
func (sn *Snapshot) step(w *Worker, db, i int, cursor uint64) (next uint64, more bool) {
	w.Enter()
	defer w.Leave()
	shard := i & (len(sn.arenas) - 1)
	w.LockShard(shard)
	defer w.Unlock()
	a := sn.arenas[shard]
	w.refs, next = sn.partitions[db][i].keys.Walk(a, cursor, w.refs[:0])
	for _, r := range w.refs {
		prefetch.ForWrite(a.Ptr(r)) // their misses overlap
	}
	weight := 0
	for _, r := range w.refs {
		if weight > snapshotBytes {
			return cursor, true // the next call skips the entries that were met
		}
		if e := entry.At(a, r); e.SnapshotBit() != sn.bit {
			weight += sn.capture(w, shard, db, e)
		}
	}
	return next, next != 0
}

// readFrozen reads all frozen values, those first that were frozen first.
func (sn *Snapshot) readFrozen(w *Worker) bool {
	for {
		k, ok := sn.nextFrozen()
		if !ok {
			return true
		}
		sn.sink.BeginLarge(k.db, k.Frozen)
		for !k.step(w, func() bool { return k.Step(snapshotElements, sn.sink) }) {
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

// step calls f under the lock of the frozen value and returns what it says.
func (k frozenKey) step(w *Worker, f func() bool) bool {
	w.Enter()
	defer w.Leave()
	w.LockShard(k.shard)
	defer w.Unlock()
	return f()
}

// nextFrozen is the first of the queue.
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
	sn.queue[0] = frozenKey{}
	sn.queue = sn.queue[1:]
}

// End ends the snapshot. The worker must be outside the gate.
func (sn *Snapshot) End(w *Worker) {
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
		go releaseArenas(sn.arenas)
	}
	w.OpenAndLeave()
}

// abort ends a walk that was cut short: frozen values are let go, and entries that were not met are marked, so that the
// next snapshot starts from one bit for all. Data that has been replaced needs none of that.
func (sn *Snapshot) abort(w *Worker) {
	w.CloseGate()
	sn.aborted = true
	w.OpenAndLeave()
	matters := func() bool {
		w.Enter()
		defer w.Leave()
		return sn.isCurrent()
	}
	if !sn.eachStep(w, matters) {
		return
	}
	for k, ok := sn.nextFrozen(); ok && matters(); k, ok = sn.nextFrozen() {
		for !k.step(w, func() bool { return k.Cancel(lazyStep) }) {
		}
		sn.dropFirstFrozen()
	}
}

// isCurrent says that the snapshot is one of the data that is in force, and not of what that has replaced. Inside the
// gate.
func (sn *Snapshot) isCurrent() bool { return sn.s.snapshot == sn }

// preserve hands an entry that is about to change to a running snapshot.
func (db *DB) preserve(w *Worker, k Key, e entry.Entry) {
	if sn := db.s.snapshot; sn != nil && e.SnapshotBit() != sn.bit {
		sn.capture(w, db.shardOf(k).index, db.origin, e)
	}
	if ss := db.s.slotSnapshot; ss != nil {
		ss.preserve(w, db, k, e)
	}
}

// capture takes an entry that was not met into the snapshot. It returns how much work that was, as types.Weight does.
func (sn *Snapshot) capture(w *Worker, shard, db int, e entry.Entry) (weight int) {
	e.SetSnapshotBit(sn.bit)
	if sn.aborted {
		return 0
	}
	a := sn.arenas[shard]
	weight, large := types.ReadCost(a, e)
	if !large {
		sn.sink.Key(w, db, a, e)
		return weight
	}
	f := types.Freeze(a, e)
	sn.mu.Lock()
	sn.queue = append(sn.queue, frozenKey{f, db, shard})
	sn.mu.Unlock()
	return snapshotBytes / 8 // the listpacks of a list were noted, for example
}
