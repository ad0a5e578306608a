package types

import (
	"unsafe"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/storage/tree"
)

// StreamID is the ID of an entry of a stream.
type StreamID = streampack.ID

// StreamLimits says how much goes into one pack of a stream; 0 is no limit.
type StreamLimits struct {
	Bytes   int   // stream-node-max-bytes
	Entries int64 // stream-node-max-entries
}

// full says whether a pack gets no further entry with so many bytes of text.
func (l StreamLimits) full(b []byte, text int) bool {
	most := l.Bytes
	if most == 0 || most > streampack.MaxSize {
		most = streampack.MaxSize
	}
	live, deleted := streampack.Counts(b)
	return len(b)+text >= most || l.Entries != 0 && live+deleted >= l.Entries
}

// Stream is the value of an entry of type Stream: packs of entries in a tree, and groups of consumers. Its zero value
// stands for a stream that is not there. One without entries is there all the same.
type Stream struct {
	a *arena.Arena
	e entry.Entry
}

// StreamInfo is what a stream knows of its entries.
type StreamInfo struct {
	Length     uint64
	Last       StreamID // the last that was given out, or set
	First      StreamID // that of the first entry; 0-0 if there is none
	MaxDeleted StreamID // the greatest one whose entry was deleted, but for trimming
	Added      uint64   // entries ever added
}

// streamRoot is the root block.
type streamRoot struct {
	packs  tree.Tree // by master ID; each is a block of its own: [master ID: 16 bytes][pack]
	groups tree.Tree // by name
	StreamInfo

	// What Idempotency tells.
	seconds   uint32
	records   uint32
	producers arena.Ref // a producersBlock; 0: there was none yet
}

const masterSize = int(unsafe.Sizeof(StreamID{}))

// NewStream makes the root of an empty stream.
func NewStream(a *arena.Arena) arena.Ref {
	r := a.Alloc(int(unsafe.Sizeof(streamRoot{})))
	*streamRootAt(a, r) = streamRoot{}
	return r
}

// StreamOf is the stream in e, an entry of the arena a.
func StreamOf(a *arena.Arena, e entry.Entry) Stream { return Stream{a, e} }

// IsNil says that there is no stream.
func (s Stream) IsNil() bool { return s.e.IsNil() }

func streamRootAt(a *arena.Arena, r arena.Ref) *streamRoot { return (*streamRoot)(a.Ptr(r)) }

func (s Stream) root() *streamRoot { return streamRootAt(s.a, s.e.Root()) }

// Info is what the stream knows of its entries.
func (s Stream) Info() StreamInfo { return s.root().StreamInfo }

// SetLast sets what XSETID does: the last ID, and the greatest deleted one and the number of entries ever added.
func (s Stream) SetLast(last, maxDeleted StreamID, added uint64) {
	root := s.root()
	root.Last, root.MaxDeleted, root.Added = last, maxDeleted, added
}

// Packs is the number of packs.
func (s Stream) Packs() int { return s.root().packs.Len() }

// Masters calls visit with the master IDs of the packs in order until it returns false.
func (s Stream) Masters(visit func(id StreamID) bool) {
	s.root().packs.Walk(s.a, func(it tree.Item) bool { return visit(*masterAt(s.a, it.Ref)) })
}

func masterAt(a *arena.Arena, r arena.Ref) *StreamID { return (*StreamID)(a.Ptr(r)) }

func masterHint(a *arena.Arena, r arena.Ref) uint64 { return masterAt(a, r).Ms }

// packAt is the pack in block r with the rest of the block as capacity.
func packAt(a *arena.Arena, r arena.Ref) []byte { return listAt(wholeBlock(a, r), masterSize) }

// packBlock is the used part of block r.
func packBlock(a *arena.Arena, r arena.Ref) []byte {
	return a.View(r, masterSize+len(packAt(a, r)))
}

// packFor is on the pack in which an entry with the ID would be; ok is false if it would come before all packs.
func (s Stream) packFor(id StreamID) (c tree.Cursor, ok bool) {
	return packFor(s.a, &s.root().packs, id)
}

func packFor(a *arena.Arena, packs *tree.Tree, id StreamID) (c tree.Cursor, ok bool) {
	c = packs.SeekGT(a, id.Ms, func(a *arena.Arena, r arena.Ref) int { return id.Compare(*masterAt(a, r)) })
	ok = packs.Prev(a, &c)
	return c, ok
}

// Append adds an entry with copies of names and values. Its ID must be greater than the last one.
func (s Stream) Append(id StreamID, pairs [][]byte, l StreamLimits) {
	if !s.extend(id, pairs, l) {
		s.begin(id, pairs)
	}
	root := s.root()
	root.Length++
	root.Added++
	root.Last = id
	if root.Length == 1 {
		root.First = id
	}
}

// extend adds an entry to the last pack, if there is one that is not full.
func (s Stream) extend(id StreamID, pairs [][]byte, l StreamLimits) bool {
	packs := &s.root().packs
	if packs.Len() == 0 {
		return false
	}
	c := packs.Last(s.a)
	r := packs.Ref(s.a, &c)
	b := packAt(s.a, r)
	s.keepPack(r)
	if l.full(b, streampack.TextSize(pairs)) {
		s.resize(&c, b, len(b)) // nothing will be added to it any more
		return false
	}
	if size := len(b) + streampack.Size(pairs); size > cap(b) {
		b = s.resize(&c, b, size+size/4)
	}
	streampack.Append(b, *masterAt(s.a, packs.Ref(s.a, &c)), id, pairs)
	return true
}

// begin adds an entry as the first one of a new pack.
func (s Stream) begin(id StreamID, pairs [][]byte) {
	packs := &s.root().packs
	size := masterSize + streampack.Size(pairs)
	if packs.Len() >= manyBlocks { // it will become as large as the last one
		c := packs.Last(s.a)
		size = max(size, s.a.Size(packs.Ref(s.a, &c)))
	}
	r := s.a.Alloc(size)
	*masterAt(s.a, r) = id
	b := streampack.New(s.a.Bytes(r, size)[masterSize:], pairs)
	packs.Append(s.a, tree.Item{Ref: r}, masterHint)
	if packs.Len() <= manyBlocks { // perhaps it remains as it is
		c := packs.Last(s.a)
		s.resize(&c, b, len(b))
	}
}

// resize moves the pack b at c into a block with room for size bytes, unless its own is just as large.
func (s Stream) resize(c *tree.Cursor, b []byte, size int) []byte {
	packs := &s.root().packs
	old := packs.Ref(s.a, c)
	if arena.RoundUp(masterSize+size) == s.a.Size(old) {
		return b
	}
	r := s.a.Alloc(masterSize + size)
	copy(s.a.View(r, masterSize+len(b)), packBlock(s.a, old))
	s.a.Free(old)
	packs.Replace(s.a, c, r, masterHint)
	return packAt(s.a, r)
}

// roomy is the pack at c, in a larger block if its own has no room for what deleting entries may take.
func (s Stream) roomy(c *tree.Cursor) []byte {
	b := packAt(s.a, s.root().packs.Ref(s.a, c))
	if len(b)+streampack.DeleteRoom > cap(b) {
		b = s.resize(c, b, len(b)+streampack.DeleteRoom)
	}
	return b
}

// Has says whether there is an entry with the ID.
func (s Stream) Has(id StreamID) bool { return hasEntry(s.a, s.root(), id) }

func hasEntry(a *arena.Arena, root *streamRoot, id StreamID) bool {
	c, ok := packFor(a, &root.packs, id)
	if !ok {
		return false
	}
	r := root.packs.Ref(a, &c)
	it := streampack.Entries(packAt(a, r), *masterAt(a, r))
	for it.Next() && it.ID.Less(id) {
	}
	return it.ID == id && !it.Deleted
}

// Delete deletes the entry with an ID and says whether there was one.
func (s Stream) Delete(id StreamID) bool {
	if !s.Has(id) {
		return false
	}
	root := s.root()
	c, _ := s.packFor(id)
	r := root.packs.Ref(s.a, &c)
	if live, _ := streampack.Counts(packAt(s.a, r)); live == 1 {
		root.packs.Delete(s.a, &c, masterHint)
		s.dropPack(r)
	} else {
		s.keepPack(r)
		b := s.roomy(&c)
		it := streampack.Entries(b, *masterAt(s.a, root.packs.Ref(s.a, &c)))
		for it.Next() && it.ID != id {
		}
		streampack.Delete(b, &it.Entry)
	}
	root.Length--
	if root.MaxDeleted.Less(id) {
		root.MaxDeleted = id
	}
	if root.First == id {
		s.findFirst()
	}
	return true
}

// findFirst looks for the first entry again.
func (s Stream) findFirst() {
	first := StreamID{}
	if it := s.Range(StreamID{}, streampack.MaxID, false); it.Next() {
		first = it.ID
	}
	s.root().First = first
}

// StreamIterator visits entries of a stream that does not change meanwhile:
//
//	for it := s.Range(first, last, false); it.Next(); {
//		... it.ID, it.Pairs() ...
//	}
//
// It lives on the caller's stack.
type StreamIterator struct {
	streampack.Iterator
	s           Stream
	c           tree.Cursor // the pack being visited
	first, last StreamID
	back, done  bool
}

// Range visits the entries with IDs from first to last, those included, or from last to first if back is set.
func (s Stream) Range(first, last StreamID, back bool) (it StreamIterator) {
	it.s, it.first, it.last, it.back = s, first, last, back
	from := first
	if back {
		from = last
	}
	c, ok := s.packFor(from)
	if !ok && !back {
		c = s.root().packs.First(s.a)
	}
	it.c = c
	it.done = !ok && back || s.root().packs.Len() == 0
	it.open()
	return it
}

// open begins with the pack at it.c, if there is one.
func (it *StreamIterator) open() {
	if it.done {
		return
	}
	r := it.s.root().packs.Ref(it.s.a, &it.c)
	b, master := packAt(it.s.a, r), *masterAt(it.s.a, r)
	if it.back {
		it.Iterator = streampack.EntriesBack(b, master)
	} else {
		it.Iterator = streampack.Entries(b, master)
	}
}

// Next moves to the next entry and says whether there is one.
func (it *StreamIterator) Next() bool {
	for !it.done {
		if !it.Iterator.Next() {
			packs := &it.s.root().packs
			if it.back {
				it.done = !packs.Prev(it.s.a, &it.c)
			} else {
				it.done = !packs.Next(it.s.a, &it.c)
			}
			it.open()
			continue
		}
		before, after := it.ID.Less(it.first), it.last.Less(it.ID)
		it.done = before && it.back || after && !it.back
		if !it.done && !before && !after && !it.Deleted {
			return true
		}
	}
	return false
}

// Start is the ID of the first entry, also one that was deleted and has its place still: trimming up to there removes
// nothing that is there. Without entries it is the greatest of all.
func (s Stream) Start() StreamID {
	packs := &s.root().packs
	if packs.Len() == 0 {
		return streampack.MaxID
	}
	c := packs.First(s.a)
	return *masterAt(s.a, packs.Ref(s.a, &c))
}

// End is the ID of the last entry; 0-0 if there is none.
func (s Stream) End() StreamID {
	if it := s.Range(StreamID{}, streampack.MaxID, true); it.Next() {
		return it.ID
	}
	return StreamID{}
}
