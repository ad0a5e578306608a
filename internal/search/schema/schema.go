// Package schema says what an index of FT.CREATE is like: which keys it covers, and what it knows of their fields.
package schema

import (
	"slices"
	"strings"
)

// Schema is the definition of an index. It does not change: FT.ALTER makes another one.
type Schema struct {
	JSON     bool     // the index covers JSON documents, not hashes
	Prefixes []string // of the keys that it covers; one that is empty covers all
	Filter   string   // an expression that a key must meet, or nothing

	Language      string  // of texts, in lower case: "english"
	LanguageField string  // has another language for its document
	Score         float64 // of documents, from 0 to 1
	ScoreField    string  // has another score for its document
	PayloadField  string

	StopWords []string // in lower case and sorted; they are not indexed. nil: the usual ones (see DefaultStopWords)
	Synonyms  Synonyms

	MaxTextFields   bool
	NoOffsets       bool // no places of words: no phrases, no highlighting
	NoHighlight     bool
	NoFields        bool // a word of one text field is found in all
	NoFrequencies   bool
	SkipInitialScan bool // keys from before FT.CREATE are not indexed
	IndexAll        bool
	Temporary       bool // the index is dropped with its documents after IdleSeconds without a use
	IdleSeconds     int

	// 0 stands for what is usual:
	MinStemLen     int // bytes: shorter words are their own stems
	MinPhoneticLen int // likewise: of shorter ones it does not matter how they sound
	MultiTextSlop  int // words by which texts of one field lie apart, so that no phrase reaches from one into the other

	Fields []Field
}

// Kind is what an index does with a field.
type Kind uint8

// The kinds of fields.
const (
	Text Kind = iota
	Tag
	Numeric
	Geo
	GeoShape
	Vectors
)

// Field is a field of documents as an index knows it. A field may be in a schema several times, with other names.
type Field struct {
	Identifier string // the field of a hash, or the path in a JSON document
	Name       string // what queries call it: AS, or the identifier
	Kind       Kind

	Sortable     bool
	Unnormalized bool // UNF: sorted as it is, with capitals and accents
	NoIndex      bool
	IndexEmpty   bool // the empty value can be searched for
	IndexMissing bool // ismissing(@field) finds documents that lack it
	SuffixTrie   bool

	// Of texts:
	Weight   float64 // 1 unless it was given
	NoStem   bool
	Phonetic string // "dm:en", or nothing

	// Of tags:
	Separator     byte // 0 in JSON documents unless it was given
	CaseSensitive bool

	Flat   bool // a shape's coordinates lie in a plane; else on a sphere
	Vector *Vector
}

// HasDocValues reports whether an index can return the value that each of its documents has in the field.
func (f *Field) HasDocValues() bool {
	return f.Kind == Numeric || f.Kind == Tag || f.Sortable && (f.Kind == Text || f.Kind == Geo)
}

// Vector is what an index knows of a field's vectors.
type Vector struct {
	Algorithm string // FLAT, HNSW or SVS-VAMANA
	Type      string // FLOAT32 FLOAT64 FLOAT16 BFLOAT16 INT8 UINT8
	Dim       int
	Metric    string // L2, IP or COSINE

	// 0 stands for what is usual:
	M              int // M
	EFConstruction int // EF_CONSTRUCTION
	EFRuntime      int // EF_RUNTIME
	Epsilon        float64

	// Of SVS-VAMANA. The index keeps vectors as they are, and FT.INFO tells what was asked for.
	Compression       string // LVQ8 ...; "": none
	TrainingThreshold int    // TRAINING_THRESHOLD
	ReducedDim        int    // REDUCE
}

// HasPhonetic says whether one of some fields knows how words sound; nil stands for all fields.
func (s *Schema) HasPhonetic(fields []int) bool {
	for i := range s.Fields {
		if s.Fields[i].Phonetic != "" && (fields == nil || slices.Contains(fields, i)) {
			return true
		}
	}
	return false
}

// Lookup returns the number of a field by the name that queries use, or -1.
func (s *Schema) Lookup(name string) int {
	for i := range s.Fields {
		if s.Fields[i].Name == name {
			return i
		}
	}
	return -1
}

// DefaultStopWords are the words that texts have too many of to be searched for.
var DefaultStopWords = strings.Fields(`a is the an and are as at be but by for if in into it no not of on or such that
	their then there these they this to was will with`)
