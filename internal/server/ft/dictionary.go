package ft

import (
	"maps"
	"slices"

	"vermilion/internal/command"
	"vermilion/internal/search/catalog"
	"vermilion/internal/server/engine"
)

// dictionaries are those of FT.DICTADD, by their names: words that FT.SPELLCHECK takes for right. None is empty.
type dictionaries map[string]map[string]bool

// bytesOfWord is about what a word takes in a dictionary beside its letters.
const bytesOfWord = 40

// bytesOf returns the memory of one dictionary.
func (d dictionaries) bytesOf(name string) (sum int64) {
	for w := range d[name] {
		sum += bytesOfWord + int64(len(w))
	}
	return sum
}

// addWords adds words to a dictionary, which may be new, and says how many it did not have. The empty one is none.
func (s *Search) addWords(name string, words [][]byte) (added int) {
	of := s.dictionaries[name]
	for _, w := range words {
		if len(w) == 0 || of[string(w)] {
			continue
		}
		if of == nil {
			of = map[string]bool{}
			s.dictionaries[name] = of
		}
		of[string(w)] = true
		s.dictionaryBytes += bytesOfWord + int64(len(w))
		s.touch(catalog.Key{Name: name, Dictionary: true})
		added++
	}
	return added
}

// deleteWords removes words from a dictionary and says how many it had.
func (s *Search) deleteWords(name string, words [][]byte) (deleted int) {
	of := s.dictionaries[name]
	for _, w := range words {
		if of[string(w)] {
			delete(of, string(w))
			s.dictionaryBytes -= bytesOfWord + int64(len(w))
			s.touch(catalog.Key{Name: name, Dictionary: true})
			deleted++
		}
	}
	if len(of) == 0 {
		delete(s.dictionaries, name)
	}
	return deleted
}

// command returns the command that makes a dictionary.
func (d dictionaries) command(name string) [][]byte {
	return append(line("FT.DICTADD", name), line(slices.Sorted(maps.Keys(d[name]))...)...)
}

// dictAdd is FT.DICTADD dictionary word ...
func (s *Search) dictAdd(c *command.Ctx) { s.changeDictionary(c, s.addWords) }

// dictDel is FT.DICTDEL dictionary word ...
func (s *Search) dictDel(c *command.Ctx) { s.changeDictionary(c, s.deleteWords) }

func (s *Search) changeDictionary(c *command.Ctx, change func(name string, words [][]byte) int) {
	switch len(c.Args) {
	case 1:
		wrongArity(c)
		return
	case 2:
		wrongInnerArity(c)
		return
	}
	changed := change(string(c.Args[1]), c.Args[2:])
	s.listen()
	c.W.Dirty += int64(changed)
	c.Int(int64(changed))
}

// dictDump is FT.DICTDUMP dictionary.
func (s *Search) dictDump(_ *engine.Session, c *command.Ctx) {
	if len(c.Args) != 2 {
		wrongArity(c)
		return
	}
	words := slices.Sorted(maps.Keys(s.dictionaries[string(c.Args[1])]))
	b := s.Cfg.NewBudget()
	replySet(&b, &c.Writer, words)
}
