package text

import (
	"encoding/binary"
	"hash/maphash"
	"math"
	"sync"
	"sync/atomic"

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
	find func(*snowballstem.Env) bool // nil: words are their own stems
	// known are words that were met last, each in the place that its hash says: to find a stem takes a microsecond.
	known *[knownWords]known
}

const knownWords = 1 << 17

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
	seed = maphash.MakeSeed()
)

// StemmerOf returns the stemmer of a language.
func StemmerOf(language string) *Stemmer {
	if s, ok := made.Load(language); ok {
		return s.(*Stemmer)
	}
	if stemmers[language] == nil {
		return &none
	}
	s, _ := made.LoadOrStore(language, &Stemmer{find: stemmers[language], known: new([knownWords]known)})
	return s.(*Stemmer)
}

// AppendStem appends the stem of a word in lower case: "run" for "running".
func (s *Stemmer) AppendStem(dst, word []byte) []byte {
	if s.find == nil {
		return append(dst, word...)
	}
	var change [2 + mostAdded]byte
	hash := maphash.Bytes(seed, word)
	place := &s.known[hash%uint64(len(s.known))]
	if c := place.change.Load(); place.check.Load()^c == hash && int(byte(c)) <= len(word) {
		binary.LittleEndian.PutUint64(change[:], c)
		return append(append(dst, word[:change[0]]...), change[2:2+change[1]]...)
	}
	env := snowballstem.NewEnv(string(word))
	s.find(env)
	stem, kept := env.Current(), 0
	for kept < min(len(word), len(stem), mostKept) && word[kept] == stem[kept] {
		kept++
	}
	if added := stem[kept:]; len(added) <= mostAdded {
		change[0], change[1] = byte(kept), byte(copy(change[2:], added))
		c := binary.LittleEndian.Uint64(change[:])
		place.change.Store(c)
		place.check.Store(hash ^ c)
	}
	return append(dst, stem...)
}

// Stem returns the stem of a word of a language. Words of a language without stemmer are their own stems.
func Stem(language string, word []byte) string {
	return string(StemmerOf(language).AppendStem(nil, word))
}
