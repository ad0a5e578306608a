package search

import (
	"cmp"
	"math"

	"vermilion/internal/search/analysis"
	"vermilion/internal/search/schema"
)

const (
	defaultMinStemLen     = 4
	defaultMinPhoneticLen = 3
	defaultMultiTextSlop  = 100
	stemWeight            = 0.2 // of a stem beside its word
)

// textField is what follows from the declaration of a TEXT field.
type textField struct {
	mask                       FieldMask // its place among those of texts
	exact, stem                term      // of a word; its synonyms and its sound are like the word itself
	minStemLen, minPhoneticLen int       // bytes of a word
}

// term is how a word counts each time that it stands in a field, or its stem does.
type term struct {
	weight uint32
	infoID uint16 // of a document that has it once: a number of marking.singles
}

// PostingFormat is how the marks of an index come about.
type PostingFormat struct {
	Singles       []PostingInfo // of documents that have a word once
	NoFrequencies bool
}

// addTextField declares field i, which has so many TEXT fields in front of it.
func (ix *Index) addTextField(i, textIndex int, singles *InfoTable) {
	s, f := ix.schema, &ix.schema.Fields[i]
	t := textField{mask: FieldBit(textIndex % MaxTextFields), minStemLen: math.MaxInt, minPhoneticLen: math.MaxInt}
	weightOf := func(weight float64) term {
		freq := max(1, uint32(weight))
		m := PostingInfo{Freq: freq, NumPositions: 1, Fields: t.mask}
		if s.NoFrequencies {
			m.Freq = 1
		}
		if s.NoOffsets {
			m.NumPositions = 0
		}
		if s.NoFields {
			m.Fields = AllFields
		}
		return term{freq, uint16(singles.Intern(&m))}
	}
	t.exact, t.stem = weightOf(f.Weight), weightOf(f.Weight*stemWeight)
	if f.NoStem {
		ix.noStemFields = ix.noStemFields.Or(t.mask)
	} else {
		t.minStemLen = cmp.Or(s.MinStemLen, defaultMinStemLen)
	}
	if f.Phonetic != "" {
		t.minPhoneticLen = cmp.Or(s.MinPhoneticLen, defaultMinPhoneticLen)
	}
	ix.textFields[i] = t
}

// analyzerSettings says which names a word or a tag of a passage stands for.
type analyzerSettings struct {
	kind int // of the names

	// Of words:
	field    *textField
	stemmer  *analysis.Stemmer
	synonyms *schema.Synonyms
}

// analyzeText adds the words of the texts of field i, which stand behind a place, and moves that to the last one.
func (ix *Index) analyzeText(d *analyzedDoc, texts [][]byte, language string, i int, position *uint32) {
	f := &ix.schema.Fields[i]
	if f.NoIndex {
		return
	}
	if language == analysis.Chinese {
		ix.hasChinese.Store(true)
	}
	settings := analyzerSettings{KindText, &ix.textFields[i], analysis.StemmerFor(language), ix.synonyms.Load()}
	from := len(d.positions)
	d.beginField(settings)
	for k, t := range texts {
		if k > 0 {
			*position += uint32(cmp.Or(ix.schema.MultiTextSlop, defaultMultiTextSlop) - 1)
		}
		if len(t) == 0 && f.IndexEmpty {
			*position++
			d.addToken(nil, hashToken(nil), *position)
			continue
		}
		d.tokenizer.Reset(t, language)
		ix.tokenize(d, position)
	}
	d.Length += uint32(len(d.positions)-from) * settings.field.exact.weight
}

// tokenize adds the words of the cutter's text.
func (ix *Index) tokenize(d *analyzedDoc, position *uint32) {
	c := &d.tokenizer
	for next := c.Next(); next != nil; next = c.Next() {
		hash := hashToken(next)
		if Bitset(ix.stopFilter[:]).Has(ix.stopBit(hash)) && ix.stopWords[string(next)] {
			continue
		}
		if c.Copied {
			next = d.copyText(next)
		}
		*position++
		d.addToken(next, hash, *position)
		if c.Bigram != nil {
			d.addToken(c.Bigram, hashToken(c.Bigram), *position)
		}
	}
}

// eachDerivedTerm calls f with all else by which a word is found: its stem, the groups of its synonyms and its sound,
// each with its sign in front. A form is valid during the call.
func (d *analyzedDoc) eachDerivedTerm(w *token, settings *analyzerSettings, f func(term []byte)) {
	if len(w.text) >= settings.field.minStemLen {
		var differs bool
		d.termBuf, differs = settings.stemmer.AppendStem(append(d.termBuf[:0], '+'), w.text, w.hash.low)
		if differs {
			f(d.termBuf)
		}
	}
	for _, group := range settings.synonyms.Groups(w.text) {
		d.termBuf = append(append(d.termBuf[:0], '~'), group...)
		f(d.termBuf)
	}
	if len(w.text) >= settings.field.minPhoneticLen {
		d.termBuf = analysis.AppendPhonetic(append(d.termBuf[:0], '<'), w.text)
		if len(d.termBuf) > 1 {
			f(d.termBuf)
		}
	}
}

// warmStemCache has the stemmers meet the words of a long document before the index is locked. They remember words, and
// take microseconds for one that they do not know.
func (d *analyzedDoc) warmStemCache() {
	if len(d.tokens) <= dedupThreshold {
		return
	}
	for i := range d.fields {
		p := &d.fields[i]
		for _, w := range d.tokensOf(i) {
			if p.kind == KindText && len(w.text) >= p.field.minStemLen {
				d.termBuf, _ = p.stemmer.AppendStem(d.termBuf[:0], w.text, w.hash.low)
			}
		}
	}
}
