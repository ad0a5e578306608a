package keyspace

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"sync"

	"vermilion/internal/base/backpressure"
	"vermilion/internal/base/invariants"
	"vermilion/internal/storage/arena"
)

// Worker is one thread of execution that touches data. It is used by one goroutine at a time. Its plain fields may
// be read by others only while they keep the gate closed.
type Worker struct {
	Now          int64 // Unix time in milliseconds for the command being run; the owner sets it
	Dirty        int64 // changes made since the owner last reset it (rdb_changes_since_last_save)
	Stats        Stats
	Rng          *rand.Rand
	NoEvents     bool              // what it does is no event: it loads data
	FromMaster   bool              // it runs a master's commands, to which a key is there until the master deletes it
	NoTouch      bool              // the access clocks of what it finds stay as they are
	ImportSource bool              // it runs commands of an import (CLIENT IMPORT-SOURCE), which sees expired keys
	Record       Record            // Hooks.Log's own
	LogTo        LogTarget         // the receivers of what is logged
	Ready        []ReadyKey        // keys with waiters that the command being run has changed
	Debt         backpressure.Debt // work that it has added to overloaded background queues

	// Backpressure is set by a listener whose background work can't keep up with the worker's writes. The worker's
	// owner should take it and pause the writer until it calls resume.
	Backpressure func(resume func())

	served int // how many of Ready ServeReady has taken up
	s      *Space
	held   [maxShards / 64]uint64 // shards locked
	inside bool
	closed bool
	refs   []arena.Ref // scratch for walks
	name   []byte      // scratch for a copy of a key
	pool   evictionPool
	unit   unit
	scope  *Scope // only in the invariants build

	compound bool       // see MarkCompound
	writing  []*SeqLock // see BeginWrite

	visitedLists []*waitList // scratch of LockServing: the queues that it has been to

	_    [64]byte
	gate sync.Mutex
	_    [64]byte
}

// Stats are one worker's counters; INFO adds up all workers'.
type Stats struct {
	Hits, Misses         int64
	Expired              int64 // keys removed because their time had come
	ExpiredActive        int64 // those of them that an expire cycle has found
	ExpireTimeCapReached int64 // expire cycles that ended because their time was up
	Evicted              int64
	LazyFreed            int64
	ActiveExpireNs       int64

	ExpiredElements       int64 // elements of values, such as fields, removed because their time had come
	ExpiredElementsActive int64 // those of them that the search for what has expired has found

	ClusterIncompatible int64 // commands that a cluster would refuse, as far as they were checked for that
}

// Add adds o to s.
func (s *Stats) Add(o *Stats) {
	s.Hits += o.Hits
	s.Misses += o.Misses
	s.Expired += o.Expired
	s.ExpiredActive += o.ExpiredActive
	s.ExpireTimeCapReached += o.ExpireTimeCapReached
	s.Evicted += o.Evicted
	s.LazyFreed += o.LazyFreed
	s.ActiveExpireNs += o.ActiveExpireNs
	s.ExpiredElements += o.ExpiredElements
	s.ExpiredElementsActive += o.ExpiredElementsActive
	s.ClusterIncompatible += o.ClusterIncompatible
}

// NewWorker registers a worker. It must be outside the gate and may be called at any time.
func (s *Space) NewWorker() *Worker {
	w := &Worker{s: s, Rng: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))}
	s.gateMu.Lock()
	s.workers = append(s.workers, w)
	s.gateMu.Unlock()
	return w
}

// Seed begins all workers' random numbers anew, from a number; the gate must be closed.
func (s *Space) Seed(n uint64) {
	for i, other := range s.workers {
		other.Rng = rand.New(rand.NewPCG(n, uint64(i)))
	}
}

// Space is the keyspace that the worker works on.
func (w *Worker) Space() *Space { return w.s }

// Enter enters the gate, waiting while it is closed.
func (w *Worker) Enter() {
	w.gate.Lock()
	w.inside = true
}

// Leave leaves the gate; no shard may be locked.
func (w *Worker) Leave() {
	if invariants.Enabled {
		w.mustHoldNone("leaves the gate")
	}
	w.inside = false
	w.gate.Unlock()
}

// CloseGate leaves the gate, if the worker is inside, and waits until every worker has left and none can enter.
// Everything that is only touched inside the gate is the caller's until OpenGate.
func (w *Worker) CloseGate() {
	if w.closed { // a crash report is better than a server that hangs without a word
		panic("keyspace: the worker has closed the gate already")
	}
	if w.inside {
		w.Leave()
	}
	w.s.gateMu.Lock()
	for _, other := range w.s.workers {
		other.gate.Lock()
	}
	w.inside, w.closed = true, true
	w.s.gateHolder = w
}

// OpenGate lets the others in again. The worker itself stays inside.
func (w *Worker) OpenGate() {
	w.closed = false
	w.s.gateHolder = nil
	for _, other := range w.s.workers {
		if other != w {
			other.gate.Unlock()
		}
	}
	w.s.gateMu.Unlock()
}

// OpenAndLeave lets the others in again, and leaves.
func (w *Worker) OpenAndLeave() {
	w.OpenGate()
	w.Leave()
}

// Exclusively runs f while w, which must be outside the gate, has it closed.
func (w *Worker) Exclusively(f func()) {
	w.CloseGate()
	defer w.OpenAndLeave()
	w.Now = w.s.Now().UnixMilli()
	f()
}

// GateHolder is the worker that keeps the gate closed. It may be called only while the gate is closed.
func (s *Space) GateHolder() *Worker { return s.gateHolder }

// GateClosed says that this worker keeps the gate closed: it needs no shard locks.
func (w *Worker) GateClosed() bool { return w.closed }

// Lock locks the shards of all keys of db, in ascending order.
func (w *Worker) Lock(db *DB, keys []Key) {
	if w.closed {
		return
	}
	if len(keys) == 1 {
		w.lock(db.shardOf(keys[0]).index)
		return
	}
	w.compound = true
	var set [maxShards / 64]uint64
	for _, k := range keys {
		i := db.shardOf(k).index
		set[i/64] |= 1 << (i % 64)
	}
	w.lockSet(&set)
}

// LockShard locks one shard; the worker must hold none.
func (w *Worker) LockShard(i int) {
	if w.closed {
		return
	}
	if invariants.Enabled {
		w.mustHoldNone("locks a shard out of order")
	}
	w.lock(i)
}

func (w *Worker) lockSet(set *[maxShards / 64]uint64) {
	for word, b := range set {
		for ; b != 0; b &= b - 1 {
			w.lock(word*64 + bits.TrailingZeros64(b))
		}
	}
}

func (w *Worker) lock(i int) {
	if invariants.Enabled {
		if !w.inside {
			panic("BUG: keyspace: a worker locks a shard outside the gate")
		}
		for j := i; j < maxShards; j++ {
			if w.held[j/64]>>(j%64)&1 != 0 {
				panic(fmt.Sprintf("BUG: keyspace: shard %d is locked after shard %d", i, j))
			}
		}
	}
	w.s.shards[i].mu.Lock()
	w.held[i/64] |= 1 << (i % 64)
	if invariants.Enabled {
		w.s.shards[i].holder = w
	}
}

// Unlock unlocks every shard the worker holds and publishes their use of memory.
func (w *Worker) Unlock() {
	if w.closed {
		w.s.publishUsed()
		return
	}
	if w.compound {
		w.endWrites()
	}
	for word, b := range w.held[:w.s.heldWords] {
		for ; b != 0; b &= b - 1 {
			sh := w.s.shards[word*64+bits.TrailingZeros64(b)]
			sh.publish()
			if invariants.Enabled {
				sh.holder = nil
			}
			sh.mu.Unlock()
		}
		w.held[word] = 0
	}
}

// holds says whether the worker may touch the shard.
func (w *Worker) holds(sh *Shard) bool {
	return w.closed || w.held[sh.index/64]>>(sh.index%64)&1 != 0
}

// mustHold panics unless the worker may touch the shard; for the tag invariants.
func (w *Worker) mustHold(sh *Shard) {
	if !w.holds(sh) {
		panic(fmt.Sprintf("BUG: keyspace: shard %d is used without its lock", sh.index))
	}
}

func (w *Worker) mustHoldNone(what string) {
	if w.held != [maxShards / 64]uint64{} {
		panic("BUG: keyspace: a worker " + what + " while it holds a shard")
	}
}
