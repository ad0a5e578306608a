package segment

import (
	"slices"
	"sync"
)

// Column holds the numeric, geo or vector values of one field, with one entry per value, in document order. A document
// may have any number of entries.
type Column struct {
	// Docs holds the document number of each entry.
	Docs    []uint16
	Numbers []float64 // NUMERIC: the value; GEO: a 52-bit geohash; GEOSHAPE: see geometry.AppendEncoded
	Nodes   []uint32  // VECTOR: the node ID in the field's graph
	// order is nil until the segment is flushed. It then holds the entry indexes, sorted by their values in Numbers.
	// For GEOSHAPE, see sortShapes.
	order     []uint32
	OnePerDoc bool // entry i belongs to document i, for all i; set only in flushed segments
}

// Entries returns the half-open range of a document's entries.
func (c *Column) Entries(doc uint16) (from, to int) {
	from = firstEntry(c.Docs, doc)
	to = from
	for to < len(c.Docs) && c.Docs[to] == doc {
		to++
	}
	return from, to
}

// firstEntry returns the index of the first element of docs that is not less than doc. It has a fast path for columns
// with one entry per document.
func firstEntry(docs []uint16, doc uint16) int {
	if i := int(doc); i < len(docs) && docs[i] == doc && (i == 0 || docs[i-1] != doc) {
		return i
	}
	i, _ := slices.BinarySearch(docs, doc)
	return i
}

// reserve sizes an empty column for the combined entries of other columns.
func (c *Column) reserve(sources ...*Column) {
	var docs, numbers, nodes int
	for _, other := range sources {
		docs += len(other.Docs)
		numbers += len(other.Numbers)
		nodes += len(other.Nodes)
	}
	c.Docs, c.Numbers = slices.Grow(c.Docs, docs), slices.Grow(c.Numbers, numbers)
	c.Nodes = slices.Grow(c.Nodes, nodes)
}

func (c *Column) add(doc uint16, numbers []float64, nodes []uint32) {
	for range max(len(numbers), len(nodes)) {
		c.Docs = append(c.Docs, doc)
	}
	c.Numbers = append(c.Numbers, numbers...)
	c.Nodes = append(c.Nodes, nodes...)
}

// identityDocs returns the numbers from 0 to MaxDocs-1. Columns with one entry per document share this slice as their
// Docs.
var identityDocs = sync.OnceValue(func() []uint16 {
	docs := make([]uint16, MaxDocs)
	for i := range docs {
		docs[i] = uint16(i)
	}
	return docs
})

// bytesColumn is a sparse column with at most one byte string per document.
type bytesColumn struct {
	docs []uint16
	data []byte
	ends []uint32 // end offset of each string in data
}

// get returns the string of a document, and reports whether there is one.
func (c *bytesColumn) get(doc uint16) (text []byte, ok bool) {
	i := firstEntry(c.docs, doc)
	if i == len(c.docs) || c.docs[i] != doc {
		return nil, false
	}
	return c.at(i), true
}

func (c *bytesColumn) at(i int) []byte {
	from := uint32(0)
	if i > 0 {
		from = c.ends[i-1]
	}
	return c.data[from:c.ends[i]:c.ends[i]]
}

func (c *bytesColumn) add(doc uint16, text []byte) {
	c.docs = append(c.docs, doc)
	c.data = append(c.data, text...)
	c.ends = append(c.ends, uint32(len(c.data)))
}
