package search

// KeyFilter restricts a search to a subset of keys, such as the keys of some hash slots. Other documents are neither
// returned nor counted, but they still contribute to the statistics used for scoring.
type KeyFilter struct {
	// Allows reports whether a document may match. It is called at least once for each document that is counted, and
	// must not retain key.
	Allows func(key []byte) bool
	// Selective is a hint that Allows rejects most documents. A KNN query then tests all keys first, which is cheaper
	// than traversing the graph until enough allowed documents are found.
	Selective bool
}

// allows reports whether Options.Filter, which must not be nil, allows a document.
func (s *searcher) allows(v int, doc uint16) bool {
	s.termBuf = s.Views[v].AppendKey(s.termBuf[:0], doc)
	return s.options.Filter.Allows(s.termBuf)
}

// applyKeyFilter removes the documents that Options.Filter rejects from docs, a set for segment v.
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
