package index

import (
	"sync/atomic"

	"vermilion/internal/search/schema"
	"vermilion/internal/search/segment"
)

// Stats holds the statistics of an index.
type Stats struct {
	Documents int
	Deleted   int // deleted documents that no merge has dropped yet
	MaxID     int // number of document IDs assigned so far
	Terms     int // distinct text terms, estimated as the largest count of any one segment
	Records   int // postings and column entries
	segment.Memory
}

// Stats returns the statistics for FT.INFO.
func (ix *Index) Stats() Stats {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	defer ix.failOnPanic()
	keys, expiries := ix.keys.bytes(), ix.keyExpiry.bytes()+ix.fieldExpiry.bytes()
	stats := Stats{
		MaxID:  int(ix.nextID) - 1,
		Memory: segment.Memory{Bytes: keys + expiries, Keys: keys, DocTable: expiries},
	}
	for _, s := range ix.segments {
		stats.Documents += s.LiveDocs
		stats.Deleted += s.Len() - s.LiveDocs
		stats.Add(s.memory())
		stats.Records += s.Records
		stats.Terms = max(stats.Terms, s.TextTerms)
	}
	for _, vf := range ix.vectors {
		if vf != nil {
			stats.Vectors += vf.bytes()
		}
	}
	stats.Bytes += stats.Vectors
	return stats
}

// NumDocs returns the number of live documents.
func (ix *Index) NumDocs() (n int) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	for _, s := range ix.segments {
		n += s.LiveDocs
	}
	return n
}

// OperationCounts counts the indexing operations of any number of indexes, by field kind. For TEXT it counts the terms
// that were new to their segment. For other kinds it counts each field of a document once, regardless of its number of
// values.
type OperationCounts [schema.Vectors + 1]atomic.Int64

// SetOperationCounts makes the index count its operations in ops. It must be called before the first Put.
func (ix *Index) SetOperationCounts(ops *OperationCounts) { ix.operations = ops }

// countOperations counts the indexing operations for one inserted document. newTerms is the number of terms that the
// document added to its segment.
func (ix *Index) countOperations(doc *Document, d *analyzedDoc, newTerms int) {
	if ix.operations == nil {
		return
	}
	var counts [len(ix.operations)]int64
	counts[schema.Text] = int64(newTerms)
	for i := range ix.schema.Fields {
		f, v := &ix.schema.Fields[i], &doc.Fields[i]
		rejected := d.shapeErr != nil && d.shapeErr.Field == i
		if f.Kind != schema.Text && !f.NoIndex && !rejected && len(v.Texts)+len(v.Numbers) > 0 {
			counts[f.Kind]++
		}
	}
	for kind, n := range counts {
		if n != 0 {
			ix.operations[kind].Add(n)
		}
	}
}
