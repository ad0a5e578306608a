package search

import (
	"iter"
	"slices"

	"vermilion/internal/base/crc"
	"vermilion/internal/vector/hnsw"
)

// SaveGraph returns the links of a field's vectors for a file, in parts that are valid until the next one. There are
// none for a field whose vectors are not linked. The index may change meanwhile.
func (ix *Index) SaveGraph(field int) iter.Seq[[]byte] {
	in := ix.vectors[field]
	if in == nil || in.Options().Flat || ix.Failure() != nil {
		return func(func([]byte) bool) {}
	}
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if saved := in.saved; saved != nil { // they were not taken up yet
		return slices.Values(saved)
	}
	return ix.containParts(in.Graph.EncodeLinks(ix.owners(in)))
}

// BeginGraphRestore tells an empty index what a file has of a field's links. The vectors that are put from now on wait
// for FinishGraphRestore.
func (ix *Index) BeginGraphRestore(field int, parts [][]byte) {
	if in := ix.vectors[field]; in != nil && !in.Options().Flat && len(parts) > 0 {
		in.saved = parts
		in.DeferLinking()
	}
}

// FinishGraphRestore has all vectors that are there take their links from the file of which BeginGraphRestore has told,
// and returns how many have done so. The others wait to be linked: see Graphs. Whoever calls it holds no lock.
func (ix *Index) FinishGraphRestore() (taken int) {
	for _, in := range ix.vectors {
		if in == nil || in.saved == nil {
			continue
		}
		ix.contain(func() { taken += in.RestoreLinks(in.saved, ix.owners(in)) })
		ix.mu.Lock()
		in.saved = nil
		ix.mu.Unlock()
	}
	return taken
}

// owners tells by a checksum of the key to which document a vector belongs.
func (ix *Index) owners(in *vectors) hnsw.OwnerFunc {
	return func(first hnsw.Node, owners []uint64) {
		ix.mu.Lock()
		defer ix.mu.Unlock()
		for i := range owners {
			owners[i] = 0
			if s, doc := ix.locate(in.owners.of(first + hnsw.Node(i))); s != nil && !s.isDead(doc) {
				owners[i] = max(1, crc.CRC64(crc.CRC64(0, s.prefix), s.rest(doc)))
			}
		}
	}
}
