package search

// Snapshot is the documents of an index at one moment. Several searches may use it one after the other: see
// Options.Snapshot.
type Snapshot struct {
	ix        *Index
	views     []view
	began     uint64   // see searches
	documents int      // that live
	average   float64  // length of a document, in words
	keyIDs    []uint64 // the documents of Options.Keys; 0 for a key that has none
}

// Snapshot returns the present state of the index, which must be released. keys are the Options.Keys of its searches:
// the index knows only the newest version of a document by its key, so they have to be looked up now.
func (ix *Index) Snapshot(keys [][]byte) *Snapshot {
	s := new(Snapshot)
	s.take(ix, keys)
	return s
}

func (s *Snapshot) take(ix *Index, keys [][]byte) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	s.ix, s.views, s.began = ix, make([]view, len(ix.segments)), ix.searches.begin()
	ix.segments[len(ix.segments)-1].searched = true
	length := 0
	for i, of := range ix.segments {
		s.views[i] = of.view()
		s.documents += of.living
		length += of.length
	}
	if s.documents > 0 {
		s.average = float64(length) / float64(s.documents)
	}
	s.keyIDs = make([]uint64, len(keys))
	for i, key := range keys {
		s.keyIDs[i] = ix.keys.find(ix, key)
	}
}

// Release lets the index delete the vectors that only the snapshot needs. Results of its searches stay valid.
func (s *Snapshot) Release() {
	s.ix.mu.Lock()
	defer s.ix.unlock()
	s.ix.searches.end(s.began)
}
