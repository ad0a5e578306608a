package registry

import (
	"maps"
	"slices"

	"vermilion/internal/net/resp"
	"vermilion/internal/search/catalog"
)

// dictionaries are those of FT.DICTADD, by their names: words that FT.SPELLCHECK takes for right. None is empty.
type dictionaries map[string]map[string]bool

// wordOverhead is about what a word takes in a dictionary beside its letters.
const wordOverhead = 40

// size returns the memory of one dictionary.
func (d dictionaries) size(name string) (sum int64) {
	for w := range d[name] {
		sum += wordOverhead + int64(len(w))
	}
	return sum
}

// AddWords adds words to a dictionary, which may be new, and says how many it did not have. The empty one is none.
func (r *Registry) AddWords(name string, words [][]byte) (added int) {
	dict := r.dictionaries[name]
	for _, w := range words {
		if len(w) == 0 || dict[string(w)] {
			continue
		}
		if dict == nil {
			dict = map[string]bool{}
			r.dictionaries[name] = dict
		}
		dict[string(w)] = true
		r.dictionaryBytes += wordOverhead + int64(len(w))
		r.touch(catalog.Key{Name: name, Dictionary: true})
		added++
	}
	r.updateListening()
	return added
}

// DeleteWords removes words from a dictionary and says how many it had.
func (r *Registry) DeleteWords(name string, words [][]byte) (deleted int) {
	dict := r.dictionaries[name]
	for _, w := range words {
		if dict[string(w)] {
			delete(dict, string(w))
			r.dictionaryBytes -= wordOverhead + int64(len(w))
			r.touch(catalog.Key{Name: name, Dictionary: true})
			deleted++
		}
	}
	if len(dict) == 0 {
		delete(r.dictionaries, name)
	}
	r.updateListening()
	return deleted
}

// command returns the command that makes a dictionary.
func (d dictionaries) command(name string) [][]byte {
	return append(resp.Args("FT.DICTADD", name), resp.Args(slices.Sorted(maps.Keys(d[name]))...)...)
}

// DictionaryWords returns the words of a dictionary in sorted order, or nil if the dictionary does not exist.
func (r *Registry) DictionaryWords(name string) []string {
	return slices.Sorted(maps.Keys(r.dictionaries[name]))
}
