package journal

import (
	"slices"
	"sync"
)

// blockSize is the unit in which the queue takes memory, and the most that one system call writes.
const blockSize = 256 << 10

type block [blockSize]byte

var freeBlocks = sync.Pool{New: func() any { return new(block) }}

// A queue holds the bytes from the position start up to end. Bytes never move, so they can be read while others are
// added. A position p is at the offset p mod blockSize of its block.
type queue struct {
	blocks     []*block
	start, end int64
}

func (q *queue) size() int64 { return q.end - q.start }

// add copies as much of p as fits into one block, and returns the rest.
func (q *queue) add(p []byte) (rest []byte) {
	i := int(q.end/blockSize - q.start/blockSize)
	if i == len(q.blocks) {
		q.blocks = append(q.blocks, freeBlocks.Get().(*block))
	}
	n := copy(q.blocks[i][q.end%blockSize:], p)
	q.end += int64(n)
	return p[n:]
}

// slice returns the bytes from one position up to another, or to the end of their block.
func (q *queue) slice(from, to int64) []byte {
	b := q.blocks[from/blockSize-q.start/blockSize][from%blockSize:]
	return b[:min(int64(len(b)), to-from)]
}

// drop removes the bytes before a position. If isRead is set, a slice of them may still be in use.
func (q *queue) drop(to int64, isRead bool) {
	n := int(to/blockSize - q.start/blockSize)
	if !isRead {
		for _, b := range q.blocks[:n] {
			freeBlocks.Put(b)
		}
	}
	q.blocks, q.start = slices.Delete(q.blocks, 0, n), to
}
