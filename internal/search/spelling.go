package search

import (
	"cmp"
	"slices"
	"strings"

	"vermilion/internal/search/analysis"
)

// Correction is a spelling suggestion for FT.SPELLCHECK.
type Correction struct {
	Text  string
	Score float64 // fraction of the documents that contain the word
}

// Spellcheck returns the words within a Levenshtein distance of word, best first. The candidates are the terms of the
// given fields (of all TEXT fields if fields is nil) and the words of the dictionaries. If word itself is indexed in
// any field, known is true and there are no suggestions.
func (ix *Index) Spellcheck(word string, fields []int, distance int, dictionaries [][]string) (
	found []Correction, known bool) {

	s := ix.begin(&Options{})
	defer s.close()
	if s.planTerm(KindText, word, AllFields, 1) != nil {
		return nil, true
	}
	mask := AllFields
	if fields != nil && !ix.schema.NoFields {
		mask = FieldMask{}
		for _, f := range fields {
			mask = mask.Or(ix.textFields[f].mask)
		}
	}
	fuzzy := newFuzzyMatcher(word, distance)
	for _, refs := range s.scanTerms(KindText, nil, fuzzy.matches, -1) {
		if t := s.planExpandedTerm(KindText, refs, mask, 1); t != nil {
			found = append(found, Correction{t.text, float64(t.docFreq) / float64(s.LiveDocs)})
		}
	}
	if len(dictionaries) > 0 {
		found = appendFromDictionaries(found, fuzzy, dictionaries)
	}
	sortCorrections(found)
	return found, false
}

// appendFromDictionaries appends the dictionary words that fuzzy matches, skipping case-insensitive duplicates.
func appendFromDictionaries(found []Correction, fuzzy *fuzzyMatcher, dictionaries [][]string) []Correction {
	fold := func(word string) string { return strings.ToLower(strings.ToUpper(word)) }
	has := make(map[string]bool, len(found))
	for _, c := range found {
		has[fold(c.Text)] = true
	}
	for _, d := range dictionaries {
		for _, w := range d {
			if fuzzy.matches(analysis.Lower(nil, []byte(w))) && !has[fold(w)] {
				has[fold(w)] = true
				found = append(found, Correction{w, 0})
			}
		}
	}
	return found
}

// rankedPrefix is the length in bytes of the longest prefix that sortCorrections considers. Hashing all prefixes would
// take time quadratic in the length of a word.
const rankedPrefix = 64

// sortCorrections sorts by descending score. As in Redis, a tie goes to the word that shares its distinguishing prefix
// with a higher-scoring word.
func sortCorrections(found []Correction) {
	best := map[string]float64{} // by prefix: the highest score of any word with that prefix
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
