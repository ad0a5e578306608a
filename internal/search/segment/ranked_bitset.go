package segment

import (
	"math/bits"
	"slices"
)

// RankedBitset is a Bitset with a rank directory. A flushed segment stores one next to each dense posting list. Two
// such lists are intersected 64 documents at a time, and a document's index in the list is found with a population
// count:
//
//	docs    0 2 3 65 70 ..
//	bits    1011000..  0100001..
//	ranks   0          3            number of set bits in all preceding words
type RankedBitset struct {
	Bitset
	ranks []uint16
}

// denseDivisor defines dense posting lists: those with more than 1/denseDivisor of a segment's documents. For these,
// the bitset takes no more memory than the list itself.
const denseDivisor = 16

func newRankedBitset(docs []uint16, numDocs int) *RankedBitset {
	b := &RankedBitset{Bitset: NewBitset(numDocs)}
	b.AddAll(docs)
	b.BuildRanks()
	return b
}

// Reset makes b refer to another bitset and discards the rank directory, but keeps the directory's memory.
func (b *RankedBitset) Reset(set Bitset) { b.Bitset, b.ranks = set, b.ranks[:0] }

// BuildRanks computes the rank directory, unless it was already computed since the last Reset.
func (b *RankedBitset) BuildRanks() {
	if len(b.ranks) > 0 {
		return
	}
	b.ranks = slices.Grow(b.ranks[:0], len(b.Bitset))[:len(b.Bitset)]
	n := 0
	for i, w := range b.Bitset {
		b.ranks[i] = uint16(n)
		n += bits.OnesCount64(w)
	}
}

// Rank returns the number of documents in the set that are less than doc. The rank directory must have been built.
func (b *RankedBitset) Rank(doc uint16) int {
	return int(b.ranks[doc/64]) + bits.OnesCount64(b.Bitset[doc/64]&(1<<(doc%64)-1))
}

// countCommon returns the size of the intersection with other, which may be shorter.
func (b *RankedBitset) countCommon(other Bitset) (n int) {
	for i, w := range other[:min(len(other), len(b.Bitset))] {
		n += bits.OnesCount64(w & b.Bitset[i])
	}
	return n
}

// buildBitsets builds a RankedBitset for each dense posting list of a segment with the given number of documents.
func (l *postingLists) buildBitsets(numDocs int) {
	l.denseThreshold = numDocs / denseDivisor
	for i := range l.docEnds.n {
		if from, to := l.docEnds.span(i); int(to-from) > l.denseThreshold {
			if l.bitsets == nil {
				l.bitsets = map[int]*RankedBitset{}
			}
			l.bitsets[i] = newRankedBitset(l.docs[from:to], numDocs)
			l.auxBytes += BytesOf(l.bitsets[i].Bitset) + BytesOf(l.bitsets[i].ranks)
		}
	}
}
