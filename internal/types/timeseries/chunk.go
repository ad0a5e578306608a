package timeseries

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"sync"
	"unsafe"

	"vermilion/internal/storage/arena"
)

// Sample is a value at a point in time.
type Sample struct {
	Time  int64 // not negative; by convention in Unix ms
	Value float64
}

// searchTime returns the index of the first of the ascending samples that is not before t, and whether it is at t.
func searchTime(samples []Sample, t int64) (i int, found bool) {
	return slices.BinarySearchFunc(samples, t, func(s Sample, t int64) int { return cmp.Compare(s.Time, t) })
}

// sampleBuffers holds scratch space for decoded chunks.
var sampleBuffers = sync.Pool{New: func() any { return new([]Sample) }}

// canonicalNaN is the one NaN that a series stores, so that consecutive NaNs compress well.
var canonicalNaN = math.Float64frombits(0x7ff8 << 48)

const (
	sampleBytes  = 16 // size of an uncompressed sample
	minDataBytes = 32 // smallest data block
)

// chunkHeader describes a chunk. It is stored in an arena block of its own, which never moves.
type chunkHeader struct {
	last  coderState
	count uint32 // samples; 0 only in the sole chunk of an empty series
	nans  uint32 // samples whose value is NaN
	bits  uint32 // length of the data
	size  uint32 // the chunk is full when its data has this many bytes

	block      arena.Ref // the data, followed by zeros
	blockSize  uint32    // usable bytes of block
	compressed bool

	first Sample // last in the header, because appending does not access it
}

func headerAt(a *arena.Arena, r arena.Ref) *chunkHeader { return (*chunkHeader)(a.Ptr(r)) }

// newChunk allocates an empty chunk.
func newChunk(a *arena.Arena, size int, compressed bool) arena.Ref {
	empty := chunk{chunkHeader: chunkHeader{size: uint32(size), compressed: compressed}}
	return empty.store(a)
}

func freeChunk(a *arena.Arena, r arena.Ref) {
	a.Free(headerAt(a, r).block)
	a.Free(r)
}

func (h *chunkHeader) usedBytes() int { return int(h.bits+7) / 8 }

func (h *chunkHeader) lastSample() Sample {
	return Sample{h.last.time, math.Float64frombits(h.last.value)}
}

// reserve makes the data block hold at least the given number of bits.
func (h *chunkHeader) reserve(a *arena.Arena, bits uint32) {
	if bits > 8*h.blockSize {
		h.resizeBlock(a, max(int(bits+7)/8, int(min(2*h.blockSize, h.size))))
	}
}

func (h *chunkHeader) resizeBlock(a *arena.Arena, size int) {
	size = arena.RoundUp(max(size, minDataBytes))
	h.block, h.blockSize = a.Realloc(h.block, h.usedBytes(), size), uint32(size)
	clear(a.View(h.block, size)[h.usedBytes():])
}

// tryAppend adds a sample that is later than all others, unless the chunk is full. It reports whether it did.
func (h *chunkHeader) tryAppend(a *arena.Arena, s Sample) bool {
	isNaN := math.IsNaN(s.Value)
	if isNaN {
		s.Value = canonicalNaN
	}
	switch {
	case !h.compressed:
		if !h.appendRaw(a, s) {
			return false
		}
	case h.count == 0:
		h.last = initialState(s)
	case !h.appendCompressed(a, s):
		return false
	}
	if h.count == 0 {
		h.first = s
	}
	h.count++
	if isNaN {
		h.nans++
	}
	return true
}

func (h *chunkHeader) appendRaw(a *arena.Arena, s Sample) bool {
	end := h.bits + 8*sampleBytes
	if end > 8*h.size {
		return false
	}
	h.reserve(a, end)
	dst := a.View(h.block, int(h.blockSize))[h.usedBytes():]
	binary.LittleEndian.PutUint64(dst, uint64(s.Time))
	binary.LittleEndian.PutUint64(dst[8:], math.Float64bits(s.Value))
	h.bits, h.last = end, initialState(s)
	return true
}

func (h *chunkHeader) appendCompressed(a *arena.Arena, s Sample) bool {
	var c code
	state := h.last
	state.encode(s, &c)
	end := h.bits + uint32(c.width())
	if end > 8*h.size {
		return false
	}
	h.reserve(a, end)
	c.write(a.View(h.block, int(h.blockSize)), uint(h.bits))
	h.bits, h.last = end, state
	return true
}

// compressedGrowth is the number of bytes by which forceAppend raises the size of a compressed chunk.
const compressedGrowth = 32

// forceAppend is like tryAppend, but raises the size of a full chunk.
func (h *chunkHeader) forceAppend(a *arena.Arena, s Sample) {
	for !h.tryAppend(a, s) {
		if h.compressed {
			h.size += compressedGrowth
		} else {
			h.size += sampleBytes
		}
	}
}

// removeLast takes back the last of at least two samples.
func (h *chunkHeader) removeLast(a *arena.Arena, u undo) {
	if math.IsNaN(h.lastSample().Value) {
		h.nans--
	}
	clearFrom(a.View(h.block, h.usedBytes()), u.bits)
	h.last, h.bits = u.last, u.bits
	h.count--
}

// clearFrom sets the bits of data from the given position on to zero. The position must be within data.
func clearFrom(data []byte, pos uint32) {
	data[pos/8] &= 1<<(pos%8) - 1
	clear(data[pos/8+1:])
}

// fill replaces the chunk's samples, and raises its size as far as they require.
func (h *chunkHeader) fill(a *arena.Arena, samples []Sample) {
	clear(a.View(h.block, h.usedBytes()))
	*h = chunkHeader{size: h.size, block: h.block, blockSize: h.blockSize, compressed: h.compressed}
	for _, s := range samples {
		h.forceAppend(a, s)
	}
	if 2*max(h.usedBytes(), minDataBytes) < int(h.blockSize) {
		h.resizeBlock(a, h.usedBytes())
	}
}

// trim lowers the chunk's size to about the length of its data.
func (h *chunkHeader) trim() {
	used := uint32(h.usedBytes())
	if !h.compressed {
		h.size = used
	} else if h.size > used+1 {
		h.size = (used+1)&^7 + 8
	}
}

// chunk is a read-only view of a chunk in an arena, or a copy of one on the Go heap.
type chunk struct {
	chunkHeader
	data []byte // at least 8 bytes if the chunk is read
}

func chunkAt(a *arena.Arena, r arena.Ref) chunk {
	h := headerAt(a, r)
	return chunk{*h, a.View(h.block, max(h.usedBytes(), 8))}
}

// clone returns a copy of the chunk on the Go heap.
func (c chunk) clone() chunk { return chunk{c.chunkHeader, bytes.Clone(c.data)} }

// store copies the chunk into an arena.
func (c *chunk) store(a *arena.Arena) arena.Ref {
	r := a.Alloc(int(unsafe.Sizeof(chunkHeader{})))
	h := headerAt(a, r)
	*h = c.chunkHeader
	size := arena.RoundUp(max(c.usedBytes(), minDataBytes))
	h.block, h.blockSize = a.Alloc(size), uint32(size)
	data := a.View(h.block, size)
	clear(data[copy(data, c.data[:c.usedBytes()]):])
	return r
}

// decodeBatch is the number of samples that are decoded before their times are compared with the range of interest.
const decodeBatch = 256

// appendAll appends all samples of the chunk to dst.
func (c *chunk) appendAll(dst []Sample) []Sample {
	return c.appendRange(slices.Grow(dst, int(c.count)), 0, math.MaxInt64)
}

// appendRange appends the samples whose times are in [from, to] to dst.
func (c *chunk) appendRange(dst []Sample, from, to int64) []Sample {
	r := c.reader()
	for r.remaining > 0 {
		start, n := len(dst), min(r.remaining, decodeBatch)
		dst = slices.Grow(dst, n)[:start+n]
		batch := dst[start:]
		r.read(batch)
		isLast := batch[n-1].Time >= to
		if batch[0].Time < from || isLast {
			dst = append(dst[:start], clip(batch, from, to)...)
		}
		if isLast {
			break
		}
	}
	return dst
}

// clip returns those of the ascending samples whose times are in [from, to].
func clip(samples []Sample, from, to int64) []Sample {
	start, _ := searchTime(samples, from)
	samples = samples[start:]
	end, found := searchTime(samples, to)
	if found {
		end++
	}
	return samples[:end]
}

// chunkReader reads the samples of a chunk in order.
type chunkReader struct {
	decoder
	remaining  int
	compressed bool
}

func (c *chunk) reader() chunkReader {
	return chunkReader{decoder{coderState: initialState(c.first), data: c.data}, int(c.count), c.compressed}
}

// read fills dst, which must not be empty, with the next samples. The first call must read at least two samples if the
// chunk has that many.
func (r *chunkReader) read(dst []Sample) {
	r.remaining -= len(dst)
	if !r.compressed {
		r.readRaw(dst)
		return
	}
	if r.pos == 0 {
		dst[0] = Sample{r.time, math.Float64frombits(r.value)}
		dst = dst[1:]
	}
	r.decode(dst)
}

func (r *chunkReader) readRaw(dst []Sample) {
	data := r.data[r.pos/8:]
	for i := range dst {
		time, value := binary.LittleEndian.Uint64(data), binary.LittleEndian.Uint64(data[8:])
		dst[i] = Sample{int64(time), math.Float64frombits(value)}
		data = data[sampleBytes:]
	}
	r.pos += uint(8 * sampleBytes * len(dst))
	r.coderState = initialState(dst[len(dst)-1])
}
