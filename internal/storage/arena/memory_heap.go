//go:build race || !(linux || darwin || freebsd || windows)

package arena

import (
	"math"
	"sync"
	"sync/atomic"
	"unsafe"
)

// memory is one large pointer-free slice, which works on every platform and is visible to the race detector. The
// runtime does not touch newly mapped memory, so the slice costs nothing until it is used.
type memory struct{ b []byte }

const heapRange = 64 << 20

const useOffArena = true

var heapRanges atomic.Int64

// HeapBytes returns the number of bytes that arenas have reserved on the Go heap. Most of them may never have been
// used.
func HeapBytes() int64 { return heapRanges.Load()*heapRange + totalOffArena.Load() }

// unused holds released ranges for reuse. If the garbage collector recycled them, the runtime would zero them
// completely.
var unused struct {
	sync.Mutex
	list [][]byte
}

func (m *memory) reserve(int64) error {
	unused.Lock()
	defer unused.Unlock()
	if last := len(unused.list) - 1; last >= 0 {
		m.b = unused.list[last]
		unused.list = unused.list[:last]
	} else {
		m.b = make([]byte, heapRange)
		heapRanges.Add(1)
	}
	return nil
}

// addressesLeft reports no limit, because the Go heap enforces its own.
func addressesLeft() int64 { return math.MaxInt64 }

func (m *memory) base() unsafe.Pointer { return unsafe.Pointer(&m.b[0]) }
func (m *memory) size() int64          { return int64(len(m.b)) }

func (m *memory) commit(from, to int64) error { return nil }
func (m *memory) discard(from, n int64)       {}

func populatePages([]byte) {}

func (m *memory) release() error {
	if m.b == nil {
		return nil
	}
	unused.Lock()
	defer unused.Unlock()
	unused.list = append(unused.list, m.b)
	m.b = nil
	return nil
}
