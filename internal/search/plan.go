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
	s.width++
	s.spend(1, perName+time.Duration(s.documents/64)*perSetWord)
	s.late = s.late || s.options.isOver()
	if s.late {
		return nil
	}
	a := n.Common()
	switch n := n.(type) {
	case *query.All:
		return &everything{s.views, s.documents, record{kind: ofNothing, freq: 1, weight: 1}}
	case *query.And:
		return s.and(s.parts(n.Children), a)
	case *query.Or:
		return s.or(s.parts(n.Children), a.Weight)
	case *query.Not:
		return &inversion{part: s.part(n.Child), views: s.views, last: s.lastDocument(), found: s.scratch(),
			own: record{kind: ofNothing, weight: a.Weight}}
	case *query.Optional:
		return &option{part: s.part(n.Child), weight: a.Weight, views: s.views, last: s.lastDocument(),
			own: record{kind: ofNothing, freq: 1}}
	case *query.Term:
		return s.orChineseSynonyms(s.orChinese(s.word(n), []string{n.Text}, a), n)
	case *query.Phrase:
		return s.orChinese(s.phrase(n.Terms, a), n.Terms, a)
	case *query.Affix:
		return s.orChinese(s.expand(ofWords, n, s.fieldsOf(a), 1, a.Weight, true), []string{n.Text}, a)
	case *query.Wildcard:
		return s.expand(ofWords, n, s.fieldsOf(a), 1, a.Weight, true)
	case *query.Fuzzy:
		return s.expand(ofWords, n, s.fieldsOf(a), 1, a.Weight, true)
	case *query.Tags:
		return s.tags(n)
	case *query.Missing:
		return s.missing(n)
	case *query.NumericRange:
		return s.numbers(n)
	case *query.GeoRadius:
		return s.near(n)
	case *query.KNN:
		return s.nearest(n)
	case *query.VectorRange:
		return s.within(n)
	case *query.GeoShape:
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
	n := &intersection{parts: parts, weight: a.Weight, slop: a.Slop, inOrder: a.InOrder, search: s}
	if n.inOrder && n.slop < 0 {
		n.slop = math.MaxInt32
	}
	n.arrange()
	if n.slop >= 0 {
		s.spend(int(min(n.estimate(), float64(s.documents))), perRecord)
	}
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
		fields = fields.or(s.ix.textFields[f].set)
	}
	return fields
}

// term returns what finds a word or a tag, or nil if no document has it.
func (s *search) term(kind int, text string, fields fieldSet, weight float64) *term {
	s.width++
	if !s.spend(len(s.views), perLookup+time.Duration(len(text))) {
		return nil
	}
	s.name = appendName(s.name[:0], kind, []byte(text))
	lists := make([]list, len(s.views))
	for v := range s.views {
		lists[v] = s.list(v, s.name)
	}
	return s.termOf(kind, text, lists, fields, weight)
}

// seen is term for a name that was found before.
func (s *search) seen(kind int, name []sighting, fields fieldSet, weight float64) *term {
	if !s.spend(len(s.views), perName) {
		return nil
	}
	lists := make([]list, len(s.views))
	for _, at := range name {
		lists[at.v] = s.listAt(at.v, at.i)
	}
	return s.termOf(kind, string(name[0].name[kindBytes:]), lists, fields, weight)
}

func (s *search) termOf(kind int, text string, lists []list, fields fieldSet, weight float64) *term {
	t := &term{text: text, isTag: kind != ofWords, views: s.views, lists: lists, fields: fields}
	for v := range s.views {
		l, steps := &lists[v], len(lists[v].docs)
		if l.dense != nil && fields == allFields {
			steps = len(l.dense.set)
		}
		if !s.spend(steps, perEntry) {
			return nil
		}
		t.documents += s.views[v].livingOf(l)
	}
	if !t.exists() || !s.alloc(int(unsafe.Sizeof(*t))+int(bytesOf(lists))+len(text)) {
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

func (s *search) word(n *query.Term) part {
	fields := s.fieldsOf(&n.Attributes)
	parts := s.add(nil, ofWords, n.Text, fields, n.Weight)
	if n.Verbatim || n.Text == "" {
		return s.or(parts, 1)
	}
	for _, group := range s.ix.synonyms.Load().Groups([]byte(n.Text)) {
		if s.late {
			return nil
		}
		parts = s.add(parts, ofWords, "~"+group, fields, 1)
	}
	if n.Phonetic && s.ix.schema.HasPhonetic(n.Fields) {
		parts = s.add(parts, ofWords, string(analysis.AppendPhonetic([]byte{'<'}, []byte(n.Text))), fields, 1)
	}
	stemmed := fields
	if fields != allFields {
		stemmed = fields.minus(s.ix.noStems)
	}
	if !stemmed.empty() {
		stem := analysis.Stem(cmp.Or(s.options.Language, s.ix.schema.Language), []byte(n.Text))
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
	return string(analysis.Lower(nil, []byte(tag)))
}

func (s *search) tags(n *query.Tags) part {
	kind, weight := ofTags+n.Field, n.Weight
	if s.options.UnscoredTags {
		weight = 0
	}
	var parts []part
	for _, value := range n.Values {
		switch value := value.(type) {
		case *query.Term:
			parts = s.add(parts, kind, s.folded(n.Field, value.Text), allFields, weight)
		case *query.Affix:
			folded := *value
			folded.Text = s.folded(n.Field, value.Text)
			parts = append(parts, s.expand(kind, &folded, allFields, 1, weight, false))
		case *query.Wildcard:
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
	most := cmp.Or(s.options.MaxExpansions, usualExpansions)
	switch n := n.(type) {
	case *query.Affix:
		names = s.affix(kind, n, most)
	case *query.Wildcard:
		pattern := []rune(n.Text)
		s.spend(len(pattern), perEntry)
		goOn := func(letters int) bool { return s.spend(letters, perEntry) }
		fits := s.priced(len(pattern), func(word []byte) bool { return matches(pattern, word, goOn) })
		names = s.spread(kind, nil, s.asWritten(kind, fits), most)
	case *query.Fuzzy:
		f := newFuzzy(n.Text, n.Distance)
		s.spend(len(n.Text), perEntry)
		finds := func(word []byte) bool { return (len(word) > 0 || !n.NotEmpty) && f.finds(word) }
		names = s.spread(kind, nil, s.priced(f.band(), finds), most)
	}
	e := &expansion{search: s, weight: weight}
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
	s.spend(len(affix)/64, perEntry)
	switch {
	case len(affix) < cmp.Or(s.options.MinPrefix, usualPrefix):
		return nil
	case n.Prefix && n.Suffix:
		has := func(word []byte) bool { return bytes.Contains(word, affix) }
		return s.spread(kind, nil, s.asWritten(kind, has), most)
	case n.Suffix:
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
	v, i int // the view, and the name's number there
}

// spread returns the first names of a kind that begin with a prefix and match, in order; all if most is negative. For
// each name there are its sightings.
func (s *search) spread(kind int, prefix []byte, matches func(text []byte) bool, most int) (names [][]sighting) {
	begin := appendName(nil, kind, prefix)
	var here []sighting
	for v := range s.views {
		of := &s.views[v].names
		if !s.spend(len(of.starts), perEntry) { // of a journal all are looked at
			return nil
		}
		here = here[:0]
		of.beginning(begin, func(i int, name []byte) bool {
			if most >= 0 && len(names) > most && bytes.Compare(name, names[most][0].name) > 0 {
				return !of.inOrder()
			}
			if matches(name[kindBytes:]) {
				here = append(here, sighting{name, v, i})
			}
			enough := most >= 0 && len(here) > most && of.inOrder() // those in no order are all needed
			return s.spend(1+len(name)/64, perName) && !enough
		})
		if !of.inOrder() {
			slices.SortFunc(here, func(a, b sighting) int { return bytes.Compare(a.name, b.name) })
		}
		names = merged(names, here, min(len(s.views)-v, fewViews))
		if most >= 0 {
			names = names[:min(len(names), most+1)]
		}
	}
	if most >= 0 && len(names) > most {
		names, s.cut = names[:most], true
	}
	return names
}

const fewViews = 4

// merged returns names with the sightings of another view. Both are in order. A new name gets room for so many.
func merged(names [][]sighting, more []sighting, room int) [][]sighting {
	all := make([][]sighting, 0, len(names)+len(more)/2)
	for _, at := range more {
		order := -1
		for len(names) > 0 && order < 0 {
			order = bytes.Compare(names[0][0].name, at.name)
			if order <= 0 {
				all, names = append(all, names[0]), names[1:]
			}
		}
		if order != 0 {
			all = append(all, make([]sighting, 0, room))
		}
		all[len(all)-1] = append(all[len(all)-1], at)
	}
	return append(all, names...)
}

func (s *search) missing(n *query.Missing) part {
	t := s.term(ofMissing+n.Field, "", allFields, 0)
	if t == nil {
		return nil
	}
	return &matching{add: t.find, number: t.estimate(), own: record{kind: ofNothing}, found: s.scratch()}
}
