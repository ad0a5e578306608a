package hnsw

import (
	"iter"
	"math/bits"
	"sync/atomic"
	"unsafe"
)

// The records of a graph are in chunked arrays outside Go's heap. The index of a record never changes, but its address
// may, so that the memory of deleted records can be released. A chunk has one of three forms:
//
//	dense    a slot for each index of the chunk
//	packed   slots only for the records that existed when it was packed, after a table from index to slot
//	empty    no memory
//
// Records are added to dense chunks only, at the lowest free index. When more than an eighth of all slots is unused,
// the records of one chunk are copied to a packed one; when no dense chunk has a free slot, a packed one is expanded.
// Both are copy-on-write: searches take no lock, so the old block is freed when those that may read it have ended.
//
// A record consists of columns, and a chunk stores each column contiguously.

const (
	firstChunk = 4       // log2 of the indexes in the first chunk and in the second, from which on they double
	chunkBytes = 1 << 18 // about the size of the largest chunks
	maxRecords = 1 << 31 // one bit of a candidate says whether its links were followed
	wasteShare = 8       // one slot in so many may be unused
)

// directory has the address of each chunk's block: plus denseTag if the chunk is dense, nil if it is empty. Its
// entries are accessed atomically.
type directory []unsafe.Pointer

const denseTag = 1

// shape describes the chunks of an array.
type shape struct {
	shift   uint8      // log2 of the indexes in the largest chunks
	columns [4]uintptr // bytes that a record has in each
	width   uintptr    // their sum
	dirty   uintptr    // bytes of the leading columns, which are not cleared in an unused slot

	// vacant is a record of zeros, which readers get for an index without a slot. It is set before the first chunk
	// is packed.
	vacant unsafe.Pointer
}

func newShape(dirty uintptr, columns [4]uintptr) shape {
	s := shape{columns: columns, dirty: dirty}
	for _, width := range columns {
		s.width += width
	}
	s.shift = uint8(max(bits.Len(uint(chunkBytes/s.width))-1, firstChunk))
	return s
}

// locate returns the chunk of an index, and its position there.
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

// address returns where a record is in a column that is width bytes wide and follows columns of before bytes.
func (s *shape) address(chunks directory, index uint32, before, width uintptr) unsafe.Pointer {
	c, at := locate(index, s.shift)
	p, size := atomic.LoadPointer(&chunks[c]), uintptr(chunkSize(c, s.shift))
	if uintptr(p)&denseTag != 0 {
		return unsafe.Add(p, before*size+at*width-denseTag)
	}
	if p != nil {
		header := unsafe.Slice((*uint16)(p), 1+size)
		if slot := uintptr(header[1+at]); slot != 0 {
			return unsafe.Add(p, headerBytes(size)+before*uintptr(header[0])+(slot-1)*width)
		}
	}
	return unsafe.Add(s.vacant, before)
}

// headerBytes is the size of what a packed chunk begins with: the number of its slots, and for each of its size
// indexes the slot plus 1, or 0. These are uint16s, padded to whole cache lines.
func headerBytes(size uintptr) uintptr { return (2*(1+size) + 63) &^ 63 }

// array allocates records. Its methods need the graph's lock.
type array struct {
	*shape
	heap      *heap
	directory directory
	chunks    []chunk
	roomy     bitset // dense chunks with a free index
	packed    bitset // chunks that are not dense
	slots     int    // of all chunks
	used      int    // indexes, including 0, which stands for no record and is never given out
	cursor    int    // the chunk that compact looks at next
}

// chunk is the bookkeeping of a chunk.
type chunk struct {
	block block
	free  bitset // positions
	slots int
	used  int
}

// len returns the number of indexes for which there are chunks.
func (a *array) len() uint32 { return chunkStart(len(a.chunks), a.shift) }

// take returns an unused index. Its record may have the contents of an earlier one. The directory may have grown.
func (a *array) take() uint32 {
	c := a.roomy.first()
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
	ch.used++
	a.used++
	if ch.used == ch.slots {
		a.roomy.remove(c)
	}
	return chunkStart(c, a.shift) + uint32(at)
}

// release frees an index whose record no search can reach.
func (a *array) release(index uint32) {
	c, at := locate(index, a.shift)
	a.chunks[c].free.add(int(at))
	a.chunks[c].used--
	a.used--
	if !a.packed.has(c) {
		a.roomy.add(c)
	}
}

// grow adds a dense chunk. It calls prepare with the memory of the dirty columns and with the rest, which must be
// cleared before anybody reads it.
func (a *array) grow(prepare func(dirty, rest []byte)) {
	if a.len() >= maxRecords {
		panic("graph: more than 2 billion vectors")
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
	a.roomy.add(c)
}

func (a *array) denseBlock(size int, prepare func(dirty, rest []byte)) block {
	b := a.heap.allocate(size * int(a.width))
	memory := unsafe.Slice((*byte)(b.p), size*int(a.width))
	prepare(memory[:size*int(a.dirty)], memory[size*int(a.dirty):])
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
	a.roomy.add(c)
}

// excess returns how many more slots are unused than is tolerated. One chunk is tolerated in any case, so that a chunk
// that was just added or expanded is not packed again by the next deletion.
func (a *array) excess() int {
	slack := min(1<<a.shift, max(a.used, 1<<firstChunk))
	return max(0, a.slots-a.used-a.slots/wasteShare-slack)
}

// compact packs one chunk if too many slots are unused, and reports whether it has done so.
func (a *array) compact() bool {
	if a.excess() == 0 {
		return false
	}
	for { // some chunk has at least the average share of unused slots
		c := a.cursor
		a.cursor = (c + 1) % len(a.chunks)
		if ch := &a.chunks[c]; (ch.slots-ch.used)*wasteShare > ch.slots {
			a.pack(c)
			return true
		}
	}
}

// pack gives a chunk only as many slots as it has records.
func (a *array) pack(c int) {
	if a.vacant == nil {
		a.vacant = a.heap.allocateZeros(int(a.width))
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
	a.roomy.remove(c)
	a.packed.add(c)
}

// positions yields the positions in a chunk that have records.
func (a *array) positions(c int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for at := range chunkSize(c, a.shift) {
			if !a.chunks[c].free.has(at) && !yield(at) {
				return
			}
		}
	}
}

// copyRecord copies the record with an index to a slot of new columns, which begin at to and have so many slots.
func (a *array) copyRecord(to unsafe.Pointer, slots, slot int, index uint32) {
	before := uintptr(0)
	for _, width := range a.columns {
		if width == 0 {
			continue
		}
		from := a.address(a.directory, index, before, width)
		into := unsafe.Add(to, before*uintptr(slots)+uintptr(slot)*width)
		copy(unsafe.Slice((*byte)(into), width), unsafe.Slice((*byte)(from), width))
		before += width
	}
}

// replace publishes a chunk's new block, which has entry in the directory, and retires the old one.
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

// bitset is a set of small numbers that finds its least one quickly.
type bitset struct {
	words []uint64
	from  int // the words before this one are 0
}

// fullBitset returns the numbers below n, which is a power of two.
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
	b.from = min(b.from, i/64)
}

func (b *bitset) remove(i int) {
	if i/64 < len(b.words) {
		b.words[i/64] &^= 1 << (i % 64)
	}
}

// first returns the least number, or -1 if the set is empty.
func (b *bitset) first() int {
	for ; b.from < len(b.words); b.from++ {
		if word := b.words[b.from]; word != 0 {
			return 64*b.from + bits.TrailingZeros64(word)
		}
	}
	return -1
}
