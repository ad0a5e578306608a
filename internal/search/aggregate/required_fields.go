package aggregate

// StreamsDocuments reports whether the rows are documents with loaded fields, as opposed to groups or empty rows.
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
