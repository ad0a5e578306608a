package search

import "math/bits"

// Bitset is a set of the documents of a segment: a bit for each.
type Bitset []uint64

func NewBitset(documents int) Bitset { return make(Bitset, (documents+63)/64) }

// Prefix is the part of the set for the first n documents.
func (s Bitset) Prefix(n int) Bitset { return s[:(n+63)/64] }

func (s Bitset) Add(doc uint16)      { s[doc>>6] |= 1 << (doc & 63) }
func (s Bitset) Remove(doc uint16)   { s[doc>>6] &^= 1 << (doc & 63) }
func (s Bitset) Has(doc uint16) bool { return s[doc>>6]&(1<<(doc&63)) != 0 }

func (s Bitset) AddAll(docs []uint16) {
	for _, doc := range docs {
		s.Add(doc)
	}
}

// Fill adds the first n documents, which are all that the set can have.
func (s Bitset) Fill(n int) {
	for i := range s {
		s[i] = ^uint64(0)
	}
	if n%64 != 0 {
		s[n/64] = 1<<(n%64) - 1
	}
}

// Invert has the set take those of the first n documents that it lacks, which are all that it can have.
func (s Bitset) Invert(n int) {
	for i := range s {
		s[i] = ^s[i]
	}
	if n%64 != 0 {
		s[n/64] &= 1<<(n%64) - 1
	}
}

func (s Bitset) And(other Bitset) {
	for i, w := range other[:len(s)] {
		s[i] &= w
	}
}

func (s Bitset) Or(other Bitset) {
	for i, w := range other[:len(s)] {
		s[i] |= w
	}
}

// OrAnd adds the documents that are in two other sets.
func (s Bitset) OrAnd(a, b Bitset) {
	a, b = a[:len(s)], b[:len(s)]
	for i := range s {
		s[i] |= a[i] & b[i]
	}
}

// AndNot removes documents. The other set may know of less documents than s.
func (s Bitset) AndNot(other Bitset) {
	for i, w := range other[:min(len(s), len(other))] {
		s[i] &^= w
	}
}

func (s Bitset) Count() (n int) {
	for _, w := range s {
		n += bits.OnesCount64(w)
	}
	return n
}

// AppendTo appends the documents, in order.
func (s Bitset) AppendTo(docs []uint16) []uint16 {
	for i, w := range s {
		for ; w != 0; w &= w - 1 {
			docs = append(docs, uint16(i<<6+bits.TrailingZeros64(w)))
		}
	}
	return docs
}

// All calls f with each document, in order.
func (s Bitset) All(f func(doc uint16) bool) {
	for i, w := range s {
		for ; w != 0; w &= w - 1 {
			if !f(uint16(i<<6 + bits.TrailingZeros64(w))) {
				return
			}
		}
	}
}
