package segment

import (
	"bytes"
	"math"
	"slices"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/radix"
	"vermilion/internal/search/schema"
)

// Merge returns a new flushed segment with the live documents of sources, which must be views of flushed segments in ID
// order. The result must not exceed MaxDocs documents. Merge needs no lock.
func Merge(def *schema.Schema, sources []View) *Segment {
	m := newMerger(def, sources)
	m.mergePostings()
	return m.build(def)
}

// merger builds a flushed segment from the live documents of one or more views.
type merger struct {
	sources           []View
	docMaps           [][]int32 // docMaps[v][doc] is the new number of doc in sources[v], or -1 if deleted
	dst               *Segment
	termsSeen         int // number of endTerm calls, used to yield the CPU periodically
	completedPostings int // number of postings that belong to terms for which endTerm was called
	// the new segment's postings; their PostingInfo IDs stay here until packInfoIDs moves them to dst
	postings PostingsWriter
}

// newMerger returns a merger whose new segment already holds all data of the sources except the terms and postings.
func newMerger(def *schema.Schema, sources []View) *merger {
	m := &merger{sources: sources, dst: New(len(def.Fields))}
	m.dst.open = false
	m.reserve()
	for v := range sources {
		m.addDocuments(&sources[v])
	}
	m.addStored()
	return m
}

// build returns the new segment after all terms were added.
func (m *merger) build(def *schema.Schema) *Segment {
	m.trim()
	m.dst.finish(def)
	return m.dst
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
func (m *merger) addDocuments(src *View) {
	docMap, key := make([]int32, src.MaxDoc), []byte(nil)
	sizeBefore := m.dst.totalDocSize
	for doc := range docMap {
		YieldAt(doc)
		docMap[doc] = -1
		if d := uint16(doc); !src.IsDeleted(d) {
			docMap[doc] = int32(m.dst.Len())
			key = src.AppendKey(key[:0], d)
			m.dst.addDocument(src.ID(d), key, src.Score(d), src.Length(d), src.MaxFreq(d))
			m.dst.addDocSize(src.docSize(d))
			m.dst.fingerprints = append(m.dst.fingerprints, src.fingerprints[doc])
		}
	}
	for i := range src.Columns {
		c := &src.Columns[i]
		for k, doc := range c.Docs {
			YieldAt(k)
			if newDoc := docMap[doc]; newDoc >= 0 && c.Nodes != nil {
				m.dst.Columns[i].add(uint16(newDoc), nil, c.Nodes[k:k+1])
			} else if newDoc >= 0 {
				m.dst.Columns[i].add(uint16(newDoc), c.Numbers[k:k+1], nil)
			}
		}
	}
	for i := range src.sortKeys {
		sortKeys := &src.sortKeys[i]
		for k, doc := range sortKeys.docs {
			if newDoc := docMap[doc]; newDoc >= 0 {
				m.dst.sortKeys[i].add(uint16(newDoc), sortKeys.at(k))
			}
		}
	}
	m.docMaps = append(m.docMaps, docMap)
	live := src.MaxDoc - src.Deleted.Count()
	m.dst.Records += src.Records * live / max(1, src.MaxDoc)
	liveFraction := float64(m.dst.totalDocSize-sizeBefore) / float64(max(1, src.totalDocSize))
	m.dst.Size += int(float64(src.Size) * liveFraction)
}

// reserve sizes the arrays of the new segment for the contents of all views.
func (m *merger) reserve() {
	var live, keys, terms, text int
	for v := range m.sources {
		src := &m.sources[v]
		n := src.MaxDoc - src.Deleted.Count()
		live, keys = live+n, keys+len(src.keySuffixes)+n*len(src.keyPrefix)
		terms, text = terms+src.Terms.Len(), text+len(src.Terms.text)
	}
	m.dst.reserve(live, keys)
	columns := make([]*Column, len(m.sources))
	for i := range m.dst.Columns {
		for v := range m.sources {
			columns[v] = &m.sources[v].Columns[i]
		}
		m.dst.Columns[i].reserve(columns...)
	}
	m.dst.postings.docEnds.reserve(terms)
	m.dst.postings.positionEnds.reserve(terms)
	m.dst.Terms.reserve(terms, text)
}

// trim moves the postings into the new segment, bit-packs its arrays and drops their unused capacity.
func (m *merger) trim() {
	m.dst.factorKeyPrefix()
	l, dict := &m.dst.postings, &m.dst.Terms
	l.docs = trimmed(m.postings.docs)
	l.positions = trimmed(m.postings.positions)
	l.infoIDs.words = trimmed(l.infoIDs.words)
	arrays := append(m.dst.persistedDocArrays(),
		&m.dst.docSizes, &m.dst.idGaps[0], &m.dst.idGaps[1], &l.docEnds, &l.positionEnds, &dict.ends)
	for _, a := range arrays {
		cores.Yield()
		*a = a.compact()
	}
	dict.text = trimmed(dict.text)
	for i := range m.dst.Columns {
		c := &m.dst.Columns[i]
		c.Docs = trimmed(c.Docs)
		c.Numbers = trimmed(c.Numbers)
		c.Nodes = trimmed(c.Nodes)
	}
}

// factorKeyPrefix moves the longest common prefix of all keys to keyPrefix. keyEnds must not have been bit-packed yet.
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
	s.keyPrefix = bytes.Clone(prefix)
	s.keySuffixes = keys
	s.keyEnds = fullWidth(ends)
}

// mergePostings does a k-way merge of the term dictionaries and concatenates the posting lists of equal terms.
func (m *merger) mergePostings() {
	cursors := make([]termCursor, len(m.sources))
	for v := range cursors {
		cursors[v].moveTo(&m.sources[v].Terms, 0)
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
			if c := &cursors[v]; c.first8 == smallest.first8 && bytes.Equal(c.term, smallest.term) {
				m.appendPostings(v, m.sources[v].postings.at(c.ord), infoMaps[v])
				c.moveTo(&m.sources[v].Terms, c.ord+1)
			}
		}
		m.packInfoIDs()
		m.endTerm(smallest.term)
	}
}

// beginPostings allocates the postings of the new segment and merges the PostingInfo tables. For each source view, it
// returns a table that maps old info IDs to new ones.
func (m *merger) beginPostings() (infoMaps [][]uint32) {
	var docs, numInfoIDs, positions int
	infoMaps = make([][]uint32, len(m.sources))
	for v := range m.sources {
		l := &m.sources[v].postings
		docs += len(l.docs)
		numInfoIDs += l.infoIDs.n
		positions += len(l.positions)
		for _, info := range m.sources[v].infoTable.Infos {
			infoMaps[v] = append(infoMaps[v], m.dst.infoTable.internSlow(info))
		}
	}
	m.postings.docs, m.postings.positions = make([]uint16, 0, docs), make([]byte, 0, positions)
	m.beginInfoIDs(numInfoIDs)
	return infoMaps
}

// beginInfoIDs allocates the bit-packed array for n info IDs. The new segment's PostingInfo table must be complete.
func (m *merger) beginInfoIDs(n int) {
	m.dst.postings.infoIDs = NewPackedInts(n, 0, uint32(max(1, len(m.dst.infoTable.Infos))-1))
}

// packInfoIDs moves the staged info IDs into the bit-packed array.
func (m *merger) packInfoIDs() {
	for chunk := range slices.Chunk(m.postings.infoIDs, 16*yieldEvery) {
		m.dst.postings.infoIDs.Extend(chunk)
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
	// first8 holds the first eight bytes of term, for fast comparisons.
	first8 uint64
}

func (c *termCursor) moveTo(dict *TermDict, i int) {
	c.ord = i
	c.term = nil
	c.first8 = math.MaxUint64
	if i < dict.Len() {
		c.term = dict.At(i)
		c.first8 = radix.Prefix(c.term)
	}
}

func (c *termCursor) less(other *termCursor) bool {
	if c.first8 != other.first8 {
		return c.first8 < other.first8
	}
	return bytes.Compare(c.term, other.term) < 0
}

// appendPostings appends the live postings of a list from source view v, remapping document numbers and info IDs.
func (m *merger) appendPostings(v int, src PostingList, infoMap []uint32) {
	dst, docMap := &m.postings, m.docMaps[v]
	if m.sources[v].Deleted == nil {
		docs, ids := dst.docs, dst.infoIDs
		for _, doc := range src.Docs {
			docs = append(docs, uint16(docMap[doc]))
		}
		if src.HasInfos() {
			for i := range src.Docs {
				ids = append(ids, infoMap[src.InfoID(i)])
			}
		}
		dst.docs = docs
		dst.infoIDs = ids
		dst.positions = append(dst.positions, src.positions...)
		return
	}
	positions := src.positions
	for i, doc := range src.Docs {
		if docMap[doc] >= 0 {
			dst.docs = append(dst.docs, uint16(docMap[doc]))
		}
		if !src.HasInfos() {
			continue
		}
		id := src.InfoID(i)
		size := positionsSize(positions, m.sources[v].infoTable.Infos[id].NumPositions)
		if docMap[doc] >= 0 {
			dst.infoIDs, dst.positions = append(dst.infoIDs, infoMap[id]), append(dst.positions, positions[:size]...)
		}
		positions = positions[size:]
	}
}

const yieldEveryTerms = 256 // number of terms after which the merge yields the CPU

// endTerm completes the posting list of a term and adds the term to the dictionary, unless the list is empty because
// all its documents were deleted.
func (m *merger) endTerm(term []byte) {
	m.termsSeen++
	if m.termsSeen%yieldEveryTerms == 0 {
		cores.Yield()
	}
	if len(m.postings.docs) == m.completedPostings {
		return
	}
	m.completedPostings = len(m.postings.docs)
	m.dst.postings.docEnds.add(uint32(len(m.postings.docs)))
	m.dst.postings.positionEnds.add(uint32(len(m.postings.positions)))
	m.dst.Terms.text = append(m.dst.Terms.text, term...)
	m.dst.Terms.ends.add(uint32(len(m.dst.Terms.text)))
	if isTextTerm(term) {
		m.dst.TextTerms++
	}
}
