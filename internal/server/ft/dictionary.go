package ft

import (
	"vermilion/internal/command"
	"vermilion/internal/server/engine"
)

// dictAdd handles FT.DICTADD dictionary word ...
func (s *Search) dictAdd(c *command.Ctx) { s.changeDictionary(c, s.Indexes.AddWords) }

// dictDel handles FT.DICTDEL dictionary word ...
func (s *Search) dictDel(c *command.Ctx) { s.changeDictionary(c, s.Indexes.DeleteWords) }

// changeDictionary calls changeFn with the dictionary name and the words in c, and replies with the number of words
// changed.
func (s *Search) changeDictionary(c *command.Ctx, changeFn func(name string, words [][]byte) int) {
	switch len(c.Args) {
	case 1:
		wrongArity(c)
		return
	case 2:
		wrongInnerArity(c)
		return
	}
	changed := changeFn(string(c.Args[1]), c.Args[2:])
	c.W.Dirty += int64(changed)
	c.Int(int64(changed))
}

// dictDump handles FT.DICTDUMP dictionary.
func (s *Search) dictDump(_ *engine.Session, c *command.Ctx) {
	if len(c.Args) != 2 {
		wrongArity(c)
		return
	}
	words := s.Indexes.DictionaryWords(string(c.Args[1]))
	b := s.cfg.NewBudget()
	replySet(&b, &c.Writer, words)
}
