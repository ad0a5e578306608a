package index

import (
	"iter"
	"slices"

	"vermilion/internal/base/crc"
	"vermilion/internal/vector/hnsw"
)

// SaveGraph returns the encoded HNSW links of a vector field as a sequence of chunks. Each chunk is valid until the
// next one is produced. The sequence is empty if the field has no HNSW graph. The index may change during the
// iteration.
func (ix *Index) SaveGraph(field int) iter.Seq[[]byte] {
	vf := ix.vectors[field]
	if vf == nil || vf.Options().Flat || ix.Failure() != nil {
		return func(func([]byte) bool) {}
	}
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if saved := vf.savedGraph; saved != nil { // the restore has not finished, so save the loaded links again
		return slices.Values(saved)
	}
	return ix.guardChunks(vf.Graph.EncodeLinks(ix.ownerChecksums(vf)))
}

// BeginGraphRestore passes the chunks that SaveGraph produced for a field to an empty index. Vectors that are added
// from now on are not linked into the graph until FinishGraphRestore.
func (ix *Index) BeginGraphRestore(field int, chunks [][]byte) {
	if vf := ix.vectors[field]; vf != nil && !vf.Options().Flat && len(chunks) > 0 {
		vf.savedGraph = chunks
		vf.DeferLinking()
	}
}

// FinishGraphRestore restores the links of the indexed vectors from the chunks given to BeginGraphRestore, and returns
// the number of restored vectors. Vectors whose links could not be restored are queued for normal linking (see Graphs).
// The caller must not hold any lock.
func (ix *Index) FinishGraphRestore() (restored int) {
	for _, vf := range ix.vectors {
		if vf == nil || vf.savedGraph == nil {
			continue
		}
		ix.guard(func() { restored += vf.RestoreLinks(vf.savedGraph, ix.ownerChecksums(vf)) })
		ix.mu.Lock()
		vf.savedGraph = nil
		ix.mu.Unlock()
	}
	return restored
}

// ownerChecksums returns a function that identifies the document of each vector by a checksum of its key. Unlike a
// document ID, the checksum stays the same across restarts. It is 0 for a vector without a live document.
func (ix *Index) ownerChecksums(vf *VectorField) hnsw.OwnerFunc {
	return func(first hnsw.Node, owners []uint64) {
		ix.mu.Lock()
		defer ix.mu.Unlock()
		for i := range owners {
			owners[i] = 0
			if s, doc := ix.locate(vf.owners.Get(first + hnsw.Node(i))); s != nil && !s.IsDeleted(doc) {
				prefix, suffix := s.KeyParts(doc)
				owners[i] = max(1, crc.CRC64(crc.CRC64(0, prefix), suffix))
			}
		}
	}
}
