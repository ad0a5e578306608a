package search

import (
	"math/bits"
	"slices"
)

// RankedBitset is a second form of a list that has many of the documents of a packed segment: a bit for each. Two such
// lists are intersected 64 documents at a time, and the entry of a document is found by counting bits:
//
//	docs    0 2 3 65 70 ..
//	set     1011000..  0100001..
//	before  0          3            documents in all words before this one
type RankedBitset struct {
	Bitset
	ranks []uint16
}

// denseDivisor is the share of a segment's documents, one of so many, from which on a list gets this form. That takes
// no more memory than the list itself.
const denseDivisor = 16

func newRankedBitset(docs []uint16, documents int) *RankedBitset {
	d := &RankedBitset{Bitset: NewBitset(documents)}
	d.AddAll(docs)
	d.BuildRanks()
	return d
}

// BuildRanks fills before.
func (d *RankedBitset) BuildRanks() {
	d.ranks = slices.Grow(d.ranks[:0], len(d.Bitset))[:len(d.Bitset)]
	n := 0
	for i, w := range d.Bitset {
		d.ranks[i] = uint16(n)
		n += bits.OnesCount64(w)
	}
}

// Rank is that of a document, which the list must have.
func (d *RankedBitset) Rank(doc uint16) int {
	return int(d.ranks[doc/64]) + bits.OnesCount64(d.Bitset[doc/64]&(1<<(doc%64)-1))
}

// countCommon is how many documents another set has, too. It may know of less documents.
func (d *RankedBitset) countCommon(other Bitset) (n int) {
	for i, w := range other[:min(len(other), len(d.Bitset))] {
		n += bits.OnesCount64(w & d.Bitset[i])
	}
	return n
}

// buildBitsets gives all lists of a packed segment that have many of its documents their second form.
func (l *postingLists) buildBitsets(documents int) {
	l.denseThreshold = documents / denseDivisor
	for i := range l.docEnds.n {
		if from, to := l.docEnds.span(i); int(to-from) > l.denseThreshold {
			if l.bitsets == nil {
				l.bitsets = map[int]*RankedBitset{}
			}
			l.bitsets[i] = newRankedBitset(l.docs[from:to], documents)
			l.auxBytes += BytesOf(l.bitsets[i].Bitset) + BytesOf(l.bitsets[i].ranks)
		}
	}
}
