package search

import (
	"math"
	"slices"
)

// part is a part of a query that is being carried out. That happens in one segment after the other: find says which
// documents match there, then record says more of some of these. The order in which documents are asked for does not
// matter, but ascending is quick.
type part interface {
	// estimate is about how many documents match. RediSearch's figures are taken, because the order of the parts of an
	// intersection follows from them, and with it how far apart words are.
	estimate() float64
	// find adds those documents of view number v to found that match.
	find(v int, found set)
	// record returns that of a document, or nil if it does not match. It is valid until the next call.
	record(doc uint16) *record
}

// term is a word, a stem or a tag.
type term struct {
	reader
	text      string // a stem has a + in front
	isTag     bool
	views     []view
	lists     []list // by view
	fields    fieldSet
	documents int     // in which it is
	idf       float64 // how rare it is, for TFIDF and BM25
	idfStd    float64 // for BM25STD
	own       record
	alone     [1]*term // memory for its bound
}

func (t *term) estimate() float64 { return float64(t.documents) }

// open has the term read its list of view number v.
func (t *term) open(v int) { t.reader = reader{list: t.lists[v], known: t.views[v].marks.known} }

func (t *term) find(v int, found set) {
	t.open(v)
	switch {
	case !t.anyField():
		for i, doc := range t.docs {
			if t.counts(i) {
				found.add(doc)
			}
		}
	case t.dense != nil:
		found.or(t.dense.set)
	default:
		found.addAll(t.docs)
	}
}

// anyField says whether all entries count.
func (t *term) anyField() bool { return t.fields == allFields || t.marks == nil }

// counts says whether an entry is about one of the fields that are asked for.
func (t *term) counts(i int) bool {
	return t.anyField() || !t.known[t.markAt(i)].fields.and(t.fields).empty()
}

// exists says whether any document matches.
func (t *term) exists() bool {
	if t.fields == allFields {
		return t.documents > 0
	}
	for v := range t.views {
		t.open(v)
		for i := range t.docs {
			if t.counts(i) {
				return true
			}
		}
	}
	return false
}

func (t *term) record(doc uint16) *record {
	if !t.seek(doc) || !t.counts(t.i) {
		return nil
	}
	t.own.freq = 1
	if t.marks != nil {
		t.own.freq = t.mark().freq
	}
	return &t.own
}

// union is the documents that match one of some parts.
type union struct {
	parts  []part
	weight float64
	own    record
}

func (u *union) estimate() (sum float64) {
	for _, p := range u.parts {
		sum += p.estimate()
	}
	return sum
}

func (u *union) find(v int, found set) {
	for _, p := range u.parts {
		p.find(v, found)
	}
}

func (u *union) record(doc uint16) *record {
	u.own.sum(ofUnion, u.weight)
	for _, p := range u.parts {
		if r := p.record(doc); r != nil {
			u.own.add(r)
		}
	}
	if len(u.own.parts) == 0 {
		return nil
	}
	return &u.own
}

// expansion is the documents that have one of the words, or tags, for which something such as a prefix stands. Of
// several words in a document only the first counts.
type expansion struct {
	search *search
	terms  []*term
	weight float64
	by     []uint16 // by document: the number of the term that it has, from 1 on; empty until a record is wanted
	places int      // that by needs for the view
	own    record
}

func (e *expansion) estimate() (sum float64) {
	for _, t := range e.terms {
		sum += t.estimate()
	}
	return sum
}

func (e *expansion) find(v int, found set) {
	e.by, e.places = e.by[:0], len(found)*64
	for _, t := range e.terms {
		t.find(v, found)
	}
}

func (e *expansion) record(doc uint16) *record {
	if len(e.by) == 0 {
		if cap(e.by) < e.places && !e.search.alloc(2*(e.places-cap(e.by))) {
			return nil
		}
		e.by = append(e.by, make([]uint16, e.places)...)
		for k, t := range slices.Backward(e.terms) {
			for i, doc := range t.docs {
				if t.counts(i) {
					e.by[doc] = uint16(k + 1)
				}
			}
		}
	}
	k := e.by[doc]
	if k == 0 {
		return nil
	}
	e.own.sum(ofUnion, e.weight, e.terms[k-1].record(doc))
	return &e.own
}

// intersection is the documents that match all parts.
type intersection struct {
	parts   []part
	weight  float64
	slop    int // -1: it does not matter how far words are apart
	inOrder bool
	own     record
	search  *search
	scratch [2]set
}

// arrange puts the parts in the order in which RediSearch has them.
func (n *intersection) arrange() {
	if n.inOrder {
		return
	}
	factored := func(p part) float64 {
		if _, ok := p.(*intersection); ok {
			return 0
		}
		return p.estimate()
	}
	slices.SortStableFunc(n.parts, func(a, b part) int { return int(factored(a) - factored(b)) })
}

func (n *intersection) estimate() float64 {
	least := math.MaxFloat64
	for _, p := range n.parts {
		least = min(least, p.estimate())
	}
	return least
}

// setOf returns the documents of a view that match a part, if the view has them as a set; else nil.
func setOf(p part, v int) set {
	t, ok := p.(*term)
	if !ok || t.lists[v].dense == nil || t.fields != allFields {
		return nil
	}
	t.open(v)
	return t.dense.set
}

func (n *intersection) find(v int, found set) {
	if n.search.stopped {
		return
	}
	if len(n.parts) == 2 && n.slop < 0 {
		if a, b := setOf(n.parts[0], v), setOf(n.parts[1], v); a != nil && b != nil {
			found.orBoth(a, b)
			return
		}
	}
	if n.scratch[0] == nil {
		n.scratch = [2]set{n.search.scratch(), n.search.scratch()}
	}
	all, more := n.scratch[0][:len(found)], n.scratch[1][:len(found)]
	clear(all)
	n.parts[0].find(v, all)
	for _, p := range n.parts[1:] {
		if its := setOf(p, v); its != nil {
			all.and(its)
			continue
		}
		clear(more)
		p.find(v, more)
		all.and(more)
	}
	if n.slop < 0 {
		found.or(all)
		return
	}
	for doc := range all.all {
		if n.search.stopped {
			return
		}
		if n.record(doc) != nil {
			found.add(doc)
		}
	}
}

func (n *intersection) record(doc uint16) *record {
	if n.search.stopped { // its parts may not have been asked to find
		return nil
	}
	n.own.sum(ofIntersection, n.weight)
	for _, p := range n.parts {
		r := p.record(doc)
		if r == nil {
			return nil
		}
		n.own.add(r)
	}
	if n.slop >= 0 && !n.search.wordsAreNear(&n.own, n.slop, n.inOrder) {
		return nil
	}
	return &n.own
}

// inversion is the documents that do not match a part; nil matches none.
type inversion struct {
	part  part
	views []view
	last  float64 // number of a document
	own   record
	found set // memory for those of any view
}

func (n *inversion) estimate() float64 { return n.last }

func (n *inversion) find(v int, found set) {
	here := n.found[:len(found)]
	clear(here)
	if n.part != nil {
		n.part.find(v, here)
	}
	here.invert(n.views[v].n)
	found.or(here)
}

func (n *inversion) record(doc uint16) *record {
	if !n.found.has(doc) {
		return nil
	}
	return &n.own
}

// option is all documents, with another record for those that match a part.
type option struct {
	part   part // nil matches none
	weight float64
	views  []view
	last   float64 // number of a document
	own    record
}

func (o *option) estimate() float64 { return o.last }

func (o *option) find(v int, found set) {
	if o.part != nil {
		o.part.find(v, found)
	}
	found.fill(o.views[v].n)
}

func (o *option) record(doc uint16) *record {
	if o.part != nil {
		if r := o.part.record(doc); r != nil {
			r.weight = o.weight
			return r
		}
	}
	return &o.own
}

// everything is all documents.
type everything struct {
	views     []view
	documents int
	own       record
}

func (e *everything) estimate() float64         { return float64(e.documents + 1) }
func (e *everything) find(v int, found set)     { found.fill(e.views[v].n) }
func (e *everything) record(doc uint16) *record { return &e.own }

// matching is documents that need no list: those with numbers in a range, or with some keys.
type matching struct {
	add    func(v int, to set) // adds those of a view
	number float64
	own    record
	found  set // memory for those of any view
}

func (m *matching) estimate() float64 { return m.number }

func (m *matching) find(v int, found set) {
	here := m.found[:len(found)]
	clear(here)
	m.add(v, here)
	found.or(here)
}

func (m *matching) record(doc uint16) *record {
	if !m.found.has(doc) {
		return nil
	}
	return &m.own
}

// measured is documents whose vectors are near to another one.
type measured struct {
	part    part // what else matches, or nil
	views   []distances
	number  float64
	own     record
	far     record
	found   distances
	scratch set
	// exhaustive says that a KNN search has measured every candidate instead of walking the graph.
	exhaustive bool
}

func (m *measured) estimate() float64 { return m.number }

func (m *measured) find(v int, found set) {
	m.found = m.views[v]
	if m.part != nil && len(m.found.docs) > 0 {
		m.part.find(v, m.scratch[:len(found)]) // for its records
	}
	for _, doc := range m.found.docs {
		found.add(doc)
	}
}

func (m *measured) record(doc uint16) *record {
	i, found := slices.BinarySearch(m.found.docs, doc)
	if !found {
		return nil
	}
	m.far.distance = m.found.values[i]
	if m.part == nil {
		return &m.far
	}
	r := m.part.record(doc)
	if r == nil {
		return nil
	}
	m.own.sum(ofHybrid, 1, &m.far, r)
	return &m.own
}
