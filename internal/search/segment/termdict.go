package segment

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/radix"
)

// A term consists of a two-byte, big-endian kind followed by its text. The kinds are:
const (
	KindText = 0 // a word of any TEXT field, or its stem, synonym group or phonetic code
	KindTag  = 1 // a tag has the kind KindTag + the index of its field
	// a document that lacks a field has a term with empty text and the kind KindMissing + the index of that field
	KindMissing = 1 << 15
)

// KindLen is the number of bytes that precede the text of a term.
const KindLen = 2

// A derived term is indexed in addition to the word that it was derived from. As in RediSearch, its text starts with
// one of these type prefixes.
const (
	StemPrefix     = '+' // the stem of a word
	SynonymPrefix  = '~' // the name of a synonym group
	PhoneticPrefix = '<' // the phonetic code of a word
)

// IsDerived reports whether the text of a term starts with one of the type prefixes.
func IsDerived(text []byte) bool {
	return len(text) > 0 && (text[0] == StemPrefix || text[0] == SynonymPrefix || text[0] == PhoneticPrefix)
}

// AppendTerm appends the term with the given kind and text to dst.
func AppendTerm(dst []byte, kind int, text []byte) []byte {
	return append(binary.BigEndian.AppendUint16(dst, uint16(kind)), text...)
}

// TermKind returns the kind of a term.
func TermKind(term []byte) int { return int(binary.BigEndian.Uint16(term)) }

// isTextTerm reports whether term is of KindText and has a non-empty text.
func isTextTerm(term []byte) bool { return len(term) > KindLen && TermKind(term) == KindText }

// TermDict is the term dictionary of a segment. It maps ordinals to terms. Terms are in insertion order while the
// segment is open for new documents, and sorted once it has been flushed.
type TermDict struct {
	text     []byte     // all terms, concatenated
	ends     PackedInts // end offset of each term in text
	prefixes []uint16   // open segment only: the first two bytes of each term's text, to speed up prefix scans
	// sparseIndex holds the first eight bytes of every indexInterval-th term of a flushed segment. It narrows a binary
	// search to a few terms.
	sparseIndex []uint64
}

const indexInterval = 16

// buildSparseIndex fills sparseIndex. All terms must have been added, in sorted order.
func (d *TermDict) buildSparseIndex() {
	d.sparseIndex = make([]uint64, (d.Len()+indexInterval-1)/indexInterval)
	for i := range d.sparseIndex {
		d.sparseIndex[i] = radix.Prefix(d.At(i * indexInterval))
	}
}

// IsSorted reports whether ordinals are in term order, as in a flushed segment.
func (d *TermDict) IsSorted() bool { return len(d.prefixes) == 0 }

// Len returns the number of terms.
func (d *TermDict) Len() int { return d.ends.n }

// At returns the term with ordinal i. The result must not be modified.
func (d *TermDict) At(i int) []byte {
	from, to := d.ends.span(i)
	return d.text[from:to:to]
}

// Equal reports whether the term with ordinal i has the given kind and text.
func (d *TermDict) Equal(i, kind int, text []byte) bool {
	term := d.At(i)
	return TermKind(term) == kind && bytes.Equal(term[KindLen:], text)
}

// reserve allocates an empty dictionary for the given number of terms and total bytes.
func (d *TermDict) reserve(terms, text int) {
	d.text = make([]byte, 0, text)
	d.ends.reserve(terms)
}

// Find returns the ordinal of a term, or -1. The dictionary must be sorted.
func (d *TermDict) Find(term []byte) int {
	if i := d.lowerBound(term); i < d.Len() && bytes.Equal(d.At(i), term) {
		return i
	}
	return -1
}

// lowerBound returns the ordinal of the first term that is not less than text. The dictionary must be sorted.
func (d *TermDict) lowerBound(text []byte) int {
	h := radix.Prefix(text)
	first, _ := slices.BinarySearch(d.sparseIndex, h)
	end := first
	if first < len(d.sparseIndex) && d.sparseIndex[first] == h {
		end += sort.Search(len(d.sparseIndex)-first, func(i int) bool { return d.sparseIndex[first+i] > h })
	}
	low, high := max(0, first-1)*indexInterval, min(d.Len(), end*indexInterval)
	return low + sort.Search(high-low, func(i int) bool { return bytes.Compare(d.At(low+i), text) >= 0 })
}

// Add appends a new term to the dictionary of an open segment.
func (d *TermDict) Add(kind int, text []byte) {
	d.text = AppendTerm(d.text, kind, text)
	d.ends.add(uint32(len(d.text)))
	d.prefixes = append(d.prefixes, prefixOf(text))
}

func prefixOf(text []byte) uint16 { return uint16(radix.Prefix(text) >> 48) }

// SortedOrdinals returns all ordinals, sorted by term.
func (d *TermDict) SortedOrdinals() []uint32 {
	items := make([]radix.Item, d.Len())
	for i := range items {
		YieldAt(i)
		items[i] = radix.Item{Key: radix.Prefix(d.At(i)), N: i}
	}
	sorter := radix.Sorter{Pause: cores.Yield}
	sorter.SortTexts(items, d.At)
	return indexesOf(items)
}

// ScanPrefix calls f with the ordinal and bytes of each term that starts with prefix, until f returns false. The prefix
// includes the kind. Terms are visited in ordinal order.
func (d *TermDict) ScanPrefix(prefix []byte, f func(i int, term []byte) bool) {
	if d.IsSorted() {
		for i := d.lowerBound(prefix); i < d.Len(); i++ {
			if term := d.At(i); !bytes.HasPrefix(term, prefix) || !f(i, term) {
				break
			}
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
