package search

import (
	"vermilion/internal/base/crash"
	"vermilion/internal/search/analysis"
	"vermilion/internal/vector/hnsw"
)

// Restoring persisted segments. Persisted segments are not a consistent snapshot of the keys: a key may have changed
// before or after they were written. They therefore load with every document marked deleted. The backfill then puts
// every key. Put undeletes a document whose fingerprint matches, and indexes the others normally. Documents that are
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
	segments, salt, err := ix.readSaved(chunks)
	if len(segments) == 0 {
		return err
	}
	documents := 0
	for _, s := range segments {
		documents += s.Len()
		s.deleted, s.LiveDocs, s.LiveLength, s.restoring = NewBitset(s.Len()), 0, 0, true
		s.deleted.Fill(s.Len())
		s.deletedDocSize = s.totalDocSize
	}
	byFingerprint, id := make(map[uint64]uint64, documents), uint64(0)
	for _, s := range segments {
		for doc, fingerprint := range s.fingerprints {
			YieldAt(doc)
			byFingerprint[fingerprint], id = id, id+1
		}
	}
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	ix.salt.Store(salt)
	ix.restore = restoreState{byFingerprint: byFingerprint, firstID: ix.nextID}
	for _, s := range segments {
		s.FirstID = ix.nextID
		ix.nextID += uint64(s.Len())
	}
	if last := len(ix.segments) - 1; ix.segments[last].Len() == 0 {
		ix.segments = ix.segments[:last]
	}
	ix.segments = append(append(ix.segments, segments...), NewSegment(len(ix.schema.Fields)))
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

// FinishRestore ends a restore after all documents were put. It returns the number of documents that were undeleted.
func (ix *Index) FinishRestore() (restored int) {
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	for _, s := range ix.segments {
		s.restoring = false
	}
	restored, ix.restore, ix.mergeCheckDue = ix.restore.restored, restoreState{}, true
	return restored
}

// restoreDoc tries to undelete the loaded document with the given fingerprint in place of indexing doc, and reports
// whether it succeeded. Vectors are not persisted in segments, so it adds them again.
func (ix *Index) restoreDoc(doc *Document, fingerprint uint64) bool {
	d := newAnalyzedDoc(len(ix.schema.Fields))
	defer d.release()
	for i, vf := range ix.vectors {
		if vf != nil && checkVectors(vf, &doc.Fields[i]) != nil {
			return false
		}
	}
	for i, vf := range ix.vectors { // unlike prepare, reuse no nodes: they may have to be deleted below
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
	s, n := ix.locate(id)
	if !s.HasKey(n, doc.Key) {
		return false
	}
	for i, vf := range ix.vectors {
		if vf != nil {
			from, to := s.Columns[i].Entries(n)
			if to-from != len(d.Values[i].Nodes) {
				return false
			}
			copy(s.Columns[i].Nodes[from:], d.Values[i].Nodes)
		}
	}
	ix.deleteLocked(doc.Key)
	s.mutableDeleted().Remove(n)
	s.LiveDocs++
	s.deletedDocSize -= s.docSize(n)
	s.LiveLength += int(s.Length(n))
	ix.restore.restored++
	ix.updateUsage(s)
	ix.register(id, doc, d)
	return true
}
