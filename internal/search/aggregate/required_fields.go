package aggregate

// StreamsDocuments reports whether each output row is a document with loaded fields. It is false if the plan has a
// GROUPBY or loads no fields.
func (p *Plan) StreamsDocuments() bool { return p.table.schema != nil && len(p.loaders) > 0 }

// RequiredFields returns the distinct fields that the plan will load, and reports whether it will also load whole
// documents (LOAD *). This allows the documents to be fetched before the plan runs.
func (p *Plan) RequiredFields() (fields []Field, all bool) {
	seen := map[Field]bool{}
	for _, l := range p.loaders {
		all = all || l.loadAll
		for _, f := range l.fields {
			if !seen[f] {
				seen[f] = true
				fields = append(fields, f)
			}
		}
	}
	return fields, all
}
