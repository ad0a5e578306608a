package analysis

import (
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
)

var stemmers = map[string]func(*snowballstem.Env) bool{
	"arabic": arabic.Stem, "danish": danish.Stem, "dutch": dutch.Stem, "english": english.Stem,
	"finnish": finnish.Stem, "french": french.Stem, "german": german.Stem, "hungarian": hungarian.Stem,
	"irish": irish.Stem, "italian": italian.Stem, "norwegian": norwegian.Stem, "portuguese": portuguese.Stem,
	"romanian": romanian.Stem, "russian": russian.Stem, "spanish": spanish.Stem, "swedish": swedish.Stem,
	"tamil": tamil.Stem, "turkish": turkish.Stem,
}

// Stemmer finds the stems of a language. Any goroutine may use it.
type Stemmer struct {
	find func(word string) string // nil: words are their own stems
	// known are words that were met last, each in the line that its hash says: to find a stem takes microseconds.
	known *[knownLines]line
}

const knownLines = 1 << 15

// line is what fits into a line of the processor's cache.
type line [4]known

// known is how a word becomes its stem. check is the word's hash of 64 bits, exclusive-or the change. So no lock is
// needed: if two goroutines write at once, and one half is of each, the place fits no word.
type known struct{ check, change atomic.Uint64 }

// A change is 8 bytes: how many bytes of the word stay, how many follow these in the stem, and those that follow.
const (
	mostKept  = math.MaxUint8
	mostAdded = 6
)

var (
	made sync.Map // of languages to *Stemmer
	none Stemmer
	seed = rand.Uint64()
)

// StemmerFor returns the stemmer of a language.
func StemmerFor(language string) *Stemmer {
	if s, ok := made.Load(language); ok {
		return s.(*Stemmer)
	}
	find := finderOf(language)
	if find == nil {
		return &none
	}
	s, _ := made.LoadOrStore(language, &Stemmer{find: find, known: new([knownLines]line)})
	return s.(*Stemmer)
}

// finderOf returns what finds the stem of a word in a language, or nil.
func finderOf(language string) func(word string) string {
	if stem := stemmers[language]; stem != nil {
		return func(word string) string {
			env := snowballstem.NewEnv(word)
			stem(env)
			return env.Current()
		}
	}
	if language == "tagalog" {
		return tagalogStem
	}
	if of := grammars[language]; of != nil {
		return of().stemmer()
	}
	return nil
}

// Hash is a hash of 128 bits, which is another one in each process.
func Hash(text []byte) (low, high uint64) {
	h := xxh3.Hash128Seed(text, seed)
	return h.Lo, h.Hi
}

// Prefetch says that AppendStem will soon be called with a hash.
func (s *Stemmer) Prefetch(hash uint64) {
	if s.find != nil {
		prefetch.Line(unsafe.Pointer(&s.known[hash%knownLines]))
	}
}

// maxStemmed is the length in bytes of the longest word that is stemmed. The Snowball stemmers copy the whole word for
// each letter that they replace, so their time grows with the square of its length.
const maxStemmed = 512

// AppendStem appends the stem of a word in lower case, "run" for "running", if that differs from the word. hash is the
// lower half of the word's Hash. A word of more than 512 bytes is its own stem.
func (s *Stemmer) AppendStem(dst, word []byte, hash uint64) (_ []byte, differs bool) {
	if s.find == nil || len(word) > maxStemmed {
		return dst, false
	}
	l := &s.known[hash%knownLines]
	for i := range l {
		if c := l[i].change.Load(); l[i].check.Load()^c == hash && int(byte(c)) <= len(word) {
			kept, added := int(byte(c)), int(byte(c>>8))
			if kept == len(word) && added == 0 {
				return dst, false
			}
			return binary.LittleEndian.AppendUint64(append(dst, word[:kept]...), c>>16)[:len(dst)+kept+added], true
		}
	}
	stem := s.find(string(word))
	l.learn(word, stem, hash)
	if stem == string(word) {
		return dst, false
	}
	return append(dst, stem...), true
}

// learn notes the stem of a word in an empty place, or else in any, unless the change is too long.
func (l *line) learn(word []byte, stem string, hash uint64) {
	kept := 0
	for kept < min(len(word), len(stem), mostKept) && word[kept] == stem[kept] {
		kept++
	}
	if len(stem)-kept > mostAdded {
		return
	}
	var change [2 + mostAdded]byte
	change[0], change[1] = byte(kept), byte(copy(change[2:], stem[kept:]))
	i := 0
	for i < len(l) && l[i].check.Load() != 0 {
		i++
	}
	if i == len(l) {
		i = rand.IntN(len(l))
	}
	c := binary.LittleEndian.Uint64(change[:])
	l[i].change.Store(c)
	l[i].check.Store(hash ^ c)
}

// Stem returns the stem of a word of a language. Words of a language without stemmer are their own stems.
func Stem(language string, word []byte) string {
	hash, _ := Hash(word)
	if stem, differs := StemmerFor(language).AppendStem(nil, word, hash); differs {
		return string(stem)
	}
	return string(word)
}
