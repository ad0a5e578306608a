package search

import (
	"math/rand/v2"
	"unsafe"

	"vermilion/internal/search/analysis"
)

// digest stands for a word or a tag while documents are added, so that its text need not be read, which would be
// another miss of the cache. It has 96 bits: the chance that two of a million words share one is less than 1e-17.
type digest struct {
	low  uint64 // text.Hash's
	high uint32
}

func digestOf(word []byte) digest {
	low, high := analysis.Hash(word)
	return digest{low, uint32(high)}
}

// hash is the one by which a numbering finds the word. The same word is another thing with each variant, such as the
// kind of a name.
func (d digest) hash(variant uint32) uint32 { return d.high ^ variant*0x9E3779B1 }

// numbering is a hash table of the numbers of things that lie in an array of their owner's.
type numbering struct {
	slots []slot // at least a quarter is empty; its length is a power of two
	len   int
}

// slot is the hash of a thing with its number plus 1; or empty.
type slot struct{ hash, number uint32 }

const leastSlots = 64

func (t *numbering) home(hash uint32) int { return int(hash) & (len(t.slots) - 1) }

// address is where the search for a hash begins, for prefetching.
func (t *numbering) address(hash uint32) unsafe.Pointer {
	return unsafe.Pointer(&t.slots[t.home(hash)])
}

// slot returns that of the thing with a hash, which is says that it is the one; or the empty slot in which it belongs.
func (t *numbering) slot(hash uint32, is func(number uint32) bool) *slot {
	for at := hash; ; at++ {
		if s := &t.slots[int(at)&(len(t.slots)-1)]; s.number == 0 || s.hash == hash && is(s.number-1) {
			return s
		}
	}
}

// fill gives an empty slot to a new thing.
func (t *numbering) fill(s *slot, hash uint32, number int) {
	s.hash, s.number = hash, uint32(number)+1
	t.len++
}

// makeRoom sees to it that so many more things can be added.
func (t *numbering) makeRoom(more int) {
	if 4*(t.len+more) > 3*len(t.slots) {
		t.grow(t.len + more)
	}
}

func (t *numbering) grow(things int) {
	old, size := t.slots, leastSlots
	for 3*size < 4*things {
		size *= 2
	}
	t.slots = make([]slot, size)
	for _, s := range old {
		if s.number != 0 {
			*t.slot(s.hash, func(uint32) bool { return false }) = s
		}
	}
}

// reset forgets all things. It keeps the memory, unless that is much more than was needed: it has to be cleared.
func (t *numbering) reset() {
	if t.len == 0 {
		return
	}
	if len(t.slots) > max(16*t.len, 8*leastSlots) {
		t.slots = nil
	}
	clear(t.slots)
	t.len = 0
}

// frequencies counts how often a document has each name, weighed by fields. A slot's hash stands for the name, and its
// number is the frequency. The table stays in the cache, as counts beside the journal's names would not.
type frequencies struct {
	numbering
	most uint32
}

var nameSeed = rand.Uint32()

// add adds to the frequency of a name, for which there must be room.
func (f *frequencies) add(name, freq uint32) {
	hash := (name ^ nameSeed) * 0x9E3779B1 // each name has another one, and no client can know its slot
	hash ^= hash >> 15
	at := f.slot(hash, func(uint32) bool { return true })
	if at.number == 0 {
		f.len++
	}
	at.hash, at.number = hash, max(1, at.number+freq) // also if the sum overflows
	f.most = max(f.most, at.number)
}

func (f *frequencies) reset() {
	f.numbering.reset()
	f.most = 0
}
