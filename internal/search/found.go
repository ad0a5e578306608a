package search

import (
	"cmp"
	"slices"

	"vermilion/internal/search/analysis"
	"vermilion/internal/search/highlight"
	"vermilion/internal/search/schema"
)

// Highlights returns where the words by which a hit was found stand in a text: that of one of its fields, in a
// language. Of fields whose words the index does not know there are none. The search must have been one for
// Options.Words.
func (ix *Index) Highlights(h *Hit, field int, language string, of []byte) []highlight.Match {
	f := &ix.schema.Fields[field]
	if ix.schema.NoHighlight || f.Kind != schema.Text || f.NoIndex {
		return nil
	}
	d := newDraft(len(ix.schema.Fields))
	defer d.release()
	place := uint32(0)
	ix.draftText(d, [][]byte{of}, language, field, &place)
	terms := d.placesOf(h.Terms, place)
	if len(of) == 0 && terms[place] != 0 { // with INDEXEMPTY an empty text is a word, which the cutter does not return
		return []highlight.Match{{Position: int(place), Term: terms[place]}}
	}
	var found []highlight.Match
	var c analysis.Tokenizer
	c.Reset(of, language)
	place = 0
	for word := c.Next(); word != nil; word = c.Next() {
		if ix.stopWords[string(word)] {
			continue
		}
		place++
		if terms[place] == 0 {
			continue
		}
		w := &h.Terms[terms[place]-1]
		at := highlight.Match{From: c.From, Position: int(place), Term: terms[place], IDF: float32(w.IDF)}
		if language == analysis.Chinese {
			at.To = c.To
			if w.Text == string(c.Bigram) {
				at.To = c.From + len(c.Bigram)
			}
		}
		found = append(found, at)
	}
	return found
}

// placesOf returns for each place of a draft with one passage, up to the last one, the number of the first of some
// words that stands there, from 1 on; or 0.
func (d *draft) placesOf(words []MatchedTerm, last uint32) []int {
	numbers := make(map[string]int, len(words))
	for i, w := range slices.Backward(words) {
		numbers[w.Text] = i + 1
	}
	first := func(a, b int) int { return cmp.Or(min(a, b), a, b) }
	byWord := make([]int, len(d.words))
	for i := range d.words {
		byWord[i] = numbers[string(d.words[i].text)]
		d.eachForm(&d.words[i], &d.passages[0].wording, func(form []byte) {
			byWord[i] = first(byWord[i], numbers[string(form)])
		})
	}
	byPlace := make([]int, last+1)
	for _, m := range d.met {
		byPlace[m.place] = first(byPlace[m.place], byWord[m.word])
	}
	return byPlace
}
