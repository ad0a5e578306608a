package search

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/radix"
)

// An index has lists of documents for words, for tags and for fields that documents lack. All of them are found by a
// name, which begins with two bytes that say what it is.
const (
	KindText    = 0       // a word, a stem behind a +, or how a word sounds, behind a <
	KindTag     = 1       // and the field's number: a tag
	KindMissing = 1 << 15 // and the field's number; nothing follows
	KindLen     = 2
)

func AppendTerm(dst []byte, kind int, text []byte) []byte {
	return append(binary.BigEndian.AppendUint16(dst, uint16(kind)), text...)
}

func TermKind(term []byte) int { return int(binary.BigEndian.Uint16(term)) }

// isTextTerm says whether a name is that of a word. The empty one does not count as one.
func isTextTerm(term []byte) bool { return len(term) > KindLen && TermKind(term) == KindText }

// TermDict are those of a segment, by number: in the order in which they came, or sorted once the segment is packed.
type TermDict struct {
	text     []byte     // all of them, one behind the other
	ends     PackedInts // where each ends in text
	prefixes []uint16   // the first two bytes behind the kind of each name, while they are in no order
	// the head of one name in indexInterval, when they are in order; a search reads few others then
	sparseIndex []uint64
}

const indexInterval = 16

// buildSparseIndex is called when all names are there, in order.
func (d *TermDict) buildSparseIndex() {
	d.sparseIndex = make([]uint64, (d.Len()+indexInterval-1)/indexInterval)
	for i := range d.sparseIndex {
		d.sparseIndex[i] = radix.Head(d.At(i * indexInterval))
	}
}

func (d *TermDict) IsSorted() bool { return len(d.prefixes) == 0 }

func (d *TermDict) Len() int { return d.ends.n }

func (d *TermDict) At(i int) []byte {
	from, to := d.ends.span(i)
	return d.text[from:to:to]
}

// Equal says whether name number i has a kind and a text.
func (d *TermDict) Equal(i, kind int, text []byte) bool {
	term := d.At(i)
	return TermKind(term) == kind && bytes.Equal(term[KindLen:], text)
}

// reserve makes the arrays for so many names, with so many bytes together.
func (d *TermDict) reserve(terms, text int) {
	d.text = make([]byte, 0, text)
	d.ends.reserve(terms)
}

// Find returns the number of a name, or -1, if the names are in order.
func (d *TermDict) Find(term []byte) int {
	if i := d.lowerBound(term); i < d.Len() && bytes.Equal(d.At(i), term) {
		return i
	}
	return -1
}

// lowerBound returns the number of the first name that is not less than a text, if the names are in order.
func (d *TermDict) lowerBound(text []byte) int {
	h := radix.Head(text)
	first, _ := slices.BinarySearch(d.sparseIndex, h)
	end := first
	if first < len(d.sparseIndex) && d.sparseIndex[first] == h {
		end += sort.Search(len(d.sparseIndex)-first, func(i int) bool { return d.sparseIndex[first+i] > h })
	}
	low, high := max(0, first-1)*indexInterval, min(d.Len(), end*indexInterval)
	return low + sort.Search(high-low, func(i int) bool { return bytes.Compare(d.At(low+i), text) >= 0 })
}

// Add adds a name in no order.
func (d *TermDict) Add(kind int, text []byte) {
	d.text = AppendTerm(d.text, kind, text)
	d.ends.add(uint32(len(d.text)))
	d.prefixes = append(d.prefixes, prefixOf(text))
}

func prefixOf(text []byte) uint16 { return uint16(radix.Head(text) >> 48) }

// SortedOrdinals returns the numbers of names that are in no order, ordered by these.
func (d *TermDict) SortedOrdinals() []uint32 {
	all := make([]radix.Item, d.Len())
	for i := range all {
		YieldAt(i)
		all[i] = radix.Item{Key: radix.Head(d.At(i)), N: i}
	}
	sorter := radix.Sorter{Pause: cores.Yield}
	sorter.SortTexts(all, d.At)
	return indexesOf(all)
}

// ScanPrefix calls f with the names that begin with a kind and a text, and their numbers, until it says no. They come
// in order if the names are in order.
func (d *TermDict) ScanPrefix(prefix []byte, f func(i int, term []byte) bool) {
	if d.IsSorted() {
		for i := d.lowerBound(prefix); i < d.Len() && bytes.HasPrefix(d.At(i), prefix) && f(i, d.At(i)); i++ {
		}
		return
	}
	want, mask := prefixOf(prefix[KindLen:]), ^uint16(0)<<(16-8*min(len(prefix)-KindLen, 2))
	for i, start := range d.prefixes {
		if start&mask == want && bytes.HasPrefix(d.At(i), prefix) && !f(i, d.At(i)) {
			return
		}
	}
}
