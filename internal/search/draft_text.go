package search

import (
	"cmp"
	"math"

	"vermilion/internal/search/analysis"
	"vermilion/internal/search/schema"
)

const (
	usualStemmed = 4
	usualSpoken  = 3
	usualGap     = 100
	stemWeight   = 0.2 // of a stem beside its word
)

// textField is what follows from the declaration of a TEXT field.
type textField struct {
	set                       fieldSet // its place among those of texts
	own, stem                 form     // of a word; its synonyms and its sound are like the word itself
	leastStemmed, leastSpoken int      // bytes of a word
}

// form is how a word counts each time that it stands in a field, or its stem does.
type form struct {
	weight uint32
	mark   uint16 // of a document that has it once: a number of marking.singles
}

// marking is how the marks of an index come about.
type marking struct {
	singles       []mark // of documents that have a word once
	noFrequencies bool
}

// addTextField declares field i, which has so many TEXT fields in front of it.
func (ix *Index) addTextField(i, before int, singles *marks) {
	s, f := ix.schema, &ix.schema.Fields[i]
	t := textField{set: fieldAt(before % mostTextFields), leastStemmed: math.MaxInt, leastSpoken: math.MaxInt}
	formOf := func(weight float64) form {
		weighed := max(1, uint32(weight))
		m := mark{freq: weighed, places: 1, fields: t.set}
		if s.NoFrequencies {
			m.freq = 1
		}
		if s.NoOffsets {
			m.places = 0
		}
		if s.NoFields {
			m.fields = allFields
		}
		return form{weighed, uint16(singles.number(&m))}
	}
	t.own, t.stem = formOf(f.Weight), formOf(f.Weight*stemWeight)
	if f.NoStem {
		ix.noStems = ix.noStems.or(t.set)
	} else {
		t.leastStemmed = cmp.Or(s.MinStemLen, usualStemmed)
	}
	if f.Phonetic != "" {
		t.leastSpoken = cmp.Or(s.MinPhoneticLen, usualSpoken)
	}
	ix.textFields[i] = t
}

// wording says which names a word or a tag of a passage stands for.
type wording struct {
	kind int // of the names

	// Of words:
	field    *textField
	stemmer  *analysis.Stemmer
	synonyms *schema.Synonyms
}

// draftText adds the words of the texts of field i, which stand behind a place, and moves that to the last one.
func (ix *Index) draftText(d *draft, texts [][]byte, language string, i int, place *uint32) {
	f := &ix.schema.Fields[i]
	if f.NoIndex {
		return
	}
	if language == analysis.Chinese {
		ix.hasChinese.Store(true)
	}
	how := wording{ofWords, &ix.textFields[i], analysis.StemmerFor(language), ix.synonyms.Load()}
	from := len(d.met)
	d.begin(how)
	for k, t := range texts {
		if k > 0 {
			*place += uint32(cmp.Or(ix.schema.MultiTextSlop, usualGap) - 1)
		}
		if len(t) == 0 && f.IndexEmpty {
			*place++
			d.add(nil, digestOf(nil), *place)
			continue
		}
		d.cutter.Reset(t, language)
		ix.cutWords(d, place)
	}
	d.length += uint32(len(d.met)-from) * how.field.own.weight
}

// cutWords adds the words of the cutter's text.
func (ix *Index) cutWords(d *draft, place *uint32) {
	c := &d.cutter
	for next := c.Next(); next != nil; next = c.Next() {
		of := digestOf(next)
		if set(ix.mayStop[:]).has(ix.stopBit(of)) && ix.stopWords[string(next)] {
			continue
		}
		if c.Copied {
			next = d.keep(next)
		}
		*place++
		d.add(next, of, *place)
		if c.Bigram != nil {
			d.add(c.Bigram, digestOf(c.Bigram), *place)
		}
	}
}

// eachForm calls f with all else by which a word is found: its stem, the groups of its synonyms and its sound, each
// with its sign in front. A form is valid during the call.
func (d *draft) eachForm(w *word, how *wording, f func(form []byte)) {
	if len(w.text) >= how.field.leastStemmed {
		var differs bool
		d.form, differs = how.stemmer.AppendStem(append(d.form[:0], '+'), w.text, w.digest.low)
		if differs {
			f(d.form)
		}
	}
	for _, group := range how.synonyms.Groups(w.text) {
		d.form = append(append(d.form[:0], '~'), group...)
		f(d.form)
	}
	if len(w.text) >= how.field.leastSpoken {
		d.form = analysis.AppendPhonetic(append(d.form[:0], '<'), w.text)
		if len(d.form) > 1 {
			f(d.form)
		}
	}
}

// learnStems has the stemmers meet the words of a long document before the index is locked. They remember words, and
// take microseconds for one that they do not know.
func (d *draft) learnStems() {
	if len(d.words) <= fewWords {
		return
	}
	for i := range d.passages {
		p := &d.passages[i]
		for _, w := range d.wordsOf(i) {
			if p.kind == ofWords && len(w.text) >= p.field.leastStemmed {
				d.form, _ = p.stemmer.AppendStem(d.form[:0], w.text, w.digest.low)
			}
		}
	}
}
