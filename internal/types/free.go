package types

import (
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
)

// Detached is a value that has been separated from its entry so that it can be freed incrementally.
type Detached struct {
	Type     entry.Type
	Encoding entry.Encoding
	Root     arena.Ref

	compressed bool // Root is an entry.Payload
}

// isMultiBlock reports whether values with the given type and encoding may own other blocks in addition to their root
// (top-level) block.
func isMultiBlock(t entry.Type, enc entry.Encoding) bool {
	return !IsFlat(t) && !enc.Packed()
}

// Detach returns e's value as a Detached. It does not modify e.
func Detach(e entry.Entry) Detached {
	d := Detached{Type: e.Type(), Encoding: e.Encoding(), compressed: e.CompressedRoot()}
	if e.Type() != entry.String || e.OutOfLine() {
		d.Root = e.Root()
	}
	return d
}

// Free frees all blocks of e's value. It does not free the entry itself. If a snapshot is still reading the value, the
// snapshot takes ownership of the value and frees it later.
func Free(a *arena.Arena, e entry.Entry) {
	if e.Type() == entry.String && !e.OutOfLine() {
		if e.CompressedString() {
			compressedIn(a).release(e.Payload(a))
		}
		return
	}
	if e.Frozen() && TransferToSnapshot(a, e) {
		return
	}
	FreeDetached(a, Detach(e))
}

// FreeDetached frees a detached value completely.
func FreeDetached(a *arena.Arena, d Detached) {
	for !FreeStep(a, &d, 1<<30) {
	}
}

// FreeStep frees about n blocks of a detached value and reports whether the value is completely freed.
func FreeStep(a *arena.Arena, d *Detached, n int) (done bool) {
	if d.Root == 0 {
		return true
	}
	if isMultiBlock(d.Type, d.Encoding) && !opsOf(d.Type, d.Encoding).free(a, d.Root, n) {
		return false
	}
	if d.compressed {
		compressedIn(a).release(entry.PayloadAt(a, d.Root))
	}
	a.Free(d.Root)
	d.Root = 0
	return true
}

// FreeEffort returns the approximate number of blocks that would be released by freeing e's value. Callers use it to
// decide whether to free the value lazily.
func FreeEffort(a *arena.Arena, e entry.Entry) int {
	if !isMultiBlock(e.Type(), e.Encoding()) {
		return 1
	}
	return opsOf(e.Type(), e.Encoding()).freeEffort(a, e.Root())
}
