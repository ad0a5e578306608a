package exec

import (
	"math"
	"slices"

	"vermilion/internal/search/index"
	"vermilion/internal/search/segment"
)

// operator is a node of the query plan. A plan is evaluated one segment at a time, in two phases: findDocs computes the
// set of matching documents, and match then returns scoring details for some of them. match accepts documents in any
// order, but is fastest in ascending order.
type operator interface {
	// estimate returns the estimated number of matches. The estimates equal RediSearch's, because they determine the
	// order of an intersection's children, which affects slop and therefore scores.
	estimate() float64
	// findDocs adds the matching documents of segment v to found, and makes v the current segment.
	findDocs(v int, found segment.Bitset)
	// match returns the match tree for a document of the current segment, or nil if the document does not match. The
	// result is valid until the next call.
	match(doc uint16) *match
}

// termOp matches the documents that contain one term: a word, a derived term or a tag.
type termOp struct {
	segment.PostingsReader
	text    string // includes the marker prefix of a derived term
	isTag   bool
	views   []index.SegmentView
	lists   []segment.PostingList // by segment
	fields  segment.FieldMask
	docFreq int     // number of live documents that contain the term
	idf     float64 // for the TFIDF and legacy BM25 scorers
	idfStd  float64 // for the BM25STD scorers
	result  match
	self    [1]*termOp // backing array for scoreBound.terms, which avoids an allocation
}

func (t *termOp) estimate() float64 { return float64(t.docFreq) }

// open positions the reader at the start of the term's posting list in segment v.
func (t *termOp) open(v int) { t.PostingsReader = t.views[v].Reader(t.lists[v]) }

func (t *termOp) findDocs(v int, found segment.Bitset) {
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

// anyField reports whether all postings match, regardless of their fields.
func (t *termOp) anyField() bool { return t.fields == segment.AllFields || !t.HasInfos() }

// entryMatches reports whether posting i occurs in one of the queried fields.
func (t *termOp) entryMatches(i int) bool {
	return t.anyField() || !t.Infos[t.InfoID(i)].Fields.And(t.fields).IsEmpty()
}

// hasMatches reports whether any document matches.
func (t *termOp) hasMatches() bool {
	if t.fields == segment.AllFields {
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
	if t.HasInfos() {
		t.result.freq = t.Info().Freq
	}
	return &t.result
}

// unionOp matches the documents that match at least one child.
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

func (u *unionOp) findDocs(v int, found segment.Bitset) {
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

// expansionOp matches the documents that contain one of the expansions of a prefix, suffix, infix, wildcard or fuzzy
// term. If a document contains several expansions, only the first is scored.
type expansionOp struct {
	searcher  *searcher
	terms     []*termOp
	weight    float64
	termOfDoc []uint16 // by document: 1 + the index of its first term, or 0; built by the first call of match
	maxDoc    int      // length of termOfDoc for the current segment
	result    match
}

func (e *expansionOp) estimate() (sum float64) {
	for _, t := range e.terms {
		sum += t.estimate()
	}
	return sum
}

func (e *expansionOp) findDocs(v int, found segment.Bitset) {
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

// intersectOp matches the documents that match all children, optionally within a slop or as a phrase.
type intersectOp struct {
	children []operator
	weight   float64
	slop     int // maximum number of intervening positions; -1 for no limit
	inOrder  bool
	result   match
	searcher *searcher
	scratch  [2]segment.Bitset
}

// sortChildren sorts the children as RediSearch does: nested intersections first, then by ascending estimate.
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

// denseBitset returns the matches of child in segment v if they are available as a precomputed bitset, and nil
// otherwise.
func denseBitset(child operator, v int) segment.Bitset {
	t, ok := child.(*termOp)
	if !ok || t.lists[v].Dense == nil || t.fields != segment.AllFields {
		return nil
	}
	t.open(v)
	return t.Dense.Bitset
}

func (n *intersectOp) findDocs(v int, found segment.Bitset) {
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
		n.scratch = [2]segment.Bitset{n.searcher.scratchBitset(), n.searcher.scratchBitset()}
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
	if n.searcher.stopped { // findDocs may not have been called on the children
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

// notOp matches the documents that do not match its child. A nil child matches nothing.
type notOp struct {
	child  operator
	views  []index.SegmentView
	lastID float64 // highest document ID, used as the estimate
	result match
	found  segment.Bitset // matches in the current segment; sized for the largest segment
}

func (n *notOp) estimate() float64 { return n.lastID }

func (n *notOp) findDocs(v int, found segment.Bitset) {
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

// optionalOp matches all documents. Documents that also match its child get the child's score.
type optionalOp struct {
	child  operator // nil matches nothing
	weight float64
	views  []index.SegmentView
	lastID float64 // highest document ID, used as the estimate
	result match
}

func (o *optionalOp) estimate() float64 { return o.lastID }

func (o *optionalOp) findDocs(v int, found segment.Bitset) {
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

// matchAllOp matches all documents.
type matchAllOp struct {
	views    []index.SegmentView
	liveDocs int
	result   match
}

func (e *matchAllOp) estimate() float64                    { return float64(e.liveDocs + 1) }
func (e *matchAllOp) findDocs(v int, found segment.Bitset) { found.Fill(e.views[v].MaxDoc) }
func (e *matchAllOp) match(doc uint16) *match              { return &e.result }

// filterOp matches a set of documents that a function computes without term statistics, such as a numeric range, a geo
// query or a list of keys.
type filterOp struct {
	add       func(v int, to segment.Bitset) // adds the matches of segment v
	estimated float64
	result    match
	found     segment.Bitset // matches in the current segment; sized for the largest segment
}

func (m *filterOp) estimate() float64 { return m.estimated }

func (m *filterOp) findDocs(v int, found segment.Bitset) {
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

// vectorOp matches the results of a KNN or vector range query, which are computed during planning.
type vectorOp struct {
	child         operator // the filter of a hybrid query, or nil
	views         []docDistances
	estimated     float64
	result        match
	distanceMatch match
	found         docDistances
	scratch       segment.Bitset
	// exhaustive is set if a KNN query used brute force instead of the HNSW graph.
	exhaustive bool
}

func (m *vectorOp) estimate() float64 { return m.estimated }

func (m *vectorOp) findDocs(v int, found segment.Bitset) {
	m.found = m.views[v]
	if m.child != nil && len(m.found.docs) > 0 {
		m.child.findDocs(v, m.scratch[:len(found)]) // prepares the child for calls of match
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
