package search

import (
	"encoding/binary"
	"sort"
)

// list is where a word is found in a segment, or which documents have a tag. The slices only grow while documents are
// added, so whoever has a copy sees what was there when it was made.
type list struct {
	docs     []uint16  // ascending
	places   []byte    // of the word in each document, as varints: the first place, then the distance to each next one
	dense    *dense    // the documents once more, if there are many
	strength *strength // of a long list in a packed segment with words
	marks    *narrow   // from first on, of each document: see marks; nil for tags
	first    int
}

// markAt is the number of the mark of entry i.
func (l *list) markAt(i int) uint32 { return l.marks.at(l.first + i) }

// before returns the list as it was when the segment had n documents.
func (l list) before(n int) list {
	k := len(l.docs)
	if k == 0 || int(l.docs[k-1]) < n {
		return l
	}
	l.docs = l.docs[:sort.Search(k, func(i int) bool { return int(l.docs[i]) >= n })]
	return l
}

// lists are those of a packed segment, by number of the name.
type lists struct {
	docs               []uint16
	marks              narrow
	places             []byte
	docEnds, placeEnds narrow         // where each list ends in docs and marks, and in places
	dense              map[int]*dense // of those with more documents than many
	many               int
	aids               int64             // bytes of dense and strengths
	strengths          map[int]*strength // of those with more documents than shortList
}

func (l *lists) at(i int) list {
	from, to := l.docEnds.span(i)
	one := list{docs: l.docs[from:to], first: int(from)}
	if len(one.docs) > l.many {
		one.dense = l.dense[i]
	}
	if len(one.docs) > shortList {
		one.strength = l.strengths[i]
	}
	if int(to) <= l.marks.n { // lists of words come first, and only they have marks
		from, to = l.placeEnds.span(i)
		one.marks, one.places = &l.marks, l.places[from:to]
	}
	return one
}

// mark is what a list of a word says of a document.
type mark struct {
	freq   uint32   // how often the word is there, weighed by fields
	places uint32   // how many are in places
	fields fieldSet // in which it is
}

// marks are the different marks of a segment, by number. There are few.
type marks struct {
	known   []mark
	numbers map[mark]uint32
	recent  [16]uint32 // numbers that were asked for, each where its mark says: few marks are usual
}

// number returns the number of a mark, which may be new.
func (m *marks) number(k *mark) uint32 {
	recent := &m.recent[(uint64(k.freq)+4*k.fields[0])%uint64(len(m.recent))]
	if int(*recent) >= len(m.known) || m.known[*recent] != *k {
		*recent = m.lookUp(*k)
	}
	return *recent
}

func (m *marks) lookUp(k mark) uint32 {
	if n, ok := m.numbers[k]; ok {
		return n
	}
	if m.numbers == nil {
		m.numbers = map[mark]uint32{}
	}
	n := uint32(len(m.known))
	m.known = append(m.known, k)
	m.numbers[k] = n
	return n
}

// fieldSet is a set of TEXT fields, counted among these.
type fieldSet [2]uint64

const mostTextFields = 128

var allFields = fieldSet{^uint64(0), ^uint64(0)}

func fieldAt(i int) (f fieldSet) {
	f[i/64] = 1 << (i % 64)
	return f
}

func (f fieldSet) or(g fieldSet) fieldSet    { return fieldSet{f[0] | g[0], f[1] | g[1]} }
func (f fieldSet) and(g fieldSet) fieldSet   { return fieldSet{f[0] & g[0], f[1] & g[1]} }
func (f fieldSet) minus(g fieldSet) fieldSet { return fieldSet{f[0] &^ g[0], f[1] &^ g[1]} }
func (f fieldSet) empty() bool               { return f == fieldSet{} }

// reader goes through a list from document to document.
type reader struct {
	list
	known []mark
	i     int // the entry at which it is
	from  int // an entry up to which places were read
	at    int // where that one's places begin
}

// seek goes to a document and says whether the list has it. It is quick if the document is not far behind the last one.
func (r *reader) seek(doc uint16) bool {
	docs := r.docs
	if r.dense != nil {
		if r.dense.has(doc) {
			if i := r.dense.entry(doc); i >= r.i {
				r.i = i
			} else {
				r.i, r.from, r.at = i, 0, 0
			}
			return true
		}
		return false
	}
	if r.i > 0 && docs[r.i-1] >= doc {
		r.i, r.from, r.at = 0, 0, 0
	}
	low, step := r.i, 1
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
	r.i = low
	return low < len(docs) && docs[low] == doc
}

// mark is that of the document at which the reader is.
func (r *reader) mark() *mark { return &r.known[r.markAt(r.i)] }

// freq is how often the word is in the document of entry i.
func (r *reader) freq(i int) float64 {
	if r.marks == nil {
		return 1
	}
	return float64(r.known[r.markAt(i)].freq)
}

// appendPlaces appends the places of the word in the document at which the reader is.
func (r *reader) appendPlaces(dst []uint32) []uint32 {
	if len(r.places) == 0 {
		return dst
	}
	for ; r.from < r.i; r.from++ {
		r.at += placesSize(r.places[r.at:], r.known[r.markAt(r.from)].places)
	}
	at, place := r.at, uint32(0)
	for range r.mark().places {
		d, size := binary.Uvarint(r.places[at:])
		at += size
		place += uint32(d)
		dst = append(dst, place)
	}
	return dst
}

// placesSize is how many bytes n places take.
func placesSize(places []byte, n uint32) (size int) {
	for ; n > 0; size++ {
		if places[size] < 0x80 { // the last byte of a varint
			n--
		}
	}
	return size
}
