package exec

import (
	"cmp"
	"math"
	"slices"
	"time"
	"unsafe"

	"vermilion/internal/search/analysis"
	"vermilion/internal/search/bm25"
	"vermilion/internal/search/query"
	"vermilion/internal/search/segment"
)

// plan returns the operator for a query node, or nil if the node cannot match any document.
func (s *searcher) plan(n query.Node) operator {
	op := s.planNode(n)
	// Nested query nodes can share one operator, as when a union has a single child. For FT.PROFILE, attribute such an
	// operator to the innermost node.
	if s.origins != nil && op != nil && s.origins[op] == nil {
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
		return s.newIntersection(s.planAll(n.Children), a)
	case *query.Or:
		return s.newUnion(s.planAll(n.Children), a.Weight)
	case *query.Not:
		return &notOp{child: s.plan(n.Child), views: s.Views, lastID: s.lastDocID(), matches: s.scratchBitset(),
			result: match{kind: matchVirtual, weight: a.Weight}}
	case *query.Optional:
		return &optionalOp{child: s.plan(n.Child), weight: a.Weight, views: s.Views, lastID: s.lastDocID(),
			result: match{kind: matchVirtual, freq: 1}}
	case *query.Term:
		return s.orSplit(s.orSynonyms(s.orChinese(s.planWord(n), []string{n.Text}, a), n), n.Split, a)
	case *query.Phrase:
		return s.orSplit(s.orChinese(s.planPhrase(n.Terms, a), n.Terms, a), n.Split, a)
	case *query.Affix:
		return s.orChinese(s.planExpansion(segment.KindText, n, s.fieldMask(a), a.Weight, true), []string{n.Text}, a)
	case *query.Wildcard:
		return s.planExpansion(segment.KindText, n, s.fieldMask(a), a.Weight, true)
	case *query.Fuzzy:
		return s.planExpansion(segment.KindText, n, s.fieldMask(a), a.Weight, true)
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

func (s *searcher) planAll(nodes []query.Node) []operator {
	ops := make([]operator, len(nodes))
	for i, n := range nodes {
		ops[i] = s.plan(n)
	}
	return ops
}

// newIntersection returns the intersection of ops. A nil operator matches nothing, so the result is nil if any of ops
// is nil.
func (s *searcher) newIntersection(ops []operator, a *query.Attributes) operator {
	if slices.Contains(ops, nil) || len(ops) == 0 {
		return nil
	}
	if len(ops) == 1 {
		return ops[0]
	}
	op := &intersectOp{children: ops, weight: a.Weight, slop: a.Slop, inOrder: a.InOrder, searcher: s}
	if op.inOrder && op.slop < 0 {
		op.slop = math.MaxInt32
	}
	op.sortChildren()
	if op.slop >= 0 {
		s.spend(int(min(op.estimate(), float64(s.LiveDocs))), costMatch)
	}
	return op
}

// newUnion returns the union of ops. Nil operators are ignored.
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

func (s *searcher) fieldMask(a *query.Attributes) segment.FieldMask {
	if a.Fields == nil || (s.Index.Schema().NoFields && len(a.Fields) > 0) {
		return segment.AllFields
	}
	return s.Index.TextFieldMask(a.Fields)
}

// planTerm returns the operator for one term, or nil if no document contains the term in the given fields.
func (s *searcher) planTerm(kind int, text string, fields segment.FieldMask, weight float64) *termOp {
	s.planSize++
	if !s.spend(len(s.Views), costLookup+time.Duration(len(text))) {
		return nil
	}
	s.termBuf = segment.AppendTerm(s.termBuf[:0], kind, []byte(text))
	lists := make([]segment.PostingList, len(s.Views))
	for segIdx := range s.Views {
		lists[segIdx] = s.postings(segIdx, s.termBuf)
	}
	return s.newTermOp(kind, text, lists, fields, weight)
}

// planExpandedTerm is like planTerm with weight 1, but skips the dictionary lookups. refs, which comes from scanTerms,
// gives the term's ordinal in each segment that contains it.
func (s *searcher) planExpandedTerm(kind int, refs []termRef, fields segment.FieldMask) *termOp {
	if !s.spend(len(s.Views), costTerm) {
		return nil
	}
	lists := make([]segment.PostingList, len(s.Views))
	for _, ref := range refs {
		lists[ref.segIdx] = s.postingsAt(ref.segIdx, ref.ord)
	}
	return s.newTermOp(kind, string(refs[0].term[segment.KindLen:]), lists, fields, 1)
}

// newTermOp computes the statistics of a term from its posting lists and returns its operator. It returns nil if the
// term has no matches or the search is over budget.
func (s *searcher) newTermOp(
	kind int, text string, lists []segment.PostingList, fields segment.FieldMask, weight float64,
) *termOp {
	t := &termOp{text: text, isTag: kind != segment.KindText, views: s.Views, lists: lists, fields: fields}
	for segIdx := range s.Views {
		l, steps := &lists[segIdx], len(lists[segIdx].Docs)
		if l.Dense != nil && fields == segment.AllFields {
			steps = len(l.Dense.Bitset)
		}
		if !s.spend(steps, costEntry) {
			return nil
		}
		t.docFreq += s.Views[segIdx].CountLive(l)
	}
	if !t.hasMatches() || !s.alloc(int(unsafe.Sizeof(*t))+int(segment.BytesOf(lists))+len(text)) {
		return nil
	}
	t.idf, t.idfStd = bm25.LegacyIDF(s.LiveDocs, t.docFreq), bm25.IDF(s.LiveDocs, t.docFreq)
	t.result = match{kind: matchTerm, weight: weight, term: t}
	return t
}

// appendTermOp appends the operator for a term to ops, unless the term has no matches.
func (s *searcher) appendTermOp(
	ops []operator, kind int, text string, fields segment.FieldMask, weight float64,
) []operator {
	if t := s.planTerm(kind, text, fields, weight); t != nil {
		ops = append(ops, t)
	}
	return ops
}

// planWord plans a query word as the union of the word, its synonym groups, its phonetic code and its stem.
func (s *searcher) planWord(n *query.Term) operator {
	fields := s.fieldMask(&n.Attributes)
	ops := s.appendTermOp(nil, segment.KindText, n.Text, fields, n.Weight)
	if n.Verbatim || n.Text == "" {
		return s.newUnion(ops, 1)
	}
	for _, group := range s.Index.Synonyms().Groups([]byte(n.Text)) {
		if s.timedOut {
			return nil
		}
		ops = s.appendTermOp(ops, segment.KindText, string(segment.SynonymPrefix)+group, fields, 1)
		for _, words := range s.Index.SynonymPhrases(group) {
			if op := s.planPhrase(words, &n.Attributes); op != nil {
				ops = append(ops, op)
			}
		}
	}
	if n.Phonetic && s.Index.Schema().HasPhonetic(n.Fields) {
		code := analysis.AppendPhonetic([]byte{segment.PhoneticPrefix}, []byte(n.Text))
		ops = s.appendTermOp(ops, segment.KindText, string(code), fields, 1)
	}
	stemmed := fields
	if fields != segment.AllFields {
		stemmed = fields.AndNot(s.Index.NoStemFields())
	}
	if !stemmed.IsEmpty() {
		stem := analysis.Stem(cmp.Or(s.options.Language, s.Index.Schema().Language), []byte(n.Text))
		ops = s.appendTermOp(ops, segment.KindText, string(segment.StemPrefix)+stem, stemmed, 1)
		if stem != n.Text {
			ops = s.appendTermOp(ops, segment.KindText, stem, stemmed, 1)
		}
	}
	return s.newUnion(ops, 1)
}

func (s *searcher) planPhrase(words []string, a *query.Attributes) operator {
	ops := make([]operator, len(words))
	for i, w := range words {
		if t := s.planTerm(segment.KindText, w, s.fieldMask(a), 1); t != nil {
			ops[i] = t
		}
	}
	op := s.newIntersection(ops, &query.Attributes{Weight: a.Weight, InOrder: true})
	if and, ok := op.(*intersectOp); ok {
		and.isPhrase = true
	}
	return op
}

// orSplit returns the union of op and the phrase of the words, if there are any; see query.Term.Split.
func (s *searcher) orSplit(op operator, words []string, a *query.Attributes) operator {
	if len(words) == 0 {
		return op
	}
	return s.newUnion([]operator{op, s.orChinese(s.planPhrase(words, a), words, a)}, 1)
}

// normalizeTag returns a tag in the form in which the field indexes it.
func (s *searcher) normalizeTag(field int, tag string) string {
	if s.Index.Schema().Fields[field].CaseSensitive {
		return tag
	}
	return s.Index.Schema().Analysis.NormalizeString(tag)
}

func (s *searcher) planTags(n *query.Tags) operator {
	kind, weight := segment.KindTag+n.Field, n.Weight
	if s.options.UnscoredTags {
		weight = 0
	}
	var ops []operator
	for _, value := range n.Values {
		switch value := value.(type) {
		case *query.Term:
			ops = s.appendTermOp(ops, kind, s.normalizeTag(n.Field, value.Text), segment.AllFields, weight)
		case *query.Affix:
			normalized := *value
			normalized.Text = s.normalizeTag(n.Field, value.Text)
			ops = append(ops, s.planExpansion(kind, &normalized, segment.AllFields, weight, false))
		case *query.Wildcard:
			normalized := *value
			normalized.Text = s.normalizeTag(n.Field, value.Text)
			ops = append(ops, s.planExpansion(kind, &normalized, segment.AllFields, weight, false))
		}
	}
	return s.newUnion(ops, weight)
}

func (s *searcher) planMissing(n *query.Missing) operator {
	t := s.planTerm(segment.KindMissing+n.Field, "", segment.AllFields, 0)
	if t == nil {
		return nil
	}
	return &filterOp{
		add: t.findDocs, estimated: t.estimate(), result: match{kind: matchVirtual}, matches: s.scratchBitset(),
	}
}

// planKeys returns an operator that matches the documents of Options.Keys.
func (s *searcher) planKeys() *filterOp {
	docs := make([][]uint16, len(s.Views))
	op := &filterOp{result: match{kind: matchVirtual, weight: 1}, matches: s.scratchBitset()}
	op.add = func(segIdx int, dst segment.Bitset) { dst.AddAll(docs[segIdx]) }
	for _, id := range s.KeyIDs {
		if segIdx, doc := s.locate(id); segIdx >= 0 {
			docs[segIdx] = append(docs[segIdx], doc)
			op.estimated++
		}
	}
	return op
}

// restrictToKeys intersects root with the documents of Options.Keys.
func (s *searcher) restrictToKeys(root operator) operator {
	if root == nil {
		return nil
	}
	op := s.planKeys()
	if and, ok := root.(*intersectOp); ok {
		and.children = append([]operator{op}, and.children...)
		and.sortChildren()
		return and
	}
	return s.newIntersection([]operator{op, root}, &query.Attributes{Weight: 1, Slop: -1})
}
