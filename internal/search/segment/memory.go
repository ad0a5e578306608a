package segment

import (
	"slices"
	"unsafe"
)

// Memory is a breakdown of memory usage, in bytes.
type Memory struct {
	Bytes     int64 // the total, including the fields below
	DocTable  int64 // document IDs, scores, lengths and stored values
	Keys      int64 // document keys
	SortKeys  int64 // sort keys and payloads
	Positions int64 // term positions
	Vectors   int64
}

// Add adds other to m.
func (m *Memory) Add(other Memory) {
	m.Bytes += other.Bytes
	m.DocTable += other.DocTable
	m.Keys += other.Keys
	m.SortKeys += other.SortKeys
	m.Positions += other.Positions
	m.Vectors += other.Vectors
}

// Postings returns the memory that no other category covers: term dictionaries, posting lists and columns.
func (m *Memory) Postings() int64 {
	return m.Bytes - m.DocTable - m.Keys - m.SortKeys - m.Positions - m.Vectors
}

// Memory returns the memory of the segment. It includes neither vectors nor a write buffer.
func (s *Segment) Memory() Memory {
	l := &s.postings
	m := Memory{
		Keys:      BytesOf(s.keyPrefix) + BytesOf(s.keySuffixes) + s.keyEnds.Bytes(),
		Positions: BytesOf(l.positions),
	}
	m.DocTable = s.idGaps[0].Bytes() + s.idGaps[1].Bytes() + s.scores.Bytes() + s.lengths.Bytes() +
		s.maxFreqs.Bytes() + s.docSizes.Bytes() + BytesOf(s.fingerprints) + BytesOf(s.deleted)
	for i := range s.sortKeys {
		t := &s.sortKeys[i]
		m.SortKeys += BytesOf(t.docs) + BytesOf(t.data) + BytesOf(t.ends)
	}
	for i := range s.stored {
		m.DocTable += s.stored[i].bytes()
	}
	m.Bytes += m.DocTable + m.Keys + m.Positions + m.SortKeys
	m.Bytes += BytesOf(s.Terms.text) + s.Terms.ends.Bytes() + BytesOf(s.Terms.prefixes) + BytesOf(s.Terms.sparseIndex)
	m.Bytes += BytesOf(l.docs) + l.infoIDs.Bytes() + l.docEnds.Bytes() + l.positionEnds.Bytes()
	m.Bytes += 2*BytesOf(s.infoTable.Infos) + l.auxBytes
	for i := range s.Columns {
		c := &s.Columns[i]
		m.Bytes += BytesOf(c.Numbers) + BytesOf(c.Nodes) + BytesOf(c.order)
		if !c.OnePerDoc {
			m.Bytes += BytesOf(c.Docs)
		}
	}
	return m
}

// BytesOf returns the memory of a slice's backing array.
func BytesOf[T any](s []T) int64 { return int64(cap(s)) * int64(unsafe.Sizeof(*new(T))) }

// WithHeadroom returns a capacity for about n elements, with a small margin for growth.
func WithHeadroom(n int) int { return n + n/16 }

// trimmed returns s, or a copy of s if more than 1/16 of its capacity is unused.
func trimmed[T any](s []T) []T {
	if len(s) < cap(s)-cap(s)/16 {
		return slices.Clone(s)
	}
	return s
}
