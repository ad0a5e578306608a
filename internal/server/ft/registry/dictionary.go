package registry

import (
	"maps"
	"slices"

	"vermilion/internal/net/resp"
	"vermilion/internal/search/catalog"
)

// dictionaries maps the name of each FT.DICTADD dictionary to its set of words, for FT.SPELLCHECK. No dictionary is
// empty.
type dictionaries map[string]map[string]bool

// wordOverhead is the approximate memory of a dictionary entry in bytes, excluding the word itself.
const wordOverhead = 40

// size returns the approximate memory of one dictionary in bytes.
func (d dictionaries) size(name string) (sum int64) {
	for w := range d[name] {
		sum += wordOverhead + int64(len(w))
	}
	return sum
}

// AddWords adds words to a dictionary, creating it if necessary, and returns the number of new words. Empty words are
// ignored. The caller must hold the gate exclusively.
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

// DeleteWords removes words from a dictionary and returns the number removed. The caller must hold the gate
// exclusively.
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

// command returns the FT.DICTADD command that recreates a dictionary.
func (d dictionaries) command(name string) [][]byte {
	return append(resp.Args("FT.DICTADD", name), resp.Args(slices.Sorted(maps.Keys(d[name]))...)...)
}

// DictionaryWords returns the words of a dictionary in sorted order, or nil if the dictionary does not exist.
func (r *Registry) DictionaryWords(name string) []string {
	return slices.Sorted(maps.Keys(r.dictionaries[name]))
}
