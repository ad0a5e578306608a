package keyspace

import (
	"time"

	"vermilion/internal/storage/compress"
)

// Data from a file or from another server arrives much faster than it becomes idle, so it would not fit where it fitted
// before. The worker that stores it therefore does the work of the background pass. It compresses the values of a
// snapshot at once. The commands of a log may change a value many times, so those are compressed only when memory is
// short.

const (
	// A worker that catches up takes a step of the pass for every growthPerStep bytes that it has allocated. A step
	// frees several times as much if there is anything to compress, and costs little otherwise.
	growthPerStep = 1 << 10
	minGrowth     = 16 * growthPerStep // so that memory is not measured after every command

	// maxEmptySteps ends the search after that many steps in a row without a string to compress, so that a large
	// value of another type does not cause a long one.
	maxEmptySteps = 512
)

// catchUp is a worker's state for CatchUpCompression.
type catchUp struct {
	compressor
	stripe   int
	growth   int64 // bytes allocated since the last steps
	restored bool  // CompressRestored has been called since CatchUpCompression
}

// CompressLoaded compresses the string that a loader has just stored at k, whatever its idle time. It does nothing if
// value-compression is off or k does not hold a string that shrinks. The entry may move, so the caller must not use it
// afterwards. k's stripe must be locked. A call now and then takes the time to train a dictionary.
func (db *DB) CompressLoaded(w *Worker, k Key) {
	if db.compressKey(w, k) {
		w.train(nil) // resample cannot run under a stripe lock, so the background trains again
		db.s.compression.trainingDue.Store(true)
	}
}

// CompressRestored is like CompressLoaded, for a command. The string is compressed when w unlocks, and training is left
// to the background unless memory is short; see HasRestored.
func (db *DB) CompressRestored(w *Worker, k Key) {
	w.atUnlock(db, k, compressString)
	w.compression.catchUp.restored = db.s.compression.on
}

// HasRestored reports whether w has stored keys from another server, and should call CatchUpCompression.
func (w *Worker) HasRestored() bool { return w.compression.catchUp.restored }

// CatchUpCompression compresses strings of any idle time while spareMemory returns less than 0. The work is in
// proportion to allocated, the bytes that the commands have added. w must be inside the gate, and hold no stripe locks.
func (w *Worker) CatchUpCompression(allocated int64, spareMemory func() int64) {
	c, s := &w.compression.catchUp, w.s
	c.restored = false
	c.growth = max(c.growth+allocated, 0)
	if c.growth < minGrowth {
		return
	}
	c.s, c.w = s, w
	c.ignoreIdle = true
	for empty := 0; c.growth > 0 && empty < maxEmptySteps && spareMemory() < 0; c.growth -= growthPerStep {
		empty++
		if c.advance() {
			empty = 0
		}
	}
	c.growth = 0
}

// advance takes one step of an endless pass, and reports whether it has found a string to compress.
func (c *catchUp) advance() (found bool) {
	// Memory is short, so the worker cannot go on until the background goroutine gets the time to train.
	if c.due || c.s.compression.trainingDue.Swap(false) {
		c.due = false
		c.w.train(c.w.resample())
	}
	c.s.compression.awaitTraining()
	c.w.LockStripe(c.stripe)
	found = c.timedScan(c.s.stripes[c.stripe], c.s.compression.codec.Load()) != 0
	c.w.Unlock()
	if c.db == len(c.s.dbs) {
		c.stripe = (c.stripe + 1) % len(c.s.stripes)
		c.beginDB(c.stripe, 0)
	}
	return found
}

// train trains a dictionary, or waits until another goroutine has. w must be inside the gate.
func (w *Worker) train(resampled *compress.Trainer) {
	began := time.Now()
	w.s.compression.train(resampled)
	w.Stats.CompressionNs += int64(time.Since(began))
	w.s.compression.reconsider.Store(true) // the pass can now improve on the earlier values
}
