package keyspace

import (
	"math/bits"
	"sync"
	"sync/atomic"
)

// The AOF and the replication stream are sequential, so appending to them needs a lock that all workers share. To take
// that lock once per batch of commands instead of once per command, each worker collects its units in a write buffer
// and commits them together (group commit).
//
// The log must still order any two commands that share a key in the order in which they ran. A worker that buffers a
// unit therefore registers as the pending writer of the keys that it has locked. Any other worker that locks such a key
// first commits the buffer of its pending writer. A reader thus never sees a change that the log does not have yet,
// which appendfsync always depends on.
//
// A unit is committed at once if the worker has locked anything other than individual keys: whole stripes, the whole
// keyspace, or nothing at all. Such a lock does not say for which keys to register.
//
// The lock order is stripes, then one write buffer, then the locks of Hooks.Commit.

// writeBuffer holds the units that a worker has logged but not committed.
type writeBuffer struct {
	mu      sync.Mutex                // guards buckets, hashes and Worker.Record
	buckets []*atomic.Pointer[Worker] // the buckets of pendingWriters that name this worker
	hashes  []uint64                  // the keys of the buffered units, if dependencies are tracked
	// committed is the offset of the latest commit. The owner may access it without mu unless pending is set.
	committed int64

	// Only the worker's owner uses these fields.
	pending   bool        // the buffer may be nonempty
	hasLogged bool        // since the last TakeDependency
	locked    []keyBucket // the keys that the worker has locked individually; empty while nothing is propagated
}

// Record is the buffer in which Hooks.Log serializes commands until they are committed. It holds whole units, or a
// piece of one; see Hooks.TakesPieces.
type Record struct {
	Text     []byte // the serialized commands, back to back, without the arguments in Borrowed
	Commands []RecordEntry
	// Borrowed are arguments that have not been copied. A Record that has any is committed while they are still valid.
	Borrowed []Borrowed
	// FromMaster is set if the last command applies a master's stream.
	FromMaster bool
	// ReplicatedBytes is the total size of the commands that the worker has logged for replicas, excluding SELECT. Only
	// the worker's owner uses it.
	ReplicatedBytes int64
	// Receipts is what Worker.OnUnit has added for the other nodes of a Raft group. ReceiptLink belongs to it too.
	Receipts    []byte
	ReceiptLink uint64
}

// Borrowed is an argument that belongs at the offset At of Record.Text.
type Borrowed struct {
	At   int
	Data []byte
}

// ShouldBorrow reports whether an argument is long enough to go into Borrowed. That is a matter of cost: for a short
// one, an early commit is dearer than the copy.
func (r *Record) ShouldBorrow(arg []byte) bool {
	return len(arg) >= 256 && (len(arg) >= maxBufferedBytes/4 || len(r.Text) >= maxBufferedBytes)
}

// RecordEntry describes one command in a Record.
type RecordEntry struct {
	End     int // its end offset in Text
	DB      int // the database in which it runs
	To      LogTarget
	IsMulti bool // it is the MULTI that opens a unit of several commands
	IsExec  bool // it is the EXEC that closes such a unit
}

// maxBufferedBytes is the size at which a write buffer is committed without waiting for the end of the batch.
const maxBufferedBytes = 16 << 10

// writerBuckets is the size of pendingWriters. Keys share buckets by hash; a collision only causes an early commit.
const writerBuckets = 64

// pendingWriters records which workers have uncommitted units for the keys of a stripe.
type pendingWriters struct {
	// inUse is the bit set of the writers that may be non-nil. It is guarded by the stripe's lock.
	inUse uint64
	// A worker sets a writer under the stripe's lock. It is cleared, without that lock, when the buffer is committed.
	writers [writerBuckets]atomic.Pointer[Worker]
}

// allWriterBuckets is the bit set of all buckets of a stripe.
const allWriterBuckets = 1<<writerBuckets - 1

// keyBucket identifies the bucket of a key in pendingWriters.
type keyBucket struct {
	stripe *pendingWriters
	hash   uint64
}

func (m keyBucket) index() uint64 { return m.hash % writerBuckets }

// orderAfterWriters makes sure that the earlier changes to the locked keys precede this worker's next unit in the log.
func (w *Worker) orderAfterWriters(db *DB, keys []Key) {
	w.observeGlobal()
	for _, k := range keys {
		m := keyBucket{&db.stripeOf(k).pending, k.Hash}
		w.commitWriters(m.stripe, 1<<m.index())
		w.observe(db, k)
		w.buffer.locked = append(w.buffer.locked, m)
	}
}

// orderAfterLateLock is like orderAfterWriters, for a key that the worker has locked after others. If those were whole
// stripes, the next unit must still be committed at once, so the key gets no pending writer.
func (w *Worker) orderAfterLateLock(db *DB, k Key) {
	hadKeys := len(w.buffer.locked) != 0
	w.orderAfterWriters(db, []Key{k})
	if !hadKeys {
		w.buffer.locked = w.buffer.locked[:0]
	}
}

// commitWriters commits the buffers of the other workers that are in one of the selected buckets of a locked stripe.
func (w *Worker) commitWriters(m *pendingWriters, selected uint64) {
	for b := m.inUse & selected; b != 0; b &= b - 1 {
		i := bits.TrailingZeros64(b)
		writer := m.writers[i].Load()
		if writer == w {
			continue
		}
		if writer != nil {
			writer.commitFor(w)
		}
		m.inUse &^= 1 << i
	}
}

// widenToStripes lets the worker access all keys in the stripes that it holds, not only the keys that it has passed to
// Lock. Until it unlocks, its units are committed immediately.
func (w *Worker) widenToStripes() {
	for _, m := range w.buffer.locked {
		w.commitWriters(m.stripe, allWriterBuckets)
	}
	w.buffer.locked = w.buffer.locked[:0]
	w.Observed = EndOfLog
	w.Commit()
}

// beginRecord locks the write buffer, so that Hooks.Log can add the commands of one unit.
func (w *Worker) beginRecord() { w.buffer.mu.Lock() }

// endRecord registers as the writer of the keys of the unit that was just added or, if that is not possible, commits
// the buffer.
func (w *Worker) endRecord() {
	b := &w.buffer
	if w.OnUnit != nil {
		w.OnUnit(&w.Record)
	}
	size := len(w.Record.Text) + len(w.Record.Receipts)
	b.pending = len(b.locked) != 0 && size < maxBufferedBytes && len(w.Record.Borrowed) == 0
	b.hasLogged = true
	if w.s.changeOffsets != nil {
		for _, m := range b.locked {
			b.hashes = append(b.hashes, m.hash)
		}
	}
	switch {
	case b.pending:
		w.registerAsWriter()
	case len(b.locked) != 0:
		w.commitLocked(w)
	default:
		w.recordUnkeyedChange(w.commitLocked(w))
	}
	b.mu.Unlock()
}

func (w *Worker) registerAsWriter() {
	b := &w.buffer
	for _, m := range b.locked {
		bucket := &m.stripe.writers[m.index()]
		if bucket.Load() != w {
			bucket.Store(w)
			m.stripe.inUse |= 1 << m.index()
			b.buckets = append(b.buckets, bucket)
		}
	}
}

// Commit passes the worker's buffered units to Hooks.Commit. Leave calls it. The worker's owner must also call it
// before it reads an AOF or replication offset that has to cover the worker's writes.
func (w *Worker) Commit() {
	if w.buffer.pending {
		w.buffer.pending = false
		w.commitFor(w)
	}
}

// commitFor commits w's buffer on the goroutine of the worker caller, which may be w itself.
func (w *Worker) commitFor(caller *Worker) {
	w.buffer.mu.Lock()
	w.commitLocked(caller)
	w.buffer.mu.Unlock()
}

// commitLocked is commitFor with the buffer locked. It returns the result of Hooks.Commit, or 0.
func (w *Worker) commitLocked(caller *Worker) (offset int64) {
	r, b := &w.Record, &w.buffer
	if len(r.Commands) != 0 {
		caller.Stats.Commits++
		offset = w.s.Hooks.Commit(r)
		b.committed = max(b.committed, offset)
		clear(r.Borrowed)
		r.Text, r.Commands, r.Borrowed = r.Text[:0], r.Commands[:0], r.Borrowed[:0]
	}
	for _, hash := range b.hashes {
		raise(w.s.changeOffsets.ofKey(hash), offset)
	}
	b.hashes = b.hashes[:0]
	if cap(b.hashes) > maxRetainedKeys {
		b.hashes = nil
	}
	if cap(r.Text) > maxRetainedUnitBytes {
		r.Text, r.Commands, r.Borrowed = nil, nil, nil
	}
	r.Receipts = r.Receipts[:0]
	if cap(r.Receipts) > maxRetainedUnitBytes {
		r.Receipts = nil
	}
	for _, bucket := range b.buckets {
		bucket.Store(nil)
	}
	b.buckets = b.buckets[:0]
	return offset
}

// maxRetainedKeys is the capacity above which a list of keys is released instead of being reused.
const maxRetainedKeys = 4096

// forgetLockedKeys is called when the worker unlocks its stripes.
func (b *writeBuffer) forgetLockedKeys() {
	b.locked = b.locked[:0]
	if cap(b.locked) > maxRetainedKeys {
		b.locked = nil
	}
}
