package index

import (
	"bufio"
	"io"
	"iter"

	"vermilion/internal/base/crash"
	"vermilion/internal/search/analysis"
	"vermilion/internal/search/segment"
	"vermilion/internal/vector/hnsw"
)

const (
	minPersistedBytes = 1 << 20 // smaller segments are cheap to rebuild and are not saved
	chunkBytes        = 1 << 20
)

// SaveSegments returns the encoding of the flushed segments as a sequence of chunks. Each chunk is valid until the next
// one is produced. The index may change during the iteration. The sequence is empty if no segment is worth saving or
// the schema does not allow it (see segment.CanPersist).
func (ix *Index) SaveSegments() iter.Seq[[]byte] {
	return ix.guardChunks(func(yield func([]byte) bool) {
		var segments []*segment.Segment
		ix.locked(func() {
			for _, s := range ix.segments {
				if s.buffer == nil && s.Size >= minPersistedBytes {
					segments = append(segments, &s.Segment)
				}
			}
		})
		if len(segments) == 0 || !segment.CanPersist(ix.schema) {
			return
		}
		// The only possible error is that the consumer has stopped the iteration.
		w := bufio.NewWriterSize(chunkWriter(yield), chunkBytes)
		_ = segment.Encode(w, ix.schema, ix.salt.Load(), segments)
		_ = w.Flush()
	})
}

// chunkWriter adapts an iterator's yield function to io.Writer.
type chunkWriter func(chunk []byte) bool

// Write implements io.Writer.
func (yield chunkWriter) Write(chunk []byte) (int, error) {
	if !yield(chunk) {
		return 0, io.ErrClosedPipe
	}
	return len(chunk), nil
}

// Restoring persisted segments. Persisted segments are not a consistent snapshot of the keys: a key may have changed
// before or after the segments were written. They therefore load with every document marked deleted. The initial scan
// of the keyspace (backfill) then calls Put for every key. If a loaded document has the same fingerprint (a hash of its
// key and indexed content), Put undeletes that document. Otherwise Put indexes the key normally. Documents that are
// still deleted at the end are dropped by later merges.
//
//	BeginRestore  ──>  Put, Put, Put ...   ──>  FinishRestore
//	all deleted        most are undeleted       the rest stay deleted

// BeginRestore loads the chunks that SaveSegments produced. It takes about as long as reading them from disk. If the
// chunks belong to another schema or format version, or if BeginRestore returns an error, the index is unchanged. A
// panic during decoding is returned as an error that wraps a *crash.Panic.
func (ix *Index) BeginRestore(chunks [][]byte) (err error) {
	if p := crash.Catch(func() { err = ix.beginRestore(chunks) }); p != nil {
		return p
	}
	return err
}

func (ix *Index) beginRestore(chunks [][]byte) error {
	segments, salt, err := segment.Decode(chunks, ix.schema)
	if len(segments) == 0 {
		return err
	}
	documents := 0
	for _, s := range segments {
		documents += s.Len()
		s.BeginRestore()
	}
	byFingerprint, id := make(map[uint64]uint64, documents), uint64(0)
	for _, s := range segments {
		for doc := range s.Len() {
			segment.YieldAt(doc)
			byFingerprint[s.Fingerprint(uint16(doc))] = id
			id++
		}
	}
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	ix.salt.Store(salt)
	ix.restore = restoreState{byFingerprint: byFingerprint, firstID: ix.nextID}
	if ix.openSegment().Len() == 0 {
		ix.segments = ix.segments[:len(ix.segments)-1]
	}
	for _, s := range segments {
		s.FirstID = ix.nextID
		ix.nextID += uint64(s.Len())
		ix.segments = append(ix.segments, &managedSegment{Segment: *s})
	}
	ix.segments = append(ix.segments, newOpenSegment(len(ix.schema.Fields)))
	ix.mergeCheckDue = true
	ix.updateAllUsage()
	return nil
}

// restoreState tracks the loaded documents that can still be undeleted.
type restoreState struct {
	byFingerprint map[uint64]uint64 // document IDs relative to firstID; nil if no restore is in progress
	firstID       uint64
	restored      int
}

// FinishRestore ends a restore after Put has been called for all documents. It returns the number of documents that
// were undeleted.
func (ix *Index) FinishRestore() (restored int) {
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	for _, s := range ix.segments {
		s.EndRestore()
	}
	restored = ix.restore.restored
	ix.restore = restoreState{}
	ix.mergeCheckDue = true
	return restored
}

// restoreDoc tries to avoid indexing doc by undeleting the loaded document with the same fingerprint, and reports
// whether it succeeded. Segments do not persist vectors, so restoreDoc adds the document's vectors again.
func (ix *Index) restoreDoc(doc *Document, fingerprint uint64) bool {
	d := newAnalyzedDoc(len(ix.schema.Fields))
	defer d.release()
	for i, vf := range ix.vectors {
		if vf != nil && checkVectors(ix.schema.Fields[i].Vector, vf, &doc.Fields[i]) != nil {
			return false
		}
	}
	// add new nodes instead of calling reuseVector, because the nodes are deleted below if undelete fails
	for i, vf := range ix.vectors {
		if vf != nil {
			for _, t := range doc.Fields[i].Texts {
				d.Values[i].Nodes = append(d.Values[i].Nodes, uint32(vf.Add(t)))
			}
		}
	}
	if ix.languageOf(doc) == analysis.Chinese {
		ix.hasChinese.Store(true)
	}
	if ix.undelete(doc, fingerprint, d) {
		return true
	}
	for i, vf := range ix.vectors {
		for _, n := range d.Values[i].Nodes {
			vf.Delete(hnsw.Node(n))
		}
	}
	return false
}

// undelete is the part of restoreDoc that needs the lock. d holds the document's vector nodes.
func (ix *Index) undelete(doc *Document, fingerprint uint64, d *analyzedDoc) bool {
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	id, ok := ix.restore.byFingerprint[fingerprint]
	if !ok {
		return false
	}
	delete(ix.restore.byFingerprint, fingerprint) // undelete at most once: a deleted ID must never become live again
	id += ix.restore.firstID
	s, docNum := ix.locate(id)
	if !s.HasKey(docNum, doc.Key) {
		return false
	}
	for i, vf := range ix.vectors {
		if vf != nil {
			from, to := s.Columns[i].Entries(docNum)
			if to-from != len(d.Values[i].Nodes) {
				return false
			}
			copy(s.Columns[i].Nodes[from:], d.Values[i].Nodes)
		}
	}
	ix.deleteLocked(doc.Key)
	s.Undelete(docNum)
	ix.restore.restored++
	ix.updateUsage(s)
	ix.register(id, doc, d)
	return true
}
