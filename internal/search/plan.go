package search

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"time"
	"unsafe"

	"vermilion/internal/search/analysis"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
)

const (
	defaultMaxExpansions = 200 // terms that a prefix, wildcard or fuzzy term expands to
	defaultMinPrefix     = 2   // in bytes; shorter prefixes match nothing
)

// plan returns the operator for a query node, or nil if the node cannot match any document.
func (s *searcher) plan(n query.Node) operator {
	op := s.planNode(n)
	if s.origins != nil && op != nil && s.origins[op] == nil { // keep the innermost node if nodes were collapsed
		s.origins[op] = n
	}
	return op
}

func (s *searcher) planNode(n query.Node) operator {
	s.planSize++
	s.spend(1, costTerm+time.Duration(s.LiveDocs/64)*costBitsetWord)
	s.timedOut = s.timedOut || s.options.isPastDeadline()
	if s.timedOut {
		return nil
	}
	a := n.Common()
	switch n := n.(type) {
	case *query.All:
		return &matchAllOp{s.Views, s.LiveDocs, match{kind: matchVirtual, freq: 1, weight: 1}}
	case *query.And:
		return s.newIntersection(s.ops(n.Children), a)
	case *query.Or:
		return s.newUnion(s.ops(n.Children), a.Weight)
	case *query.Not:
		return &notOp{child: s.plan(n.Child), views: s.Views, lastID: s.lastDocID(), found: s.scratchBitset(),
			result: match{kind: matchVirtual, weight: a.Weight}}
	case *query.Optional:
		return &optionalOp{child: s.plan(n.Child), weight: a.Weight, views: s.Views, lastID: s.lastDocID(),
			result: match{kind: matchVirtual, freq: 1}}
	case *query.Term:
		return s.orChineseSynonyms(s.orChinese(s.planWord(n), []string{n.Text}, a), n)
	case *query.Phrase:
		return s.orChinese(s.planPhrase(n.Terms, a), n.Terms, a)
	case *query.Affix:
		return s.orChinese(s.planExpansion(KindText, n, s.fieldMask(a), 1, a.Weight, true), []string{n.Text}, a)
	case *query.Wildcard:
		return s.planExpansion(KindText, n, s.fieldMask(a), 1, a.Weight, true)
	case *query.Fuzzy:
		return s.planExpansion(KindText, n, s.fieldMask(a), 1, a.Weight, true)
	case *query.Tags:
		return s.planTags(n)
	case *query.Missing:
		return s.planMissing(n)
	case *query.NumericRange:
		return s.planNumericRange(n)
	case *query.GeoRadius:
		return s.planGeoRadius(n)
	case *query.KNN:
		return s.planKNN(n)
	case *query.VectorRange:
		return s.planVectorRange(n)
	case *query.GeoShape:
		return s.planShape(n)
	}
	return nil
}

func (s *searcher) ops(nodes []query.Node) []operator {
	ops := make([]operator, len(nodes))
	for i, n := range nodes {
		ops[i] = s.plan(n)
	}
	return ops
}

// newIntersection returns an operator that matches all of ops. It returns nil if one of ops is nil.
func (s *searcher) newIntersection(ops []operator, a *query.Attributes) operator {
	if slices.Contains(ops, nil) || len(ops) == 0 {
		return nil
	}
	if len(ops) == 1 {
		return ops[0]
	}
	n := &intersectOp{children: ops, weight: a.Weight, slop: a.Slop, inOrder: a.InOrder, searcher: s}
	if n.inOrder && n.slop < 0 {
		n.slop = math.MaxInt32
	}
	n.sortChildren()
	if n.slop >= 0 {
		s.spend(int(min(n.estimate(), float64(s.LiveDocs))), costMatch)
	}
	return n
}

// newUnion returns an operator that matches any of ops. Nil operators are ignored.
func (s *searcher) newUnion(ops []operator, weight float64) operator {
	ops = slices.DeleteFunc(ops, func(op operator) bool { return op == nil })
	switch len(ops) {
	case 0:
		return nil
	case 1:
		return ops[0]
	}
	return &unionOp{children: ops, weight: weight}
}

func (s *searcher) fieldMask(a *query.Attributes) FieldMask {
	if a.Fields == nil || s.Index.schema.NoFields && len(a.Fields) > 0 {
		return AllFields
	}
	fields := FieldMask{}
	for _, f := range a.Fields {
		fields = fields.Or(s.Index.textFields[f].mask)
	}
	return fields
}

// planTerm returns the operator for one term, or nil if no document contains the term in the given fields.
func (s *searcher) planTerm(kind int, text string, fields FieldMask, weight float64) *termOp {
	s.planSize++
	if !s.spend(len(s.Views), costLookup+time.Duration(len(text))) {
		return nil
	}
	s.termBuf = AppendTerm(s.termBuf[:0], kind, []byte(text))
	lists := make([]PostingList, len(s.Views))
	for v := range s.Views {
		lists[v] = s.postings(v, s.termBuf)
	}
	return s.newTermOp(kind, text, lists, fields, weight)
}

// planExpandedTerm is like planTerm, for a term that scanTerms has already located.
func (s *searcher) planExpandedTerm(kind int, refs []termRef, fields FieldMask, weight float64) *termOp {
	if !s.spend(len(s.Views), costTerm) {
		return nil
	}
	lists := make([]PostingList, len(s.Views))
	for _, ref := range refs {
		lists[ref.v] = s.postingsAt(ref.v, ref.ord)
	}
	return s.newTermOp(kind, string(refs[0].term[KindLen:]), lists, fields, weight)
}

// newTermOp computes the statistics of a term from its posting lists and returns its operator. It returns nil if the
// term has no matches or the search is over budget.
func (s *searcher) newTermOp(kind int, text string, lists []PostingList, fields FieldMask, weight float64) *termOp {
	t := &termOp{text: text, isTag: kind != KindText, views: s.Views, lists: lists, fields: fields}
	for v := range s.Views {
		l, steps := &lists[v], len(lists[v].Docs)
		if l.Dense != nil && fields == AllFields {
			steps = len(l.Dense.Bitset)
		}
		if !s.spend(steps, costEntry) {
			return nil
		}
		t.docFreq += s.Views[v].CountLive(l)
	}
	if !t.hasMatches() || !s.alloc(int(unsafe.Sizeof(*t))+int(BytesOf(lists))+len(text)) {
		return nil
	}
	t.idf, t.idfStd = computeIDF(s.LiveDocs, t.docFreq)
	t.result = match{kind: matchTerm, weight: weight, term: t}
	return t
}

// appendTermOp appends the operator for a term to ops, unless the term has no matches.
func (s *searcher) appendTermOp(ops []operator, kind int, text string, fields FieldMask, weight float64) []operator {
	if t := s.planTerm(kind, text, fields, weight); t != nil {
		ops = append(ops, t)
	}
	return ops
}

// planWord plans a query word as the union of the word, its synonym groups, its phonetic code and its stem.
func (s *searcher) planWord(n *query.Term) operator {
	fields := s.fieldMask(&n.Attributes)
	ops := s.appendTermOp(nil, KindText, n.Text, fields, n.Weight)
	if n.Verbatim || n.Text == "" {
		return s.newUnion(ops, 1)
	}
	for _, group := range s.Index.synonyms.Load().Groups([]byte(n.Text)) {
		if s.timedOut {
			return nil
		}
		ops = s.appendTermOp(ops, KindText, "~"+group, fields, 1)
	}
	if n.Phonetic && s.Index.schema.HasPhonetic(n.Fields) {
		ops = s.appendTermOp(ops, KindText, string(analysis.AppendPhonetic([]byte{'<'}, []byte(n.Text))), fields, 1)
	}
	stemmed := fields
	if fields != AllFields {
		stemmed = fields.AndNot(s.Index.noStemFields)
	}
	if !stemmed.IsEmpty() {
		stem := analysis.Stem(cmp.Or(s.options.Language, s.Index.schema.Language), []byte(n.Text))
		ops = s.appendTermOp(ops, KindText, "+"+stem, stemmed, 1)
		if stem != n.Text {
			ops = s.appendTermOp(ops, KindText, stem, stemmed, 1)
		}
	}
	return s.newUnion(ops, 1)
}

func (s *searcher) planPhrase(words []string, a *query.Attributes) operator {
	ops := make([]operator, len(words))
	for i, w := range words {
		if t := s.planTerm(KindText, w, s.fieldMask(a), 1); t != nil {
			ops[i] = t
		}
	}
	return s.newIntersection(ops, &query.Attributes{Weight: a.Weight, InOrder: true})
}

// normalizeTag returns a tag in the form in which the field indexes it.
func (s *searcher) normalizeTag(field int, tag string) string {
	if s.Index.schema.Fields[field].CaseSensitive {
		return tag
	}
	return string(analysis.Lower(nil, []byte(tag)))
}

func (s *searcher) planTags(n *query.Tags) operator {
	kind, weight := KindTag+n.Field, n.Weight
	if s.options.UnscoredTags {
		weight = 0
	}
	var ops []operator
	for _, value := range n.Values {
		switch value := value.(type) {
		case *query.Term:
			ops = s.appendTermOp(ops, kind, s.normalizeTag(n.Field, value.Text), AllFields, weight)
		case *query.Affix:
			folded := *value
			folded.Text = s.normalizeTag(n.Field, value.Text)
			ops = append(ops, s.planExpansion(kind, &folded, AllFields, 1, weight, false))
		case *query.Wildcard:
			folded := *value
			folded.Text = s.normalizeTag(n.Field, value.Text)
			ops = append(ops, s.planExpansion(kind, &folded, AllFields, 1, weight, false))
		}
	}
	return s.newUnion(ops, weight)
}

// planExpansion plans a prefix, suffix, infix, wildcard or fuzzy node by expanding it to the matching terms. A single
// expansion yields a plain termOp unless keepSingle is set.
func (s *searcher) planExpansion(kind int, n query.Node, fields FieldMask, termWeight, weight float64, keepSingle bool) operator {
	var terms [][]termRef
	limit := cmp.Or(s.options.MaxExpansions, defaultMaxExpansions)
	switch n := n.(type) {
	case *query.Affix:
		terms = s.affixTerms(kind, n, limit)
	case *query.Wildcard:
		pattern := []rune(n.Text)
		s.spend(len(pattern), costEntry)
		proceed := func(runes int) bool { return s.spend(runes, costEntry) }
		fits := s.metered(len(pattern), func(word []byte) bool { return matchWildcard(pattern, word, proceed) })
		terms = s.scanTerms(kind, nil, s.excludeDerived(kind, fits), limit)
	case *query.Fuzzy:
		f := newFuzzyMatcher(n.Text, n.Distance)
		s.spend(len(n.Text), costEntry)
		finds := func(word []byte) bool { return (len(word) > 0 || !n.NotEmpty) && f.matches(word) }
		terms = s.scanTerms(kind, nil, s.metered(f.band(), finds), limit)
	}
	e := &expansionOp{searcher: s, weight: weight}
	for _, refs := range terms {
		if t := s.planExpandedTerm(kind, refs, fields, termWeight); t != nil {
			e.terms = append(e.terms, t)
		}
	}
	switch {
	case len(e.terms) == 0:
		return nil
	case len(e.terms) == 1 && !keepSingle:
		return e.terms[0]
	}
	return e
}

// affixTerms returns up to limit terms that have the prefix, suffix or infix of n.
func (s *searcher) affixTerms(kind int, n *query.Affix, limit int) [][]termRef {
	affix := []byte(n.Text)
	s.spend(len(affix)/64, costEntry)
	switch {
	case len(affix) < cmp.Or(s.options.MinPrefix, defaultMinPrefix):
		return nil
	case n.Prefix && n.Suffix:
		has := func(word []byte) bool { return bytes.Contains(word, affix) }
		return s.scanTerms(kind, nil, s.excludeDerived(kind, has), limit)
	case n.Suffix:
		has := func(word []byte) bool { return bytes.HasSuffix(word, affix) }
		return s.scanTerms(kind, nil, s.excludeDerived(kind, has), limit)
	}
	return s.scanTerms(kind, affix, func([]byte) bool { return true }, limit)
}

// excludeDerived wraps a term predicate so that it rejects derived terms if a TEXT field has WITHSUFFIXTRIE. Without
// that option, stems match too, as in Redis.
func (s *searcher) excludeDerived(kind int, matches func(word []byte) bool) func(word []byte) bool {
	if kind != KindText || !slices.ContainsFunc(s.Index.schema.Fields, func(f schema.Field) bool {
		return f.Kind == schema.Text && f.SuffixTrie
	}) {
		return matches
	}
	return func(word []byte) bool {
		return (len(word) == 0 || bytes.IndexByte([]byte("+~<"), word[0]) < 0) && matches(word)
	}
}

// termRef locates a term in one segment.
type termRef struct {
	term   []byte
	v, ord int // index of the segment, and ordinal of the term
}

// scanTerms scans the term dictionaries for the terms of a kind that start with prefix and satisfy matches. It returns
// the first limit terms in sorted order, or all terms if limit is negative. Each element of the result lists the
// segments that contain one term.
func (s *searcher) scanTerms(kind int, prefix []byte, matches func(text []byte) bool, limit int) (terms [][]termRef) {
	begin := AppendTerm(nil, kind, prefix)
	var refs []termRef
	for v := range s.Views {
		dict := &s.Views[v].Terms
		if !s.spend(len(dict.prefixes), costEntry) { // an unsorted dictionary needs a full scan
			return nil
		}
		refs = refs[:0]
		dict.ScanPrefix(begin, func(i int, term []byte) bool {
			if limit >= 0 && len(terms) > limit && bytes.Compare(term, terms[limit][0].term) > 0 {
				return !dict.IsSorted()
			}
			if matches(term[KindLen:]) {
				refs = append(refs, termRef{term, v, i})
			}
			enough := limit >= 0 && len(refs) > limit && dict.IsSorted() // only a sorted scan can stop early
			return s.spend(1+len(term)/64, costTerm) && !enough
		})
		if !dict.IsSorted() {
			slices.SortFunc(refs, func(a, b termRef) int { return bytes.Compare(a.term, b.term) })
		}
		terms = mergeTermRefs(terms, refs, min(len(s.Views)-v, termRefsCapacity))
		if limit >= 0 {
			terms = terms[:min(len(terms), limit+1)]
		}
	}
	if limit >= 0 && len(terms) > limit {
		terms, s.truncated = terms[:limit], true
	}
	return terms
}

const termRefsCapacity = 4

// mergeTermRefs merges the sorted terms of another segment into terms, which is sorted too. The slice for a new term
// gets the given capacity.
func mergeTermRefs(terms [][]termRef, more []termRef, capacity int) [][]termRef {
	all := make([][]termRef, 0, len(terms)+len(more)/2)
	for _, ref := range more {
		order := -1
		for len(terms) > 0 && order < 0 {
			order = bytes.Compare(terms[0][0].term, ref.term)
			if order <= 0 {
				all, terms = append(all, terms[0]), terms[1:]
			}
		}
		if order != 0 {
			all = append(all, make([]termRef, 0, capacity))
		}
		all[len(all)-1] = append(all[len(all)-1], ref)
	}
	return append(all, terms...)
}

func (s *searcher) planMissing(n *query.Missing) operator {
	t := s.planTerm(KindMissing+n.Field, "", AllFields, 0)
	if t == nil {
		return nil
	}
	return &filterOp{add: t.findDocs, estimated: t.estimate(), result: match{kind: matchVirtual}, found: s.scratchBitset()}
}
