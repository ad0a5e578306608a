package analysis

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/arabic"
	"github.com/blevesearch/snowballstem/danish"
	"github.com/blevesearch/snowballstem/dutch"
	"github.com/blevesearch/snowballstem/english"
	"github.com/blevesearch/snowballstem/finnish"
	"github.com/blevesearch/snowballstem/french"
	"github.com/blevesearch/snowballstem/german"
	"github.com/blevesearch/snowballstem/hungarian"
	"github.com/blevesearch/snowballstem/irish"
	"github.com/blevesearch/snowballstem/italian"
	"github.com/blevesearch/snowballstem/norwegian"
	"github.com/blevesearch/snowballstem/portuguese"
	"github.com/blevesearch/snowballstem/romanian"
	"github.com/blevesearch/snowballstem/russian"
	"github.com/blevesearch/snowballstem/spanish"
	"github.com/blevesearch/snowballstem/swedish"
	"github.com/blevesearch/snowballstem/tamil"
	"github.com/blevesearch/snowballstem/turkish"
	"github.com/zeebo/xxh3"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/search/analysis/snowball"
	"vermilion/internal/search/analysis/snowball/armenian"
	"vermilion/internal/search/analysis/snowball/basque"
	"vermilion/internal/search/analysis/snowball/catalan"
	"vermilion/internal/search/analysis/snowball/greek"
	"vermilion/internal/search/analysis/snowball/hindi"
	"vermilion/internal/search/analysis/snowball/indonesian"
	"vermilion/internal/search/analysis/snowball/lithuanian"
	"vermilion/internal/search/analysis/snowball/nepali"
	"vermilion/internal/search/analysis/snowball/serbian"
	"vermilion/internal/search/analysis/snowball/yiddish"
)

// moduleStemmers are the Snowball stemmers that the snowballstem module provides.
var moduleStemmers = map[string]func(*snowballstem.Env) bool{
	"arabic": arabic.Stem, "danish": danish.Stem, "dutch": dutch.Stem, "english": english.Stem,
	"finnish": finnish.Stem, "french": french.Stem, "german": german.Stem, "hungarian": hungarian.Stem,
	"irish": irish.Stem, "italian": italian.Stem, "norwegian": norwegian.Stem, "portuguese": portuguese.Stem,
	"romanian": romanian.Stem, "russian": russian.Stem, "spanish": spanish.Stem, "swedish": swedish.Stem,
	"tamil": tamil.Stem, "turkish": turkish.Stem,
}

// generatedStemmers are the Snowball stemmers that are generated in this repository, because the module lacks them.
var generatedStemmers = map[string]func(*snowball.Env) bool{
	"armenian": armenian.Stem, "basque": basque.Stem, "catalan": catalan.Stem, "greek": greek.Stem,
	"hindi": hindi.Stem, "indonesian": indonesian.Stem, "lithuanian": lithuanian.Stem, "nepali": nepali.Stem,
	"serbian": serbian.Stem, "yiddish": yiddish.Stem,
	"malay": indonesian.Stem, // as in Redis; the languages share their affixes
}

// StemmerVersion returns the number of times that the stemming algorithm for a language has changed. The index includes
// the version in the content hash (fingerprint) that it persists for each document. After a change of the algorithm the
// hashes no longer match, so the documents are indexed again.
func StemmerVersion(language string) uint64 {
	switch language {
	case "armenian", "basque", "catalan", "greek", "hindi", "indonesian", "lithuanian", "nepali", "serbian", "yiddish":
		return 1 // version 0 was a suffix stripper that did not follow Snowball
	}
	return 0
}

// Stemmer stems the words of one language. It is safe for concurrent use.
type Stemmer struct {
	stem func(word string) string // nil if the language has no stemmer
	// cache is a four-way set-associative cache of recent results, indexed by the hash of the word.
	cache *[cacheSets]cacheSet
}

const cacheSets = 1 << 15

// A cacheSet fills one CPU cache line.
type cacheSet [4]cacheEntry

// A cacheEntry holds the edit that turns a word into its stem. The check field is the XOR of the word's 64-bit hash and
// the edit, and a lookup accepts an entry only if check XOR edit equals the hash of its word. No lock is needed: if
// concurrent writers leave the two fields from different words, the entry fails this test.
type cacheEntry struct{ check, edit atomic.Uint64 }

// An edit is encoded in 8 bytes. Byte 0 is the length of the prefix that the stem shares with the word. Byte 1 is the
// length of the suffix to append to that prefix, and the remaining bytes hold the suffix.
const (
	maxPrefixLen = math.MaxUint8
	maxSuffixLen = 6
)

var (
	stemmersByLanguage sync.Map // language name to *Stemmer
	identityStemmer    Stemmer
	seed               = rand.Uint64()
)

// StemmerFor returns the shared stemmer for a language. For a language without a stemming algorithm, it returns a
// Stemmer that leaves words unchanged.
func StemmerFor(language string) *Stemmer {
	if s, ok := stemmersByLanguage.Load(language); ok {
		return s.(*Stemmer)
	}
	stem := stemFunc(language)
	if stem == nil {
		return &identityStemmer
	}
	s, _ := stemmersByLanguage.LoadOrStore(language, &Stemmer{stem: stem, cache: new([cacheSets]cacheSet)})
	return s.(*Stemmer)
}

// stemFunc returns the stemming algorithm for a language, or nil if there is none.
func stemFunc(language string) func(word string) string {
	if stem := moduleStemmers[language]; stem != nil {
		return func(word string) string {
			env := snowballstem.NewEnv(word)
			stem(env)
			return env.Current()
		}
	}
	if language == "tagalog" {
		return tagalogStem
	}
	if stem := generatedStemmers[language]; stem != nil {
		return func(word string) string {
			env := snowball.NewEnv(word)
			stem(env)
			// Some short Greek and Yiddish words have an empty stem, which would make them all match each other. Use
			// such a word as its own stem.
			return cmp.Or(env.Current(), word)
		}
	}
	return nil
}

// Hash returns a 128-bit hash of text. The seed is random in each process, so the hash must not be persisted.
func Hash(text []byte) (low, high uint64) {
	h := xxh3.Hash128Seed(text, seed)
	return h.Lo, h.Hi
}

// Prefetch loads the cache set for hash into the CPU cache, ahead of a call to AppendStem.
func (s *Stemmer) Prefetch(hash uint64) {
	if s.stem != nil {
		prefetch.Line(unsafe.Pointer(&s.cache[hash%cacheSets]))
	}
}

// maxStemWordLen is the length in bytes of the longest word that is stemmed. The limit is needed because the Snowball
// stemmers copy the whole word for each letter that they replace, which takes time quadratic in its length.
const maxStemWordLen = 512

// AppendStem appends the stem of a lowercase word to dst, for example "run" for "running". If the stem equals the word,
// it appends nothing and returns false. hash must be the low half of Hash(word). Words longer than 512 bytes are not
// stemmed.
func (s *Stemmer) AppendStem(dst, word []byte, hash uint64) (_ []byte, differs bool) {
	if s.stem == nil || len(word) > maxStemWordLen {
		return dst, false
	}
	l := &s.cache[hash%cacheSets]
	for i := range l {
		if c := l[i].edit.Load(); l[i].check.Load()^c == hash && int(byte(c)) <= len(word) {
			prefixLen, suffixLen := int(byte(c)), int(byte(c>>8))
			if prefixLen == len(word) && suffixLen == 0 {
				return dst, false
			}
			return binary.LittleEndian.AppendUint64(append(dst, word[:prefixLen]...),
				c>>16)[:len(dst)+prefixLen+suffixLen], true
		}
	}
	stem := s.stem(string(word))
	l.insert(word, stem, hash)
	if stem == string(word) {
		return dst, false
	}
	return append(dst, stem...), true
}

// insert caches the stem of word in a free entry, or in a random entry if the set is full. A stem whose edit does not
// fit into 8 bytes is not cached.
func (l *cacheSet) insert(word []byte, stem string, hash uint64) {
	prefixLen := 0
	for prefixLen < min(len(word), len(stem), maxPrefixLen) && word[prefixLen] == stem[prefixLen] {
		prefixLen++
	}
	if len(stem)-prefixLen > maxSuffixLen {
		return
	}
	var edit [2 + maxSuffixLen]byte
	edit[0], edit[1] = byte(prefixLen), byte(copy(edit[2:], stem[prefixLen:]))
	i := 0
	for i < len(l) && l[i].check.Load() != 0 {
		i++
	}
	if i == len(l) {
		i = rand.IntN(len(l))
	}
	c := binary.LittleEndian.Uint64(edit[:])
	l[i].edit.Store(c)
	l[i].check.Store(hash ^ c)
}

// Stem returns the stem of a lowercase word. If the language has no stemmer, it returns the word unchanged.
func Stem(language string, word []byte) string {
	hash, _ := Hash(word)
	if stem, differs := StemmerFor(language).AppendStem(nil, word, hash); differs {
		return string(stem)
	}
	return string(word)
}
