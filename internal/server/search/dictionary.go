package search

import (
	"maps"
	"slices"

	"vermilion/internal/command"
	"vermilion/internal/server/engine"
)

// dictionaries are those of FT.DICTADD, by their names: words that FT.SPELLCHECK takes for right. None is empty.
type dictionaries map[string]map[string]bool

// bytesOfWord is about what a word takes in a dictionary beside its letters.
const bytesOfWord = 40

func (d dictionaries) bytes() (sum int64) {
	for _, words := range d {
		for w := range words {
			sum += bytesOfWord + int64(len(w))
		}
	}
	return sum
}

// add adds words to a dictionary, which may be new, and says how many it did not have. The empty one is none.
func (d dictionaries) add(name string, words [][]byte) (added int) {
	of := d[name]
	for _, w := range words {
		if len(w) == 0 || of[string(w)] {
			continue
		}
		if of == nil {
			of = map[string]bool{}
			d[name] = of
		}
		of[string(w)] = true
		added++
	}
	return added
}

// delete removes words from a dictionary and says how many it had.
func (d dictionaries) delete(name string, words [][]byte) (deleted int) {
	of := d[name]
	for _, w := range words {
		if of[string(w)] {
			delete(of, string(w))
			deleted++
		}
	}
	if len(of) == 0 {
		delete(d, name)
	}
	return deleted
}

// commands are those that make the dictionaries.
func (d dictionaries) commands() (all [][][]byte) {
	for _, name := range slices.Sorted(maps.Keys(d)) {
		argv := [][]byte{[]byte("FT.DICTADD"), []byte(name)}
		for _, w := range slices.Sorted(maps.Keys(d[name])) {
			argv = append(argv, []byte(w))
		}
		all = append(all, argv)
	}
	return all
}

// ForgetDictionaries removes all dictionaries, for data that takes the place of what was there; the gate must be
// closed.
func (s *Search) ForgetDictionaries() { clear(s.dictionaries) }

// dictAdd is FT.DICTADD dictionary word ...
func (s *Search) dictAdd(c *command.Ctx) { s.changeDictionary(c, s.dictionaries.add) }

// dictDel is FT.DICTDEL dictionary word ...
func (s *Search) dictDel(c *command.Ctx) { s.changeDictionary(c, s.dictionaries.delete) }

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
