package search

import (
	"slices"

	"vermilion/internal/base/crash"
)

// TermPostings is a word of texts or a tag, with the numbers of the documents that have it.
type TermPostings struct {
	Text string
	IDs  []uint64
}

// DumpPostings returns the inverted lists of a TAG field, ordered by their tags, or those of all words if field is
// negative: then a + stands before stems, a ~ before groups of synonyms, and a < before how a word sounds. If only is
// not nil, it is the one text that is wanted. The lists are as they lie in memory, with documents that are dead: see
// Collect.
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

// DumpColumn returns the documents that have values in a field that is neither TEXT nor TAG, one for each value: those
// of each part of the index, as they lie in memory, with documents that are dead.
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

// ID returns the number of the document with a key, or 0 if there is none.
func (ix *Index) ID(key []byte) uint64 {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	return ix.keys.find(ix, key)
}

// Key returns the key of the document with a number, or nil if it is no more.
func (ix *Index) Key(id uint64) []byte {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if s, doc := ix.locate(id); s != nil && !s.IsDeleted(doc) {
		return s.Key(doc)
	}
	return nil
}

// ExpungeDeletes gives the memory of all dead documents back, and returns when that is done. Without it this happens by
// and by.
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
