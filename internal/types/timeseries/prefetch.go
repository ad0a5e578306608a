package timeseries

import (
	"unsafe"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/object"
	"vermilion/internal/storage/table"
)

const cacheLine = 64 // bytes

// prefetchEnds loads what appending a sample accesses into the CPU cache: the root block, the header of the last chunk
// and the end of its data. Each address is stored in the block before, so it handles one level of all series at a time,
// and their cache misses overlap.
func prefetchEnds(locations []object.Location) {
	var buf [2 * table.MaxPrefetch]unsafe.Pointer
	lines := buf[:0]
	for _, l := range locations {
		lines = append(lines, l.Arena.Peek(l.Root, 0), l.Arena.Peek(l.Root, cacheLine))
	}
	prefetch.Lines(lines)
	lines = lines[:0]
	for i, l := range locations {
		tail := peekField[arena.Ref](l.Arena, l.Root, unsafe.Offsetof(root{}.tail))
		lines = append(lines, l.Arena.Peek(tail, 0), l.Arena.Peek(tail, unsafe.Offsetof(chunkHeader{}.compressed)))
		locations[i].Root = tail
	}
	prefetch.Lines(lines)
	lines = lines[:0]
	for _, l := range locations {
		block := peekField[arena.Ref](l.Arena, l.Root, unsafe.Offsetof(chunkHeader{}.block))
		bits := peekField[uint32](l.Arena, l.Root, unsafe.Offsetof(chunkHeader{}.bits))
		lines = append(lines, l.Arena.Peek(block, uintptr(bits/8)))
	}
	prefetch.Lines(lines)
}

// peekField reads a field of a block without the lock. It returns 0 if r is invalid.
func peekField[T ~uint32](a *arena.Arena, r arena.Ref, offset uintptr) T {
	if p := a.Peek(r, offset); r != 0 && p != nil {
		return *(*T)(p)
	}
	return 0
}
