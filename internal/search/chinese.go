package search

import (
	"slices"

	"vermilion/internal/search/analysis"
	"vermilion/internal/search/query"
)

// mayBeChinese says whether a word of a query may stand in documents that were cut as Chinese is: see text.Chinese.
func (s *searcher) mayBeChinese(word string) bool {
	return s.Index.hasChinese.Load() && analysis.HasHan(word)
}

// orChinese returns what finds the documents of a part, and those in Chinese that have some words behind each other.
func (s *searcher) orChinese(op operator, words []string, a *query.Attributes) operator {
	if !slices.ContainsFunc(words, s.mayBeChinese) {
		return op
	}
	tokens := s.tokenizeChinese(words)
	if slices.Equal(tokens, words) {
		return op
	}
	return s.newUnion([]operator{op, s.planPhrase(tokens, a)}, 1)
}

// orChineseSynonyms returns what finds the documents of a part, and those in Chinese with a synonym of a word. The
// index does not know that these have one if it is longer than a pair of characters.
func (s *searcher) orChineseSynonyms(op operator, n *query.Term) operator {
	synonyms := *s.Index.synonyms.Load()
	groups := synonyms.Groups([]byte(n.Text))
	if n.Verbatim || len(groups) == 0 || !s.Index.hasChinese.Load() || !s.spend(synonyms.Len(), costTerm) {
		return op
	}
	var related []string
	own := make(map[string]bool, len(groups))
	for _, group := range groups {
		own[group] = true
	}
	shared := func(group string) bool { return own[group] }
	for other, otherGroups := range synonyms.All() {
		if !s.spend(len(otherGroups), costScore) {
			return op
		}
		if other != n.Text && slices.ContainsFunc(otherGroups, shared) {
			related = append(related, other)
		}
	}
	slices.Sort(related) // scores are added up in the same order each time
	for _, other := range related {
		op = s.orChinese(op, []string{other}, &n.Attributes)
	}
	return op
}

// tokenizeChinese returns what a document in Chinese has in each place where some words stand.
func (s *searcher) tokenizeChinese(words []string) (tokens []string) {
	var c analysis.Tokenizer
	wasPair, covered := false, false // covered: the last piece is the end of the pair before it
	for _, word := range words {
		if !analysis.HasHan(word) { // it may have characters that were escaped
			tokens, wasPair, covered = append(tokens, word), false, false
			continue
		}
		c.Reset([]byte(word), analysis.Chinese)
		for tok := c.Next(); tok != nil; tok = c.Next() {
			if s.Index.stopWords[string(tok)] {
				wasPair = false
				continue
			}
			covered, wasPair = wasPair && c.Bigram == nil, c.Bigram != nil
			if wasPair {
				tok = c.Bigram
			}
			tokens = append(tokens, string(tok))
		}
	}
	if covered {
		return tokens[:len(tokens)-1]
	}
	return tokens
}
