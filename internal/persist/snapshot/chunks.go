package snapshot

import (
	"slices"
	"sync"
	"sync/atomic"

	"vermilion/internal/persist/rdb"
)

// chunk is a section of a snapshot's output. It holds keys of one stripe, encoded under the stripe's lock.
type chunk struct {
	rdb.Fragment // a CommandSaver does not compress its output, so it uses only the Text field
	// database of the first key; the chunk does not select it, so the writer must do so before the chunk
	firstDB int
	lastDB  int // database of the last key, which is still selected after the chunk
}

// chunkSize is the size in bytes at which a chunk is queued for writing.
const chunkSize = 32 << 10

// chunkState is the state of the chunk that a stripe is currently filling. The counter numKeys is atomic. To access the
// other fields, either hold the stripe's lock or hold the gate exclusively.
type chunkState struct {
	firstDB, lastDB int // databases of the chunk's first and last key; -1 if it has no keys
	numKeys         atomic.Int64
	_               [40]byte // padding to reduce false sharing between stripes
}

// add records that a key of database db is being added to the chunk. It reports whether the chunk's previous key is in
// another database, in which case the caller must select db before writing the key.
func (p *chunkState) add(db int) (needsSelect bool) {
	p.numKeys.Store(p.numKeys.Load() + 1)
	if p.firstDB < 0 {
		p.firstDB, p.lastDB = db, db
	}
	needsSelect = p.lastDB != db
	p.lastDB = db
	return needsSelect
}

// finish returns a chunk with the content d and resets the state.
func (p *chunkState) finish(d rdb.Fragment) chunk {
	c := chunk{d, p.firstDB, p.lastDB}
	p.firstDB, p.lastDB = -1, -1
	return c
}

// chunkQueue passes finished chunks from the goroutines that encode keys to the goroutine that writes the snapshot.
type chunkQueue struct {
	mu    sync.Mutex
	plain []chunk        // have strings to compress
	ready []chunk        // can be written as they are
	spare []rdb.Fragment // buffers of written chunks, for reuse

	pushed, popped atomic.Int64 // total memory of the chunks that have entered and left the queue, in bytes
}

// maxSpareChunks is the maximum number of buffers kept for reuse.
const maxSpareChunks = 64

// push queues a finished chunk.
func (p *chunkQueue) push(c chunk) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.NeedsCompression() {
		p.plain = append(p.plain, c)
	} else {
		p.ready = append(p.ready, c)
	}
	p.pushed.Add(int64(c.Memory()))
}

// spareFragment returns a recycled buffer for a new chunk, or the zero Fragment if there is none.
func (p *chunkQueue) spareFragment() (d rdb.Fragment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.spare); n > 0 {
		d, p.spare = p.spare[n-1], p.spare[:n-1]
	}
	return d
}

// QueuedBytes returns the approximate memory of the queued chunks, in bytes.
func (p *chunkQueue) QueuedBytes() int { return int(p.pushed.Load() - p.popped.Load()) }

// totalQueued returns the memory of all chunks queued so far, in bytes.
func (p *chunkQueue) totalQueued() int64 { return p.pushed.Load() }

// pop removes and returns a queued chunk. It prefers those that are ready; otherwise the order is unspecified.
func (p *chunkQueue) pop() (c chunk, ok bool) {
	if c, ok = p.popFrom(&p.ready); ok {
		return c, true
	}
	return p.popFrom(&p.plain)
}

// popFrom is like pop for one of the two lists of p.
func (p *chunkQueue) popFrom(list *[]chunk) (c chunk, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(*list) - 1
	if last < 0 {
		return c, false
	}
	c = (*list)[last]
	*list = slices.Delete(*list, last, last+1)
	p.popped.Add(int64(c.Memory()))
	return c, true
}

// recycle keeps the buffer of a written chunk for reuse.
func (p *chunkQueue) recycle(d rdb.Fragment) {
	if cap(d.Text) > 4*chunkSize { // the chunk held a large value
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.spare) < maxSpareChunks {
		p.spare = append(p.spare, d)
	}
}
