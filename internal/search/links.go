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
	vf := ix.vectors[field]
	if vf == nil || vf.Options().Flat || ix.Failure() != nil {
		return func(func([]byte) bool) {}
	}
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if saved := vf.savedGraph; saved != nil { // they were not taken up yet
		return slices.Values(saved)
	}
	return ix.guardChunks(vf.Graph.EncodeLinks(ix.nodeOwners(vf)))
}

// BeginGraphRestore tells an empty index what a file has of a field's links. The vectors that are put from now on wait
// for FinishGraphRestore.
func (ix *Index) BeginGraphRestore(field int, chunks [][]byte) {
	if vf := ix.vectors[field]; vf != nil && !vf.Options().Flat && len(chunks) > 0 {
		vf.savedGraph = chunks
		vf.DeferLinking()
	}
}

// FinishGraphRestore has all vectors that are there take their links from the file of which BeginGraphRestore has told,
// and returns how many have done so. The others wait to be linked: see Graphs. Whoever calls it holds no lock.
func (ix *Index) FinishGraphRestore() (restored int) {
	for _, vf := range ix.vectors {
		if vf == nil || vf.savedGraph == nil {
			continue
		}
		ix.guard(func() { restored += vf.RestoreLinks(vf.savedGraph, ix.nodeOwners(vf)) })
		ix.mu.Lock()
		vf.savedGraph = nil
		ix.mu.Unlock()
	}
	return restored
}

// nodeOwners tells by a checksum of the key to which document a vector belongs.
func (ix *Index) nodeOwners(vf *VectorField) hnsw.OwnerFunc {
	return func(first hnsw.Node, owners []uint64) {
		ix.mu.Lock()
		defer ix.mu.Unlock()
		for i := range owners {
			owners[i] = 0
			if s, doc := ix.locate(vf.owners.Get(first + hnsw.Node(i))); s != nil && !s.IsDeleted(doc) {
				owners[i] = max(1, crc.CRC64(crc.CRC64(0, s.keyPrefix), s.keySuffix(doc)))
			}
		}
	}
}
