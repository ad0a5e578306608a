package search

import (
	"sync/atomic"

	"vermilion/internal/search/schema"
)

// OperationCounts counts the indexing operations of any number of indexes, by field kind. For TEXT it counts the terms
// that were new to their segment. For other kinds it counts each field of a document once, regardless of its number of
// values.
type OperationCounts [schema.Vectors + 1]atomic.Int64

// SetOperationCounts makes the index count its operations in ops. It must be called before the first Put.
func (ix *Index) SetOperationCounts(ops *OperationCounts) { ix.operations = ops }

// countOperations counts an inserted document that added newTerms terms to its segment.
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
