package probabilistic

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"unsafe"
)

// TopK tracks the k most frequent items of a stream with the HeavyKeeper algorithm (Gong et al. 2018). An item hashes
// to one bucket in each row. A bucket counts the item whose fingerprint it holds. Any other item decrements the count
// with probability decay^count, and takes the bucket over when the count reaches zero. A min-heap holds the k items
// with the highest counts.
//
//	header  buckets of row 0  buckets of row 1 ...  k heap slots  texts of the items
//
// The state of the random number generator is part of the value and is saved with it, so a replica makes the same
// choices as its master.
//
// New texts are appended. When the block is full, the texts of expelled items are dropped and the block is resized.
type TopK []byte

// TopKParams holds the parameters of TOPK.RESERVE.
type TopKParams struct {
	K, Width, Depth uint32  // all positive
	Decay           float64 // in (0, 1]
}

type topKHeader struct {
	TopKParams
	random    uint64 // state of the random number generator
	textEnd   int64  // offset in the block after the last text
	textBytes int64  // total length of the items in the heap
}

// topKSlot is an element of the heap. It is all zero until an item occupies it.
type topKSlot struct {
	fingerprint, count uint32
	offset, length     uint32 // of the item's text in the block
}

// used reports whether the slot holds an item. The empty string is an item whose fingerprint is not zero.
func (s topKSlot) used() bool { return s.length > 0 || s.fingerprint != 0 }

const (
	topKHeaderSize = int(unsafe.Sizeof(topKHeader{}))
	topKSlotSize   = int(unsafe.Sizeof(topKSlot{}))
	topKBucketSize = 8 // a fingerprint and a count, both little-endian

	topKFingerprintSeed = 1919

	// MaxTopKSize is the largest size of a TopK in bytes, including its items.
	MaxTopKSize = math.MaxInt32
)

// Size returns the size in bytes of an empty TopK. ok is false if it would exceed MaxTopKSize.
func (p TopKParams) Size() (n int, ok bool) {
	buckets := min(uint64(p.Width)*uint64(p.Depth), MaxTopKSize)
	size := uint64(topKHeaderSize) + buckets*topKBucketSize + uint64(p.K)*uint64(topKSlotSize)
	return int(size), size <= MaxTopKSize
}

func (p TopKParams) heapOffset() int {
	return topKHeaderSize + int(p.Width)*int(p.Depth)*topKBucketSize
}
func (p TopKParams) textOffset() int { return p.heapOffset() + int(p.K)*topKSlotSize }

// MaxDecrements estimates how often adding an item with the given increment can decrement buckets. That is most of the
// work of an addition.
func (p TopKParams) MaxDecrements(increment uint32) int {
	if p.Decay == 1 {
		return int(p.Depth)
	}
	// Above this count, a bucket decays with a probability below e^-12, less than once in the largest increment.
	stable := 12 / (1 - p.Decay)
	return int(min(float64(p.Depth)*min(float64(increment), stable), math.MaxInt32))
}

// MakeTopK initializes a TopK in block, which must hold p.Size zero bytes.
func MakeTopK(block []byte, p TopKParams) {
	*TopK(block).header() = topKHeader{TopKParams: p, textEnd: int64(p.textOffset())}
}

func (t TopK) header() *topKHeader { return (*topKHeader)(unsafe.Pointer(&t[0])) }

// Params returns the parameters with which t was created.
func (t TopK) Params() TopKParams { return t.header().TopKParams }

func (t TopK) heap() []topKSlot {
	h := t.header()
	return slotsIn(t[h.heapOffset():h.textOffset()])
}

func slotsIn(b []byte) []topKSlot {
	return unsafe.Slice((*topKSlot)(unsafe.Pointer(&b[0])), len(b)/topKSlotSize)
}

func (t TopK) text(s topKSlot) []byte { return t[s.offset : s.offset+s.length] }

// bucketOffset returns the byte offset of the item's bucket in a row.
func (t TopK) bucketOffset(row uint32, item []byte) int {
	width := t.header().Width
	return topKHeaderSize + int(row*width+murmur2(item, row)%width)*topKBucketSize
}

func (t TopK) bucket(offset int) (fingerprint, count uint32) {
	return binary.LittleEndian.Uint32(t[offset:]), binary.LittleEndian.Uint32(t[offset+4:])
}

// find returns the index of item in the heap, or -1.
func (t TopK) find(item []byte, fingerprint uint32) int {
	for i, s := range slices.Backward(t.heap()) {
		if s.fingerprint == fingerprint && bytes.Equal(t.text(s), item) {
			return i
		}
	}
	return -1
}

// Contains reports whether item is one of the top k items.
func (t TopK) Contains(item []byte) bool {
	return t.find(item, murmur2(item, topKFingerprintSeed)) >= 0
}

// Count returns the estimated count of item, which can be far below the true count.
func (t TopK) Count(item []byte) (highest uint32) {
	fingerprint := murmur2(item, topKFingerprintSeed)
	for row := range t.header().Depth {
		if owner, count := t.bucket(t.bucketOffset(row, item)); owner == fingerprint {
			highest = max(highest, count)
		}
	}
	// As in RedisBloom, a top item does not count if its buckets have decayed below the minimum of the heap.
	if highest < t.heap()[0].count && t.find(item, fingerprint) >= 0 {
		return 0
	}
	return highest
}

// TopItem is one of the top k items. Text points into the TopK.
type TopItem struct {
	Text  []byte
	Count uint32
}

// List returns the top items in descending order of their counts.
func (t TopK) List() []TopItem {
	var items []TopItem
	for _, s := range t.heap() {
		if s.count > 0 {
			items = append(items, TopItem{t.text(s), s.count})
		}
	}
	slices.SortStableFunc(items, func(a, b TopItem) int { return cmp.Compare(b.Count, a.Count) })
	return items
}

// SizeAfter returns an upper bound on the size to which the block is resized while items with a total length of n bytes
// are added, or 0 if they fit. ok is false if the items might not fit in MaxTopKSize.
func (t TopK) SizeAfter(n int) (size int, ok bool) {
	h := t.header()
	if h.textEnd+int64(n) <= int64(min(len(t), MaxTopKSize)) {
		return 0, true
	}
	text := h.textBytes + int64(n)
	return t.sizeFor(text), int64(h.textOffset())+text <= MaxTopKSize
}

// sizeFor returns the block size for texts of n bytes. The spare room is proportional to the cost of a resize, which
// copies the whole block, so the amortized cost per added byte is constant.
func (t TopK) sizeFor(n int64) int {
	fixed := int64(t.header().textOffset())
	return int(min(fixed+fixed/16+2*n, MaxTopKSize))
}

// TopKEditor modifies a TopK.
type TopKEditor struct {
	TopK
	// Resize reallocates the block to hold at least size bytes, keeping its contents, and returns the new block.
	Resize func(size int) []byte
	// BeforeWrite is called before the bytes in [from, to) are modified.
	BeforeWrite func(from, to int)
}

// Add counts item increment times. Counts saturate at math.MaxUint32. If the item takes the place of another of the top
// items, Add calls expel with that item, which is valid only during the call. SizeAfter must have accepted the item.
func (e *TopKEditor) Add(item []byte, increment uint32, expel func(item []byte)) {
	e.BeforeWrite(0, topKHeaderSize)
	fingerprint := murmur2(item, topKFingerprintSeed)
	highest := uint32(0)
	for row := range e.header().Depth {
		highest = max(highest, e.addToBucket(e.bucketOffset(row, item), fingerprint, increment))
	}
	if highest < e.heap()[0].count {
		return
	}
	if i := e.find(item, fingerprint); i >= 0 {
		slot := e.heap()[i]
		slot.count = highest
		e.moveDown(i, slot)
		return
	}
	if lowest := e.heap()[0]; lowest.used() {
		expel(e.text(lowest))
		e.header().textBytes -= int64(lowest.length)
		e.setSlot(0, topKSlot{})
	}
	offset := e.appendText(item)
	e.moveDown(0, topKSlot{fingerprint, highest, offset, uint32(len(item))})
}

// addToBucket counts an item in the bucket at offset. It returns the item's count there, which is 0 if the bucket
// belongs to another item.
func (e *TopKEditor) addToBucket(offset int, fingerprint, increment uint32) uint32 {
	owner, count := e.bucket(offset)
	if owner != fingerprint && count > 0 {
		count, increment = e.header().decay(count, increment)
	}
	if owner == fingerprint || count == 0 {
		owner = fingerprint
		count += min(increment, math.MaxUint32-count)
	}
	e.BeforeWrite(offset, offset+topKBucketSize)
	binary.LittleEndian.PutUint32(e.TopK[offset:], owner)
	binary.LittleEndian.PutUint32(e.TopK[offset+4:], count)
	if owner != fingerprint {
		return 0
	}
	return count
}

// decay makes the given number of attempts to decrement a positive count, and returns the new count. If that is zero,
// unused is the number of attempts that remain, including the one that emptied the bucket.
func (h *topKHeader) decay(count, attempts uint32) (newCount, unused uint32) {
	if h.Decay == 1 {
		return count - min(count, attempts), attempts - min(count-1, attempts)
	}
	for attempts > 0 {
		attempts -= h.failures(portablePow(h.Decay, count), attempts)
		if attempts == 0 {
			break
		}
		count--
		if count == 0 {
			return 0, attempts
		}
		attempts--
	}
	return count, 0
}

// failures returns how many trials with success probability p fail before the first succeeds, but at most limit. It
// samples the geometric distribution, so that a large increment does not need a random number for each trial.
func (h *topKHeader) failures(p float64, limit uint32) uint32 {
	u := h.nextRandom()
	switch {
	case u > 1-p:
		return 0
	case limit == 1 || 1-p == 1:
		return limit
	}
	return uint32(min(portableLog(u)/portableLog(1-p), float64(limit)))
}

// nextRandom returns a uniformly distributed number in (0, 1]. The generator is SplitMix64 (Steele et al. 2014), for
// which every state is valid.
func (h *topKHeader) nextRandom() float64 {
	h.random += 0x9e3779b97f4a7c15
	z := h.random
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	z ^= z >> 31
	return float64(z>>11+1) / (1 << 53)
}

func (e *TopKEditor) setSlot(i int, s topKSlot) {
	offset := e.header().heapOffset() + i*topKSlotSize
	e.BeforeWrite(offset, offset+topKSlotSize)
	e.heap()[i] = s
}

// moveDown stores s at index i of the heap, or further down if its count is too high for that place. As in
// RedisBloom, s passes an equal count only in its first step. That detail decides which item is expelled.
func (e *TopKEditor) moveDown(i int, s topKSlot) {
	heap := e.heap()
	for start := i; 2*i+1 < len(heap); {
		child := 2*i + 1
		if child+1 < len(heap) && heap[child+1].count < heap[child].count {
			child++
		}
		if heap[child].count > s.count || (heap[child].count == s.count && i != start) {
			break
		}
		e.setSlot(i, heap[child])
		i = child
	}
	e.setSlot(i, s)
}

// appendText stores the text of an item and returns its offset. The block may move.
func (e *TopKEditor) appendText(item []byte) (offset uint32) {
	if size, _ := e.SizeAfter(len(item)); size > 0 {
		e.compact()
		e.TopK = e.Resize(size)
	}
	h := e.header()
	at := int(h.textEnd)
	e.BeforeWrite(at, at+len(item))
	copy(e.TopK[at:], item)
	h.textEnd += int64(len(item))
	h.textBytes += int64(len(item))
	return uint32(at)
}

// compact drops the texts of expelled items.
func (e *TopKEditor) compact() {
	h, heap := e.header(), e.heap()
	start := h.textOffset()
	e.BeforeWrite(h.heapOffset(), int(h.textEnd))
	texts := make([]byte, 0, h.textBytes)
	for i, s := range heap {
		heap[i].offset = uint32(start + len(texts))
		texts = append(texts, e.text(s)...)
	}
	h.textEnd = int64(start + copy(e.TopK[start:], texts))
}
