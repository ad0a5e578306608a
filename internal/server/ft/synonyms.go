package ft

import (
	"maps"
	"slices"

	"vermilion/internal/command"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/engine"
)

// updateSynonyms is FT.SYNUPDATE index group [SKIPINITIALSCAN] word ...
func (s *Search) updateSynonyms(c *command.Ctx) {
	if len(c.Args) < 2 {
		wrongArity(c)
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	if len(c.Args) < 4 {
		wrongInnerArity(c)
		return
	}
	words, skip := c.Args[3:], false
	if command.Fold(words[0], "skipinitialscan") {
		words, skip = words[1:], true
	}
	group := string(c.Args[2])
	if !c.MustObey && exceedsSynonymLimit(ix.newest().schema.Synonyms, group, words, maxSynonymWords) {
		c.Error("Maximum synonym terms limit reached")
		return
	}
	s.addSynonyms(ix, group, words, skip)
	propagateByName(c, ix)
	c.W.Dirty++
	c.OK()
}

// maxSynonymWords is how many different words the synonym groups of an index may have, as in Redis.
const maxSynonymWords = 1_000_000

// exceedsSynonymLimit reports whether an update adds new words, so that there are more than limit.
func exceedsSynonymLimit(all schema.Synonyms, group string, words [][]byte, limit int) bool {
	if all.Len()+len(words) <= limit {
		return false
	}
	return all.With(group, stringsOf(words)).Len() > max(limit, all.Len())
}

// addSynonyms adds words to a group, which may be new. The index goes on answering while its documents are read again.
func (s *Search) addSynonyms(ix *index, group string, words [][]byte, skip bool) {
	texts := stringsOf(words)
	for _, e := range ix.editions {
		e.setSynonyms(e.schema.Synonyms.With(group, texts))
	}
	s.touchName(ix.name)
	if !skip {
		s.reindex(ix)
	}
}

// setSynonyms replaces the synonyms of an index, except in the editions that REPLACE is about to remove.
func (ix *index) setSynonyms(all schema.Synonyms) {
	for _, e := range ix.editions {
		if e.replaces == ix.newest().replaces {
			e.setSynonyms(all)
		}
	}
}

func (e *edition) setSynonyms(all schema.Synonyms) {
	changed := *e.schema
	changed.Synonyms = all
	e.schema, e.reader.schema = &changed, &changed
	e.schemaBytes = sizeOfSchema(e.schema)
	e.core.SetSynonyms(all)
	e.matchers.close()
}

func stringsOf(words [][]byte) []string {
	texts := make([]string, len(words))
	for i, w := range words {
		texts[i] = string(w)
	}
	return texts
}

// reindex reads all documents again, after the synonyms have changed.
func (s *Search) reindex(ix *index) {
	e := ix.newest()
	if e.scan != nil { // it has read some keys by the old synonyms
		delete(e.scan.editions, e)
	}
	s.fill(map[*edition]*index{e: ix})
}

// synonymsOf are the commands that make the synonyms of an index. FT.SYNDUMP shows the groups of a word in the order in
// which it has joined them, so the commands add each word to its first group, then each to its second one, and so on.
func synonymsOf(name string, synonyms schema.Synonyms) (commands [][][]byte) {
	all := maps.Collect(synonyms.All())
	words := slices.Sorted(maps.Keys(all))
	for rank := 0; len(words) != 0; rank++ {
		groups := map[string][][]byte{}
		for _, word := range words {
			group := all[word][rank]
			groups[group] = append(groups[group], []byte(word))
		}
		for _, group := range slices.Sorted(maps.Keys(groups)) {
			commands = append(commands, append(line("FT.SYNUPDATE", name, group, "SKIPINITIALSCAN"), groups[group]...))
		}
		words = slices.DeleteFunc(words, func(word string) bool { return len(all[word]) == rank+1 })
	}
	return commands
}

// dumpSynonyms is FT.SYNDUMP index: each word with its groups.
func (s *Search) dumpSynonyms(_ *engine.Session, c *command.Ctx) {
	if len(c.Args) != 2 {
		wrongArity(c)
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	all := maps.Collect(ix.newest().schema.Synonyms.All())
	b, from := s.Cfg.NewBudget(), c.Mark()
	c.Map(len(all))
	for _, word := range slices.Sorted(maps.Keys(all)) {
		c.BulkString(word)
		c.Array(len(all[word]))
		for _, group := range all[word] {
			c.BulkString(group)
			if !replyFits(&b, &c.Writer, from) {
				return
			}
		}
	}
}

// addOldSynonyms is FT.SYNADD, which is no more.
func addOldSynonyms(c *command.Ctx) { c.Error("No longer supported, use FT.SYNUPDATE") }
