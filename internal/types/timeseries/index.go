package timeseries

import (
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/labelindex"
	"vermilion/internal/storage/object"
)

// Index finds series by their labels. It is the object.Index of Type.
type Index struct{ labelindex.Index }

func newIndex() object.Index { return new(Index) }

// Update implements object.Index.
func (ix *Index) Update(key []byte, a *arena.Arena, r arena.Ref) {
	ix.Put(key, Open(a, r, nil).Labels().All())
}
