package types

import (
	"math"
	"unsafe"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/storage/tree"
)

// StreamID is the ID of a stream entry.
type StreamID = streampack.ID

// StreamLimits holds the size limits of one pack. A limit of 0 means no limit.
//
// A pack is a listpack of consecutive entries; Redis calls it a stream node. The master ID of a pack is the ID of the
// first entry that was added to the pack.
type StreamLimits struct {
	Bytes   int   // stream-node-max-bytes
	Entries int64 // stream-node-max-entries
}

// full reports whether the pack b is too full for another entry. textSize is the total size of the entry's fields and
// values.
func (l StreamLimits) full(b []byte, textSize int) bool {
	limit := l.Bytes
	if limit == 0 || limit > streampack.MaxSize {
		limit = streampack.MaxSize
	}
	live, deleted := streampack.Counts(b)
	return len(b)+textSize >= limit || (l.Entries != 0 && live+deleted >= l.Entries)
}

// Stream is a handle to a stream value: a B+tree of packs that hold the entries, plus the consumer groups. The zero
// Stream represents a missing key. Unlike other types, a stream may exist while it is empty.
type Stream struct {
	a *arena.Arena
	e entry.Entry
}

// StreamInfo is the metadata of a stream.
type StreamInfo struct {
	Length     uint64
	Last       StreamID // last generated ID, or the ID set by XSETID
	First      StreamID // ID of the first entry, or 0-0 if the stream is empty
	MaxDeleted StreamID // greatest ID of a deleted entry, not counting trimmed entries
	Added      uint64   // number of entries ever added
}

// streamRoot is the root (top-level) block of a stream. The key's entry refers to it.
type streamRoot struct {
	packs  tree.Tree // ordered by master ID; each item is a block of [master ID: 16 bytes][pack]
	groups tree.Tree // ordered by name
	StreamInfo
	untried untriedNodes

	// Settings and state with which XADD IDMP detects duplicate entries; see stream_idempotency.go.
	iidSeconds uint32
	maxIIDs    uint32
	producers  arena.Ref // a producersBlock, or 0 if no idempotent producer has added an entry
}

const masterSize = int(unsafe.Sizeof(StreamID{}))

// NewStream allocates an empty stream and returns its root.
func NewStream(a *arena.Arena) arena.Ref {
	r := a.Alloc(int(unsafe.Sizeof(streamRoot{})))
	*streamRootAt(a, r) = streamRoot{untried: allUntried}
	return r
}

// StreamOf returns a handle to the stream stored in e, an entry in arena a.
func StreamOf(a *arena.Arena, e entry.Entry) Stream { return Stream{a, e} }

// IsNil reports whether the stream does not exist.
func (s Stream) IsNil() bool { return s.e.IsNil() }

func streamRootAt(a *arena.Arena, r arena.Ref) *streamRoot { return (*streamRoot)(a.Ptr(r)) }

func (s Stream) root() *streamRoot { return streamRootAt(s.a, s.e.Root()) }

// Info returns the stream's metadata.
func (s Stream) Info() StreamInfo { return s.root().StreamInfo }

// SetLast sets the metadata that XSETID controls: the last ID, the greatest deleted ID and the number of entries ever
// added. last must not be less than the ID of the last entry.
func (s Stream) SetLast(last, maxDeleted StreamID, added uint64) {
	root := s.root()
	// The last pack may end with deleted entries. New entries could come to lie behind them, out of order.
	if last.Less(root.Last) && root.packs.Len() != 0 {
		c := root.packs.Last(s.a)
		s.preservePack(&c)
		r := root.packs.Ref(s.a, &c)
		streampack.Truncate(packAt(s.a, r), *masterAt(s.a, r), last)
	}
	root.Last = last
	root.MaxDeleted = maxDeleted
	root.Added = added
}

// Packs returns the number of packs.
func (s Stream) Packs() int { return s.root().packs.Len() }

// Masters calls visit with the master ID of each pack, in order, until visit returns false.
func (s Stream) Masters(visit func(id StreamID) bool) {
	s.root().packs.Walk(s.a, func(it tree.Item) bool { return visit(*masterAt(s.a, it.Ref)) })
}

func masterAt(a *arena.Arena, r arena.Ref) *StreamID { return (*StreamID)(a.Ptr(r)) }

// masterHint returns the key prefix that the tree of packs caches for a pack (see tree.Hint): the millisecond part of
// its master ID.
func masterHint(a *arena.Arena, r arena.Ref) uint64 { return masterAt(a, r).Ms }

// packAt returns the pack in block r. Unless it is compressed, the capacity of the result extends to the end of the
// block.
func packAt(a *arena.Arena, r arena.Ref) []byte { return nodeAt(a, r, masterSize).pack(a) }

// packFor returns a cursor at the pack whose range covers id. ok is false if id precedes all packs.
func (s Stream) packFor(id StreamID) (c tree.Cursor, ok bool) {
	return packFor(s.a, &s.root().packs, id)
}

func packFor(a *arena.Arena, packs *tree.Tree, id StreamID) (c tree.Cursor, ok bool) {
	c = packs.SeekGT(a, id.Ms, func(a *arena.Arena, r arena.Ref) int { return id.Compare(*masterAt(a, r)) })
	ok = packs.Prev(a, &c)
	return c, ok
}

// Append adds an entry with copies of the field-value pairs. id must be greater than the stream's last ID.
func (s Stream) Append(id StreamID, pairs [][]byte, l StreamLimits) {
	if !s.appendToLastPack(id, pairs, l) {
		s.appendNewPack(id, pairs)
	}
	root := s.root()
	root.Length++
	root.Added = min(root.Added+1, math.MaxInt64) // XSETID can set it that high, and the RDB format allows no more
	root.Last = id
	if root.Length == 1 {
		root.First = id
	}
}

// appendToLastPack adds an entry to the last pack. It returns false if there is no pack or the last pack is full.
func (s Stream) appendToLastPack(id StreamID, pairs [][]byte, l StreamLimits) bool {
	packs := &s.root().packs
	if packs.Len() == 0 {
		return false
	}
	c := packs.Last(s.a)
	s.preservePack(&c)
	b := packAt(s.a, packs.Ref(s.a, &c))
	if l.full(b, streampack.TextSize(pairs)) {
		s.resize(&c, b, len(b)) // release the spare capacity of the full pack
		return false
	}
	if size := len(b) + streampack.Size(pairs); size > cap(b) {
		b = s.resize(&c, b, size+size/4)
	}
	streampack.Append(b, *masterAt(s.a, packs.Ref(s.a, &c)), id, pairs)
	return true
}

// appendNewPack adds a new pack that contains one entry.
func (s Stream) appendNewPack(id StreamID, pairs [][]byte) {
	packs := &s.root().packs
	size := masterSize + streampack.Size(pairs)
	if packs.Len() >= manyBlocks { // expect the new pack to grow as large as the previous pack
		c := packs.Last(s.a)
		size = max(size, s.a.Size(packs.Ref(s.a, &c)))
	}
	r := s.a.Alloc(size)
	*masterAt(s.a, r) = id
	b := streampack.New(s.a.Bytes(r, size)[masterSize:], pairs)
	packs.Append(s.a, tree.Item{Ref: r}, masterHint)
	s.nodes().noteAdded(Tail)
	if packs.Len() <= manyBlocks { // a small stream may never grow, so reserve nothing
		c := packs.Last(s.a)
		s.resize(&c, b, len(b))
	}
}

// resize moves b, the pack at c, to a block with capacity for size bytes. It does nothing if the current block already
// has that size class.
func (s Stream) resize(c *tree.Cursor, b []byte, size int) []byte {
	packs := &s.root().packs
	old := packs.Ref(s.a, c)
	if arena.RoundUp(masterSize+size) == s.a.Size(old) {
		return b
	}
	r := s.a.Alloc(masterSize + size)
	copy(s.a.View(r, masterSize+len(b)), usedBlock(s.a, old, masterSize))
	s.a.Free(old)
	packs.Replace(s.a, c, r, masterHint)
	return packAt(s.a, r)
}

// deleteIn lets del delete entries in the pack at c. It first moves the pack to a larger block if a deletion might not
// fit. A deletion can make a pack grow slightly: the entry is only flagged as deleted, and the pack's count of deleted
// entries may need a longer encoding.
func (s Stream) deleteIn(c *tree.Cursor, del func(pack []byte, master StreamID)) {
	s.preservePack(c)
	nodes := s.nodes()
	n, master := nodes.at(c), *masterAt(s.a, nodes.t.Ref(s.a, c))
	b, form := n.pack(s.a), n.form()
	size := len(b) + streampack.MaxDeleteGrowth
	if form == plainNode {
		if size > cap(b) {
			b = s.resize(c, b, size)
		}
		del(b, master)
		return
	}
	edited := make(node, size)
	del(edited[:copy(edited, b)], master)
	if edited.liveEntries() != n.liveEntries() {
		nodes.expandTo(c, edited.pack(s.a))
		nodes.compress(c, form == invertedNode) // as in List.endEdit
	}
}

// Has reports whether an entry with the given ID exists.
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

// StreamFinder looks up entries by ID. A pack can only be searched sequentially, so for ascending IDs the finder
// continues where it has stopped. No entries may be added or deleted while it is in use.
type StreamFinder struct {
	s    Stream
	pack arena.Ref // the pack that it iterates over, or 0
	it   streampack.Iterator
}

// Finder returns a finder for the entries of s.
func (s Stream) Finder() StreamFinder { return StreamFinder{s: s} }

// Find returns the entry with the given ID, or nil if there is none. The result is valid until the next call.
func (f *StreamFinder) Find(id StreamID) *streampack.Entry {
	a := f.s.a
	c, ok := f.s.packFor(id)
	if !ok {
		return nil
	}
	if r := f.s.root().packs.Ref(a, &c); r != f.pack || id.Less(f.it.ID) {
		f.pack = r
		f.it = streampack.Entries(packAt(a, r), *masterAt(a, r))
	}
	for f.it.ID.Less(id) && f.it.Next() {
	}
	if f.it.ID != id || f.it.Deleted {
		return nil
	}
	return &f.it.Entry
}

// Delete deletes the entry with the given ID and reports whether it existed.
func (s Stream) Delete(id StreamID) bool {
	if !s.Has(id) {
		return false
	}
	root := s.root()
	c, _ := s.packFor(id)
	r := root.packs.Ref(s.a, &c)
	if nodeAt(s.a, r, masterSize).liveEntries() == 1 {
		root.packs.Delete(s.a, &c, masterHint)
		s.dropPack(r)
		s.nodes().expandEnds()
	} else {
		s.deleteIn(&c, func(pack []byte, master StreamID) {
			it := streampack.Entries(pack, master)
			for it.Next() && it.ID != id {
			}
			streampack.Delete(pack, &it.Entry)
		})
	}
	root.Length--
	if root.MaxDeleted.Less(id) {
		root.MaxDeleted = id
	}
	if root.First == id {
		s.updateFirst()
	}
	return true
}

// updateFirst recomputes the ID of the first entry.
func (s Stream) updateFirst() {
	first := StreamID{}
	if it := s.Range(StreamID{}, streampack.MaxID, false); it.Next() {
		first = it.ID
	}
	s.root().First = first
}

// StreamIterator iterates over the entries of a stream. The stream must not be modified during the iteration.
//
//	it := s.Range(first, last, false)
//	for it.Next() {
//		... it.ID, it.Pairs() ...
//	}
//
// The iterator is designed to stay on the caller's stack.
type StreamIterator struct {
	streampack.Iterator
	s             Stream
	c             tree.Cursor // the current pack
	first, last   StreamID
	reverse, done bool
}

// Range returns an iterator over the entries whose IDs are in the inclusive range [first, last]. If reverse is true,
// the order is descending.
func (s Stream) Range(first, last StreamID, reverse bool) (it StreamIterator) {
	it.s = s
	it.first = first
	it.last = last
	it.reverse = reverse
	from := first
	if reverse {
		from = last
	}
	c, ok := s.packFor(from)
	if !ok && !reverse {
		c = s.root().packs.First(s.a)
	}
	it.c = c
	it.done = (!ok && reverse) || s.root().packs.Len() == 0
	it.open()
	return it
}

// open starts iterating over the pack at it.c, unless the iteration is done.
func (it *StreamIterator) open() {
	if it.done {
		return
	}
	r := it.s.root().packs.Ref(it.s.a, &it.c)
	b, master := packAt(it.s.a, r), *masterAt(it.s.a, r)
	if it.reverse {
		it.Iterator = streampack.EntriesBack(b, master)
	} else {
		it.Iterator = streampack.Entries(b, master)
	}
}

// Next advances to the next entry and reports whether there is one.
func (it *StreamIterator) Next() bool {
	for !it.done {
		if !it.NextLive() {
			packs := &it.s.root().packs
			if it.reverse {
				it.done = !packs.Prev(it.s.a, &it.c)
			} else {
				it.done = !packs.Next(it.s.a, &it.c)
			}
			it.open()
			continue
		}
		before, after := it.ID.Less(it.first), it.last.Less(it.ID)
		it.done = (before && it.reverse) || (after && !it.reverse)
		if !it.done && !before && !after {
			return true
		}
	}
	return false
}

// Start returns the master ID of the first pack, which may belong to a deleted entry. Trimming up to this ID removes no
// entries. For an empty stream, Start returns the maximum ID.
func (s Stream) Start() StreamID {
	packs := &s.root().packs
	if packs.Len() == 0 {
		return streampack.MaxID
	}
	c := packs.First(s.a)
	return *masterAt(s.a, packs.Ref(s.a, &c))
}

// End returns the ID of the last entry, or 0-0 if the stream is empty.
func (s Stream) End() StreamID {
	if it := s.Range(StreamID{}, streampack.MaxID, true); it.Next() {
		return it.ID
	}
	return StreamID{}
}
