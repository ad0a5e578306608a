package index

import (
	"hash/maphash"
	"slices"
	"unsafe"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/search/segment"
)

// keyTable maps the keys of live documents to their IDs. The keys themselves are stored only in the segments, so the
// table takes about 11 bytes per document. It uses extendible hashing (Fagin et al., 1979), which grows one small page
// at a time and never pauses for a full rehash:
//
//	leading hash bits   00   01   10   11
//	pages               [ a     ] [ b ] [ c ]      page a is split when it is full
//
// Each page uses linear probing. A slot holds a 16-bit tag and a 48-bit document ID. The tag is the low 16 bits of the
// hash, and determines where probing starts. 48 bits are enough for 100,000 writes per second for 89 years.
type keyTable struct {
	pages []*keyPage // the directory, with 1<<depth entries
	depth uint8
	slots int // total over all pages
}

// keyPage holds the keys whose hashes have a common prefix. The depth field is the length of that prefix in bits.
type keyPage struct {
	slots []uint64 // 0 is an empty slot
	len   int
	depth uint8
}

const (
	idBits = 48
	// a page with this many keys is split; a split reads every key of the page, so this bounds its pause
	maxPageKeys = 512
)

var keySeed = maphash.MakeSeed()

func hashOfKey(key []byte) uint64             { return maphash.Bytes(keySeed, key) }
func idOf(slot uint64) uint64                 { return slot & (1<<idBits - 1) }
func (k *keyTable) page(hash uint64) *keyPage { return k.pages[hash>>(64-k.depth)] }

// homeSlot returns the index at which probing for a slot value starts.
func (p *keyPage) homeSlot(slot uint64) int {
	return int(slot >> idBits * uint64(len(p.slots)) >> (64 - idBits))
}

func (p *keyPage) next(pos int) int {
	pos++
	if pos == len(p.slots) {
		return 0
	}
	return pos
}

// lookup returns the page and slot index of a key. The page is nil if the key is absent.
func (k *keyTable) lookup(ix *Index, key []byte) (p *keyPage, pos int) {
	if k.pages == nil {
		return nil, 0
	}
	hash := hashOfKey(key)
	p, tag := k.page(hash), hash<<idBits
	for pos = p.homeSlot(tag); p.slots[pos] != 0; pos = p.next(pos) {
		if id := p.slots[pos] ^ tag; id == idOf(id) {
			if s, doc := ix.locate(id); s.HasKey(doc, key) {
				return p, pos
			}
		}
	}
	return nil, 0
}

// find returns the document ID for a key, or 0.
func (k *keyTable) find(ix *Index, key []byte) uint64 {
	if p, pos := k.lookup(ix, key); p != nil {
		return idOf(p.slots[pos])
	}
	return 0
}

// remove removes a key and returns its document ID, or 0 if the key is absent.
func (k *keyTable) remove(ix *Index, key []byte) uint64 {
	p, hole := k.lookup(ix, key)
	if p == nil {
		return 0
	}
	id := idOf(p.slots[hole])
	distance := func(pos, from int) int { return (pos - from + len(p.slots)) % len(p.slots) }
	for pos := p.next(hole); p.slots[pos] != 0; pos = p.next(pos) { // backward-shift deletion
		if distance(pos, p.homeSlot(p.slots[pos])) >= distance(pos, hole) {
			p.slots[hole], hole = p.slots[pos], pos
		}
	}
	p.slots[hole] = 0
	p.len--
	if 4*(p.len+minPageSlots) < len(p.slots) {
		k.rehash(p, p.slots, p.len)
	}
	if p.len < maxPageKeys/4 && p.depth > 0 {
		k.merge(p, hashOfKey(key))
	}
	return id
}

// merge merges p with its buddy, the page whose hash prefix differs only in the last bit. It repeats this as long as
// the two pages together hold few keys. hash is the hash of any key that belongs in p.
func (k *keyTable) merge(p *keyPage, hash uint64) {
	for p.depth > 0 {
		n := uint64(1) << (k.depth - p.depth)
		first := (hash>>(64-p.depth) ^ 1) * n
		other := k.pages[first]
		if other.depth != p.depth || p.len+other.len >= maxPageKeys/4 {
			return
		}
		k.slots -= len(other.slots)
		k.rehash(p, slices.Concat(p.slots, other.slots), p.len+other.len)
		p.depth--
		for i := range n {
			k.pages[first+i] = p
		}
		if n == 1 {
			k.halve()
		}
	}
}

// halve halves the directory if no page uses the full depth.
func (k *keyTable) halve() {
	if slices.ContainsFunc(k.pages, func(p *keyPage) bool { return p.depth == k.depth }) {
		return
	}
	halved := make([]*keyPage, len(k.pages)/2)
	for i := range halved {
		halved[i] = k.pages[2*i]
	}
	k.pages, k.depth = halved, k.depth-1
}

const minPageSlots = 8

// put adds a key that is not in the table. The key's document must already be in a segment, because the table reads its
// keys from the segments.
func (k *keyTable) put(ix *Index, key []byte, id uint64) {
	if k.pages == nil {
		k.pages = []*keyPage{{}}
	}
	hash := hashOfKey(key)
	if p := k.page(hash); p.len >= maxPageKeys {
		k.split(ix, p, hash)
	}
	p := k.page(hash)
	if 5*(p.len+1) > 4*len(p.slots) {
		k.rehash(p, p.slots, p.len)
	}
	p.put(hash<<idBits | id)
}

func (p *keyPage) put(slot uint64) {
	pos := p.homeSlot(slot)
	for p.slots[pos] != 0 {
		pos = p.next(pos)
	}
	p.slots[pos] = slot
	p.len++
}

// rehash rebuilds p from the n non-empty values in slots, with a load factor of at most two thirds.
func (k *keyTable) rehash(p *keyPage, slots []uint64, n int) {
	fresh := slices.Grow([]uint64(nil), minPageSlots+n+n/2)
	k.slots += cap(fresh) - len(p.slots)
	p.slots, p.len = fresh[:cap(fresh)], 0
	for _, slot := range slots {
		if slot != 0 {
			p.put(slot)
		}
	}
}

// split splits p by the next hash bit. hash is the hash of any key that belongs in p.
func (k *keyTable) split(ix *Index, p *keyPage, hash uint64) {
	if p.depth == k.depth {
		doubled := make([]*keyPage, 2*len(k.pages))
		for i := range doubled {
			doubled[i] = k.pages[i/2]
		}
		k.pages, k.depth = doubled, k.depth+1
	}
	p.depth++
	halves := p.partition(ix)
	upper := &keyPage{depth: p.depth}
	k.rehash(p, halves[0], len(halves[0]))
	k.rehash(upper, halves[1], len(halves[1]))
	n := uint64(1) << (k.depth - p.depth)
	for i := range n {
		k.pages[(hash>>(64-p.depth)|1)*n+i] = upper
	}
}

// partition divides the page's slots into two halves by one bit of their keys' hashes: bit p.depth, counting from 1 at
// the most significant bit.
func (p *keyPage) partition(ix *Index) (halves [2][]uint64) {
	type entry struct {
		slot           uint64
		prefix, suffix []byte
	}
	entries := make([]entry, 0, maxPageKeys)
	for _, slot := range p.slots {
		if slot != 0 {
			s, doc := ix.locate(idOf(slot))
			prefix, suffix := s.KeyParts(doc)
			prefetch.Line(unsafe.Pointer(unsafe.SliceData(suffix)))
			entries = append(entries, entry{slot, prefix, suffix})
		}
	}
	halves[0], halves[1] = make([]uint64, 0, len(entries)), make([]uint64, 0, len(entries))
	var key []byte
	for _, e := range entries {
		key = append(append(key[:0], e.prefix...), e.suffix...)
		half := hashOfKey(key) >> (64 - p.depth) & 1
		halves[half] = append(halves[half], e.slot)
	}
	return halves
}

func (k *keyTable) bytes() int64 { return 8*int64(k.slots) + segment.BytesOf(k.pages) }
