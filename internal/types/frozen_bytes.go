package types

import (
	"bytes"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
)

// frozenBytes reads a frozen value (one that a snapshot holds) in chunks of chunkSize bytes. The value is a string or a
// single-block object, which is a module-type value stored as one byte string. An unread chunk is copied before it is
// modified. Bytes appended after the freeze are ignored.
type frozenBytes struct {
	next      int            // index of the next chunk to read
	preserved map[int][]byte // copies, by chunk index
}

const chunkSize = stepBytes

// PreserveBytes saves bytes [from, to) of the string in e for a running snapshot. If e's frozen flag is set, it must be
// called before those bytes are modified in place. The range may extend past the end of the string.
func PreserveBytes(a *arena.Arena, e entry.Entry, from, to int) {
	f := frozenOf(a, e)
	if f == nil {
		return
	}
	t := f.reader.(*frozenBytes)
	for i := max(t.next, from/chunkSize); i*chunkSize < min(to, f.len); i++ {
		if _, ok := t.preserved[i]; !ok {
			t.preserved[i] = bytes.Clone(f.chunk(i))
		}
	}
}

// MoveRoot replaces the root (top-level) block of e's value with r, and makes any snapshot that is reading the value
// use the new block. The value must be an out-of-line string, a single-block object or a hash table. The new block must
// start with the contents of the old block. The caller may already have freed the old block.
func MoveRoot(a *arena.Arena, e entry.Entry, r arena.Ref) {
	if e.Frozen() {
		if f := frozenOf(a, e); f != nil {
			all := stateOf(a).frozen
			delete(all, f.value.Root)
			f.value.Root = r
			all[r] = f
		}
	}
	e.SetRoot(r)
}

// chunk returns the current contents of chunk i of a frozen string.
func (f *Frozen) chunk(i int) []byte {
	return f.a.View(f.value.Root, f.len)[i*chunkSize : min((i+1)*chunkSize, f.len)]
}

// read passes one chunk to v.
func (t *frozenBytes) read(f *Frozen, _ int, v Visitor) (done bool) {
	b, isPreserved := t.preserved[t.next]
	if !isPreserved {
		b = f.chunk(t.next)
	}
	v.Text(b)
	f.numRead += len(b)
	delete(t.preserved, t.next)
	t.next++
	return f.numRead == f.len
}

func (t *frozenBytes) drop(*Frozen, int) (done bool) { return true }
