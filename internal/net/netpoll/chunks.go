package netpoll

import "sync"

// blockSize is the unit of private buffers: rests of input, output that waits for a slow reader.
const blockSize = 16 << 10

// blocks recycles buffers of blockSize between all loops. The collector empties it, so a burst leaves nothing
// behind.
var blocks = sync.Pool{New: func() any { return new([blockSize]byte) }}

// newBlock returns an empty slice of capacity blockSize.
func newBlock() []byte { return blocks.Get().(*[blockSize]byte)[:0] }

// freeBlock recycles b if it is a block. Its array must not be used afterwards.
func freeBlock(b []byte) {
	if cap(b) == blockSize {
		blocks.Put((*[blockSize]byte)(b[:blockSize]))
	}
}

// chunk is a piece of a queue.
type chunk struct {
	b        []byte
	block    *[blockSize]byte // what ends with this piece; nil: b lies in none, or its block goes on in another piece
	giveBack func()           // b is lent, and this ends the loan; nil: it is the queue's own
}

func (c *chunk) free() {
	if c.giveBack != nil {
		c.giveBack()
	} else if c.block != nil {
		blocks.Put(c.block)
	}
}

// chunks is a queue of bytes in pieces: what a connection has to send and the kernel did not yet take.
// The zero value is empty and owns nothing.
type chunks struct {
	list []chunk // list[head:] is in use
	head int
	off  int // bytes of list[head] already gone
	size int // bytes in the queue
	lent int // how many of them are lent, not the queue's own
}

// add copies p behind the queue.
func (q *chunks) add(p []byte) {
	q.size += len(p)
	for len(p) > 0 {
		c := q.roomy()
		n := copy(c.b[len(c.b):cap(c.b)], p)
		c.b = c.b[:len(c.b)+n]
		p = p[n:]
	}
}

// roomy is the last piece, which has room for more. Behind one that is lent it takes up the block before that, because
// there is little between large values.
func (q *chunks) roomy() *chunk {
	last := len(q.list) - 1
	if last >= q.head && len(q.list[last].b) < cap(q.list[last].b) {
		return &q.list[last]
	}
	var next chunk
	if last > q.head && q.list[last].giveBack != nil {
		if c := &q.list[last-1]; c.block != nil && len(c.b) < cap(c.b) {
			n := len(c.b)
			next, c.b, c.block = chunk{b: c.b[n:n], block: c.block}, c.b[:n:n], nil
		}
	}
	if next.block == nil {
		next.block = blocks.Get().(*[blockSize]byte)
		next.b = next.block[:0]
	}
	q.list = append(q.list, next)
	return &q.list[last+1]
}

// adopt puts p itself behind the queue; its array, spare capacity included, belongs to the queue now.
func (q *chunks) adopt(p []byte) {
	q.size += len(p)
	q.list = append(q.list, chunk{b: p})
}

// lend puts p behind the queue, which does not change it and calls giveBack when it is gone.
func (q *chunks) lend(p []byte, giveBack func()) {
	q.size += len(p)
	q.lent += len(p)
	q.list = append(q.list, chunk{b: p[:len(p):len(p)], giveBack: giveBack})
}

// front returns the first piece, which is valid until advance. The queue must not be empty.
func (q *chunks) front() []byte { return q.list[q.head].b[q.off:] }

// advance drops the first n bytes.
func (q *chunks) advance(n int) {
	q.size -= n
	for n > 0 {
		c := q.list[q.head]
		gone := min(n, len(c.b)-q.off)
		if c.giveBack != nil {
			q.lent -= gone
		}
		n -= gone
		q.off += gone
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

// moveTo puts the whole queue, of which nothing may be gone yet, behind dst.
func (q *chunks) moveTo(dst *chunks) {
	if dst.size == 0 {
		*dst = *q
	} else {
		dst.list = append(dst.list, q.list[q.head:]...)
		dst.size += q.size
		dst.lent += q.lent
	}
	*q = chunks{}
}

// drop empties the queue.
func (q *chunks) drop() {
	list := q.list[q.head:]
	*q = chunks{}
	for i := range list {
		list[i].free()
	}
}
