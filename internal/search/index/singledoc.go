package index

import (
	"slices"

	"vermilion/internal/search/schema"
	"vermilion/internal/vector/hnsw"
)

// SingleDoc is an index that holds one document at a time, like Lucene's MemoryIndex. It skips the key table, expiry
// and merging, so it must be modified only through Load. It is not safe for concurrent use.
type SingleDoc struct{ *Index }

// NewSingleDoc returns an empty SingleDoc for a schema. The caller must Close it.
func NewSingleDoc(s *schema.Schema) SingleDoc {
	def := *s
	def.Fields = slices.Clone(s.Fields)
	for i := range def.Fields {
		if v := def.Fields[i].Vector; v != nil { // a single vector needs no graph
			flat := *v
			flat.Algorithm = "FLAT"
			def.Fields[i].Vector = &flat
		}
	}
	return SingleDoc{New(&def)}
}

// Load replaces the document. The error is a *FieldError or a *crash.Panic, and leaves the index empty.
func (ix SingleDoc) Load(doc *Document) error {
	previous := ix.segments[0]
	for i, vf := range ix.vectors {
		for _, n := range previous.Columns[i].Nodes {
			vf.Delete(hnsw.Node(n))
		}
	}
	s := newOpenSegment(len(ix.schema.Fields))
	ix.segments[0] = s
	d, err := ix.prepare(doc)
	if err != nil {
		return err
	}
	s.add(d, 1)
	d.release()
	return nil
}
