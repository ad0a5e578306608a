package search

import "math/bits"

// set is a set of the documents of a segment: a bit for each.
type set []uint64

func newSet(documents int) set { return make(set, (documents+63)/64) }

// first is the part of the set for the first n documents.
func (s set) first(n int) set { return s[:(n+63)/64] }

func (s set) add(doc uint16)      { s[doc>>6] |= 1 << (doc & 63) }
func (s set) remove(doc uint16)   { s[doc>>6] &^= 1 << (doc & 63) }
func (s set) has(doc uint16) bool { return s[doc>>6]&(1<<(doc&63)) != 0 }

func (s set) addAll(docs []uint16) {
	for _, doc := range docs {
		s.add(doc)
	}
}

// fill adds the first n documents, which are all that the set can have.
func (s set) fill(n int) {
	for i := range s {
		s[i] = ^uint64(0)
	}
	if n%64 != 0 {
		s[n/64] = 1<<(n%64) - 1
	}
}

// invert has the set take those of the first n documents that it lacks, which are all that it can have.
func (s set) invert(n int) {
	for i := range s {
		s[i] = ^s[i]
	}
	if n%64 != 0 {
		s[n/64] &= 1<<(n%64) - 1
	}
}

func (s set) and(other set) {
	for i, w := range other[:len(s)] {
		s[i] &= w
	}
}

func (s set) or(other set) {
	for i, w := range other[:len(s)] {
		s[i] |= w
	}
}

// orBoth adds the documents that are in two other sets.
func (s set) orBoth(a, b set) {
	a, b = a[:len(s)], b[:len(s)]
	for i := range s {
		s[i] |= a[i] & b[i]
	}
}

// without removes documents. The other set may know of less documents than s.
func (s set) without(other set) {
	for i, w := range other[:min(len(s), len(other))] {
		s[i] &^= w
	}
}

func (s set) len() (n int) {
	for _, w := range s {
		n += bits.OnesCount64(w)
	}
	return n
}

// appendTo appends the documents, in order.
func (s set) appendTo(docs []uint16) []uint16 {
	for i, w := range s {
		for ; w != 0; w &= w - 1 {
			docs = append(docs, uint16(i<<6+bits.TrailingZeros64(w)))
		}
	}
	return docs
}

// all calls f with each document, in order.
func (s set) all(f func(doc uint16) bool) {
	for i, w := range s {
		for ; w != 0; w &= w - 1 {
			if !f(uint16(i<<6 + bits.TrailingZeros64(w))) {
				return
			}
		}
	}
}
