package types

import (
	"slices"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
)

// maxRelocateBlocks is the size limit for Relocate, which skips values that have more blocks.
const maxRelocateBlocks = 1024

// Relocate defragments e's value. It moves the value's out-of-line blocks if any of them might be in memory that the
// arena is evacuating, and returns the approximate number of bytes moved. A multi-block value is moved as a whole, and
// very large values are skipped. It must not be called while a snapshot is running.
func Relocate(a *arena.Arena, e entry.Entry) (bytes int) {
	if e.Type() == entry.String && !e.OutOfLine() {
		return 0
	}
	old := Detach(e)
	if FreeEffort(a, e) > maxRelocateBlocks || canStay(a, old) {
		return 0
	}
	before := a.Used()
	Copy(a, e, a, e)
	bytes = int(a.Used() - before)
	for !FreeStep(a, &old, maxRelocateBlocks) {
	}
	return bytes
}

// canStay reports whether the value is known to have no element in memory that is being evacuated. Among multi-block
// values, it inspects only hashes, sets and sorted sets, and returns false for all other types.
func canStay(a *arena.Arena, d Detached) bool {
	switch {
	case a.ShouldMove(d.Root):
		return false
	case !isMultiBlock(d.Type, d.Encoding):
		return true
	case d.Type != entry.Hash && d.Type != entry.Set && d.Type != entry.ZSet:
		return false
	}
	var buf [64]arena.Ref
	t := rootTable(a, d.Root)
	for b := range t.Buckets() {
		if slices.ContainsFunc(t.Bucket(a, b, buf[:0]), a.ShouldMove) {
			return false
		}
	}
	return true
}
