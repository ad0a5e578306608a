package json

import (
	"encoding/binary"
	"hash/maphash"
	"slices"
)

// A chunk holds consecutive elements of a large container, followed by free space. Field sizes are in bytes:
//
//	size 4 | end of elements 4 | count 4 | start of elements 2 | Bloom filter | elements | free space
//
// The Bloom filter covers the keys in the chunk. Chunks of arrays have no filter.
type chunk []byte

const chunkHeader = 14

func (r chunk) size() int        { return int(binary.LittleEndian.Uint32(r)) }
func (r chunk) end() int         { return int(binary.LittleEndian.Uint32(r[4:])) }
func (r chunk) len() int         { return int(binary.LittleEndian.Uint32(r[8:])) }
func (r chunk) begin() int       { return int(binary.LittleEndian.Uint16(r[12:])) }
func (r chunk) spare() int       { return r.size() - r.end() }
func (r chunk) elements() []byte { return r[r.begin():r.end()] }

func (r chunk) setSize(n int) { binary.LittleEndian.PutUint32(r, uint32(n)) }
func (r chunk) setEnd(n int)  { binary.LittleEndian.PutUint32(r[4:], uint32(n)) }
func (r chunk) setLen(n int)  { binary.LittleEndian.PutUint32(r[8:], uint32(n)) }

// chunkSize returns the target size in bytes of the elements in one chunk, for a container of containerSize bytes. The
// choice is a trade-off: small chunks are cheaper to move and to search, but a lookup has more of them to skip.
func chunkSize(containerSize int) int { return min(max(containerSize/1024, 8<<10), 32<<10) }

// isLarge reports whether the chunk should be split.
func (r chunk) isLarge(maxSize int) bool { return r.len() > 1 && r.end()-r.begin() > 2*maxSize }

// putInChunks rewrites the object members or array elements in b[start:] as chunks. Each chunk gets up to maxSize bytes
// of elements, or a single larger element. spareFn(size) must return the free space to add to a chunk with size bytes
// of elements.
func putInChunks(b []byte, start int, object bool, maxSize int, spareFn func(size int) int) []byte {
	type plan struct{ from, to, n, filter, size int }
	var plans []plan
	more := 0
	end := func(from, to, n int) {
		p := plan{from: from, to: to, n: n}
		free := spareFn(to - from)
		if object {
			p.filter = min(16+n*(to-from+free)/(to-from), 4<<10) // about one byte per key when the chunk is full
		}
		p.size = chunkHeader + p.filter + to - from + free
		more += p.size - (to - from)
		plans = append(plans, p)
	}
	it := Elements{object: object, rest: b[start:]}
	begin := 0
	n := 0
	for ; it.Next(); n++ {
		if n > 0 && it.next-begin > maxSize {
			end(begin, it.keyOff, n)
			begin, n = it.keyOff, 0
		}
	}
	if n > 0 {
		end(begin, len(b)-start, n)
	}
	b = slices.Grow(b, more)[:len(b)+more]
	at := len(b)
	for _, p := range slices.Backward(plans) { // move the last chunk first, to avoid overwriting elements
		at -= p.size
		r := chunk(b[at : at+p.size])
		begin := chunkHeader + p.filter
		copy(r[begin:], b[start+p.from:start+p.to])
		clear(r[:begin])
		r.setSize(p.size)
		r.setEnd(begin + p.to - p.from)
		r.setLen(p.n)
		binary.LittleEndian.PutUint16(r[12:], uint16(begin))
		r.addKeys(r.elements())
	}
	return b
}

// closeChunked implements closeContainer for a large container.
func closeChunked(b []byte, start int, baseTag byte, n int) []byte {
	size, more := len(b)-start-headerSize[width8], headerSize[chunked]-headerSize[width8]
	b = append(b, make([]byte, more)...)
	copy(b[start+headerSize[chunked]:], b[start+headerSize[width8]:len(b)-more])
	spare := func(size int) int { return size / 32 }
	b = putInChunks(b, start+headerSize[chunked], baseTag == tagObject8, chunkSize(size), spare)
	putHeader(b[start:], baseTag, chunked, len(b)-start-headerSize[chunked], n)
	Value(b[start:]).setFree(0)
	return b
}

var keySeed = maphash.MakeSeed()

// hashOf returns the hash of a key for the Bloom filters.
func hashOf(key []byte) uint64 { return maphash.Bytes(keySeed, key) }

func (r chunk) filter() []byte { return r[chunkHeader:r.begin()] }

// keyBits is the number of Bloom filter bits set per key. With one byte per key, false positives are rare.
const keyBits = 4

// bloomBit returns the byte index and mask of a key's i-th bit in the Bloom filter.
func bloomBit(hash uint64, i int, filter []byte) (at int, mask byte) {
	index := int(hash>>(16*i)&0xFFFF) * len(filter) >> 13
	return index / 8, 1 << (index % 8)
}

// addKeys adds the keys of the encoded members to the Bloom filter.
func (r chunk) addKeys(members []byte) {
	filter := r.filter()
	if len(filter) == 0 {
		return
	}
	it := Elements{object: true, rest: members}
	for it.Next() {
		hash := hashOf(it.Key)
		for i := range keyBits {
			at, mask := bloomBit(hash, i, filter)
			filter[at] |= mask
		}
	}
}

// mayContain reports whether the chunk of an object may contain the key with the given hash.
func (r chunk) mayContain(hash uint64) bool {
	filter := r.filter()
	for i := range keyBits {
		if at, mask := bloomBit(hash, i, filter); filter[at]&mask == 0 {
			return false
		}
	}
	return true
}

// findInChunks implements Elements.find for a chunked object.
func (it *Elements) findInChunks(key []byte) bool {
	for hash := hashOf(key); len(it.chunks) > 0; {
		maybePresent := chunk(it.chunks).mayContain(hash)
		it.enterChunk()
		if !maybePresent {
			it.rest = nil
		}
		for len(it.rest) > 0 {
			it.Next()
			if string(it.Key) == string(key) {
				return true
			}
		}
	}
	return false
}

// compact appends v to b without the free space that edits have left in it.
func (v Value) compact(b []byte) []byte {
	// a container that is not chunked contains no chunks at any depth, so it has no free space
	if !v.isContainer() || v.width() != chunked {
		return append(b, v[:v.Size()]...)
	}
	from := len(b)
	b = append(b, 0, 0)
	it := v.Elements()
	for it.Next() {
		if it.object {
			b = appendText(b, it.Key)
		}
		b = it.Value.compact(b)
	}
	return closeContainer(b, from, v.baseTag(), v.Len())
}
