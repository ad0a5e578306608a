package ft

import (
	"maps"
	"slices"

	"vermilion/internal/command"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/registry"
)

// synUpdate handles FT.SYNUPDATE index group [SKIPINITIALSCAN] word ...
func (s *Search) synUpdate(c *command.Ctx) {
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
	if command.EqualFold(words[0], "skipinitialscan") {
		// A rebuild applies all synonyms to all documents, and the nodes of a group rebuild at different times.
		words, skip = words[1:], c.Cfg.RaftGroup == ""
	}
	group := string(c.Args[2])
	if !c.MustObey && registry.ExceedsSynonymLimit(ix.Newest().Schema.Synonyms, group, words, maxSynonymWords) {
		c.Error("Maximum synonym terms limit reached")
		return
	}
	s.Indexes.AddSynonyms(ix, group, words, skip)
	propagateByName(c, ix)
	c.W.Dirty++
	c.OK()
}

// maxSynonymWords limits the distinct words in the synonym groups of an index, as in Redis.
const maxSynonymWords = 1_000_000

// synDump handles FT.SYNDUMP index. It replies with each word and its groups.
func (s *Search) synDump(_ *engine.Session, c *command.Ctx) {
	if len(c.Args) != 2 {
		wrongArity(c)
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	all := maps.Collect(ix.Newest().Schema.Synonyms.All())
	b, startOffset := s.cfg.NewBudget(), c.Mark()
	c.Map(len(all))
	for _, word := range slices.Sorted(maps.Keys(all)) {
		c.BulkString(word)
		c.Array(len(all[word]))
		for _, group := range all[word] {
			c.BulkString(group)
			if !replyFits(&b, &c.Writer, startOffset) {
				return
			}
		}
	}
}

// synAdd handles the obsolete FT.SYNADD.
func synAdd(c *command.Ctx) { c.Error("No longer supported, use FT.SYNUPDATE") }
