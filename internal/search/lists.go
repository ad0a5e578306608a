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
	kind := ofWords
	if field >= 0 {
		kind = ofTags + field
	}
	s := ix.begin(&Options{})
	defer s.end()
	var entries []TermPostings
	wanted := func(text []byte) bool { return only == nil || len(text) == len(only) }
	for _, name := range s.spread(kind, only, wanted, -1) {
		e := TermPostings{Text: string(name[0].name[kindBytes:])}
		for _, at := range name {
			for _, doc := range s.listAt(at.v, at.i).docs {
				e.IDs = append(e.IDs, s.views[at.v].id(doc))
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
	defer s.end()
	for v := range s.views {
		of := &s.views[v]
		if docs := of.columns[field].docs; len(docs) > 0 {
			ids := make([]uint64, len(docs))
			for i, doc := range docs {
				ids[i] = of.id(doc)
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
	if s, doc := ix.locate(id); s != nil && !s.isDead(doc) {
		return s.key(doc)
	}
	return nil
}

// ExpungeDeletes gives the memory of all dead documents back, and returns when that is done. Without it this happens by
// and by.
func (ix *Index) ExpungeDeletes() {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if last := ix.segments[len(ix.segments)-1]; last.living < last.len() {
		ix.seal(newSegment(len(ix.schema.Fields)))
	}
	for _, s := range ix.segments {
		s.stale = s.living < s.len()
	}
	if !ix.packing && !ix.closed {
		ix.packing = true
		go crash.Guarded(ix.pack)()
	}
	for ix.packing {
		ix.packed.Wait()
	}
}
