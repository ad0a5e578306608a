package hnsw

import (
	"slices"
	"sync"
	"time"
	"unsafe"

	"vermilion/internal/base/crash"
	"vermilion/internal/storage/arena"
)

// memory is where all graphs of the process have their arrays: as many arenas as it takes, so that a graph can be
// larger than one of them. Graphs ask for large pieces and seldom.
var memory struct {
	sync.Mutex
	arenas []*arena.Arena
	unused int  // bytes that became free since the system got some back
	ending bool // releaseIdle will be called
}

const (
	leastArena = 64 << 20 // bytes: an address space in which less is left can't take more vectors
	purgeStep  = 4 << 20  // bytes
)

// block is a piece of memory.
type block struct {
	in   *arena.Arena
	ref  arena.Ref
	p    unsafe.Pointer
	size int // bytes that it takes
}

// allocate returns a block of size bytes, whose content is undefined.
func allocate(size int) block {
	memory.Lock()
	defer memory.Unlock()
	a := roomyArena(size)
	b := block{in: a, ref: a.Alloc(size)}
	b.p, b.size = a.Ptr(b.ref), a.Size(b.ref)
	return b
}

func roomyArena(size int) *arena.Arena {
	for _, a := range memory.arenas {
		if a.HasRest(size) {
			return a
		}
	}
	for n := int64(arena.MaxSize); ; n /= 2 {
		a, err := arena.New(n)
		if err == nil {
			memory.arenas = append(memory.arenas, a)
			return a
		}
		if n <= leastArena {
			panic("graph: " + err.Error())
		}
	}
}

// free gives the block back.
func (b block) free() {
	memory.Lock()
	defer memory.Unlock()
	memory.unused += b.size
	b.in.Free(b.ref)
	if memory.unused >= purgeStep {
		memory.unused = 0
		for _, a := range memory.arenas {
			a.Purge(2 * purgeStep)
		}
	}
	if b.in.Used() == 0 && !memory.ending {
		memory.ending = true
		time.AfterFunc(idleTime, crash.Guarded(releaseIdle))
	}
}

func freeAll(blocks []block) {
	for _, b := range blocks {
		b.free()
	}
}

// idleTime is how long an arena without blocks is kept for the next graph: to reserve another one takes 0.2 ms.
const idleTime = time.Second

// releaseIdle gives up the arenas in which nothing is left. Others of the process may then have another kind of refs.
func releaseIdle() {
	memory.Lock()
	defer memory.Unlock()
	memory.ending = false
	memory.arenas = slices.DeleteFunc(memory.arenas, func(a *arena.Arena) bool {
		return a.Used() == 0 && a.Release() == nil
	})
}
