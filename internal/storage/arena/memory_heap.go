//go:build race || !(linux || darwin || freebsd || windows)

package arena

import (
	"math"
	"sync"
	"sync/atomic"
	"unsafe"
)

// memory is one large slice without pointers: what the race detector can watch, and what every system has. The
// runtime takes it from the system untouched, so it costs nothing until it is used.
type memory struct{ b []byte }

const heapRange = 64 << 20

const setsAside = true

var heapRanges atomic.Int64

// HeapBytes is how much of Go's heap arenas have reserved, in bytes. Most of that may never have been used.
func HeapBytes() int64 { return heapRanges.Load()*heapRange + heapAside.Load() }

// unused are ranges that were released, for the next arenas. Left to the garbage collector they would come back
// as memory that the runtime clears from end to end.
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

// addressesLeft is without a limit here: the heap knows its own.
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
