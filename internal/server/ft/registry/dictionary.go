package registry

import (
	"maps"
	"slices"

	"vermilion/internal/net/resp"
	"vermilion/internal/search/catalog"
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

// AddWords adds words to a dictionary, which may be new, and says how many it did not have. The empty one is none.
func (r *Registry) AddWords(name string, words [][]byte) (added int) {
	of := r.dictionaries[name]
	for _, w := range words {
		if len(w) == 0 || of[string(w)] {
			continue
		}
		if of == nil {
			of = map[string]bool{}
			r.dictionaries[name] = of
		}
		of[string(w)] = true
		r.dictionaryBytes += bytesOfWord + int64(len(w))
		r.touch(catalog.Key{Name: name, Dictionary: true})
		added++
	}
	r.listen()
	return added
}

// DeleteWords removes words from a dictionary and says how many it had.
func (r *Registry) DeleteWords(name string, words [][]byte) (deleted int) {
	of := r.dictionaries[name]
	for _, w := range words {
		if of[string(w)] {
			delete(of, string(w))
			r.dictionaryBytes -= bytesOfWord + int64(len(w))
			r.touch(catalog.Key{Name: name, Dictionary: true})
			deleted++
		}
	}
	if len(of) == 0 {
		delete(r.dictionaries, name)
	}
	r.listen()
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
