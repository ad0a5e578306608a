package search

import (
	"cmp"
	"slices"
	"strings"

	"vermilion/internal/search/analysis"
)

// Correction is a word that may have been meant by one that nobody has written.
type Correction struct {
	Text  string
	Score float64 // the share of the documents that have it
}

// Spellcheck returns words that differ from another one in up to distance letters, the likeliest first: those that
// documents have in some fields, or in any if fields is nil, and those of dictionaries. known says that documents have
// the word itself, in any field, and then there are none.
func (ix *Index) Spellcheck(word string, fields []int, distance int, dictionaries [][]string) (
	found []Correction, known bool) {

	s := ix.begin(&Options{})
	defer s.end()
	if s.term(ofWords, word, allFields, 1) != nil {
		return nil, true
	}
	in := allFields
	if fields != nil && !ix.schema.NoFields {
		in = fieldSet{}
		for _, f := range fields {
			in = in.or(ix.textFields[f].set)
		}
	}
	near := newFuzzy(word, distance)
	for _, name := range s.spread(ofWords, nil, near.finds, -1) {
		if t := s.seen(ofWords, name, in, 1); t != nil {
			found = append(found, Correction{t.text, float64(t.documents) / float64(s.documents)})
		}
	}
	if len(dictionaries) > 0 {
		found = appendFromDictionaries(found, near, dictionaries)
	}
	rank(found)
	return found, false
}

// appendFromDictionaries appends the words that are near enough, unless found has them in any letter case.
func appendFromDictionaries(found []Correction, near *fuzzy, dictionaries [][]string) []Correction {
	fold := func(word string) string { return strings.ToLower(strings.ToUpper(word)) }
	has := make(map[string]bool, len(found))
	for _, c := range found {
		has[fold(c.Text)] = true
	}
	for _, d := range dictionaries {
		for _, w := range d {
			if near.finds(analysis.Lower(nil, []byte(w))) && !has[fold(w)] {
				has[fold(w)] = true
				found = append(found, Correction{w, 0})
			}
		}
	}
	return found
}

// rankedPrefix is the length in bytes of the longest beginning of a word that rank considers. To hash all of them would
// take time that grows with the square of the word's length.
const rankedPrefix = 64

// rank sorts by scores. Of words with the same one those come first whose beginnings are those of better words, as in
// Redis.
func rank(found []Correction) {
	best := map[string]float64{} // of all words that begin with a text
	for _, c := range found {
		for i := range min(len(c.Text), rankedPrefix) + 1 {
			best[c.Text[:i]] = max(best[c.Text[:i]], c.Score)
		}
	}
	slices.SortFunc(found, func(a, b Correction) int {
		if a.Score != b.Score {
			return cmp.Compare(b.Score, a.Score)
		}
		shared := 0
		for shared < min(len(a.Text), len(b.Text)) && a.Text[shared] == b.Text[shared] {
			shared++
		}
		x, y := a.Text[:min(shared+1, len(a.Text))], b.Text[:min(shared+1, len(b.Text))]
		return cmp.Or(cmp.Compare(best[y], best[x]), strings.Compare(x, y))
	})
}
