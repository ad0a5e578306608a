package search

import (
	"vermilion/internal/base/crash"
	"vermilion/internal/search/analysis"
	"vermilion/internal/vector/hnsw"
)

// The segments of a file are of no moment: keys may have changed before they were written, or since. So all their
// documents are dead at first. One comes to life when it is put again and has the same sum; else it is indexed as any
// other. What is still dead at the end is packed away.
//
//	BeginRestore ──> Put, Put, Put ... ──> FinishRestore
//	all are dead    most come to life     the others stay dead

// BeginRestore gives an index the parts of Lists from a file. It takes about as long as to read them from a disk. After
// an error, and if they are for another schema or version, the index is as it was. A panic while they are decoded is
// such an error, and wraps a *crash.Panic.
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

// restoreState are those of a file that may still come to life.
type restoreState struct {
	byFingerprint map[uint64]uint64 // their numbers, counted from FirstID; nil: there is no file
	firstID       uint64
	restored      int
}

// FinishRestore says that all documents were put, and returns how many of them the file of BeginRestore has had.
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

// restoreDoc has the document of the file with a sum come to life, and says whether it is the one that is being put.
func (ix *Index) restoreDoc(doc *Document, fingerprint uint64) bool {
	d := newAnalyzedDoc(len(ix.schema.Fields))
	defer d.release()
	for i, vf := range ix.vectors {
		if vf != nil && checkVectors(vf, &doc.Fields[i]) != nil {
			return false
		}
	}
	for i, vf := range ix.vectors { // none is claimed, as draft would: they may have to be deleted again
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

// undelete is revive for a document whose vectors are in a draft.
func (ix *Index) undelete(doc *Document, fingerprint uint64, d *analyzedDoc) bool {
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	id, ok := ix.restore.byFingerprint[fingerprint]
	if !ok {
		return false
	}
	delete(ix.restore.byFingerprint, fingerprint) // a document that has died must stay dead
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
