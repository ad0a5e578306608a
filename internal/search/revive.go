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
func (ix *Index) BeginRestore(parts [][]byte) (err error) {
	if p := crash.Catch(func() { err = ix.expectLists(parts) }); p != nil {
		return p
	}
	return err
}

func (ix *Index) expectLists(parts [][]byte) error {
	segments, salt, err := ix.readSaved(parts)
	if len(segments) == 0 {
		return err
	}
	documents := 0
	for _, s := range segments {
		documents += s.len()
		s.dead, s.living, s.length, s.expected = newSet(s.len()), 0, 0, true
		s.dead.fill(s.len())
		s.deadWeight = s.weight
	}
	expected, id := make(map[uint64]uint64, documents), uint64(0)
	for _, s := range segments {
		for doc, sum := range s.sums {
			yieldAt(doc)
			expected[sum], id = id, id+1
		}
	}
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	ix.salt.Store(salt)
	ix.saved = savedDocuments{bySum: expected, firstID: ix.nextID}
	for _, s := range segments {
		s.firstID = ix.nextID
		ix.nextID += uint64(s.len())
	}
	if last := len(ix.segments) - 1; ix.segments[last].len() == 0 {
		ix.segments = ix.segments[:last]
	}
	ix.segments = append(append(ix.segments, segments...), newSegment(len(ix.schema.Fields)))
	ix.review = true
	ix.recountAll()
	return nil
}

// savedDocuments are those of a file that may still come to life.
type savedDocuments struct {
	bySum   map[uint64]uint64 // their numbers, counted from firstID; nil: there is no file
	firstID uint64
	revived int
}

// FinishRestore says that all documents were put, and returns how many of them the file of BeginRestore has had.
func (ix *Index) FinishRestore() (taken int) {
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	for _, s := range ix.segments {
		s.expected = false
	}
	taken, ix.saved, ix.review = ix.saved.revived, savedDocuments{}, true
	return taken
}

// revive has the document of the file with a sum come to life, and says whether it is the one that is being put.
func (ix *Index) revive(doc *Document, sum uint64) bool {
	d := newDraft(len(ix.schema.Fields))
	defer d.release()
	for i, in := range ix.vectors {
		if in != nil && checkVectors(in, &doc.Fields[i]) != nil {
			return false
		}
	}
	for i, in := range ix.vectors { // none is claimed, as draft would: they may have to be deleted again
		if in != nil {
			for _, t := range doc.Fields[i].Texts {
				d.columns[i].nodes = append(d.columns[i].nodes, uint32(in.Add(t)))
			}
		}
	}
	if ix.languageOf(doc) == analysis.Chinese {
		ix.hasChinese.Store(true)
	}
	if ix.reviveWith(doc, sum, d) {
		return true
	}
	for i, in := range ix.vectors {
		for _, n := range d.columns[i].nodes {
			in.Delete(hnsw.Node(n))
		}
	}
	return false
}

// reviveWith is revive for a document whose vectors are in a draft.
func (ix *Index) reviveWith(doc *Document, sum uint64, d *draft) bool {
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	id, ok := ix.saved.bySum[sum]
	if !ok {
		return false
	}
	delete(ix.saved.bySum, sum) // a document that has died must stay dead
	id += ix.saved.firstID
	s, n := ix.locate(id)
	if !s.hasKey(n, doc.Key) {
		return false
	}
	for i, in := range ix.vectors {
		if in != nil {
			from, to := s.columns[i].entries(n)
			if to-from != len(d.columns[i].nodes) {
				return false
			}
			copy(s.columns[i].nodes[from:], d.columns[i].nodes)
		}
	}
	ix.forget(doc.Key)
	s.ownDead().remove(n)
	s.living++
	s.deadWeight -= s.weightOf(n)
	s.length += int(s.lengthOf(n))
	ix.saved.revived++
	ix.recount(s)
	ix.enter(id, doc, d)
	return true
}
