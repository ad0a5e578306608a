//go:build invariants

package arena

import (
	"fmt"
	"sync"
	"unsafe"
)

const poison = 0xDB

// checker tracks all allocated blocks and poisons freed ones, to detect double frees and use after free. It has a lock
// because vector searches read blocks while other blocks are allocated and freed.
type checker struct {
	mu     sync.RWMutex
	blocks map[Ref]int
}

func (k *checker) alloc(r Ref, size int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.blocks == nil {
		k.blocks = map[Ref]int{}
	}
	if _, ok := k.blocks[r]; ok {
		panic(fmt.Sprintf("BUG: arena: ref %#x allocated twice", uint32(r)))
	}
	k.blocks[r] = size
}

func (k *checker) resize(r Ref, size int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.blocks[r] = size
}

func (k *checker) live(r Ref) {
	k.mu.RLock()
	defer k.mu.RUnlock()
	if _, ok := k.blocks[r]; !ok {
		panic(fmt.Sprintf("BUG: arena: use of ref %#x, which is freed or invalid", uint32(r)))
	}
}

func (k *checker) free(r Ref, p unsafe.Pointer) {
	k.mu.Lock()
	defer k.mu.Unlock()
	size := k.blocks[r]
	delete(k.blocks, r)
	b := unsafe.Slice((*byte)(p), size)
	for i := range b {
		b[i] = poison
	}
}

func (k *checker) unpoison(r Ref, p unsafe.Pointer, size int) {
	b := unsafe.Slice((*byte)(p), size)[2:] // the first two bytes hold the free list link
	for i := range b {
		if b[i] != poison {
			panic(fmt.Sprintf("BUG: arena: byte %d of ref %#x was written after it was freed", i+2, uint32(r)))
		}
	}
}
