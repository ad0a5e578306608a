package search

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/search/text"
)

const (
	usualExpansions = 200 // words for which a prefix or the like stands
	usualPrefix     = 2   // bytes: shorter ones stand for nothing
)

// part returns what carries out a node of a query, or nil if no document matches.
func (s *search) part(n query.Node) part {
	p := s.partOf(n)
	if s.origins != nil && p != nil && s.origins[p] == nil { // an Or with one part is that part
		s.origins[p] = n
	}
	return p
}

func (s *search) partOf(n query.Node) part {
	if s.late = s.late || s.options.isOver(); s.late {
		return nil
	}
	a := n.Common()
	switch n := n.(type) {
	case *query.All:
		return &everything{s.views, s.documents, record{kind: ofNothing, freq: 1, weight: 1}}
	case *query.And:
		return s.and(s.parts(n.Parts), a)
	case *query.Or:
		return s.or(s.parts(n.Parts), a.Weight)
	case *query.Not:
		return &inversion{part: s.part(n.Part), views: s.views, last: s.lastDocument(),
			own: record{kind: ofNothing, weight: a.Weight}}
	case *query.Optional:
		return &option{part: s.part(n.Part), weight: a.Weight, views: s.views, last: s.lastDocument(),
			own: record{kind: ofNothing, freq: 1}}
	case *query.Word:
		return s.orChineseSynonyms(s.orChinese(s.word(n), []string{n.Text}, a), n)
	case *query.Phrase:
		return s.orChinese(s.phrase(n.Words, a), n.Words, a)
	case *query.Affix:
		return s.orChinese(s.expand(ofWords, n, s.fieldsOf(a), 1, a.Weight, true), []string{n.Text}, a)
	case *query.Pattern:
		return s.expand(ofWords, n, s.fieldsOf(a), 1, a.Weight, true)
	case *query.Fuzzy:
		return s.expand(ofWords, n, s.fieldsOf(a), 1, a.Weight, true)
	case *query.Tags:
		return s.tags(n)
	case *query.Missing:
		return s.missing(n)
	case *query.Numbers:
		return s.numbers(n)
	case *query.Near:
		return s.near(n)
	case *query.Nearest:
		return s.nearest(n)
	case *query.Within:
		return s.within(n)
	case *query.Shape:
		return s.shape(n)
	}
	return nil
}

func (s *search) parts(nodes []query.Node) []part {
	parts := make([]part, len(nodes))
	for i, n := range nodes {
		parts[i] = s.part(n)
	}
	return parts
}

func (s *search) and(parts []part, a *query.Attributes) part {
	if slices.Contains(parts, nil) || len(parts) == 0 {
		return nil
	}
	if len(parts) == 1 {
		return parts[0]
	}
	n := &intersection{parts: parts, weight: a.Weight, slop: a.Slop, inOrder: a.InOrder}
	if n.inOrder && n.slop < 0 {
		n.slop = math.MaxInt32
	}
	n.arrange()
	return n
}

// or is the documents that match one part. Those that are nil match none.
func (s *search) or(parts []part, weight float64) part {
	parts = slices.DeleteFunc(parts, func(p part) bool { return p == nil })
	switch len(parts) {
	case 0:
		return nil
	case 1:
		return parts[0]
	}
	return &union{parts: parts, weight: weight}
}

func (s *search) fieldsOf(a *query.Attributes) fieldSet {
	if a.Fields == nil || s.ix.schema.NoFields && len(a.Fields) > 0 {
		return allFields
	}
	fields := fieldSet{}
	for _, f := range a.Fields {
		fields = fields.or(s.ix.textFields[f])
	}
	return fields
}

// term returns what finds a word or a tag, or nil if no document has it.
func (s *search) term(kind int, text string, fields fieldSet, weight float64) *term {
	s.name = appendName(s.name[:0], kind, []byte(text))
	lists := make([]list, len(s.views))
	for v := range s.views {
		lists[v] = s.list(v, s.name)
	}
	return s.termOf(kind, text, lists, fields, weight)
}

// seen is term for a name that was found before.
func (s *search) seen(kind int, name []sighting, fields fieldSet, weight float64) *term {
	lists := make([]list, len(s.views))
	for _, at := range name {
		lists[at.v] = s.listAt(at.v, at.i)
	}
	return s.termOf(kind, string(name[0].name[kindBytes:]), lists, fields, weight)
}

func (s *search) termOf(kind int, text string, lists []list, fields fieldSet, weight float64) *term {
	t := &term{text: text, isTag: kind != ofWords, views: s.views, lists: lists, fields: fields}
	for v := range s.views {
		t.documents += s.views[v].livingOf(&lists[v])
	}
	if !t.exists() {
		return nil
	}
	t.idf, t.idfStd = rarity(s.documents, t.documents)
	t.own = record{kind: ofTerm, weight: weight, term: t}
	return t
}

// add appends what finds a word or a tag, unless no document has it.
func (s *search) add(parts []part, kind int, text string, fields fieldSet, weight float64) []part {
	if t := s.term(kind, text, fields, weight); t != nil {
		parts = append(parts, t)
	}
	return parts
}

func (s *search) word(n *query.Word) part {
	fields := s.fieldsOf(&n.Attributes)
	parts := s.add(nil, ofWords, n.Text, fields, n.Weight)
	if n.Verbatim || n.Text == "" {
		return s.or(parts, 1)
	}
	for _, group := range (*s.ix.synonyms.Load())[n.Text] {
		parts = s.add(parts, ofWords, "~"+group, fields, 1)
	}
	if n.Phonetic && s.ix.schema.Phonetic(n.Fields) {
		parts = s.add(parts, ofWords, string(text.Sound([]byte{'<'}, []byte(n.Text))), fields, 1)
	}
	stemmed := fields
	if fields != allFields {
		stemmed = fields.minus(s.ix.noStems)
	}
	if !stemmed.empty() {
		stem := text.Stem(cmp.Or(s.options.Language, s.ix.schema.Language), []byte(n.Text))
		parts = s.add(parts, ofWords, "+"+stem, stemmed, 1)
		if stem != n.Text {
			parts = s.add(parts, ofWords, stem, stemmed, 1)
		}
	}
	return s.or(parts, 1)
}

func (s *search) phrase(words []string, a *query.Attributes) part {
	parts := make([]part, len(words))
	for i, w := range words {
		if t := s.term(ofWords, w, s.fieldsOf(a), 1); t != nil {
			parts[i] = t
		}
	}
	return s.and(parts, &query.Attributes{Weight: a.Weight, InOrder: true})
}

// folded is a text as the tags of a field are kept.
func (s *search) folded(field int, tag string) string {
	if s.ix.schema.Fields[field].CaseSensitive {
		return tag
	}
	return string(text.Lower(nil, []byte(tag)))
}

func (s *search) tags(n *query.Tags) part {
	kind, weight := ofTags+n.Field, n.Weight
	if s.options.TagsOnlyFind {
		weight = 0
	}
	var parts []part
	for _, value := range n.Values {
		switch value := value.(type) {
		case *query.Word:
			parts = s.add(parts, kind, s.folded(n.Field, value.Text), allFields, weight)
		case *query.Affix:
			folded := *value
			folded.Text = s.folded(n.Field, value.Text)
			parts = append(parts, s.expand(kind, &folded, allFields, 1, weight, false))
		case *query.Pattern:
			folded := *value
			folded.Text = s.folded(n.Field, value.Text)
			parts = append(parts, s.expand(kind, &folded, allFields, 1, weight, false))
		}
	}
	return s.or(parts, weight)
}

// expand returns what finds the words or tags for which a node stands. If there is only one, always says whether it is
// an expansion nevertheless.
func (s *search) expand(kind int, n query.Node, fields fieldSet, each, weight float64, always bool) part {
	var names [][]sighting
	most := cmp.Or(s.options.MostExpansions, usualExpansions)
	switch n := n.(type) {
	case *query.Affix:
		names = s.affix(kind, n, most)
	case *query.Pattern:
		pattern := []rune(n.Text)
		names = s.spread(kind, nil, s.asWritten(kind, func(word []byte) bool { return matches(pattern, word) }), most)
	case *query.Fuzzy:
		f := newFuzzy(n.Text, n.Distance)
		names = s.spread(kind, nil, f.finds, most)
	}
	e := &expansion{weight: weight}
	for _, name := range names {
		if t := s.seen(kind, name, fields, each); t != nil {
			e.terms = append(e.terms, t)
		}
	}
	switch {
	case len(e.terms) == 0:
		return nil
	case len(e.terms) == 1 && !always:
		return e.terms[0]
	}
	return e
}

func (s *search) affix(kind int, n *query.Affix, most int) [][]sighting {
	affix := []byte(n.Text)
	switch {
	case len(affix) < cmp.Or(s.options.LeastPrefix, usualPrefix):
		return nil
	case n.Begin && n.End:
		has := func(word []byte) bool { return bytes.Contains(word, affix) }
		return s.spread(kind, nil, s.asWritten(kind, has), most)
	case n.End:
		has := func(word []byte) bool { return bytes.HasSuffix(word, affix) }
		return s.spread(kind, nil, s.asWritten(kind, has), most)
	}
	return s.spread(kind, affix, func([]byte) bool { return true }, most)
}

// asWritten returns what matches words, or tags, only as somebody has written them if the index has WITHSUFFIXTRIE.
// Without that their stems match as well, as in Redis.
func (s *search) asWritten(kind int, matches func(word []byte) bool) func(word []byte) bool {
	if kind != ofWords || !slices.ContainsFunc(s.ix.schema.Fields, func(f schema.Field) bool {
		return f.Kind == schema.Text && f.SuffixTrie
	}) {
		return matches
	}
	return func(word []byte) bool {
		return (len(word) == 0 || bytes.IndexByte([]byte("+~<"), word[0]) < 0) && matches(word)
	}
}

// sighting is a name that a view has.
type sighting struct {
	name []byte
	head uint64 // of the name
	v, i int    // the view, and the name's number there
}

func (a sighting) compare(b sighting) int {
	if a.head != b.head { // mostly
		return cmp.Compare(a.head, b.head)
	}
	return bytes.Compare(a.name, b.name)
}

// spread returns the first names of a kind that begin with a prefix and match, in order; all if most is negative. For
// each name there are its sightings.
func (s *search) spread(kind int, prefix []byte, matches func(text []byte) bool, most int) (names [][]sighting) {
	var all []sighting
	for v := range s.views {
		of, found := &s.views[v].names, 0
		of.beginning(appendName(nil, kind, prefix), func(i int, name []byte) bool {
			if matches(name[kindBytes:]) {
				all = append(all, sighting{name, head(name), v, i})
				found++
			}
			return found != most+1 || !of.inOrder() // those in no order are all needed
		})
	}
	slices.SortFunc(all, sighting.compare)
	for from, to := 0, 0; from < len(all); from = to {
		if len(names) == most {
			s.cut = true
			break
		}
		for to = from + 1; to < len(all) && all[to].compare(all[from]) == 0; to++ {
		}
		names = append(names, all[from:to])
	}
	return names
}

func (s *search) missing(n *query.Missing) part {
	t := s.term(ofMissing+n.Field, "", allFields, 0)
	if t == nil {
		return nil
	}
	m := &matching{views: make([]set, len(s.views)), number: t.estimate(), own: record{kind: ofNothing}}
	for v := range s.views {
		m.views[v] = newSet(s.views[v].n)
		t.find(v, m.views[v])
	}
	return m
}
