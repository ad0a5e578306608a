package search

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"vermilion/internal/search/schema"
	"vermilion/internal/search/text"
)

const (
	usualStemmed = 4
	usualSpoken  = 3
	usualGap     = 100
	stemWeight   = 0.2 // of a stem beside its word
)

// wording is how the words of a field get into a draft.
type wording struct {
	field                     fieldSet
	weight, stemWeight        uint32
	leastStemmed, leastSpoken int // bytes of a word
	hasPlaces                 bool
	stemmer                   *text.Stemmer
	synonyms                  schema.Synonyms
}

func (ix *Index) wordingOf(field int, language string) wording {
	f := &ix.schema.Fields[field]
	w := wording{
		field: ix.textFields[field], hasPlaces: !ix.schema.NoOffsets,
		weight: max(1, uint32(f.Weight)), stemWeight: max(1, uint32(f.Weight*stemWeight)),
		leastStemmed: math.MaxInt, leastSpoken: math.MaxInt,
		stemmer: text.StemmerOf(language), synonyms: *ix.synonyms.Load(),
	}
	if !f.NoStem {
		w.leastStemmed = cmp.Or(ix.schema.LeastStemmed, usualStemmed)
	}
	if f.Phonetic != "" {
		w.leastSpoken = cmp.Or(ix.schema.LeastSpoken, usualSpoken)
	}
	return w
}

// draftText adds the words of the texts of field i, which stand behind a place, and moves that to the last one.
func (ix *Index) draftText(d *draft, texts [][]byte, language string, i int, place *uint32) {
	f := &ix.schema.Fields[i]
	if f.NoIndex {
		return
	}
	if language == text.Chinese {
		ix.hasChinese.Store(true)
	}
	how := ix.wordingOf(i, language)
	for k, t := range texts {
		if k > 0 {
			*place += uint32(cmp.Or(ix.schema.Gap, usualGap) - 1)
		}
		if len(t) == 0 && f.IndexEmpty {
			*place++
			d.addWord(&word{nil, digestOf(ofWords, nil), *place}, &how)
			continue
		}
		for d.cutter.Start(t, language); ix.cutWords(d, how.stemmer, place); {
			for k := range d.words {
				d.addWord(&d.words[k], &how)
			}
		}
	}
}

// cutWords cuts the next words of a text into d.words, and says whether there were any. Meanwhile the stemmer fetches
// what it knows of them, which for a rare word takes longer than all else.
func (ix *Index) cutWords(d *draft, stemmer *text.Stemmer, place *uint32) bool {
	c := &d.cutter
	for d.words = d.words[:0]; len(d.words) < mostPrefetched; {
		next := c.Next()
		if next == nil {
			break
		}
		of := digestOf(ofWords, next)
		if set(ix.mayStop[:]).has(ix.stopBit(of)) && ix.stopWords[string(next)] {
			continue
		}
		if stemmer.Expect(of.low); c.Changed {
			next = d.keep(next)
		}
		*place++
		w := extend(&d.words)
		w.text, w.digest, w.place = next, of, *place
		if c.Pair != nil {
			d.words = append(d.words, word{c.Pair, digestOf(ofWords, c.Pair), *place})
		}
	}
	return len(d.words) > 0
}

// addWord adds a word, and all else by which it is found.
func (d *draft) addWord(w *word, how *wording) {
	d.meet(d.add(ofWords, w.text, w.digest), w.place, how, how.weight)
	d.length += how.weight
	if len(w.text) >= how.leastStemmed {
		if made, differs := how.stemmer.AppendStem(d.begin('+'), w.text, w.digest.low); differs {
			d.meetForm(made, w.place, how, how.stemWeight)
		}
	}
	if len(how.synonyms) > 0 {
		for _, group := range how.synonyms[string(w.text)] {
			d.meetForm(append(d.begin('~'), group...), w.place, how, how.weight)
		}
	}
	if len(w.text) >= how.leastSpoken {
		if made := text.Sound(d.begin('<'), w.text); len(made) > len(d.made)+1 {
			d.meetForm(made, w.place, how, how.weight)
		}
	}
}

// begin returns d.made with the sign of a form behind it. The form may come to nothing, so d.made keeps any new memory.
func (d *draft) begin(sign byte) []byte {
	d.made = slices.Grow(d.made, 1)
	return append(d.made, sign)
}

// meetForm is meet for another form of a word, such as its stem. made is d.made with the form behind it.
func (d *draft) meetForm(made []byte, place uint32, how *wording, weight uint32) {
	form := made[len(d.made):]
	d.made = made
	d.meet(d.add(ofWords, form, digestOf(ofWords, form)), place, how, weight)
}

// meet notes that the word of entry i stands in a place.
func (d *draft) meet(i int, place uint32, how *wording, weight uint32) {
	e := &d.entries[i]
	e.mark.freq += weight
	e.mark.fields[0] |= how.field[0]
	e.mark.fields[1] |= how.field[1]
	d.most = max(d.most, e.mark.freq)
	if how.hasPlaces {
		step := place - e.last
		e.mark.places++
		d.met = append(d.met, occurrence{uint32(i), place, step})
		e.to += uint32(bits.Len32(step|1)+6) / 7 // as a varint
		e.last = place
	}
}

// sortPlaces writes the places of each word behind each other.
func (d *draft) sortPlaces() {
	size := uint32(0)
	for i := range d.entries {
		e := &d.entries[i]
		e.to, size = size, size+e.to
	}
	d.places = slices.Grow(d.places, int(size))[:size]
	for _, o := range d.met {
		e := &d.entries[o.entry]
		e.to += uint32(binary.PutUvarint(d.places[e.to:], uint64(o.step)))
	}
}

// reduceMarks leaves out of the marks what the schema does not want. A document with very many words may have them in
// as many combinations of fields; then each of them is found in all fields, because a segment has no more marks.
func (d *draft) reduceMarks(s *schema.Schema) {
	noFields := s.NoFields || len(d.entries) > mostMarks
	if !noFields && !s.NoFrequencies {
		return
	}
	for i := range d.entries {
		m := &d.entries[i].mark
		if s.NoFrequencies {
			m.freq = 1
		}
		if noFields {
			m.fields = allFields
		}
	}
}
