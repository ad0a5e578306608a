package registry

import (
	"maps"
	"slices"

	"vermilion/internal/net/resp"
	"vermilion/internal/search/schema"
)

// AddSynonyms adds words to a group, which may be new. The index goes on answering while its documents are read again.
func (r *Registry) AddSynonyms(ix *Index, group string, words [][]byte, skip bool) {
	texts := toStrings(words)
	for _, g := range ix.generations {
		g.setSynonyms(g.Schema.Synonyms.With(group, texts))
	}
	r.touchName(ix.Name)
	if !skip {
		r.reindex(ix)
	}
}

// setSynonyms replaces the synonyms of an index, except in the editions that REPLACE is about to remove.
func (ix *Index) setSynonyms(all schema.Synonyms) {
	for _, g := range ix.generations {
		if g.replacement == ix.Newest().replacement {
			g.setSynonyms(all)
		}
	}
}

func (g *Generation) setSynonyms(all schema.Synonyms) {
	changed := *g.Schema
	changed.Synonyms = all
	g.Schema = &changed
	g.Reader.SetSchema(g.Schema)
	g.schemaBytes = sizeOfSchema(g.Schema)
	g.Core.SetSynonyms(all)
	g.matchers.close()
}

func toStrings(words [][]byte) []string {
	texts := make([]string, len(words))
	for i, w := range words {
		texts[i] = string(w)
	}
	return texts
}

// reindex reads all documents again, after the synonyms have changed.
func (r *Registry) reindex(ix *Index) {
	g := ix.Newest()
	if g.backfill != nil { // it has read some keys by the old synonyms
		delete(g.backfill.generations, g)
	}
	r.startBackfill(map[*Generation]*Index{g: ix})
}

// synonymCommands are the commands that make the synonyms of an index. FT.SYNDUMP shows the groups of a word in the
// order in which it has joined them, so the commands add each word to its first group, then each to its second one, and
// so on.
func synonymCommands(name string, synonyms schema.Synonyms) (commands [][][]byte) {
	all := maps.Collect(synonyms.All())
	words := slices.Sorted(maps.Keys(all))
	for rank := 0; len(words) != 0; rank++ {
		groups := map[string][][]byte{}
		for _, word := range words {
			group := all[word][rank]
			groups[group] = append(groups[group], []byte(word))
		}
		for _, group := range slices.Sorted(maps.Keys(groups)) {
			argv := resp.Args("FT.SYNUPDATE", name, group, "SKIPINITIALSCAN")
			commands = append(commands, append(argv, groups[group]...))
		}
		words = slices.DeleteFunc(words, func(word string) bool { return len(all[word]) == rank+1 })
	}
	return commands
}

// ExceedsSynonymLimit reports whether an update adds new words, so that there are more than limit.
func ExceedsSynonymLimit(all schema.Synonyms, group string, words [][]byte, limit int) bool {
	if all.Len()+len(words) <= limit {
		return false
	}
	return all.With(group, toStrings(words)).Len() > max(limit, all.Len())
}
