package search

import (
	"slices"

	"vermilion/internal/search/analysis"
	"vermilion/internal/search/query"
)

// mayBeChinese says whether a word of a query may stand in documents that were cut as Chinese is: see text.Chinese.
func (s *search) mayBeChinese(word string) bool {
	return s.ix.hasChinese.Load() && analysis.HasHan(word)
}

// orChinese returns what finds the documents of a part, and those in Chinese that have some words behind each other.
func (s *search) orChinese(written part, words []string, a *query.Attributes) part {
	if !slices.ContainsFunc(words, s.mayBeChinese) {
		return written
	}
	pieces := s.cutChinese(words)
	if slices.Equal(pieces, words) {
		return written
	}
	return s.or([]part{written, s.phrase(pieces, a)}, 1)
}

// orChineseSynonyms returns what finds the documents of a part, and those in Chinese with a synonym of a word. The
// index does not know that these have one if it is longer than a pair of characters.
func (s *search) orChineseSynonyms(written part, n *query.Term) part {
	synonyms := *s.ix.synonyms.Load()
	groups := synonyms.Groups([]byte(n.Text))
	if n.Verbatim || len(groups) == 0 || !s.ix.hasChinese.Load() || !s.spend(synonyms.Len(), perName) {
		return written
	}
	var others []string
	own := make(map[string]bool, len(groups))
	for _, group := range groups {
		own[group] = true
	}
	shared := func(group string) bool { return own[group] }
	for other, of := range synonyms.All() {
		if !s.spend(len(of), perScore) {
			return written
		}
		if other != n.Text && slices.ContainsFunc(of, shared) {
			others = append(others, other)
		}
	}
	slices.Sort(others) // scores are added up in the same order each time
	for _, other := range others {
		written = s.orChinese(written, []string{other}, &n.Attributes)
	}
	return written
}

// cutChinese returns what a document in Chinese has in each place where some words stand.
func (s *search) cutChinese(words []string) (pieces []string) {
	var c analysis.Tokenizer
	wasPair, covered := false, false // covered: the last piece is the end of the pair before it
	for _, word := range words {
		if !analysis.HasHan(word) { // it may have characters that were escaped
			pieces, wasPair, covered = append(pieces, word), false, false
			continue
		}
		c.Reset([]byte(word), analysis.Chinese)
		for piece := c.Next(); piece != nil; piece = c.Next() {
			if s.ix.stopWords[string(piece)] {
				wasPair = false
				continue
			}
			covered, wasPair = wasPair && c.Bigram == nil, c.Bigram != nil
			if wasPair {
				piece = c.Bigram
			}
			pieces = append(pieces, string(piece))
		}
	}
	if covered {
		return pieces[:len(pieces)-1]
	}
	return pieces
}
