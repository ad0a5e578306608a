package search

import (
	"vermilion/internal/search/excerpt"
	"vermilion/internal/search/schema"
	"vermilion/internal/search/text"
)

// Found returns where the words by which a hit was found stand in a text: that of one of its fields, in a language. Of
// fields whose words the index does not know there are none. The search must have been one for Options.Words.
func (ix *Index) Found(h *Hit, field int, language string, of []byte) []excerpt.Word {
	f := &ix.schema.Fields[field]
	if ix.schema.NoHighlight || f.Kind != schema.Text || f.NoIndex {
		return nil
	}
	d := newDraft(len(ix.schema.Fields))
	defer d.release()
	place := uint32(0)
	ix.draftText(d, [][]byte{of}, language, field, &place)
	terms := make([]int, place+1) // by place: the number of the first word that stands there, from 1 on
	for i := range h.Words {
		entry := d.numbers.find(digestOf(ofWords, []byte(h.Words[i].Text)))
		for _, o := range d.met {
			if int(o.entry) == entry && terms[o.place] == 0 {
				terms[o.place] = i + 1
			}
		}
	}
	var found []excerpt.Word
	var c text.Cutter
	c.Start(of, language)
	place = 0
	for word := c.Next(); word != nil; word = c.Next() {
		if ix.stopWords[string(word)] {
			continue
		}
		if place++; terms[place] == 0 {
			continue
		}
		w := &h.Words[terms[place]-1]
		at := excerpt.Word{From: c.From, Place: int(place), Term: terms[place], Rarity: float32(w.Rarity)}
		if language == text.Chinese {
			if at.To = c.To; w.Text == string(c.Pair) {
				at.To = c.From + len(c.Pair)
			}
		}
		found = append(found, at)
	}
	return found
}
