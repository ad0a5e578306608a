package netpoll

import "sync"

// blockSize is the size of the pooled per-connection buffers, for incomplete input and for queued output.
const blockSize = 16 << 10

// blocks is a pool of buffers of blockSize bytes, shared by all event loops. After a burst of traffic, the garbage
// collector frees the unused ones.
var blocks = sync.Pool{New: func() any { return new([blockSize]byte) }}

// newBlock returns an empty slice of capacity blockSize.
func newBlock() []byte { return blocks.Get().(*[blockSize]byte)[:0] }

// freeBlock returns b to the pool if its capacity is blockSize. The array of b must not be used afterwards.
func freeBlock(b []byte) {
	if cap(b) == blockSize {
		blocks.Put((*[blockSize]byte)(b[:blockSize]))
	}
}

// chunk is one segment of a chunks queue.
type chunk struct {
	b []byte
	// block is the pooled block to free with this chunk. It is nil if b is not in a pooled block, or if a later chunk
	// uses the rest of the block and will free it.
	block *[blockSize]byte
	// release is set if b is pinned, that is, borrowed from the caller instead of copied. Calling it gives b back.
	release func()
}

func (c *chunk) free() {
	if c.release != nil {
		c.release()
	} else if c.block != nil {
		blocks.Put(c.block)
	}
}

// chunks is a byte queue made of segments, used mainly for output that the kernel has not accepted yet. The zero value
// is an empty queue.
type chunks struct {
	list   []chunk // list[head:] is in use
	head   int
	off    int // bytes of list[head] already consumed
	size   int // bytes in the queue
	pinned int // bytes in pinned buffers, included in size
}

// add appends a copy of p to the queue.
func (q *chunks) add(p []byte) {
	q.size += len(p)
	for len(p) > 0 {
		c := q.writableTail()
		n := copy(c.b[len(c.b):cap(c.b)], p)
		c.b = c.b[:len(c.b)+n]
		p = p[n:]
	}
}

// writableTail returns a chunk with free capacity at the end of the queue, adding one if necessary.
//
// If the last chunk is pinned, the new chunk takes over any unused space in the block of the chunk before it. Often
// only a few protocol bytes separate two pinned values, so a new block for those bytes would be almost entirely wasted.
func (q *chunks) writableTail() *chunk {
	last := len(q.list) - 1
	if last >= q.head && len(q.list[last].b) < cap(q.list[last].b) {
		return &q.list[last]
	}
	var next chunk
	if last > q.head && q.list[last].release != nil {
		if c := &q.list[last-1]; c.block != nil && len(c.b) < cap(c.b) {
			n := len(c.b)
			next = chunk{b: c.b[n:n], block: c.block}
			c.b = c.b[:n:n]
			c.block = nil
		}
	}
	if next.block == nil {
		next.block = blocks.Get().(*[blockSize]byte)
		next.b = next.block[:0]
	}
	q.list = append(q.list, next)
	return &q.list[last+1]
}

// adopt appends p without copying. The queue takes ownership of p, including its spare capacity.
func (q *chunks) adopt(p []byte) {
	q.size += len(p)
	q.list = append(q.list, chunk{b: p})
}

// addPinned appends p without copying. The queue does not modify p, and calls release when p is consumed or dropped.
func (q *chunks) addPinned(p []byte, release func()) {
	q.size += len(p)
	q.pinned += len(p)
	q.list = append(q.list, chunk{b: p[:len(p):len(p)], release: release})
}

// front returns the first chunk's bytes, which are valid until advance. The queue must not be empty.
func (q *chunks) front() []byte { return q.list[q.head].b[q.off:] }

// peek stores the bytes of the first chunks in dst, and returns the part of dst that it has filled. The bytes are valid
// until advance. The queue must not be empty.
func (q *chunks) peek(dst [][]byte) [][]byte {
	dst = dst[:min(len(dst), len(q.list)-q.head)]
	for i := range dst {
		dst[i] = q.list[q.head+i].b
	}
	dst[0] = q.front()
	return dst
}

// advance drops the first n bytes.
func (q *chunks) advance(n int) {
	q.size -= n
	for n > 0 {
		c := q.list[q.head]
		consumed := min(n, len(c.b)-q.off)
		if c.release != nil {
			q.pinned -= consumed
		}
		n -= consumed
		q.off += consumed
		if q.off < len(c.b) {
			return
		}
		q.list[q.head] = chunk{}
		q.head++
		q.off = 0
		c.free()
	}
	switch {
	case q.head == len(q.list):
		*q = chunks{}
	case q.head >= 64 && q.head > len(q.list)/2:
		q.list = append([]chunk(nil), q.list[q.head:]...)
		q.head = 0
	}
}

// moveTo appends the whole queue to dst and leaves q empty. The first chunk must not be partially consumed.
func (q *chunks) moveTo(dst *chunks) {
	if dst.size == 0 {
		*dst = *q
	} else {
		dst.list = append(dst.list, q.list[q.head:]...)
		dst.size += q.size
		dst.pinned += q.pinned
	}
	*q = chunks{}
}

// appendQueue is like src.moveTo(q), but copies a short src, so that many short queues do not keep a block each.
func (q *chunks) appendQueue(src *chunks) {
	if q.size == 0 || src.size > blockSize || src.pinned != 0 {
		src.moveTo(q)
		return
	}
	for _, c := range src.list[src.head:] {
		q.add(c.b)
	}
	src.drop()
}

// drop empties the queue.
func (q *chunks) drop() {
	list := q.list[q.head:]
	*q = chunks{}
	for i := range list {
		list[i].free()
	}
}
