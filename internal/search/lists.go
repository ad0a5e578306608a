package search

import (
	"slices"

	"vermilion/internal/base/crash"
)

// TermPostings is a term with the IDs of the documents that contain it.
type TermPostings struct {
	Text string
	IDs  []uint64
}

// DumpPostings returns the posting lists of a TAG field, or of all TEXT fields if field is negative, sorted by term. It
// serves FT.DEBUG. Derived terms keep their marker prefix (see segment.StemPrefix). If only is not nil, the result is
// restricted to that term. The lists include deleted documents that no merge has dropped yet (see
// index.Index.ExpungeDeletes).
func (ix *Index) DumpPostings(field int, only []byte) []TermPostings {
	kind := KindText
	if field >= 0 {
		kind = KindTag + field
	}
	s := ix.begin(&Options{})
	defer s.close()
	var entries []TermPostings
	wanted := func(text []byte) bool { return only == nil || len(text) == len(only) }
	for _, refs := range s.scanTerms(kind, only, wanted, -1) {
		e := TermPostings{Text: string(refs[0].term[KindLen:])}
		for _, ref := range refs {
			for _, doc := range s.postingsAt(ref.v, ref.ord).Docs {
				e.IDs = append(e.IDs, s.Views[ref.v].ID(doc))
			}
		}
		slices.Sort(e.IDs)
		entries = append(entries, e)
	}
	return entries
}

// DumpColumn returns, for each segment, the document ID of every value in a field that is neither TEXT nor TAG. It
// serves FT.DEBUG. The result includes deleted documents that no merge has dropped yet.
func (ix *Index) DumpColumn(field int) (parts [][]uint64) {
	s := ix.begin(&Options{})
	defer s.close()
	for v := range s.Views {
		view := &s.Views[v]
		if docs := view.Columns[field].Docs; len(docs) > 0 {
			ids := make([]uint64, len(docs))
			for i, doc := range docs {
				ids[i] = view.ID(doc)
			}
			parts = append(parts, ids)
		}
	}
	return parts
}

// ID returns the ID of the live document with the given key, or 0 if there is none.
func (ix *Index) ID(key []byte) uint64 {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	return ix.keys.find(ix, key)
}

// Key returns the key of the live document with the given ID, or nil if there is none.
func (ix *Index) Key(id uint64) []byte {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if s, doc := ix.locate(id); s != nil && !s.IsDeleted(doc) {
		return s.Key(doc)
	}
	return nil
}

// ExpungeDeletes rewrites all segments that contain deleted documents and waits until that is done. Without it,
// background merges release that memory gradually.
func (ix *Index) ExpungeDeletes() {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if last := ix.segments[len(ix.segments)-1]; last.LiveDocs < last.Len() {
		ix.seal(NewSegment(len(ix.schema.Fields)))
	}
	for _, s := range ix.segments {
		s.expunge = s.LiveDocs < s.Len()
	}
	if !ix.merging && !ix.closed {
		ix.merging = true
		go crash.Guarded(ix.runMerges)()
	}
	for ix.merging {
		ix.mergesDone.Wait()
	}
}
