package segment

import "math/bits"

// Bitset is a set of document numbers with one bit per document. Unless noted otherwise, the operands of a binary
// operation must be at least as long as the receiver.
type Bitset []uint64

// NewBitset returns an empty set for the given number of documents.
func NewBitset(numDocs int) Bitset { return make(Bitset, (numDocs+63)/64) }

// Prefix returns the words of s that cover the first n documents.
func (s Bitset) Prefix(n int) Bitset { return s[:(n+63)/64] }

// Add adds a document to s.
func (s Bitset) Add(doc uint16) { s[doc>>6] |= 1 << (doc & 63) }

// Remove removes a document from s.
func (s Bitset) Remove(doc uint16) { s[doc>>6] &^= 1 << (doc & 63) }

// Has reports whether s contains a document.
func (s Bitset) Has(doc uint16) bool { return s[doc>>6]&(1<<(doc&63)) != 0 }

// AddAll adds documents to s.
func (s Bitset) AddAll(docs []uint16) {
	for _, doc := range docs {
		s.Add(doc)
	}
}

// Fill adds the documents 0 to n-1 to s, which must be sized for exactly n documents.
func (s Bitset) Fill(n int) {
	for i := range s {
		s[i] = ^uint64(0)
	}
	if n%64 != 0 {
		s[n/64] = 1<<(n%64) - 1
	}
}

// Invert replaces s with its complement among the first n documents. s must be sized for exactly n documents.
func (s Bitset) Invert(n int) {
	for i := range s {
		s[i] = ^s[i]
	}
	if n%64 != 0 {
		s[n/64] &= 1<<(n%64) - 1
	}
}

// And sets s to the intersection of s and t.
func (s Bitset) And(t Bitset) {
	for i, w := range t[:len(s)] {
		s[i] &= w
	}
}

// Or adds the documents of t to s.
func (s Bitset) Or(t Bitset) {
	for i, w := range t[:len(s)] {
		s[i] |= w
	}
}

// OrAnd adds the intersection of a and b to s.
func (s Bitset) OrAnd(a, b Bitset) {
	a, b = a[:len(s)], b[:len(s)]
	for i := range s {
		s[i] |= a[i] & b[i]
	}
}

// AndNot removes the documents of t from s. t may be shorter than s.
func (s Bitset) AndNot(t Bitset) {
	for i, w := range t[:min(len(s), len(t))] {
		s[i] &^= w
	}
}

// Count returns the number of documents in s.
func (s Bitset) Count() (n int) {
	for _, w := range s {
		n += bits.OnesCount64(w)
	}
	return n
}

// AppendTo appends the documents of s to docs, in ascending order.
func (s Bitset) AppendTo(docs []uint16) []uint16 {
	for i, w := range s {
		for ; w != 0; w &= w - 1 {
			docs = append(docs, uint16(i<<6+bits.TrailingZeros64(w)))
		}
	}
	return docs
}

// All calls f with each document in ascending order, until f returns false. It can be used in a range loop.
func (s Bitset) All(f func(doc uint16) bool) {
	for i, w := range s {
		for ; w != 0; w &= w - 1 {
			if !f(uint16(i<<6 + bits.TrailingZeros64(w))) {
				return
			}
		}
	}
}
