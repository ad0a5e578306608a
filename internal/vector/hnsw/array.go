package hnsw

import (
	"iter"
	"math/bits"
	"sync/atomic"
	"unsafe"
)

// A graph stores its records in chunked arrays outside the Go heap. The index of a record never changes, but its
// address may, so that the memory of deleted records can be released. A chunk has one of three forms:
//
//	dense    one slot for each index of the chunk
//	packed   an index-to-slot table, followed by slots for the records that existed when the chunk was packed
//	empty    no memory
//
// Records are added only to dense chunks, at the lowest free index. When more than an eighth of all slots are unused,
// one chunk is packed. When no dense chunk has a free slot, a packed chunk is expanded. Both operations are
// copy-on-write: searches take no lock, so the old block is freed only after all searches that may read it have ended.
//
// A record consists of columns, and a chunk stores each column contiguously.

const (
	firstChunk = 4       // log2 of the size of the first two chunks; later chunks double in size
	chunkBytes = 1 << 18 // approximate size of the largest chunks
	maxRecords = 1 << 31 // the type candidate has only 31 bits for a node number
	wasteRatio = 8       // at most 1/wasteRatio of the slots may be unused
)

// directory holds the address of each chunk's block. The entry of a dense chunk has denseTag added, and the entry of an
// empty chunk is nil. Entries are accessed atomically.
type directory []unsafe.Pointer

const denseTag = 1

// shape describes the chunks of an array.
type shape struct {
	shift       uint8      // log2 of the number of indexes in the largest chunks
	columns     [4]uintptr // width of each column, in bytes
	width       uintptr    // sum of the column widths
	uninitWidth uintptr    // total width of the leading columns that need not be zeroed when a chunk is allocated

	// zeroRecord is the all-zero record that readers get for an index without a slot. It is allocated before the first
	// chunk is packed.
	zeroRecord unsafe.Pointer
}

func newShape(uninitWidth uintptr, columns [4]uintptr) shape {
	s := shape{columns: columns, uninitWidth: uninitWidth}
	for _, width := range columns {
		s.width += width
	}
	s.shift = uint8(max(bits.Len(uint(chunkBytes/s.width))-1, firstChunk))
	return s
}

// locate returns the chunk that contains index, and the position of index within that chunk.
func locate(index uint32, shift uint8) (chunk int, at uintptr) {
	if index>>(shift&31) != 0 {
		return int(index>>(shift&31)) + int(shift) - firstChunk, uintptr(index & (1<<(shift&31) - 1))
	}
	chunk = bits.Len32(index >> firstChunk)
	if chunk == 0 {
		return 0, uintptr(index)
	}
	return chunk, uintptr(index) - 1<<(chunk+firstChunk-1)
}

// chunkSize returns the number of indexes in a chunk.
func chunkSize(chunk int, shift uint8) int {
	return 1 << (min(max(chunk-1, 0)+firstChunk, int(shift)) & 31)
}

// chunkStart returns the first index of a chunk.
func chunkStart(chunk int, shift uint8) uint32 {
	if large := chunk - (int(shift) - firstChunk); large > 0 {
		return uint32(large) << shift
	}
	if chunk == 0 {
		return 0
	}
	return uint32(chunkSize(chunk, shift))
}

// address returns the address of one column of a record. width is the width of that column, and colOffset is the total
// width of the preceding columns.
func (s *shape) address(chunks directory, index uint32, colOffset, width uintptr) unsafe.Pointer {
	c, at := locate(index, s.shift)
	p, size := atomic.LoadPointer(&chunks[c]), uintptr(chunkSize(c, s.shift))
	if uintptr(p)&denseTag != 0 {
		return unsafe.Add(p, colOffset*size+at*width-denseTag)
	}
	if p != nil {
		header := unsafe.Slice((*uint16)(p), 1+size)
		if slot := uintptr(header[1+at]); slot != 0 {
			return unsafe.Add(p, headerBytes(size)+colOffset*uintptr(header[0])+(slot-1)*width)
		}
	}
	return unsafe.Add(s.zeroRecord, colOffset)
}

// headerBytes returns the header size of a packed chunk with the given number of indexes. The header is an array of
// uint16, padded to whole cache lines. It holds the number of slots, followed by one entry per index: the index's slot
// number plus 1, or 0 if it has no slot.
func headerBytes(size uintptr) uintptr { return (2*(1+size) + 63) &^ 63 }

// array allocates records. Its methods require Graph.mu.
type array struct {
	*shape
	heap      *heap
	directory directory
	chunks    []chunk
	nonFull   bitset // dense chunks with a free index
	packed    bitset // chunks that are not dense
	drained   bitset // chunks that have unused slots, and no records but retired ones
	slots     int    // total over all chunks
	used      int    // number of allocated indexes, including the reserved index 0
	cursor    int    // next chunk that compact examines
}

// chunk holds the allocation state of one chunk.
type chunk struct {
	block   block
	free    bitset // unallocated positions
	slots   int
	used    int
	retired int // how many of the used positions wait to be released
}

// len returns the number of indexes that the chunks cover.
func (a *array) len() uint32 { return chunkStart(len(a.chunks), a.shift) }

// alloc returns an unused index, whose record may hold stale data. It may grow the directory.
func (a *array) alloc() uint32 {
	c := a.nonFull.first()
	if c < 0 {
		c = a.packed.first()
		if c >= 0 {
			a.expand(c)
		} else {
			c = len(a.chunks)
			a.grow(func(_, rest []byte) { clear(rest) })
		}
	}
	ch := &a.chunks[c]
	at := ch.free.first()
	ch.free.remove(at)
	a.drained.remove(c)
	ch.used++
	a.used++
	if ch.used == ch.slots {
		a.nonFull.remove(c)
	}
	return chunkStart(c, a.shift) + uint32(at)
}

// retire notes that an index will be released when the running searches have ended.
func (a *array) retire(index uint32) {
	c, _ := locate(index, a.shift)
	ch := &a.chunks[c]
	ch.retired++
	if ch.retired == ch.used && ch.used < ch.slots {
		a.drained.add(c)
	}
}

// releaseRetired is release for an index that was passed to retire.
func (a *array) releaseRetired(index uint32) {
	c, _ := locate(index, a.shift)
	a.chunks[c].retired--
	a.release(index)
}

// release frees an index. Its record must already be unreachable for all searches.
func (a *array) release(index uint32) {
	c, at := locate(index, a.shift)
	a.chunks[c].free.add(int(at))
	a.chunks[c].used--
	a.used--
	if a.chunks[c].used == a.chunks[c].retired {
		a.drained.add(c)
	}
	if !a.packed.has(c) {
		a.nonFull.add(c)
	}
}

// grow adds a dense chunk. It calls prepare with two parts of the chunk's memory: the leading columns that may stay
// uninitialized, and the remaining columns. The caller must zero the second part before it is read.
func (a *array) grow(prepare func(uninit, rest []byte)) {
	if a.len() >= maxRecords {
		panic("hnsw: more than 2 billion vectors")
	}
	c := len(a.chunks)
	size := chunkSize(c, a.shift)
	ch := chunk{block: a.denseBlock(size, prepare), free: fullBitset(size), slots: size}
	if c == 0 {
		ch.free.remove(0)
		ch.used, a.used = 1, 1
	}
	a.chunks = append(a.chunks, ch)
	a.directory = append(a.directory, unsafe.Add(ch.block.p, denseTag))
	a.slots += size
	a.nonFull.add(c)
}

func (a *array) denseBlock(size int, prepare func(uninit, rest []byte)) block {
	b := a.heap.allocate(size * int(a.width))
	memory := unsafe.Slice((*byte)(b.p), size*int(a.width))
	prepare(memory[:size*int(a.uninitWidth)], memory[size*int(a.uninitWidth):])
	return b
}

// expand makes a chunk dense.
func (a *array) expand(c int) {
	size := chunkSize(c, a.shift)
	b := a.denseBlock(size, func(_, rest []byte) { clear(rest) })
	for at := range a.positions(c) {
		a.copyRecord(b.p, size, at, chunkStart(c, a.shift)+uint32(at))
	}
	a.replace(c, b, unsafe.Add(b.p, denseTag), size)
	a.packed.remove(c)
	a.nonFull.add(c)
}

// excess returns the number of unused slots above the tolerated amount. The tolerance includes one extra chunk of
// slots. Otherwise a chunk that was just added or expanded, and so is mostly unused, could be packed by the next
// deletion.
func (a *array) excess() int {
	slack := min(1<<a.shift, max(a.used, 1<<firstChunk))
	return max(0, a.slots-a.used-a.slots/wasteRatio-slack)
}

// reclaimable returns a number of unused slots that compact will release. A chunk without records always goes, so that
// undoing insertions gives their memory back: at maxmemory, other keys would be evicted in its place.
func (a *array) reclaimable() int {
	if c := a.drained.first(); c >= 0 {
		return max(a.excess(), a.chunks[c].slots-a.chunks[c].used)
	}
	return a.excess()
}

// compact packs one chunk if it has no records, or if too many slots are unused. It reports whether it did.
func (a *array) compact() bool {
	if c := a.drained.first(); c >= 0 && a.chunks[c].used == 0 {
		a.pack(c)
		return true
	}
	if a.excess() == 0 {
		return false
	}
	for { // terminates: over 1/wasteRatio of all slots are unused, so the same is true of at least one chunk
		c := a.cursor
		a.cursor = (c + 1) % len(a.chunks)
		if ch := &a.chunks[c]; (ch.slots-ch.used)*wasteRatio > ch.slots {
			a.pack(c)
			return true
		}
	}
}

// pack shrinks a chunk to one slot per record.
func (a *array) pack(c int) {
	if a.zeroRecord == nil {
		a.zeroRecord = a.heap.allocateZeros(int(a.width))
	}
	var b block
	slots, size := a.chunks[c].used, uintptr(chunkSize(c, a.shift))
	if slots > 0 {
		b = a.heap.allocate(int(headerBytes(size)) + slots*int(a.width))
		header := unsafe.Slice((*uint16)(b.p), 1+size)
		clear(header)
		for at := range a.positions(c) {
			a.copyRecord(unsafe.Add(b.p, headerBytes(size)), slots, int(header[0]), chunkStart(c, a.shift)+uint32(at))
			header[0]++
			header[1+at] = header[0]
		}
	}
	a.replace(c, b, b.p, slots)
	a.nonFull.remove(c)
	a.drained.remove(c)
	a.packed.add(c)
}

// positions yields the allocated positions of a chunk.
func (a *array) positions(c int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for at := range chunkSize(c, a.shift) {
			if !a.chunks[c].free.has(at) && !yield(at) {
				return
			}
		}
	}
}

// copyRecord copies the record at index into one slot of a new block. dst is the address of the block's first column,
// and numSlots is the number of slots in the block.
func (a *array) copyRecord(dst unsafe.Pointer, numSlots, slot int, index uint32) {
	colOffset := uintptr(0)
	for _, width := range a.columns {
		if width == 0 {
			continue
		}
		from := a.address(a.directory, index, colOffset, width)
		into := unsafe.Add(dst, colOffset*uintptr(numSlots)+uintptr(slot)*width)
		copy(unsafe.Slice((*byte)(into), width), unsafe.Slice((*byte)(from), width))
		colOffset += width
	}
}

// replace publishes b as the block of chunk c, with the given directory entry. It retires the old block, which is then
// freed once the running searches have ended.
func (a *array) replace(c int, b block, entry unsafe.Pointer, slots int) {
	ch := &a.chunks[c]
	atomic.StorePointer(&a.directory[c], entry)
	if ch.slots > 0 {
		a.heap.retire(ch.block)
	}
	a.slots += slots - ch.slots
	ch.block, ch.slots = b, slots
}

// appendBlocks appends the blocks of all chunks.
func (a *array) appendBlocks(blocks []block) []block {
	for i := range a.chunks {
		if a.chunks[i].slots > 0 {
			blocks = append(blocks, a.chunks[i].block)
		}
	}
	return blocks
}

// bitset is a set of small integers with fast access to its minimum.
type bitset struct {
	words   []uint64
	minWord int // all words before this index are 0
}

// fullBitset returns the set {0, ..., n-1}. n must be a power of two.
func fullBitset(n int) bitset {
	b := bitset{words: make([]uint64, (n+63)/64)}
	for i := range b.words {
		b.words[i] = ^uint64(0) >> (64 - min(n, 64))
	}
	return b
}

func (b *bitset) has(i int) bool { return i/64 < len(b.words) && b.words[i/64]>>(i%64)&1 != 0 }

func (b *bitset) add(i int) {
	for i/64 >= len(b.words) {
		b.words = append(b.words, 0)
	}
	b.words[i/64] |= 1 << (i % 64)
	b.minWord = min(b.minWord, i/64)
}

func (b *bitset) remove(i int) {
	if i/64 < len(b.words) {
		b.words[i/64] &^= 1 << (i % 64)
	}
}

// first returns the smallest member, or -1 if the set is empty.
func (b *bitset) first() int {
	for ; b.minWord < len(b.words); b.minWord++ {
		if word := b.words[b.minWord]; word != 0 {
			return 64*b.minWord + bits.TrailingZeros64(word)
		}
	}
	return -1
}
