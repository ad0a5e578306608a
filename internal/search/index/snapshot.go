package index

import (
	"slices"

	"vermilion/internal/search/segment"
)

// Snapshot is a point-in-time view of an index. Several searches may use one snapshot in turn, but not concurrently.
// Callers must not modify its fields.
type Snapshot struct {
	Index     *Index
	Views     []SegmentView
	epoch     uint64   // see snapshotTracker
	LiveDocs  int      // number of live documents
	AvgLength float64  // average length of the live documents, in field-weighted words
	KeyIDs    []uint64 // the document ID of each key passed to Acquire; 0 if the key is not indexed

	chains termChains // scratch space for Postings
}

// SegmentView is one segment of a Snapshot. Use Snapshot.FindTerm and Snapshot.Postings to read its terms, because they
// also work for segments that are not flushed yet.
type SegmentView struct {
	segment.View
	buffer *writeBuffer // nil for a flushed segment
}

// Snapshot returns a snapshot of the index, which the caller must Release. If searches on the snapshot will be
// restricted to certain keys (INKEYS), those keys must be passed here. They are resolved to IDs now, because the key
// table refers only to the newest version of each document.
func (ix *Index) Snapshot(keys [][]byte) *Snapshot {
	s := new(Snapshot)
	s.Acquire(ix, keys)
	return s
}

// Acquire is like Index.Snapshot, but initializes the zero Snapshot s in place, which saves an allocation.
func (s *Snapshot) Acquire(ix *Index, keys [][]byte) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	s.Index = ix
	s.Views = make([]SegmentView, len(ix.segments))
	s.epoch = ix.snapshots.acquire()
	ix.openSegment().searched = true
	length := 0
	for i, seg := range ix.segments {
		s.Views[i] = seg.view()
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

// FindTerm returns the ordinal of a term in s.Views[segIdx], or -1 if that segment does not contain the term.
func (s *Snapshot) FindTerm(segIdx int, term []byte) (ord int) {
	view := &s.Views[segIdx]
	if view.buffer == nil {
		return view.Terms.Find(term)
	}
	s.Index.locked(func() { ord = view.buffer.findTerm(&view.Terms, term) })
	return ord
}

// Postings returns the posting list of the term with the given ordinal in s.Views[segIdx].
//
// For a segment that is not flushed yet, the list has to be built from the write buffer. If mayRead is not nil,
// Postings first calls it with the number of tokens to read. If mayRead returns false, the list is empty.
func (s *Snapshot) Postings(segIdx, ord int, mayRead func(tokens int) bool) segment.PostingList {
	view := &s.Views[segIdx]
	if view.buffer == nil {
		return view.Postings(ord)
	}
	s.Index.locked(func() { view.buffer.loadChains(&s.chains, ord) })
	if mayRead != nil && !mayRead(view.buffer.unreadTokens(&s.chains)) {
		return segment.PostingList{}
	}
	hasInfos := segment.TermKind(view.Terms.At(ord)) == segment.KindText
	list, infos := view.buffer.postings(&s.chains, &s.Index.format, hasInfos)
	view.SetInfos(infos)
	return list.Truncate(view.MaxDoc)
}

// snapshotTracker implements epoch-based reclamation of vectors. The vector of a deleted document is removed from its
// graph only after all snapshots that contain the document were released.
type snapshotTracker struct {
	clock   uint64   // the current epoch; incremented by retire
	active  []uint64 // the epoch of each unreleased snapshot
	retired []retiredVector
}

// retiredVector is a vector of a deleted document that awaits removal from its graph. If a newer version of the
// document has the same vector, it may have taken over the graph node. The node then has a different owner and must
// stay.
type retiredVector struct {
	field     int
	node      uint32
	owner     uint64
	retiredAt uint64
}

func (t *snapshotTracker) acquire() uint64 {
	t.active = append(t.active, t.clock)
	return t.clock
}

func (t *snapshotTracker) release(epoch uint64) {
	i := slices.Index(t.active, epoch)
	t.active = slices.Delete(t.active, i, i+1)
}

func (t *snapshotTracker) retire(field int, nodes []uint32, owner uint64) {
	t.clock++
	for _, n := range nodes {
		t.retired = append(t.retired, retiredVector{field, n, owner, t.clock})
	}
}

// takeUnreferenced removes and returns the retired vectors that no snapshot can reach.
func (t *snapshotTracker) takeUnreferenced() []retiredVector {
	if len(t.retired) == 0 {
		return nil
	}
	oldest := t.clock
	for _, epoch := range t.active {
		oldest = min(oldest, epoch)
	}
	n := 0
	for n < len(t.retired) && t.retired[n].retiredAt <= oldest {
		n++
	}
	unused := slices.Clone(t.retired[:n])
	t.retired = t.retired[n:]
	if len(t.retired) == 0 && n > mergeCheckInterval {
		t.retired = nil // drop an array that grew during a long search
	}
	return unused
}
