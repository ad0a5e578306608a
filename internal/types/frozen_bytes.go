package types

import (
	"bytes"
	"errors"
	"io"
	"sync"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
)

// frozenBytes reads a frozen value (one that a snapshot holds) that is a string or a single-block object, which is a
// module-type value stored as one byte string. The value is divided into chunks of chunkSize bytes, and a chunk is
// copied before it is first modified. The copies are kept until the end, because the value may be read more than once.
// Bytes appended after the freeze are ignored.
type frozenBytes struct {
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
	for i := from / chunkSize; i*chunkSize < min(to, f.len); i++ {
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

// read leaves the whole value to Frozen.VisitLong. The value stays frozen until the call after that.
func (t *frozenBytes) read(f *Frozen, _ int, _ Visitor) (done bool) {
	if f.numRead == f.len {
		return true
	}
	f.numRead = f.len
	f.long = append(f.long, func(v LongVisitor, arenaLock sync.Locker) {
		v.Flat(f.Type(), io.NewSectionReader(frozenContent{f, t, arenaLock}, 0, int64(f.len)))
	})
	return false
}

// frozenContent provides random access to the bytes that a value had when it was frozen.
type frozenContent struct {
	f         *Frozen
	chunks    *frozenBytes
	arenaLock sync.Locker
}

var errInterrupted = errors.New("the reading of a frozen value has been interrupted")

// ReadAt implements io.ReaderAt for a range that lies within the value. It holds the lock for one chunk at a time.
func (c frozenContent) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) {
		at := int(offset) + n
		c.arenaLock.Lock()
		if c.f.interrupted {
			c.arenaLock.Unlock()
			return n, errInterrupted
		}
		b, isPreserved := c.chunks.preserved[at/chunkSize]
		if !isPreserved {
			b = c.f.chunk(at / chunkSize)
		}
		n += copy(p[n:], b[at%chunkSize:])
		c.arenaLock.Unlock()
	}
	return n, nil
}

func (t *frozenBytes) drop(*Frozen, int) (done bool) { return true }
