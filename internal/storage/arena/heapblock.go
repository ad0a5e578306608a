package arena

import (
	"sync/atomic"
	"unsafe"
)

// When an arena's address range is a Go slice (see memory_heap.go), one large value could fill it. Each large block is
// therefore a heap block: a separate Go slice, with a ref beyond the end of the range. In all other builds
// largeBlocksOnHeap is the constant false, and the compiler removes this code.

// minHeapBlock is the minimum size of a heap block, in bytes.
const minHeapBlock = 4 << 20

// totalHeapBlockBytes is the size in bytes of the heap blocks of all arenas.
var totalHeapBlockBytes atomic.Int64

func (a *Arena) allocHeapBlock(size int) Ref {
	if a.heapBlocks == nil {
		a.heapBlocks = map[Ref][]byte{}
	}
	u := a.limit
	for a.heapBlocks[refOf(u)] != nil {
		u++
	}
	r := refOf(u)
	b := make([]byte, RoundUp(size))
	a.heapBlocks[r] = b
	a.countHeapBlock(len(b))
	return r
}

func (a *Arena) freeHeapBlock(r Ref) {
	a.countHeapBlock(-len(a.heapBlocks[r]))
	delete(a.heapBlocks, r)
}

func (a *Arena) countHeapBlock(n int) {
	a.used += int64(n)
	totalHeapBlockBytes.Add(int64(n))
}

// isHeapBlock reports whether r is a heap block. The result is meaningful only if largeBlocksOnHeap is true.
func (a *Arena) isHeapBlock(r Ref) bool { return unitOf(r) >= a.limit }

func (a *Arena) heapBlockPtr(r Ref) unsafe.Pointer {
	return unsafe.Pointer(unsafe.SliceData(a.heapBlocks[r]))
}

// heapBlockOf returns the heap block that contains address p, or 0.
func (a *Arena) heapBlockOf(p unsafe.Pointer) Ref {
	for r, b := range a.heapBlocks {
		if uintptr(p)-uintptr(unsafe.Pointer(unsafe.SliceData(b))) < uintptr(len(b)) {
			return r
		}
	}
	return 0
}

// heapBlockBytes returns the total size of the arena's heap blocks.
func (a *Arena) heapBlockBytes() (n int64) {
	for _, b := range a.heapBlocks {
		n += int64(len(b))
	}
	return n
}
