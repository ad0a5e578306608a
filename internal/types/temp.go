package types

import (
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
)

// tempEntry is a keyless entry that holds a value under construction, until the value is stored under a key.
type tempEntry struct {
	owner  *arena.Arena
	ref    arena.Ref
	holder entry.Entry
}

func newTempEntry(a *arena.Arena, t entry.Type, enc entry.Encoding, root arena.Ref) tempEntry {
	shape := entry.Shape{Type: t, Encoding: enc}
	r := a.Alloc(shape.Size())
	e := shape.Init(a, r, nil)
	e.SetRoot(root)
	return tempEntry{a, r, e}
}

// Take returns the value's encoding and its root (top-level) block, which the caller stores in a key's entry in the
// same arena. t must not be used afterwards.
func (t tempEntry) Take() (entry.Encoding, arena.Ref) {
	enc, root := t.holder.Encoding(), t.holder.Root()
	t.owner.Free(t.ref)
	return enc, root
}

// Free frees the value. t must not be used afterwards.
func (t tempEntry) Free() {
	Free(t.owner, t.holder)
	t.owner.Free(t.ref)
}
