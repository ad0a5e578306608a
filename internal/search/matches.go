package search

import (
	"math/bits"
	"slices"
)

// Matches iterates over all documents that a search has found, the oldest first. It takes one bit a document, where
// Result.Hits would take over a hundred bytes, and computes no scores. See Options.Unscored.
type Matches struct {
	segments []segmentMatches // that are left
	word     int              // of the first one's set, before which no documents are left
	hit      Hit
	noKeys   bool
}

type segmentMatches struct {
	seg  *Segment
	docs Bitset
}

func (m *Matches) add(view *View, docs Bitset) {
	m.segments = append(m.segments, segmentMatches{view.Segment, slices.Clone(docs)})
}

// OmitKeys saves the time to put the ID and the key into each hit.
func (m *Matches) OmitKeys() { m.noKeys = true }

// Next returns the next document, or nil after the last one. The hit has its ID, Key and Values, and is valid until the
// next call.
func (m *Matches) Next() *Hit {
	for len(m.segments) > 0 {
		s, docs := m.segments[0].seg, m.segments[0].docs
		for ; m.word < len(docs); m.word++ {
			w := docs[m.word]
			if w == 0 {
				continue
			}
			docs[m.word] = w & (w - 1)
			doc := uint16(m.word<<6 + bits.TrailingZeros64(w))
			m.hit.Values = DocValues{s, doc}
			if !m.noKeys {
				m.hit.ID, m.hit.Key = s.ID(doc), s.AppendKey(m.hit.Key[:0], doc)
			}
			return &m.hit
		}
		m.segments, m.word = m.segments[1:], 0
	}
	*m = Matches{} // a cursor must not keep the segments
	return nil
}
