package index

import (
	"slices"

	"vermilion/internal/search/analysis"
	"vermilion/internal/search/schema"
	"vermilion/internal/search/segment"
)

// Each occurrence of a word adds one entry (a position) to the posting list of each of the word's synonym groups. A
// word that belongs to thousands of groups could thus multiply the size of a document. A document may therefore add at
// most baseSynonymEntries entries, plus synonymEntriesPerWord for each of its words. The limits are not configurable,
// because all servers must accept and reject the same documents.
const (
	baseSynonymEntries    = 1 << 20
	synonymEntriesPerWord = 8
	// Every 16 bytes of a group name count as one extra entry, because the name is hashed for each word.
	groupBytesPerEntry = 16
)

const errTooManySynonyms = "SEARCH_LIMIT_OVER The words of the document belong to too many synonym groups"

// checkSynonyms returns a *FieldError if the synonym groups of d's tokens exceed the limits above.
func (ix *Index) checkSynonyms(d *analyzedDoc) error {
	remaining := baseSynonymEntries + synonymEntriesPerWord*len(d.positions)
	for i := range d.fields {
		f := &d.fields[i]
		if f.kind != segment.KindText || f.synonyms.Len() == 0 {
			continue
		}
		for _, tok := range d.tokensOf(i) {
			for _, group := range f.synonyms.Groups(tok.text) {
				remaining -= int(tok.count) + len(group)/groupBytesPerEntry
			}
			if remaining < 0 {
				return &FieldError{Field: ix.fieldNumber(f.field), Text: errTooManySynonyms}
			}
		}
	}
	return nil
}

// fieldNumber returns the position of a TEXT field in the schema.
func (ix *Index) fieldNumber(f *textField) int {
	i := 0
	for &ix.textFields[i] != f {
		i++
	}
	return i
}

// synonymPhrases holds the synonyms that no document has as one word, because the tokenizer splits or shortens them.
type synonymPhrases struct {
	of      *schema.Synonyms
	byGroup map[string][][]string
}

// SynonymPhrases returns the phrases that stand for members of a synonym group, such as "l auto" for l’auto. The
// caller must not modify the result.
func (ix *Index) SynonymPhrases(group string) [][]string {
	phrases, synonyms := ix.phrases.Load(), ix.synonyms.Load()
	if phrases == nil || phrases.of != synonyms { // found on demand, so that adding a synonym stays cheap
		phrases = &synonymPhrases{synonyms, ix.splitSynonyms(*synonyms)}
		ix.phrases.Store(phrases)
	}
	return phrases.byGroup[group]
}

func (ix *Index) splitSynonyms(synonyms schema.Synonyms) map[string][][]string {
	byGroup := map[string][][]string{}
	var tokenizer analysis.Tokenizer
	for synonym, groups := range synonyms.All() {
		words := ix.phraseOf(synonym, &tokenizer)
		if len(words) == 0 || words[0] == synonym {
			continue
		}
		for _, group := range groups {
			byGroup[group] = append(byGroup[group], words)
		}
	}
	for _, phrases := range byGroup { // a fixed order makes the floating-point sum of the scores deterministic
		slices.SortFunc(phrases, slices.Compare)
	}
	return byGroup
}

// phraseOf returns the words that a document has in place of a synonym. It returns nil if they would also match other
// texts, as 5 would for 5€, or if the synonym is like c++ or new york, which documents spell with backslashes.
func (ix *Index) phraseOf(synonym string, tokenizer *analysis.Tokenizer) (words []string) {
	if ix.schema.Analysis.HasASCIISeparator(synonym) {
		return nil
	}
	tokenizer.Reset([]byte(synonym), "", ix.schema.Analysis)
	end := 0
	for word := tokenizer.Next(); word != nil; word = tokenizer.Next() {
		if ix.IsStopWord(word) || (words == nil && tokenizer.From > 0) {
			return nil
		}
		words, end = append(words, string(word)), tokenizer.To
	}
	if end < len(synonym) || (len(words) > 1 && ix.schema.NoOffsets) {
		return nil
	}
	return words
}
