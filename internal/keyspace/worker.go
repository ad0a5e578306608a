package keyspace

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"vermilion/internal/base/backpressure"
	"vermilion/internal/base/invariants"
	"vermilion/internal/base/simtime"
	"vermilion/internal/storage/arena"
	"vermilion/internal/types"
)

// Worker is the handle through which a thread accesses the keyspace. It must be used by one goroutine at a time, its
// owner. Other goroutines may read its fields only while they hold the gate exclusively or visit it (see Visit).
//
// The gate is the global big-reader lock. A worker that is inside the gate holds it in shared mode, and a worker that
// has closed the gate holds it exclusively. See the package comment.
type Worker struct {
	// Now is the current command's Unix time in ms. The owner sets it with ReadClock or AdvanceTime, and locking a
	// stripe may advance it; see time.go.
	Now   int64
	Dirty int64 // number of changes, for rdb_changes_since_last_save
	// Allocated is the number of bytes that the worker has allocated in arenas, less those it has freed or retired. It
	// is updated by Unlock, and may be negative.
	Allocated int64
	// Unswept is the number of new bytes for which package compression has yet to do its work.
	Unswept int64
	// Observed is the log offset of the latest change that the worker may have seen; see TakeDependency.
	Observed int64
	Stats    Stats
	Rng      *rand.Rand
	NoEvents bool // publish no keyspace events, as during loading
	// the worker runs a command from the source of a slot migration
	Importing bool
	// the worker runs commands replicated from a master; these commands see expired keys as live
	FromMaster   bool
	NoTouch      bool              // do not update the LRU or LFU clocks of accessed keys
	ImportSource bool              // the client has set CLIENT IMPORT-SOURCE and can access expired keys
	Writing      bool              // the handler of a write command is running; see ExpireOnWrite
	Record       Record            // buffer in which Hooks.Log serializes the commands to propagate
	OnUnit       func(r *Record)   // if not nil, adds to Record after each unit, before another worker can commit it
	LogTo        LogTarget         // where commands are propagated: to the AOF, the replicas, or both
	Ready        []ReadyKey        // keys that the current command has changed and that blocked commands wait for
	Debt         backpressure.Debt // items that the worker has added to overloaded background queues

	// Backpressure is set by a change listener whose background work cannot keep up with the worker's writes. The
	// worker's owner should then clear the field, call the function with a resume callback, and pause the writing
	// client until the listener calls that callback.
	Backpressure func(resume func())

	// While TimesWaits is set, the time that the worker waits for a stripe or in CloseGate is added to Waited.
	TimesWaits bool
	Waited     time.Duration

	micros    int64 // Now in microseconds
	served    int   // number of keys in Ready that ServeReady has handled
	s         *Space
	held      [maxStripes / 64]uint64 // bit set of the locked stripes
	inside    bool
	closed    bool
	refs      []arena.Ref      // scratch for table scans
	lookahead types.Prefetcher // scratch for PrefetchValues
	name      []byte           // scratch for a key name
	pool      evictionPool
	unit      unit
	buffer    writeBuffer
	undo      undoLog
	expiry    expiryScratch
	scope     *Scope // the keys that the command's ACL check covered; set only in builds with the invariants tag

	compression workerCompression
	tier        workerTier

	compound bool       // the command may make several changes before it unlocks; see MarkCompound
	writing  []*SeqLock // sequence locks that the worker is writing; see BeginWrite

	freeStripe  int             // the stripe at which helpFree continues
	purgeStripe int             // the stripe at which offsetGrowth continues
	recounted   []*stripeCounts // counts to publish at Unlock
	surveying   bool            // see Survey

	changing bool          // between beginChange and endChange
	changes  atomic.Uint64 // odd while changing is set

	visitedLists []*waitList // scratch for LockServing

	_    [64]byte
	gate simtime.Mutex
	_    [64]byte
}

// Stats holds one worker's counters. INFO reports their sum over all workers.
type Stats struct {
	Hits, Misses         int64
	Expired              int64 // expired keys deleted
	ExpiredActive        int64 // the part of Expired that the active expire cycle deleted
	ExpireTimeCapReached int64 // expire cycles that ran out of time
	Evicted              int64
	LazyFreed            int64
	ActiveExpireNs       int64

	CacheHits, CacheMisses int64 // the parts of Hits and Misses that are in cache databases

	ExpiredElements       int64 // expired elements removed, such as hash fields
	ExpiredElementsActive int64 // the part of ExpiredElements that the active expire cycle removed

	ExpiryEntries        int64 // entries added to expiry streams
	DroppedExpiryEntries int64 // entries that an expiry stream could not take
	DelayedExpiries      int64 // times that an expired key was kept because its expiry streams had no room

	ClusterIncompatible int64 // sampled commands that a cluster would refuse

	CompressionNs int64 // includes training and the search for idle values

	ColdHits   int64 // the part of Hits whose value was read from disk
	Spills     int64 // values that have become cold
	Promotions int64 // cold values that have become resident

	// These counters show how often a worker synchronizes with others; see DEBUG SYNC-COUNTS.
	StripeLocks        int64 // acquisitions of a stripe's lock
	Commits            int64 // write buffers passed to the change log
	MemoryMeasurements int64 // times that the owner has added up the memory counters of all stripes
}

// Add adds o to s.
func (s *Stats) Add(o *Stats) {
	s.Hits += o.Hits
	s.Misses += o.Misses
	s.CacheHits += o.CacheHits
	s.CacheMisses += o.CacheMisses
	s.Expired += o.Expired
	s.ExpiredActive += o.ExpiredActive
	s.ExpireTimeCapReached += o.ExpireTimeCapReached
	s.Evicted += o.Evicted
	s.LazyFreed += o.LazyFreed
	s.ActiveExpireNs += o.ActiveExpireNs
	s.ExpiredElements += o.ExpiredElements
	s.ExpiredElementsActive += o.ExpiredElementsActive
	s.ExpiryEntries += o.ExpiryEntries
	s.DroppedExpiryEntries += o.DroppedExpiryEntries
	s.DelayedExpiries += o.DelayedExpiries
	s.ClusterIncompatible += o.ClusterIncompatible
	s.CompressionNs += o.CompressionNs
	s.ColdHits += o.ColdHits
	s.Spills += o.Spills
	s.Promotions += o.Promotions
	s.StripeLocks += o.StripeLocks
	s.Commits += o.Commits
	s.MemoryMeasurements += o.MemoryMeasurements
}

// NewWorker registers and returns a new worker. The caller must be outside the gate.
func (s *Space) NewWorker() *Worker {
	w := &Worker{s: s, Rng: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))}
	s.gateMu.Lock()
	s.schedule(w)
	s.workers = append(s.workers, w)
	s.publishedWorkers.Store(new(s.workers))
	s.gateMu.Unlock()
	return w
}

// Seed reseeds the random number generators of all workers. The gate must be held exclusively.
func (s *Space) Seed(n uint64) {
	for i, other := range s.workers {
		other.Rng = rand.New(rand.NewPCG(n, uint64(i)))
	}
}

// Space returns the worker's keyspace.
func (w *Worker) Space() *Space { return w.s }

// Enter enters the gate. It blocks while another worker holds the gate exclusively.
func (w *Worker) Enter() {
	w.gate.Lock()
	w.inside = true
}

// Leave commits the write buffer and leaves the gate. The worker must hold no stripe locks.
func (w *Worker) Leave() {
	if invariants.Enabled {
		w.mustHoldNone("leaves the gate")
	}
	w.Commit()
	w.endChange()
	w.inside = false
	w.gate.Unlock()
}

// CloseGate acquires the gate exclusively: it leaves the gate if the worker is inside, and then waits until all other
// workers have left. Until OpenGate, the caller may access everything that the gate protects.
func (w *Worker) CloseGate() {
	if w.closed { // panic rather than deadlock silently
		panic("keyspace: the worker already holds the gate exclusively")
	}
	if w.inside {
		w.Leave()
	}
	w.acquire(&w.s.gateMu)
	for _, other := range w.s.workers {
		w.acquire(&other.gate)
	}
	w.inside, w.closed = true, true
	w.Observed = EndOfLog
	w.s.gateHolder = w
	w.s.gateClosures.Add(1)
	for _, st := range w.s.stripes {
		w.adoptTime(st)
	}
}

// OpenGate gives up exclusive access. The worker stays inside the gate.
func (w *Worker) OpenGate() {
	w.ReturnBorrowed()
	for _, st := range w.s.stripes {
		w.recordTime(st)
	}
	w.closed = false
	w.s.gateHolder = nil
	for _, other := range w.s.workers {
		if other != w {
			other.gate.Unlock()
		}
	}
	w.s.gateMu.Unlock()
}

// OpenAndLeave gives up exclusive access and leaves the gate.
func (w *Worker) OpenAndLeave() {
	w.OpenGate()
	w.Leave()
}

// Exclusively updates w.Now and calls f with the gate held exclusively. w must be outside the gate.
func (w *Worker) Exclusively(f func()) {
	w.CloseGate()
	defer w.OpenAndLeave()
	w.ReadClock()
	f()
}

// GateHolder returns the worker that holds the gate exclusively. It may be called only while there is such a worker.
func (s *Space) GateHolder() *Worker { return s.gateHolder }

// GateClosures returns how often the gate has been held exclusively. Any goroutine may call it.
func (s *Space) GateClosures() int64 { return s.gateClosures.Load() }

// GateClosed reports whether this worker holds the gate exclusively. If so, it needs no stripe locks.
func (w *Worker) GateClosed() bool { return w.closed }

// Lock locks the stripes of the given keys in ascending order. The worker may then access those keys, in any database.
// To access other keys of the same stripes, it must call widenToStripes.
func (w *Worker) Lock(db *DB, keys []Key) {
	if w.closed {
		return
	}
	if len(keys) == 1 {
		w.lock(db.stripeOf(keys[0]).index)
	} else {
		w.compound = true
		var set [maxStripes / 64]uint64
		for _, k := range keys {
			i := db.stripeOf(k).index
			set[i/64] |= 1 << (i % 64)
		}
		forEachStripe(&set, w.lock)
	}
	if w.s.Hooks.Log != nil {
		w.orderAfterWriters(db, keys)
	}
}

// LockStripe locks stripe i. The worker must hold no stripe locks.
func (w *Worker) LockStripe(i int) {
	if w.closed {
		return
	}
	if invariants.Enabled {
		w.mustHoldNone("locks a stripe out of order")
	}
	w.lockWhole(i)
}

// lockSet locks a set of stripes, for access to all their keys.
func (w *Worker) lockSet(set *[maxStripes / 64]uint64) { forEachStripe(set, w.lockWhole) }

// forEachStripe calls f with the members of a bit set of stripes, in ascending order.
func forEachStripe(set *[maxStripes / 64]uint64, f func(i int)) {
	for word, b := range set {
		for ; b != 0; b &= b - 1 {
			f(word*64 + bits.TrailingZeros64(b))
		}
	}
}

// lockWhole locks stripe i, for access to all its keys.
func (w *Worker) lockWhole(i int) {
	w.lock(i)
	w.Observed = EndOfLog
	w.commitWriters(&w.s.stripes[i].pending, allWriterBuckets)
}

// lock locks stripe i before a command begins.
func (w *Worker) lock(i int) {
	w.lockMutex(i)
	w.adoptTime(w.s.stripes[i])
}

// lockMutex locks stripe i and leaves the worker's time unchanged.
func (w *Worker) lockMutex(i int) {
	if invariants.Enabled {
		if !w.inside {
			panic("BUG: keyspace: a worker locks a stripe outside the gate")
		}
		if w.holdsAbove(i) {
			panic(fmt.Sprintf("BUG: keyspace: stripe %d is locked after the stripes of bit set %x", i, w.held))
		}
	}
	if mu := &w.s.stripes[i].mu; w.TimesWaits { // acquire is too large to be inlined
		w.acquire(mu)
	} else {
		mu.Lock()
	}
	w.held[i/64] |= 1 << (i % 64)
	w.Stats.StripeLocks++
	if invariants.Enabled {
		w.s.stripes[i].holder = w
	}
}

// acquire locks mu. It reads the clock only if it has to wait, and w.TimesWaits is set.
func (w *Worker) acquire(mu *simtime.Mutex) {
	if !w.TimesWaits {
		mu.Lock()
	} else if !mu.TryLock() {
		began := time.Now()
		mu.Lock()
		w.Waited += time.Since(began)
	}
}

// lockAttempts is how often tryLock tries to take a lock for which it must not wait. Most locks are held for less than
// a microsecond.
const lockAttempts = 2000

// tryLock locks st in addition to the stripes that the worker holds, and reports whether it did. If the lock order does
// not allow the worker to wait for st, tryLock fails unless st becomes free at once.
func (w *Worker) tryLock(st *Stripe) bool {
	if w.holds(st) {
		return true
	}
	if !w.holdsAbove(st.index) {
		w.lockMutex(st.index)
		return true
	}
	for range lockAttempts {
		if st.mu.TryLock() {
			w.held[st.index/64] |= 1 << (st.index % 64)
			w.Stats.StripeLocks++
			if invariants.Enabled {
				st.holder = w
			}
			return true
		}
	}
	return false
}

// TryLock locks k in addition to the keys that the worker has locked, and reports whether it did. It fails if that
// could deadlock, or if serving the clients that are blocked on k needs further locks. The caller is responsible for
// the ACL check.
func (db *DB) TryLock(w *Worker, k Key) bool {
	if invariants.Enabled && w.scope != nil {
		w.scope.AddKey(k.Name)
	}
	if w.closed {
		return true
	}
	if !w.tryLock(db.stripeOf(k)) {
		return false
	}
	w.compound = true
	if w.s.Hooks.Log != nil {
		w.orderAfterLateLock(db, k)
	}
	return w.canServe(db, k)
}

// holdsAbove reports whether the worker has locked a stripe with an index of i or higher.
func (w *Worker) holdsAbove(i int) bool {
	higher := w.held[i/64] >> (i % 64)
	for _, word := range w.held[i/64+1:] {
		higher |= word
	}
	return higher != 0
}

// Unlock unlocks all stripes that the worker holds. It first updates each stripe's atomic memory counter, which other
// goroutines read without the lock.
func (w *Worker) Unlock() {
	if w.compression.pending {
		w.finishCompression()
	}
	w.endChange()
	fresh := int64(0)
	if w.closed {
		w.ReturnBorrowed()
		for _, st := range w.s.stripes {
			w.Allocated += w.s.publish(st)
			fresh += st.a.TakeFreshBytes()
		}
		w.offsetGrowth(fresh)
		return
	}
	w.buffer.forgetLockedKeys()
	if w.compound {
		w.endWrites()
	}
	if len(w.recounted) != 0 {
		w.publishCounts()
	}
	for word, b := range w.held[:w.s.heldWords] {
		for ; b != 0; b &= b - 1 {
			st := w.s.stripes[word*64+bits.TrailingZeros64(b)]
			if len(st.borrowed.all) != 0 {
				w.s.returnBorrowed(st)
			}
			w.Allocated += w.s.publish(st)
			fresh += st.a.TakeFreshBytes()
			w.recordTime(st)
			if invariants.Enabled {
				st.holder = nil
			}
			st.mu.Unlock()
		}
		w.held[word] = 0
	}
	if fresh != 0 {
		w.offsetGrowth(fresh)
	}
}

// holds reports whether the worker may access the stripe.
func (w *Worker) holds(st *Stripe) bool { return w.closed || w.hasLocked(st.index) }

// hasLocked reports whether the worker holds the lock of stripe i.
func (w *Worker) hasLocked(i int) bool { return w.held[i/64]>>(i%64)&1 != 0 }

// mustHold panics unless the worker may access the stripe. It is used in the invariants build.
func (w *Worker) mustHold(st *Stripe) {
	if !w.holds(st) {
		panic(fmt.Sprintf("BUG: keyspace: stripe %d is used without its lock", st.index))
	}
}

func (w *Worker) mustHoldNone(what string) {
	if w.held != [maxStripes / 64]uint64{} {
		panic("BUG: keyspace: a worker " + what + " while it holds a stripe")
	}
}
