package search

import (
	"math/rand/v2"
	"unsafe"

	"vermilion/internal/search/analysis"
)

// tokenHash stands for a word or a tag while documents are added, so that its text need not be read, which would be
// another miss of the cache. It has 96 bits: the chance that two of a million words share one is less than 1e-17.
type tokenHash struct {
	low  uint64 // text.Hash's
	high uint32
}

func hashToken(word []byte) tokenHash {
	low, high := analysis.Hash(word)
	return tokenHash{low, uint32(high)}
}

// tableHash is the one by which a numbering finds the word. The same word is another thing with each variant, such as
// the kind of a name.
func (h tokenHash) tableHash(variant uint32) uint32 { return h.high ^ variant*0x9E3779B1 }

// hashTable is a hash table of the numbers of things that lie in an array of their owner's.
type hashTable struct {
	slots []hashSlot // at least a quarter is empty; its length is a power of two
	len   int
}

// hashSlot is the hash of a thing with its number plus 1; or empty.
type hashSlot struct{ hash, id uint32 }

const minHashSlots = 64

func (t *hashTable) home(hash uint32) int { return int(hash) & (len(t.slots) - 1) }

// address is where the search for a hash begins, for prefetching.
func (t *hashTable) address(hash uint32) unsafe.Pointer {
	return unsafe.Pointer(&t.slots[t.home(hash)])
}

// lookup returns that of the thing with a hash, which is says that it is the one; or the empty slot in which it
// belongs.
func (t *hashTable) lookup(hash uint32, equal func(id uint32) bool) *hashSlot {
	for at := hash; ; at++ {
		if s := &t.slots[int(at)&(len(t.slots)-1)]; s.id == 0 || s.hash == hash && equal(s.id-1) {
			return s
		}
	}
}

// insert gives an empty slot to a new thing.
func (t *hashTable) insert(s *hashSlot, hash uint32, id int) {
	s.hash, s.id = hash, uint32(id)+1
	t.len++
}

// reserve sees to it that so many more things can be added.
func (t *hashTable) reserve(more int) {
	if 4*(t.len+more) > 3*len(t.slots) {
		t.grow(t.len + more)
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

// reset forgets all things. It keeps the memory, unless that is much more than was needed: it has to be cleared.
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

// termFreqs counts how often a document has each name, weighed by fields. A slot's hash stands for the name, and its
// number is the frequency. The table stays in the cache, as counts beside the journal's names would not.
type termFreqs struct {
	hashTable
	maxFreq uint32
}

var termSeed = rand.Uint32()

// add adds to the frequency of a name, for which there must be room.
func (f *termFreqs) add(term, freq uint32) {
	hash := (term ^ termSeed) * 0x9E3779B1 // each name has another one, and no client can know its slot
	hash ^= hash >> 15
	at := f.lookup(hash, func(uint32) bool { return true })
	if at.id == 0 {
		f.len++
	}
	at.hash, at.id = hash, max(1, at.id+freq) // also if the sum overflows
	f.maxFreq = max(f.maxFreq, at.id)
}

func (f *termFreqs) reset() {
	f.hashTable.reset()
	f.maxFreq = 0
}
