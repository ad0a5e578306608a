package keyspace

import (
	"math"
	"runtime"
	"sync/atomic"
	"time"
)

// With appendfsync always, a reply must wait until all changes that it reveals are durable. Waiting for the whole log
// would make every read wait for the disk whenever any client writes. The keyspace therefore remembers the log offset
// of the last change of each key, and each worker collects the highest offset among the keys that it locks. MemoryDB
// tracks such hazards in the same way (Taleb et al., SIGMOD 2024).
//
// The offsets are in a fixed table, indexed by the hash of the key. This also covers deleted keys, and a collision only
// makes a reply wait longer. An offset is stored when the write buffer is committed. A worker that locks the key
// earlier commits that buffer first; see write_buffer.go.

// EndOfLog is the dependency of a reply that may reveal any change.
const EndOfLog = math.MaxInt64

// changeOffsets holds the log offsets of the latest changes. A key's offset is the highest of its three entries.
type changeOffsets struct {
	byKey    [1 << 14]atomic.Int64
	byStripe [maxStripes]atomic.Int64 // changes under the lock of a whole stripe, such as active expiry
	global   atomic.Int64             // changes with the gate held exclusively, such as FLUSHALL
}

func (c *changeOffsets) ofKey(hash uint64) *atomic.Int64 { return &c.byKey[hash%uint64(len(c.byKey))] }

// raise sets v to offset if that is higher.
func raise(v *atomic.Int64, offset int64) {
	for old := v.Load(); old < offset && !v.CompareAndSwap(old, offset); {
		old = v.Load()
	}
}

// TrackDependencies makes the workers track what their replies depend on; see Worker.TakeDependency. end is the current
// end of the log. The gate must be held exclusively.
func (s *Space) TrackDependencies(end int64) {
	s.changeOffsets = new(changeOffsets)
	s.changeOffsets.global.Store(end)
}

// StopTrackingDependencies reverses TrackDependencies. The gate must be held exclusively.
func (s *Space) StopTrackingDependencies() { s.changeOffsets = nil }

// observe records that the worker has locked k.
func (w *Worker) observe(db *DB, k Key) {
	if c := w.s.changeOffsets; c != nil {
		w.Observed = max(w.Observed, c.ofKey(k.Hash).Load(), c.byStripe[db.stripeOf(k).index].Load())
	}
}

// observeGlobal records that the worker runs a command on data. Even a function without keys reveals its library.
func (w *Worker) observeGlobal() {
	if c := w.s.changeOffsets; c != nil {
		w.Observed = max(w.Observed, c.global.Load())
	}
}

// recordUnkeyedChange stores the offset of a unit for which the worker has not locked individual keys.
func (w *Worker) recordUnkeyedChange(offset int64) {
	switch c := w.s.changeOffsets; {
	case c == nil:
	case w.closed || w.held == [len(w.held)]uint64{}:
		raise(&c.global, offset)
	default:
		forEachStripe(&w.held, func(i int) { raise(&c.byStripe[i], offset) })
	}
}

// TakeDependency returns the log offset that must be durable before the worker's replies may be sent: that of its own
// changes and of all changes that it may have seen, since the previous call. The result may be EndOfLog. Without
// TrackDependencies, only its own changes count.
func (w *Worker) TakeDependency() (offset int64) {
	hasLogged := w.buffer.hasLogged
	w.buffer.hasLogged = false
	if w.s.changeOffsets == nil {
		if hasLogged {
			return EndOfLog
		}
		return 0
	}
	w.Commit()
	offset = max(w.Observed, w.buffer.committed)
	w.Observed, w.buffer.committed = 0, 0
	return offset
}

// beginChange must be called before a change becomes visible to anything but the holder of the key's lock. Keyspace
// events and search indexes reveal a change before it is logged.
func (w *Worker) beginChange() {
	if w.s.changeOffsets != nil && !w.changing {
		w.changing = true
		w.changes.Add(1)
	}
}

// endChange is called once all changes since beginChange are in the write buffer.
func (w *Worker) endChange() {
	if w.changing {
		w.changing = false
		w.changes.Add(1)
	}
}

// CommitAll makes the log contain every change that any worker has revealed so far, so that the current end of the log
// is a valid value for EndOfLog. It waits for the writes in progress. w must be inside the gate and hold no stripe
// locks.
func (w *Worker) CommitAll() {
	const spins = 100
	for _, other := range *w.s.publishedWorkers.Load() {
		n := other.changes.Load()
		for i := 0; n%2 == 1 && other != w && other.changes.Load() == n; i++ {
			if i < spins {
				runtime.Gosched()
			} else {
				time.Sleep(50 * time.Microsecond)
			}
		}
		other.commitFor(w)
	}
}
