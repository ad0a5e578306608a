package search

// Snapshot is a point-in-time view of an index. Several searches may use one snapshot in turn, but not concurrently.
// Callers must not modify its fields.
type Snapshot struct {
	Index     *Index
	Views     []View
	epoch     uint64   // see snapshotTracker
	LiveDocs  int      // number of live documents
	AvgLength float64  // average length of the live documents, in field-weighted words
	KeyIDs    []uint64 // the document ID of each key passed to Acquire; 0 if the key is not indexed
}

// Snapshot returns a snapshot of the index, which the caller must Release. keys are the keys that its searches will be
// restricted to, if any. They must be resolved now, because the key table refers only to the newest version of each
// document.
func (ix *Index) Snapshot(keys [][]byte) *Snapshot {
	s := new(Snapshot)
	s.Acquire(ix, keys)
	return s
}

// Acquire is like Index.Snapshot, but initializes the zero Snapshot s in place, which saves an allocation.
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

// Release allows the index to delete the vectors that only this snapshot could still reach. Search results remain
// valid.
func (s *Snapshot) Release() {
	s.Index.mu.Lock()
	defer s.Index.unlock()
	s.Index.snapshots.release(s.epoch)
}
