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
	m := newMerger(def, from)
	m.mergePostings()
	return m.build(def)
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
	m := &merger{from: from, to: New(len(def.Fields))}
	m.to.open = false
	m.reserve()
	for v := range from {
		m.addDocuments(&from[v])
	}
	m.addStored()
	return m
}

// build returns the new segment after all terms were added.
func (m *merger) build(def *schema.Schema) *Segment {
	m.trim()
	m.to.finish(def)
	return m.to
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
func (m *merger) addDocuments(from *View) {
	docMap, key := make([]int32, from.MaxDoc), []byte(nil)
	sizeBefore := m.to.totalDocSize
	for doc := range docMap {
		YieldAt(doc)
		docMap[doc] = -1
		if d := uint16(doc); !from.IsDeleted(d) {
			docMap[doc] = int32(m.to.Len())
			key = from.AppendKey(key[:0], d)
			m.to.addDocument(from.ID(d), key, from.Score(d), from.Length(d), from.MaxFreq(d))
			m.to.addDocSize(from.docSize(d))
			m.to.fingerprints = append(m.to.fingerprints, from.fingerprints[doc])
		}
	}
	for i := range from.Columns {
		c := &from.Columns[i]
		for k, doc := range c.Docs {
			YieldAt(k)
			if to := docMap[doc]; to >= 0 && c.Nodes != nil {
				m.to.Columns[i].add(uint16(to), nil, c.Nodes[k:k+1])
			} else if to >= 0 {
				m.to.Columns[i].add(uint16(to), c.Numbers[k:k+1], nil)
			}
		}
	}
	for i := range from.sortKeys {
		sortKeys := &from.sortKeys[i]
		for k, doc := range sortKeys.docs {
			if to := docMap[doc]; to >= 0 {
				m.to.sortKeys[i].add(uint16(to), sortKeys.at(k))
			}
		}
	}
	m.docMaps = append(m.docMaps, docMap)
	live := from.MaxDoc - from.Deleted.Count()
	m.to.Records += from.Records * live / max(1, from.MaxDoc)
	liveFraction := float64(m.to.totalDocSize-sizeBefore) / float64(max(1, from.totalDocSize))
	m.to.Size += int(float64(from.Size) * liveFraction)
}

// reserve sizes the arrays of the new segment for the contents of all views.
func (m *merger) reserve() {
	var live, keys, terms, text int
	for v := range m.from {
		from := &m.from[v]
		n := from.MaxDoc - from.Deleted.Count()
		live, keys = live+n, keys+len(from.keySuffixes)+n*len(from.keyPrefix)
		terms, text = terms+from.Terms.Len(), text+len(from.Terms.text)
	}
	m.to.reserve(live, keys)
	columns := make([]*Column, len(m.from))
	for i := range m.to.Columns {
		for v := range m.from {
			columns[v] = &m.from[v].Columns[i]
		}
		m.to.Columns[i].reserve(columns...)
	}
	m.to.postings.docEnds.reserve(terms)
	m.to.postings.positionEnds.reserve(terms)
	m.to.Terms.reserve(terms, text)
}

// trim moves the postings into the new segment, bit-packs its arrays and drops their unused capacity.
func (m *merger) trim() {
	m.to.factorKeyPrefix()
	l, dict := &m.to.postings, &m.to.Terms
	l.docs = trimmed(m.postings.docs)
	l.positions = trimmed(m.postings.positions)
	l.infoIDs.words = trimmed(l.infoIDs.words)
	arrays := append(m.to.persistedDocArrays(),
		&m.to.docSizes, &m.to.idGaps[0], &m.to.idGaps[1], &l.docEnds, &l.positionEnds, &dict.ends)
	for _, a := range arrays {
		cores.Yield()
		*a = a.compact()
	}
	dict.text = trimmed(dict.text)
	for i := range m.to.Columns {
		c := &m.to.Columns[i]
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
func (m *merger) mergePostings() {
	cursors := make([]termCursor, len(m.from))
	for v := range cursors {
		cursors[v].moveTo(&m.from[v].Terms, 0)
	}
	infoMaps := m.beginPostings()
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
				m.appendPostings(v, m.from[v].postings.at(c.ord), infoMaps[v])
				c.moveTo(&m.from[v].Terms, c.ord+1)
			}
		}
		m.packInfoIDs()
		m.endTerm(smallest.term)
	}
}

// beginPostings allocates the postings of the new segment and merges the PostingInfo tables. It returns, by view, a map
// from old to new info IDs.
func (m *merger) beginPostings() (infoMaps [][]uint32) {
	var docs, numInfoIDs, positions int
	infoMaps = make([][]uint32, len(m.from))
	for v := range m.from {
		l := &m.from[v].postings
		docs, numInfoIDs, positions = docs+len(l.docs), numInfoIDs+l.infoIDs.n, positions+len(l.positions)
		for _, info := range m.from[v].infoTable.Infos {
			infoMaps[v] = append(infoMaps[v], m.to.infoTable.internSlow(info))
		}
	}
	m.postings.docs, m.postings.positions = make([]uint16, 0, docs), make([]byte, 0, positions)
	m.beginInfoIDs(numInfoIDs)
	return infoMaps
}

// beginInfoIDs allocates the bit-packed array for n info IDs. The new segment's PostingInfo table must be complete.
func (m *merger) beginInfoIDs(n int) {
	m.to.postings.infoIDs = NewPackedInts(n, 0, uint32(max(1, len(m.to.infoTable.Infos))-1))
}

// packInfoIDs moves the staged info IDs into the bit-packed array.
func (m *merger) packInfoIDs() {
	for chunk := range slices.Chunk(m.postings.infoIDs, 16*yieldEvery) {
		m.to.postings.infoIDs.Extend(chunk)
		if len(chunk) > yieldEvery {
			cores.Yield()
		}
	}
	m.postings.infoIDs = m.postings.infoIDs[:0]
}

// termCursor iterates over a sorted term dictionary.
type termCursor struct {
	ord  int
	term []byte // nil after the last term
	// head holds the first eight bytes of term, for fast comparisons.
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
func (m *merger) appendPostings(v int, from PostingList, infoMap []uint32) {
	to, docMap := &m.postings, m.docMaps[v]
	if m.from[v].Deleted == nil {
		docs, ids := to.docs, to.infoIDs
		for _, doc := range from.Docs {
			docs = append(docs, uint16(docMap[doc]))
		}
		if from.HasInfos() {
			for i := range from.Docs {
				ids = append(ids, infoMap[from.InfoID(i)])
			}
		}
		to.docs, to.infoIDs, to.positions = docs, ids, append(to.positions, from.positions...)
		return
	}
	positions := from.positions
	for i, doc := range from.Docs {
		if docMap[doc] >= 0 {
			to.docs = append(to.docs, uint16(docMap[doc]))
		}
		if !from.HasInfos() {
			continue
		}
		id := from.InfoID(i)
		size := positionsSize(positions, m.from[v].infoTable.Infos[id].NumPositions)
		if docMap[doc] >= 0 {
			to.infoIDs, to.positions = append(to.infoIDs, infoMap[id]), append(to.positions, positions[:size]...)
		}
		positions = positions[size:]
	}
}

const yieldEveryTerms = 256 // terms between two yields

// endTerm completes the posting list of a term and adds the term to the dictionary, unless the list is empty because
// all its documents were deleted.
func (m *merger) endTerm(term []byte) {
	m.termsSeen++
	if m.termsSeen%yieldEveryTerms == 0 {
		cores.Yield()
	}
	if len(m.postings.docs) == m.entriesDone {
		return
	}
	m.entriesDone = len(m.postings.docs)
	m.to.postings.docEnds.add(uint32(len(m.postings.docs)))
	m.to.postings.positionEnds.add(uint32(len(m.postings.positions)))
	m.to.Terms.text = append(m.to.Terms.text, term...)
	m.to.Terms.ends.add(uint32(len(m.to.Terms.text)))
	if isTextTerm(term) {
		m.to.TextTerms++
	}
}
