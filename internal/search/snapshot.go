package search

// Snapshot is the documents of an index at one moment. Several searches may use it one after the other: see
// Options.Snapshot.
type Snapshot struct {
	Index     *Index
	Views     []View
	epoch     uint64   // see searches
	LiveDocs  int      // that live
	AvgLength float64  // length of a document, in words
	KeyIDs    []uint64 // the documents of Options.Keys; 0 for a key that has none
}

// Snapshot returns the present state of the index, which must be released. keys are the Options.Keys of its searches:
// the index knows only the newest version of a document by its key, so they have to be looked up now.
func (ix *Index) Snapshot(keys [][]byte) *Snapshot {
	s := new(Snapshot)
	s.Acquire(ix, keys)
	return s
}

func (s *Snapshot) Acquire(ix *Index, keys [][]byte) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	s.Index, s.Views, s.epoch = ix, make([]View, len(ix.segments)), ix.snapshots.acquire()
	ix.segments[len(ix.segments)-1].searched = true
	length := 0
	for i, seg := range ix.segments {
		s.Views[i] = seg.View()
		s.LiveDocs += seg.LiveDocs
		length += seg.LiveLength
	}
	if s.LiveDocs > 0 {
		s.AvgLength = float64(length) / float64(s.LiveDocs)
	}
	s.KeyIDs = make([]uint64, len(keys))
	for i, key := range keys {
		s.KeyIDs[i] = ix.keys.find(ix, key)
	}
}

// Release lets the index delete the vectors that only the snapshot needs. Results of its searches stay valid.
func (s *Snapshot) Release() {
	s.Index.mu.Lock()
	defer s.Index.unlock()
	s.Index.snapshots.release(s.epoch)
}
