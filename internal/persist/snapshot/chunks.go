package snapshot

import (
	"sync"
	"sync/atomic"

	"vermilion/internal/persist/rdb"
)

// chunk is a section of the output. It holds keys of one shard, encoded under the shard's lock.
type chunk struct {
	rdb.Fragment     // a CommandSaver uses only Text, which needs no compression
	first        int // the database that must be selected before the chunk
	last         int // the database that is selected after the chunk
}

// chunkSize is the size in bytes at which a chunk is queued for writing.
const chunkSize = 32 << 10

// chunkState is the state of a shard's current chunk. Except for keys, its fields are used under the shard's lock or
// with the gate held exclusively.
type chunkState struct {
	first, db int // databases of the chunk's first and last key; -1 if it has no keys
	keys      atomic.Int64
	_         [40]byte // padding to reduce false sharing between shards
}

// add counts a key of database db, and reports whether the chunk must select db first.
func (p *chunkState) add(db int) (selects bool) {
	p.keys.Store(p.keys.Load() + 1)
	if p.first < 0 {
		p.first, p.db = db, db
	}
	selects = p.db != db
	p.db = db
	return selects
}

// finish returns the chunk for d and resets the state.
func (p *chunkState) finish(d rdb.Fragment) chunk {
	done := chunk{d, p.first, p.db}
	p.first, p.db = -1, -1
	return done
}

// chunkQueue passes finished chunks from the workers to the walker.
type chunkQueue struct {
	mu    sync.Mutex
	full  []chunk
	spare []rdb.Fragment // buffers of written chunks, for reuse
}

// maxSpareChunks is the maximum number of buffers kept for reuse.
const maxSpareChunks = 32

// push queues a finished chunk.
func (p *chunkQueue) push(done chunk) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.full = append(p.full, done)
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

// Waiting returns the approximate number of bytes in queued chunks.
func (p *chunkQueue) Waiting() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.full) * chunkSize
}

// pop removes and returns a queued chunk. The order is unspecified.
func (p *chunkQueue) pop() (c chunk, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := len(p.full)
	if n == 0 {
		return c, false
	}
	c = p.full[n-1]
	p.full[n-1] = chunk{}
	p.full = p.full[:n-1]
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
