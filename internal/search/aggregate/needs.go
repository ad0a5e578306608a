package aggregate

// StreamsDocuments reports whether the rows are documents with loaded fields, as opposed to groups or empty rows.
func (p *Plan) StreamsDocuments() bool { return p.table.schema != nil && len(p.loaders) > 0 }

// RequiredFields returns the fields that the rows of the plan will ask of documents, each once, and says whether they
// will ask for all that a document has, too. So documents can be read elsewhere before there are rows.
func (p *Plan) RequiredFields() (fields []Field, all bool) {
	seen := map[Field]bool{}
	for _, l := range p.loaders {
		all = all || l.all
		for _, f := range l.fields {
			if !seen[f] {
				seen[f] = true
				fields = append(fields, f)
			}
		}
	}
	return fields, all
}
