package timeseries

import (
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/labelindex"
	"vermilion/internal/storage/object"
)

// Index finds series by their labels. It is the object.Index of Type.
type Index struct {
	labelindex.Index
	hasSeenLinks bool
}

func newIndex() object.Index { return new(Index) }

// Update implements object.Index.
func (ix *Index) Update(key []byte, a *arena.Arena, r arena.Ref) {
	s := Open(a, r, nil)
	ix.Put(key, s.Labels().All())
	_, hasSource := s.Source()
	ix.hasSeenLinks = ix.hasSeenLinks || hasSource || s.NumRules() != 0
}

// HasSeenLinks reports whether Update has ever been called for a series at either end of a compaction rule.
func (ix *Index) HasSeenLinks() bool { return ix.hasSeenLinks }
