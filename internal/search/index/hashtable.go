package index

import (
	"math/rand/v2"
	"unsafe"

	"vermilion/internal/search/analysis"
)

// tokenHash identifies a token during indexing. Tokens with equal hashes are treated as equal, because comparing their
// texts would cost another cache miss. That is safe with 96 bits: the probability of any collision among a million
// tokens is below 1e-17.
type tokenHash struct {
	low  uint64 // the low half of analysis.Hash
	high uint32
}

func hashToken(text []byte) tokenHash {
	low, high := analysis.Hash(text)
	return tokenHash{low, uint32(high)}
}

// tableHash returns the hash under which the token is stored in a hashTable. The variant parameter distinguishes
// entries for the same token, such as terms of different kinds.
func (h tokenHash) tableHash(variant uint32) uint32 { return h.high ^ variant*0x9E3779B1 }

// hashTable is an open-addressing hash table of integer IDs. The caller stores the entries in its own array, indexed by
// ID.
type hashTable struct {
	slots []hashSlot // the length is a power of two; at least a quarter of the slots are empty
	len   int
}

// hashSlot holds an entry's hash and its ID plus 1. The slot is empty if id is 0.
type hashSlot struct{ hash, id uint32 }

const minHashSlots = 64

func (t *hashTable) homeSlot(hash uint32) int { return int(hash) & (len(t.slots) - 1) }

// address returns the address of the first slot that lookup probes, for prefetching.
func (t *hashTable) address(hash uint32) unsafe.Pointer {
	return unsafe.Pointer(&t.slots[t.homeSlot(hash)])
}

// lookup probes linearly for the entry with this hash for which equalFn returns true. If there is none, it returns the
// empty slot for an insert.
func (t *hashTable) lookup(hash uint32, equalFn func(id uint32) bool) *hashSlot {
	for at := hash; ; at++ {
		if s := &t.slots[int(at)&(len(t.slots)-1)]; s.id == 0 || (s.hash == hash && equalFn(s.id-1)) {
			return s
		}
	}
}

// insert stores an entry in an empty slot that lookup has returned.
func (t *hashTable) insert(s *hashSlot, hash uint32, id int) {
	s.hash, s.id = hash, uint32(id)+1
	t.len++
}

// reserve ensures capacity for n additional entries.
func (t *hashTable) reserve(n int) {
	if 4*(t.len+n) > 3*len(t.slots) {
		t.grow(t.len + n)
	}
}

func (t *hashTable) grow(n int) {
	old, size := t.slots, minHashSlots
	for 3*size < 4*n {
		size *= 2
	}
	t.slots = make([]hashSlot, size)
	for _, s := range old {
		if s.id != 0 {
			*t.lookup(s.hash, func(uint32) bool { return false }) = s
		}
	}
}

// reset removes all entries. It keeps the slot array for reuse, unless the array is mostly empty and so large that
// clearing it would be slow.
func (t *hashTable) reset() {
	if t.len == 0 {
		return
	}
	if len(t.slots) > max(16*t.len, 8*minHashSlots) {
		t.slots = nil
	}
	clear(t.slots)
	t.len = 0
}

// termFreqs counts the field-weighted term frequencies of one document. It uses the slots of hashTable in a different
// way: the hash field identifies the term, and the id field holds the frequency. The table is small enough to stay in
// the CPU cache, whereas one counter for each term of the write buffer would cause cache misses.
type termFreqs struct {
	hashTable
	maxFreq uint32
}

var termSeed = rand.Uint32()

// add adds freq to the frequency of a term. The caller must have reserved a slot.
func (f *termFreqs) add(term, freq uint32) {
	// The hash is a bijection, so different terms have different hashes. The seed prevents clients from choosing terms
	// that probe the same slots.
	hash := (term ^ termSeed) * 0x9E3779B1
	hash ^= hash >> 15
	slot := f.lookup(hash, func(uint32) bool { return true })
	if slot.id == 0 {
		f.len++
	}
	slot.hash, slot.id = hash, max(1, slot.id+freq) // 0 would mark the slot as empty, so avoid it even on overflow
	f.maxFreq = max(f.maxFreq, slot.id)
}

func (f *termFreqs) reset() {
	f.hashTable.reset()
	f.maxFreq = 0
}
