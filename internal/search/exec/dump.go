package exec

import (
	"slices"

	"vermilion/internal/search/index"
	"vermilion/internal/search/segment"
)

// Tags returns, in sorted order, the distinct values that a TAG field has in the live documents of a snapshot.
func Tags(snapshot *index.Snapshot, field int) [][]byte {
	s := newSearcher(snapshot.Index, &Options{Snapshot: snapshot})
	defer s.close()
	var tags [][]byte
	for _, refs := range s.scanTerms(segment.KindTag+field, nil, func([]byte) bool { return true }, -1) {
		for _, ref := range refs {
			view := &s.Views[ref.segIdx]
			isLive := func(doc uint16) bool { return !view.IsDeleted(doc) }
			if slices.ContainsFunc(s.postingsAt(ref.segIdx, ref.ord).Docs, isLive) {
				tags = append(tags, ref.term[segment.KindLen:])
				break
			}
		}
	}
	return tags
}

// TermPostings is a term with the IDs of the documents that contain it.
type TermPostings struct {
	Text string
	IDs  []uint64
}

// DumpPostings returns the posting lists of a TAG field, or of all TEXT fields if field is negative, sorted by term. It
// serves FT.DEBUG. Stems, synonym groups and phonetic codes keep their type prefix, such as + for a stem. If onlyTerm
// is not nil, the result is restricted to that term. Deleted documents stay in the lists until a segment merge drops
// them (see index.Index.ExpungeDeletes).
func DumpPostings(ix *index.Index, field int, onlyTerm []byte) []TermPostings {
	kind := segment.KindText
	if field >= 0 {
		kind = segment.KindTag + field
	}
	s := newSearcher(ix, &Options{})
	defer s.close()
	var entries []TermPostings
	wanted := func(text []byte) bool { return onlyTerm == nil || len(text) == len(onlyTerm) }
	for _, refs := range s.scanTerms(kind, onlyTerm, wanted, -1) {
		e := TermPostings{Text: string(refs[0].term[segment.KindLen:])}
		for _, ref := range refs {
			for _, doc := range s.postingsAt(ref.segIdx, ref.ord).Docs {
				e.IDs = append(e.IDs, s.Views[ref.segIdx].ID(doc))
			}
		}
		slices.Sort(e.IDs)
		entries = append(entries, e)
	}
	return entries
}

// DumpColumn serves FT.DEBUG for a field that is neither TEXT nor TAG. For each segment that has values in the field,
// it returns a list of document IDs, in which a document appears once for each of its values. Deleted documents stay in
// the lists until a segment merge drops them.
func DumpColumn(ix *index.Index, field int) (segments [][]uint64) {
	s := newSearcher(ix, &Options{})
	defer s.close()
	for segIdx := range s.Views {
		view := &s.Views[segIdx]
		if docs := view.Columns[field].Docs; len(docs) > 0 {
			ids := make([]uint64, len(docs))
			for i, doc := range docs {
				ids[i] = view.ID(doc)
			}
			segments = append(segments, ids)
		}
	}
	return segments
}
