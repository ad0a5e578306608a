package types

import (
	"bytes"
	"math/bits"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/tree"
)

// frozenBlocks reads the listpack blocks of a list or stream that is frozen (held by a snapshot). Freezing records the
// refs of all blocks in order. From then on, each recorded block is in one of four states:
//
//	read         the snapshot has read the block
//	unchanged    the value still holds the block, unmodified
//	preserved    the block was copied before its first modification
//	owned        the block was removed from the value, and the snapshot must free it
//
// Blocks added after the freeze are ignored, even if they reuse the ref of a recorded block.
type frozenBlocks struct {
	prefix    int // the bytes before the node in each block
	refs      []arena.Ref
	next      int            // index in refs of the next block to read
	preserved map[int][]byte // copies, by index in refs
	owned     []uint64       // bitset of the blocks in the owned state, by index in refs
	// slots is a linear-probing hash table that maps a ref to 1 + its index in refs; 0 marks an empty slot. The table
	// is at most half full. It is used instead of a Go map because clients wait while the freeze fills it, and a map
	// would take five times as long to fill.
	slots []uint32
	shift uint8 // right shift that turns a hash into a slot index
}

func newFrozenBlocks(a *arena.Arena, t *tree.Tree, prefix int) frozenBlocks {
	size := bits.Len(uint(2*max(t.Len(), 1) - 1))
	l := frozenBlocks{
		prefix:    prefix,
		refs:      make([]arena.Ref, 0, t.Len()),
		preserved: map[int][]byte{},
		owned:     make([]uint64, (t.Len()+63)/64),
		slots:     make([]uint32, 1<<size),
		shift:     uint8(32 - size),
	}
	t.Walk(a, func(it tree.Item) bool {
		l.refs = append(l.refs, it.Ref)
		*l.slot(it.Ref) = uint32(len(l.refs))
		return true
	})
	return l
}

// slot returns the slot that holds r, or the empty slot in which to insert r.
func (l *frozenBlocks) slot(r arena.Ref) *uint32 {
	for i := uint64(uint32(r)*0x9E3779B1) >> l.shift; ; i = (i + 1) & uint64(len(l.slots)-1) {
		if n := l.slots[i]; n == 0 || l.refs[n-1] == r {
			return &l.slots[i]
		}
	}
}

func (l *frozenBlocks) isOwned(i int) bool { return l.owned[i/64]>>(i%64)&1 != 0 }

// unchanged returns the index of block r if the block is in the unchanged state.
func (l *frozenBlocks) unchanged(r arena.Ref) (i int, ok bool) {
	i = int(*l.slot(r)) - 1
	if i < l.next || l.isOwned(i) {
		return 0, false
	}
	_, changed := l.preserved[i]
	return i, !changed
}

// preserve saves a copy of block r if the block is in the unchanged state. It must be called before the block is
// modified, moved or freed.
func (l *frozenBlocks) preserve(a *arena.Arena, r arena.Ref) { l.preserveAs(a, r, r) }

// blockPreserver is the part of frozenBlocks that compression needs.
type blockPreserver interface {
	// preserveAs is like preserve, but copies the block same, which has the same node in any form.
	preserveAs(a *arena.Arena, r, same arena.Ref)
}

func (l *frozenBlocks) preserveAs(a *arena.Arena, r, same arena.Ref) {
	if i, ok := l.unchanged(r); ok {
		l.preserved[i] = bytes.Clone(usedBlock(a, same, l.prefix))
	}
}

// takeOwnership must be called when block r has been removed from the value, before the block is freed. It returns true
// if the snapshot still needs the block. In that case the snapshot frees the block later, and the caller must not free
// it.
func (l *frozenBlocks) takeOwnership(a *arena.Arena, r arena.Ref) bool {
	i, ok := l.unchanged(r)
	if ok {
		l.owned[i/64] |= 1 << (i % 64)
		a.Retire(a.Size(r))
	}
	return ok
}

// freeIfOwned frees the block with index i if it is in the owned state.
func (l *frozenBlocks) freeIfOwned(a *arena.Arena, i int) {
	if l.isOwned(i) {
		a.Retire(-a.Size(l.refs[i]))
		freeNode(a, l.refs[i], l.prefix)
	}
}

// readBlocks passes blocks to visit until about limit elements have been read, and reports whether all blocks have been
// read. visit must return the number of elements in the block.
func (l *frozenBlocks) readBlocks(f *Frozen, limit int, visit func(prefix, pack []byte) int) (done bool) {
	for n, size := 0, 0; n < limit && size < stepBytes && l.next < len(l.refs); l.next++ {
		b, isPreserved := l.preserved[l.next]
		if !isPreserved {
			b = usedBlock(f.a, l.refs[l.next], l.prefix)
		}
		pack := node(b[l.prefix:]).pack(f.a)
		count := visit(b[:l.prefix], pack)
		f.numRead += count
		n += count
		size += len(pack)
		delete(l.preserved, l.next)
		l.freeIfOwned(f.a, l.next)
	}
	return l.next == len(l.refs)
}

func (l *frozenBlocks) drop(f *Frozen, limit int) (done bool) {
	for ; limit > 0 && l.next < len(l.refs); l.next++ {
		l.freeIfOwned(f.a, l.next)
		limit--
	}
	return l.next == len(l.refs)
}
