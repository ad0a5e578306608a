package search

// KeyFilter restricts a search to the documents with some keys, such as those of some hash slots. The others are
// neither returned nor counted, but still weigh in the statistics from which scores are computed.
type KeyFilter struct {
	// Allows reports whether a document may be found. It is called at least once for each one that is counted, and
	// must not keep key.
	Allows func(key []byte) bool
	// Selective means that most documents are not admitted. Then a KNN query tests all keys first, which is cheaper
	// than to walk the graph until it has met enough admitted ones.
	Selective bool
}

// allows reports whether Options.Filter, which must not be nil, admits a document.
func (s *searcher) allows(v int, doc uint16) bool {
	s.termBuf = s.Views[v].AppendKey(s.termBuf[:0], doc)
	return s.options.Filter.Allows(s.termBuf)
}

// applyKeyFilter removes the documents of a view that Options.Filter does not admit.
func (s *searcher) applyKeyFilter(v int, docs Bitset) {
	if s.options.Filter == nil {
		return
	}
	for doc := range docs.All {
		if !s.allows(v, doc) {
			docs.Remove(doc)
		}
	}
}
