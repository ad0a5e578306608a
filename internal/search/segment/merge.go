package segment

import (
	"bytes"
	"math"
	"slices"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/radix"
	"vermilion/internal/search/schema"
)

// Merge returns a new flushed segment with the live documents of from, which must be views of flushed segments in ID
// order. The result must not exceed MaxDocs documents. Merge needs no lock.
func Merge(def *schema.Schema, from []View) *Segment {
	p := newMerger(def, from)
	p.mergePostings()
	return p.build(def)
}

// merger builds a flushed segment from the live documents of one or more views.
type merger struct {
	from        []View
	docMaps     [][]int32 // by view and document number: the number in the new segment, or -1 if deleted
	to          *Segment
	termsSeen   int            // calls of endTerm, for yielding
	entriesDone int            // number of postings in the completed lists
	postings    PostingsWriter // the new segment's postings; info IDs are staged here until they are bit-packed
}

// newMerger returns a merger that has copied everything except the terms and postings.
func newMerger(def *schema.Schema, from []View) *merger {
	p := &merger{from: from, to: New(len(def.Fields))}
	p.to.open = false
	p.reserve()
	for v := range from {
		p.addDocuments(&from[v])
	}
	p.addStored()
	return p
}

// build returns the new segment after all terms were added.
func (p *merger) build(def *schema.Schema) *Segment {
	p.trim()
	p.to.finish(def)
	return p.to
}

// finish builds the derived structures that speed up searches in a flushed segment.
func (s *Segment) finish(def *schema.Schema) {
	for i, f := range def.Fields {
		if c := &s.Columns[i]; len(c.Docs) <= MaxDocs && slices.Equal(c.Docs, identityDocs()[:len(c.Docs)]) {
			c.Docs, c.OnePerDoc = identityDocs()[:len(c.Docs):len(c.Docs)], true
		}
		s.stored[i].shareDocs()
		if f.Kind == schema.GeoShape {
			s.Columns[i].sortShapes(f.Flat)
		} else {
			s.Columns[i].sortNumbers()
		}
	}
	s.Terms.buildSparseIndex()
	s.postings.buildBitsets(s.Len())
	s.buildImpacts()
	s.infoTable.ids = nil // the table is immutable from now on
}

// addDocuments copies the keys, statistics, columns and sort keys of the live documents of a view.
func (p *merger) addDocuments(from *View) {
	docMap, key := make([]int32, from.MaxDoc), []byte(nil)
	sizeBefore := p.to.totalDocSize
	for doc := range docMap {
		YieldAt(doc)
		docMap[doc] = -1
		if d := uint16(doc); !from.IsDeleted(d) {
			docMap[doc] = int32(p.to.Len())
			key = from.AppendKey(key[:0], d)
			p.to.addDocument(from.ID(d), key, from.Score(d), from.Length(d), from.MaxFreq(d))
			p.to.addDocSize(from.docSize(d))
			p.to.fingerprints = append(p.to.fingerprints, from.fingerprints[doc])
		}
	}
	for i := range from.Columns {
		c := &from.Columns[i]
		for k, doc := range c.Docs {
			YieldAt(k)
			if to := docMap[doc]; to >= 0 && c.Nodes != nil {
				p.to.Columns[i].add(uint16(to), nil, c.Nodes[k:k+1])
			} else if to >= 0 {
				p.to.Columns[i].add(uint16(to), c.Numbers[k:k+1], nil)
			}
		}
	}
	for i := range from.sortKeys {
		t := &from.sortKeys[i]
		for k, doc := range t.docs {
			if to := docMap[doc]; to >= 0 {
				p.to.sortKeys[i].add(uint16(to), t.at(k))
			}
		}
	}
	p.docMaps = append(p.docMaps, docMap)
	live := from.MaxDoc - from.Deleted.Count()
	p.to.Records += from.Records * live / max(1, from.MaxDoc)
	liveFraction := float64(p.to.totalDocSize-sizeBefore) / float64(max(1, from.totalDocSize))
	p.to.Size += int(float64(from.Size) * liveFraction)
}

// reserve sizes the arrays of the new segment for the contents of all views.
func (p *merger) reserve() {
	var live, keys, terms, text int
	for v := range p.from {
		from := &p.from[v]
		n := from.MaxDoc - from.Deleted.Count()
		live, keys = live+n, keys+len(from.keySuffixes)+n*len(from.keyPrefix)
		terms, text = terms+from.Terms.Len(), text+len(from.Terms.text)
	}
	p.to.reserve(live, keys)
	columns := make([]*Column, len(p.from))
	for i := range p.to.Columns {
		for v := range p.from {
			columns[v] = &p.from[v].Columns[i]
		}
		p.to.Columns[i].reserve(columns...)
	}
	p.to.postings.docEnds.reserve(terms)
	p.to.postings.positionEnds.reserve(terms)
	p.to.Terms.reserve(terms, text)
}

// trim moves the postings into the new segment, bit-packs its arrays and drops their unused capacity.
func (p *merger) trim() {
	p.to.factorKeyPrefix()
	l, dict := &p.to.postings, &p.to.Terms
	l.docs, l.positions, l.infoIDs.words = trimmed(p.postings.docs), trimmed(p.postings.positions), trimmed(l.infoIDs.words)
	arrays := append(p.to.persistedDocArrays(), &p.to.docSizes, &p.to.idGaps[0], &p.to.idGaps[1], &l.docEnds, &l.positionEnds, &dict.ends)
	for _, a := range arrays {
		cores.Yield()
		*a = a.compact()
	}
	dict.text = trimmed(dict.text)
	for i := range p.to.Columns {
		c := &p.to.Columns[i]
		c.Docs, c.Numbers, c.Nodes = trimmed(c.Docs), trimmed(c.Numbers), trimmed(c.Nodes)
	}
}

// factorKeyPrefix moves the longest common prefix of all keys to keyPrefix. keyEnds must still be full-width.
func (s *Segment) factorKeyPrefix() {
	if s.Len() == 0 {
		return
	}
	prefix := s.keySuffix(0)
	for doc := range s.Len() {
		key, n := s.keySuffix(uint16(doc)), 0
		for n < min(len(key), len(prefix)) && key[n] == prefix[n] {
			n++
		}
		prefix = prefix[:n]
	}
	keys := make([]byte, 0, len(s.keySuffixes)-s.Len()*len(prefix))
	ends := make([]uint32, s.Len())
	for doc := range ends {
		YieldAt(doc)
		keys = append(keys, s.keySuffix(uint16(doc))[len(prefix):]...)
		ends[doc] = uint32(len(keys))
	}
	s.keyPrefix, s.keySuffixes, s.keyEnds = bytes.Clone(prefix), keys, fullWidth(ends)
}

// mergePostings does a k-way merge of the term dictionaries and concatenates the posting lists of equal terms.
func (p *merger) mergePostings() {
	cursors := make([]termCursor, len(p.from))
	for v := range cursors {
		cursors[v].moveTo(&p.from[v].Terms, 0)
	}
	infoMaps := p.beginPostings()
	for {
		smallest := cursors[0]
		for v := 1; v < len(cursors); v++ {
			if cursors[v].less(&smallest) {
				smallest = cursors[v]
			}
		}
		if smallest.term == nil {
			return
		}
		for v := range cursors {
			if c := &cursors[v]; c.head == smallest.head && bytes.Equal(c.term, smallest.term) {
				p.appendPostings(v, p.from[v].postings.at(c.ord), infoMaps[v])
				c.moveTo(&p.from[v].Terms, c.ord+1)
			}
		}
		p.packInfoIDs()
		p.endTerm(smallest.term)
	}
}

// beginPostings allocates the postings of the new segment and merges the PostingInfo tables. It returns, by view, a map
// from old to new info IDs.
func (p *merger) beginPostings() (infoMaps [][]uint32) {
	var docs, numInfoIDs, positions int
	infoMaps = make([][]uint32, len(p.from))
	for v := range p.from {
		l := &p.from[v].postings
		docs, numInfoIDs, positions = docs+len(l.docs), numInfoIDs+l.infoIDs.n, positions+len(l.positions)
		for _, m := range p.from[v].infoTable.Infos {
			infoMaps[v] = append(infoMaps[v], p.to.infoTable.internSlow(m))
		}
	}
	p.postings.docs, p.postings.positions = make([]uint16, 0, docs), make([]byte, 0, positions)
	p.beginInfoIDs(numInfoIDs)
	return infoMaps
}

// beginInfoIDs allocates the bit-packed array for n info IDs. The new segment's PostingInfo table must be complete.
func (p *merger) beginInfoIDs(n int) {
	p.to.postings.infoIDs = NewPackedInts(n, 0, uint32(max(1, len(p.to.infoTable.Infos))-1))
}

// packInfoIDs moves the staged info IDs into the bit-packed array.
func (p *merger) packInfoIDs() {
	for chunk := range slices.Chunk(p.postings.infoIDs, 16*yieldEvery) {
		p.to.postings.infoIDs.Extend(chunk)
		if len(chunk) > yieldEvery {
			cores.Yield()
		}
	}
	p.postings.infoIDs = p.postings.infoIDs[:0]
}

// termCursor iterates over a sorted term dictionary.
type termCursor struct {
	ord  int
	term []byte // nil after the last term
	head uint64
}

func (c *termCursor) moveTo(dict *TermDict, i int) {
	c.ord, c.term, c.head = i, nil, math.MaxUint64
	if i < dict.Len() {
		c.term = dict.At(i)
		c.head = radix.Prefix(c.term)
	}
}

func (c *termCursor) less(other *termCursor) bool {
	if c.head != other.head {
		return c.head < other.head
	}
	return bytes.Compare(c.term, other.term) < 0
}

// appendPostings appends the live postings of a list of view v, remapping document numbers and info IDs.
func (p *merger) appendPostings(v int, from PostingList, infoMap []uint32) {
	to, docMap := &p.postings, p.docMaps[v]
	if p.from[v].Deleted == nil {
		docs, ids := to.docs, to.infoIDs
		for _, doc := range from.Docs {
			docs = append(docs, uint16(docMap[doc]))
		}
		for i := 0; i < len(from.Docs) && from.infoIDs != nil; i++ {
			ids = append(ids, infoMap[from.InfoID(i)])
		}
		to.docs, to.infoIDs, to.positions = docs, ids, append(to.positions, from.positions...)
		return
	}
	positions := from.positions
	for i, doc := range from.Docs {
		if docMap[doc] >= 0 {
			to.docs = append(to.docs, uint16(docMap[doc]))
		}
		if from.infoIDs == nil {
			continue
		}
		id := from.InfoID(i)
		size := positionsSize(positions, p.from[v].infoTable.Infos[id].NumPositions)
		if docMap[doc] >= 0 {
			to.infoIDs, to.positions = append(to.infoIDs, infoMap[id]), append(to.positions, positions[:size]...)
		}
		positions = positions[size:]
	}
}

const yieldEveryTerms = 256 // terms between two yields

// endTerm completes the posting list of a term and adds the term to the dictionary, unless the list is empty because
// all its documents were deleted.
func (p *merger) endTerm(term []byte) {
	p.termsSeen++
	if p.termsSeen%yieldEveryTerms == 0 {
		cores.Yield()
	}
	if len(p.postings.docs) == p.entriesDone {
		return
	}
	p.entriesDone = len(p.postings.docs)
	p.to.postings.docEnds.add(uint32(len(p.postings.docs)))
	p.to.postings.positionEnds.add(uint32(len(p.postings.positions)))
	p.to.Terms.text = append(p.to.Terms.text, term...)
	p.to.Terms.ends.add(uint32(len(p.to.Terms.text)))
	if isTextTerm(term) {
		p.to.TextTerms++
	}
}
