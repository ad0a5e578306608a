package schema

import (
	"iter"
	"maps"
	"slices"
	"unsafe"

	"github.com/zeebo/xxh3"

	"vermilion/internal/search/analysis"
)

// Synonyms maps each lowercase word to the names of its synonym groups. The zero value is empty.
//
// A Synonyms value is immutable, because searches read it without a lock. An update therefore creates a new version. To
// avoid copying all words each time, the words are stored in layers that successive versions share. Each layer
// overrides the earlier layers and is much smaller than they are.
type Synonyms []synonymLayer

type synonymLayer struct {
	groups map[string][]string
	synonymTotals
}

// synonymTotals holds cumulative statistics for a layer and all earlier layers.
type synonymTotals struct {
	words, bytes int
	fingerprint  uint64
}

const (
	layerRatio       = 8  // minimum size ratio between a layer and the next
	synonymWordBytes = 64 // estimated overhead of one map entry
	groupBytes       = int(unsafe.Sizeof(""))
)

func (s Synonyms) totals() synonymTotals {
	if len(s) == 0 {
		return synonymTotals{}
	}
	return s[len(s)-1].synonymTotals
}

// Len returns the number of words.
func (s Synonyms) Len() int { return s.totals().words }

// Bytes returns an estimate of the memory in use.
func (s Synonyms) Bytes() int { return s.totals().bytes }

// Fingerprint returns a hash of the words and their groups, which is independent of the order in which the words were
// added. It is an input to the document hashes that are saved with an index, so it must not change between releases.
func (s Synonyms) Fingerprint() uint64 { return s.totals().fingerprint }

// Groups returns the groups of a word, in the order in which the word was added to them. The caller must not modify the
// result.
func (s Synonyms) Groups(word []byte) []string {
	for i := len(s) - 1; i >= 0; i-- {
		if groups, ok := s[i].groups[string(word)]; ok {
			return groups
		}
	}
	return nil
}

// All returns each word with its groups, in no particular order.
func (s Synonyms) All() iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		for i := range s {
			for word, groups := range s[i].groups {
				if s[i+1:].Groups([]byte(word)) == nil && !yield(word, groups) {
					return
				}
			}
		}
	}
}

// Equal reports whether s and other have the same words in the same groups.
func (s Synonyms) Equal(other Synonyms) bool {
	if s.Len() != other.Len() {
		return false
	}
	for word, groups := range s.All() {
		if !slices.Equal(groups, other.Groups([]byte(word))) {
			return false
		}
	}
	return true
}

// With returns a copy of s in which the words, lowercased, also belong to group. The amortized time per word is
// logarithmic in the total number of words.
func (s Synonyms) With(group string, words []string) Synonyms {
	top := synonymLayer{map[string][]string{}, s.totals()}
	for _, word := range words {
		word = analysis.LowerString(word)
		oldGroups := s.Groups([]byte(word))
		if top.groups[word] == nil && !slices.Contains(oldGroups, group) {
			top.add(word, oldGroups, group)
		}
	}
	if len(top.groups) == 0 {
		return s
	}
	top.bytes += len(group)
	for len(s) > 0 && len(s[len(s)-1].groups) <= layerRatio*len(top.groups) {
		merged := maps.Clone(s[len(s)-1].groups)
		maps.Copy(merged, top.groups)
		s, top.groups = s[:len(s)-1], merged
	}
	return append(slices.Clip(s), top)
}

// add records that word now belongs to group, in addition to oldGroups.
func (l *synonymLayer) add(word string, oldGroups []string, group string) {
	hash := xxh3.HashString(word)
	for _, earlier := range oldGroups {
		hash = xxh3.HashStringSeed(earlier, hash)
	}
	if oldGroups == nil {
		l.words++
		l.bytes += synonymWordBytes + len(word)
	} else {
		l.fingerprint -= hash
	}
	l.fingerprint += xxh3.HashStringSeed(group, hash)
	l.bytes += groupBytes
	l.groups[word] = slices.Concat(oldGroups, []string{group})
}
