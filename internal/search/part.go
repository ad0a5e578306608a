package search

import (
	"math"
	"slices"
)

// operator is a part of a query that is being carried out. That happens in one segment after the other: find says which
// documents match there, then record says more of some of these. The order in which documents are asked for does not
// matter, but ascending is quick.
type operator interface {
	// estimate is about how many documents match. RediSearch's figures are taken, because the order of the parts of an
	// intersection follows from them, and with it how far apart words are.
	estimate() float64
	// findDocs adds those documents of view number v to found that match.
	findDocs(v int, found Bitset)
	// match returns that of a document, or nil if it does not match. It is valid until the next call.
	match(doc uint16) *match
}

// termOp is a word, a stem or a tag.
type termOp struct {
	PostingsReader
	text    string // a stem has a + in front
	isTag   bool
	views   []View
	lists   []PostingList // by view
	fields  FieldMask
	docFreq int     // in which it is
	idf     float64 // how rare it is, for TFIDF and BM25
	idfStd  float64 // for BM25STD
	result  match
	self    [1]*termOp // memory for its bound
}

func (t *termOp) estimate() float64 { return float64(t.docFreq) }

// open has the term read its list of view number v.
func (t *termOp) open(v int) {
	t.PostingsReader = PostingsReader{PostingList: t.lists[v], infos: t.views[v].infoTable.Infos}
}

func (t *termOp) findDocs(v int, found Bitset) {
	t.open(v)
	switch {
	case !t.anyField():
		for i, doc := range t.Docs {
			if t.entryMatches(i) {
				found.Add(doc)
			}
		}
	case t.Dense != nil:
		found.Or(t.Dense.Bitset)
	default:
		found.AddAll(t.Docs)
	}
}

// anyField says whether all entries count.
func (t *termOp) anyField() bool { return t.fields == AllFields || t.infoIDs == nil }

// entryMatches says whether an entry is about one of the fields that are asked for.
func (t *termOp) entryMatches(i int) bool {
	return t.anyField() || !t.infos[t.infoIDAt(i)].Fields.And(t.fields).IsEmpty()
}

// hasMatches says whether any document matches.
func (t *termOp) hasMatches() bool {
	if t.fields == AllFields {
		return t.docFreq > 0
	}
	for v := range t.views {
		t.open(v)
		for i := range t.Docs {
			if t.entryMatches(i) {
				return true
			}
		}
	}
	return false
}

func (t *termOp) match(doc uint16) *match {
	if !t.SeekDoc(doc) || !t.entryMatches(t.Entry) {
		return nil
	}
	t.result.freq = 1
	if t.infoIDs != nil {
		t.result.freq = t.Info().Freq
	}
	return &t.result
}

// unionOp is the documents that match one of some parts.
type unionOp struct {
	children []operator
	weight   float64
	result   match
}

func (u *unionOp) estimate() (sum float64) {
	for _, child := range u.children {
		sum += child.estimate()
	}
	return sum
}

func (u *unionOp) findDocs(v int, found Bitset) {
	for _, child := range u.children {
		child.findDocs(v, found)
	}
}

func (u *unionOp) match(doc uint16) *match {
	u.result.reset(matchUnion, u.weight)
	for _, child := range u.children {
		if m := child.match(doc); m != nil {
			u.result.add(m)
		}
	}
	if len(u.result.children) == 0 {
		return nil
	}
	return &u.result
}

// expansionOp is the documents that have one of the words, or tags, for which something such as a prefix stands. Of
// several words in a document only the first counts.
type expansionOp struct {
	searcher  *searcher
	terms     []*termOp
	weight    float64
	termOfDoc []uint16 // by document: the number of the term that it has, from 1 on; empty until a record is wanted
	maxDoc    int      // that by needs for the view
	result    match
}

func (e *expansionOp) estimate() (sum float64) {
	for _, t := range e.terms {
		sum += t.estimate()
	}
	return sum
}

func (e *expansionOp) findDocs(v int, found Bitset) {
	e.termOfDoc, e.maxDoc = e.termOfDoc[:0], len(found)*64
	for _, t := range e.terms {
		t.findDocs(v, found)
	}
}

func (e *expansionOp) match(doc uint16) *match {
	if len(e.termOfDoc) == 0 {
		if cap(e.termOfDoc) < e.maxDoc && !e.searcher.alloc(2*(e.maxDoc-cap(e.termOfDoc))) {
			return nil
		}
		e.termOfDoc = append(e.termOfDoc, make([]uint16, e.maxDoc)...)
		for k, t := range slices.Backward(e.terms) {
			for i, doc := range t.Docs {
				if t.entryMatches(i) {
					e.termOfDoc[doc] = uint16(k + 1)
				}
			}
		}
	}
	k := e.termOfDoc[doc]
	if k == 0 {
		return nil
	}
	e.result.reset(matchUnion, e.weight, e.terms[k-1].match(doc))
	return &e.result
}

// intersectOp is the documents that match all parts.
type intersectOp struct {
	children []operator
	weight   float64
	slop     int // -1: it does not matter how far words are apart
	inOrder  bool
	result   match
	searcher *searcher
	scratch  [2]Bitset
}

// sortChildren puts the parts in the order in which RediSearch has them.
func (n *intersectOp) sortChildren() {
	if n.inOrder {
		return
	}
	sortKey := func(child operator) float64 {
		if _, ok := child.(*intersectOp); ok {
			return 0
		}
		return child.estimate()
	}
	slices.SortStableFunc(n.children, func(a, b operator) int { return int(sortKey(a) - sortKey(b)) })
}

func (n *intersectOp) estimate() float64 {
	smallest := math.MaxFloat64
	for _, child := range n.children {
		smallest = min(smallest, child.estimate())
	}
	return smallest
}

// denseBitset returns the documents of a view that match a part, if the view has them as a set; else nil.
func denseBitset(child operator, v int) Bitset {
	t, ok := child.(*termOp)
	if !ok || t.lists[v].Dense == nil || t.fields != AllFields {
		return nil
	}
	t.open(v)
	return t.Dense.Bitset
}

func (n *intersectOp) findDocs(v int, found Bitset) {
	if n.searcher.stopped {
		return
	}
	if len(n.children) == 2 && n.slop < 0 {
		if a, b := denseBitset(n.children[0], v), denseBitset(n.children[1], v); a != nil && b != nil {
			found.OrAnd(a, b)
			return
		}
	}
	if n.scratch[0] == nil {
		n.scratch = [2]Bitset{n.searcher.scratchBitset(), n.searcher.scratchBitset()}
	}
	all, more := n.scratch[0][:len(found)], n.scratch[1][:len(found)]
	clear(all)
	n.children[0].findDocs(v, all)
	for _, child := range n.children[1:] {
		if dense := denseBitset(child, v); dense != nil {
			all.And(dense)
			continue
		}
		clear(more)
		child.findDocs(v, more)
		all.And(more)
	}
	if n.slop < 0 {
		found.Or(all)
		return
	}
	for doc := range all.All {
		if n.searcher.stopped {
			return
		}
		if n.match(doc) != nil {
			found.Add(doc)
		}
	}
}

func (n *intersectOp) match(doc uint16) *match {
	if n.searcher.stopped { // its parts may not have been asked to find
		return nil
	}
	n.result.reset(matchIntersection, n.weight)
	for _, child := range n.children {
		m := child.match(doc)
		if m == nil {
			return nil
		}
		n.result.add(m)
	}
	if n.slop >= 0 && !n.searcher.withinSlop(&n.result, n.slop, n.inOrder) {
		return nil
	}
	return &n.result
}

// notOp is the documents that do not match a part; nil matches none.
type notOp struct {
	child  operator
	views  []View
	lastID float64 // number of a document
	result match
	found  Bitset // memory for those of any view
}

func (n *notOp) estimate() float64 { return n.lastID }

func (n *notOp) findDocs(v int, found Bitset) {
	docs := n.found[:len(found)]
	clear(docs)
	if n.child != nil {
		n.child.findDocs(v, docs)
	}
	docs.Invert(n.views[v].MaxDoc)
	found.Or(docs)
}

func (n *notOp) match(doc uint16) *match {
	if !n.found.Has(doc) {
		return nil
	}
	return &n.result
}

// optionalOp is all documents, with another record for those that match a part.
type optionalOp struct {
	child  operator // nil matches none
	weight float64
	views  []View
	lastID float64 // number of a document
	result match
}

func (o *optionalOp) estimate() float64 { return o.lastID }

func (o *optionalOp) findDocs(v int, found Bitset) {
	if o.child != nil {
		o.child.findDocs(v, found)
	}
	found.Fill(o.views[v].MaxDoc)
}

func (o *optionalOp) match(doc uint16) *match {
	if o.child != nil {
		if m := o.child.match(doc); m != nil {
			m.weight = o.weight
			return m
		}
	}
	return &o.result
}

// matchAllOp is all documents.
type matchAllOp struct {
	views    []View
	liveDocs int
	result   match
}

func (e *matchAllOp) estimate() float64            { return float64(e.liveDocs + 1) }
func (e *matchAllOp) findDocs(v int, found Bitset) { found.Fill(e.views[v].MaxDoc) }
func (e *matchAllOp) match(doc uint16) *match      { return &e.result }

// filterOp is documents that need no list: those with numbers in a range, or with some keys.
type filterOp struct {
	add       func(v int, to Bitset) // adds those of a view
	estimated float64
	result    match
	found     Bitset // memory for those of any view
}

func (m *filterOp) estimate() float64 { return m.estimated }

func (m *filterOp) findDocs(v int, found Bitset) {
	docs := m.found[:len(found)]
	clear(docs)
	m.add(v, docs)
	found.Or(docs)
}

func (m *filterOp) match(doc uint16) *match {
	if !m.found.Has(doc) {
		return nil
	}
	return &m.result
}

// vectorOp is documents whose vectors are near to another one.
type vectorOp struct {
	child         operator // what else matches, or nil
	views         []docDistances
	estimated     float64
	result        match
	distanceMatch match
	found         docDistances
	scratch       Bitset
	// exhaustive says that a KNN search has measured every candidate instead of walking the graph.
	exhaustive bool
}

func (m *vectorOp) estimate() float64 { return m.estimated }

func (m *vectorOp) findDocs(v int, found Bitset) {
	m.found = m.views[v]
	if m.child != nil && len(m.found.docs) > 0 {
		m.child.findDocs(v, m.scratch[:len(found)]) // for its records
	}
	for _, doc := range m.found.docs {
		found.Add(doc)
	}
}

func (m *vectorOp) match(doc uint16) *match {
	i, found := slices.BinarySearch(m.found.docs, doc)
	if !found {
		return nil
	}
	m.distanceMatch.distance = m.found.values[i]
	if m.child == nil {
		return &m.distanceMatch
	}
	inner := m.child.match(doc)
	if inner == nil {
		return nil
	}
	m.result.reset(matchHybrid, 1, &m.distanceMatch, inner)
	return &m.result
}
