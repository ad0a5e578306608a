package hnsw

import (
	"slices"
	"sync"
	"time"
	"unsafe"

	"vermilion/internal/base/crash"
	"vermilion/internal/storage/arena"
)

// memory holds the arenas that all graphs of the process share. Arenas are added as needed, so a graph can be larger
// than one arena. Allocations are large and rare, so one mutex is enough.
var memory struct {
	sync.Mutex
	arenas           []*arena.Arena
	unused           int  // bytes freed since the last purge
	releaseScheduled bool // whether a call of releaseIdle is scheduled
}

const (
	minArenaSize = 64 << 20 // smallest arena to try when address space is short, in bytes
	// number of freed bytes after which free memory is returned to the operating system (a purge)
	purgeStep = 4 << 20
)

// block is an allocation in an arena.
type block struct {
	arena *arena.Arena
	ref   arena.Ref
	p     unsafe.Pointer
	size  int // allocated size, in bytes
}

// allocate returns an uninitialized block of at least size bytes.
func allocate(size int) block {
	memory.Lock()
	defer memory.Unlock()
	a := arenaWithCapacity(size)
	b := block{arena: a, ref: a.Alloc(size)}
	b.p, b.size = a.Ptr(b.ref), a.Size(b.ref)
	return b
}

func arenaWithCapacity(size int) *arena.Arena {
	for _, a := range memory.arenas {
		if a.CanAllocFromReserve(size) {
			return a
		}
	}
	for n := int64(arena.MaxSize); ; n /= 2 {
		a, err := arena.New(n)
		if err == nil {
			memory.arenas = append(memory.arenas, a)
			return a
		}
		if n <= minArenaSize {
			panic("hnsw: " + err.Error())
		}
	}
}

// free frees the block, and periodically returns free memory to the operating system.
func (b block) free() {
	memory.Lock()
	defer memory.Unlock()
	memory.unused += b.size
	b.arena.Free(b.ref)
	if memory.unused >= purgeStep {
		memory.unused = 0
		for _, a := range memory.arenas {
			a.Purge(2 * purgeStep)
		}
	}
	if b.arena.Used() == 0 && !memory.releaseScheduled {
		memory.releaseScheduled = true
		time.AfterFunc(idleTime, crash.Guarded(releaseIdle))
	}
}

func freeAll(blocks []block) {
	for _, b := range blocks {
		b.free()
	}
}

// idleTime is how long an empty arena is kept for reuse. Reserving a new arena takes 0.2 ms.
const idleTime = time.Second

// releaseIdle releases the empty arenas. They must not be kept forever, because arena.Widen, which changes the
// allocation unit of all arenas, works only while no arenas exist.
func releaseIdle() {
	memory.Lock()
	defer memory.Unlock()
	memory.releaseScheduled = false
	memory.arenas = slices.DeleteFunc(memory.arenas, func(a *arena.Arena) bool {
		return a.Used() == 0 && a.Release() == nil
	})
}
