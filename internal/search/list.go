package search

import (
	"encoding/binary"
	"sort"
)

// PostingList is where a word is found in a segment, or which documents have a tag. The slices only grow while
// documents are added, so whoever has a copy sees what was there when it was made.
type PostingList struct {
	Docs []uint16 // ascending
	// of the word in each document, as varints: the first place, then the distance to each next one
	positions []byte
	Dense     *RankedBitset // the documents once more, if there are many
	Impacts   *Impacts      // of a long list in a packed segment with words
	infoIDs   *PackedInts   // from first on, of each document: see marks; nil for tags
	firstInfo int
}

// infoIDAt is the number of the mark of entry i.
func (l *PostingList) infoIDAt(i int) uint32 { return l.infoIDs.At(l.firstInfo + i) }

// Truncate returns the list as it was when the segment had n documents.
func (l PostingList) Truncate(n int) PostingList {
	k := len(l.Docs)
	if k == 0 || int(l.Docs[k-1]) < n {
		return l
	}
	l.Docs = l.Docs[:sort.Search(k, func(i int) bool { return int(l.Docs[i]) >= n })]
	return l
}

// postingLists are those of a packed segment, by number of the name.
type postingLists struct {
	docs                  []uint16
	infoIDs               PackedInts
	positions             []byte
	docEnds, positionEnds PackedInts            // where each list ends in docs and marks, and in places
	bitsets               map[int]*RankedBitset // of those with more documents than many
	denseThreshold        int
	auxBytes              int64            // bytes of dense and strengths
	impacts               map[int]*Impacts // of those with more documents than ShortListDocs
}

func (l *postingLists) at(i int) PostingList {
	from, to := l.docEnds.span(i)
	list := PostingList{Docs: l.docs[from:to], firstInfo: int(from)}
	if len(list.Docs) > l.denseThreshold {
		list.Dense = l.bitsets[i]
	}
	if len(list.Docs) > ShortListDocs {
		list.Impacts = l.impacts[i]
	}
	if int(to) <= l.infoIDs.n { // lists of words come first, and only they have marks
		from, to = l.positionEnds.span(i)
		list.infoIDs, list.positions = &l.infoIDs, l.positions[from:to]
	}
	return list
}

// PostingInfo is what a list of a word says of a document.
type PostingInfo struct {
	Freq         uint32    // how often the word is there, weighed by fields
	NumPositions uint32    // how many are in places
	Fields       FieldMask // in which it is
}

// InfoTable are the different marks of a segment, by number. There are few.
type InfoTable struct {
	Infos  []PostingInfo
	ids    map[PostingInfo]uint32
	recent [16]uint32 // numbers that were asked for, each where its mark says: few marks are usual
}

// Intern returns the number of a mark, which may be new.
func (m *InfoTable) Intern(k *PostingInfo) uint32 {
	recent := &m.recent[(uint64(k.Freq)+4*k.Fields[0])%uint64(len(m.recent))]
	if int(*recent) >= len(m.Infos) || m.Infos[*recent] != *k {
		*recent = m.internSlow(*k)
	}
	return *recent
}

func (m *InfoTable) internSlow(k PostingInfo) uint32 {
	if n, ok := m.ids[k]; ok {
		return n
	}
	if m.ids == nil {
		m.ids = map[PostingInfo]uint32{}
	}
	n := uint32(len(m.Infos))
	m.Infos = append(m.Infos, k)
	m.ids[k] = n
	return n
}

// FieldMask is a set of TEXT fields, counted among these.
type FieldMask [2]uint64

const MaxTextFields = 128

var AllFields = FieldMask{^uint64(0), ^uint64(0)}

func FieldBit(i int) (f FieldMask) {
	f[i/64] = 1 << (i % 64)
	return f
}

func (f FieldMask) Or(g FieldMask) FieldMask     { return FieldMask{f[0] | g[0], f[1] | g[1]} }
func (f FieldMask) And(g FieldMask) FieldMask    { return FieldMask{f[0] & g[0], f[1] & g[1]} }
func (f FieldMask) AndNot(g FieldMask) FieldMask { return FieldMask{f[0] &^ g[0], f[1] &^ g[1]} }
func (f FieldMask) IsEmpty() bool                { return f == FieldMask{} }

// PostingsReader goes through a list from document to document.
type PostingsReader struct {
	PostingList
	infos     []PostingInfo
	Entry     int // the entry at which it is
	posEntry  int // an entry up to which places were read
	posOffset int // where that one's places begin
}

// SeekDoc goes to a document and says whether the list has it. It is quick if the document is not far behind the last
// one.
func (r *PostingsReader) SeekDoc(doc uint16) bool {
	docs := r.Docs
	if r.Dense != nil {
		if r.Dense.Has(doc) {
			if i := r.Dense.Rank(doc); i >= r.Entry {
				r.Entry = i
			} else {
				r.Entry, r.posEntry, r.posOffset = i, 0, 0
			}
			return true
		}
		return false
	}
	if r.Entry > 0 && docs[r.Entry-1] >= doc {
		r.Entry, r.posEntry, r.posOffset = 0, 0, 0
	}
	low, step := r.Entry, 1
	for low+step <= len(docs) && docs[low+step-1] < doc {
		low += step
		step *= 2
	}
	for high := min(low+step, len(docs)); low < high; {
		if middle := (low + high) / 2; docs[middle] < doc {
			low = middle + 1
		} else {
			high = middle
		}
	}
	r.Entry = low
	return low < len(docs) && docs[low] == doc
}

// Info is that of the document at which the reader is.
func (r *PostingsReader) Info() *PostingInfo { return &r.infos[r.infoIDAt(r.Entry)] }

// FreqAt is how often the word is in the document of entry i.
func (r *PostingsReader) FreqAt(i int) float64 {
	if r.infoIDs == nil {
		return 1
	}
	return float64(r.infos[r.infoIDAt(i)].Freq)
}

// AppendPositions appends the places of the word in the document at which the reader is.
func (r *PostingsReader) AppendPositions(dst []uint32) []uint32 {
	if len(r.positions) == 0 {
		return dst
	}
	for ; r.posEntry < r.Entry; r.posEntry++ {
		r.posOffset += positionsSize(r.positions[r.posOffset:], r.infos[r.infoIDAt(r.posEntry)].NumPositions)
	}
	at, position := r.posOffset, uint32(0)
	for range r.Info().NumPositions {
		d, size := binary.Uvarint(r.positions[at:])
		at += size
		position += uint32(d)
		dst = append(dst, position)
	}
	return dst
}

// positionsSize is how many bytes n places take.
func positionsSize(positions []byte, n uint32) (size int) {
	for ; n > 0; size++ {
		if positions[size] < 0x80 { // the last byte of a varint
			n--
		}
	}
	return size
}
