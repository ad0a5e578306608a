package search

import (
	"math/bits"
	"slices"
)

// dense is a second form of a list that has many of the documents of a packed segment: a bit for each. Two such lists
// are intersected 64 documents at a time, and the entry of a document is found by counting bits:
//
//	docs    0 2 3 65 70 ..
//	set     1011000..  0100001..
//	before  0          3            documents in all words before this one
type dense struct {
	set
	before []uint16
}

// manyOf is the share of a segment's documents, one of so many, from which on a list gets this form. That takes no more
// memory than the list itself.
const manyOf = 16

func newDense(docs []uint16, documents int) *dense {
	d := &dense{set: newSet(documents)}
	d.addAll(docs)
	d.count()
	return d
}

// count fills before.
func (d *dense) count() {
	d.before = slices.Grow(d.before[:0], len(d.set))[:len(d.set)]
	n := 0
	for i, w := range d.set {
		d.before[i] = uint16(n)
		n += bits.OnesCount64(w)
	}
}

// entry is that of a document, which the list must have.
func (d *dense) entry(doc uint16) int {
	return int(d.before[doc/64]) + bits.OnesCount64(d.set[doc/64]&(1<<(doc%64)-1))
}

// among is how many documents another set has, too. It may know of less documents.
func (d *dense) among(other set) (n int) {
	for i, w := range other[:min(len(other), len(d.set))] {
		n += bits.OnesCount64(w & d.set[i])
	}
	return n
}

// makeDense gives all lists of a packed segment that have many of its documents their second form.
func (l *lists) makeDense(documents int) {
	l.many = documents / manyOf
	for i := range l.docEnds.n {
		if from, to := l.docEnds.span(i); int(to-from) > l.many {
			if l.dense == nil {
				l.dense = map[int]*dense{}
			}
			l.dense[i] = newDense(l.docs[from:to], documents)
			l.aids += bytesOf(l.dense[i].set) + bytesOf(l.dense[i].before)
		}
	}
}
