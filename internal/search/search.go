// Package search is what an index knows of documents, and how it finds them. It knows nothing of keys, clients and
// files: package server/search gives it documents and shows what it finds.
//
// # Segments
//
// An index is a row of segments, each with up to 65536 documents. New documents go into the journal of the last one.
// When that is full, or no more come, it is packed in the background: its lists then lie behind each other in a few
// large pieces of memory, ordered by their names, and most numbers in as few bits as they need (narrow.go). Small
// neighbours become one segment, and dead documents are left out. Files have the packed segments (saved.go).
//
//	segments   [ 1 .. 65536 ]  [ 65537 .. 98000 ]  [ 98001 .. ]
//	             packed          packed              open
//
// Documents never change. A new version of one is another document with a number of its own, and of the old one it is
// noted that it is dead.
//
// The memory of dead documents is released when their segment is merged. Indexes report their memory to an Account,
// which eviction reads, and merge earlier under a memory limit (account.go).
//
// # One moment
//
// Everything in a segment only grows. So a search notes how many documents there are and which are dead, and then reads
// at leisure what was there at that moment. The index's lock is held for some microseconds by each (snapshot.go). Hits
// also give access to the values of NUMERIC, TAG and SORTABLE fields at that moment (docvalues.go).
//
// # Searching
//
// A query becomes a tree of parts. In each segment a part first says which documents match, as a set of bits. Then, by
// the usual scorer, the shares that words have in the scores are added up for all documents together, but for those
// that cannot beat the hits so far. For other scorers the part is asked for a record of each document, from which that
// gets its score. A search may begin with a budget of time, and go on elsewhere when that is spent (cost.go).
package search

import (
	"time"

	"vermilion/internal/base/budget"
)

// Document is what an index is told of a key.
type Document struct {
	Key      []byte
	Score    float64
	Language string // in lower case; "" stands for that of the schema
	Payload  []byte
	Fields   []Value // one for each field of the schema, in its order

	// In Unix ms; 0: never.
	ExpiresAt      int64 // after that there is no such document any more
	FieldExpiresAt int64 // after that it lacks a field
}

// Value is a field of a document. All of them may be changed after the call.
type Value struct {
	Present bool // the document has the field
	// Texts are what the field has: one text of a hash, of whatever kind the field is; of JSON documents as many as the
	// path finds. Vectors are in the bytes of their type.
	Texts [][]byte
	// Numbers are those of a NUMERIC field in a JSON document.
	Numbers []float64
	// Source is the doc value of a field whose first text or number does not tell all that replies show, also if Has is
	// false. The index does not interpret it.
	Source []byte
}

// Options are what a search wants beside its query.
type Options struct {
	Offset, Limit int // of the hits that are returned; all are counted
	SortBy        int // the number of a sortable field, ByScore or ByDocID
	Descending    bool
	Scorer        string   // "" stands for the usual one
	Language      string   // of the query's words, in lower case; "" stands for that of the schema
	Payload       []byte   // what HAMMING compares with those of documents
	Explain       bool     // hits say how they got their scores
	WithTerms     bool     // hits say by which words they were found
	Keys          [][]byte // only these may be found, unless it is nil
	UnscoredTags  bool     // tags add nothing to scores

	// Snapshot is what is searched; it must have been taken for Keys. nil: the index as it is when the search begins.
	Snapshot *Snapshot
	// Unscored asks for all documents as Result.Matches, in place of hits.
	Unscored bool

	Filter *KeyFilter // nil: all documents may be found

	// 0 stands for what is usual:
	MinPrefix     int     // bytes of the shortest prefix, or the like, that stands for words
	MaxExpansions int     // words for which one stands
	TanhFactor    float64 // by which BM25STD.TANH divides

	Deadline time.Time // after which the search ends with what it has; zero: none
	// Budget is charged the memory that the search takes while it runs. It may be nil.
	Budget *budget.Budget
	// Pause is called after each step of a search, which takes a part of a millisecond in most cases. It may be nil.
	Pause func()
}

func (o *Options) pause() {
	if o.Pause != nil {
		o.Pause()
	}
}

func (o *Options) isPastDeadline() bool { return !o.Deadline.IsZero() && time.Now().After(o.Deadline) }

// Other orders than by a field: the highest score first, or the document that came first.
const (
	ByScore = -1
	ByDocID = -2
)

// Hit is a document that was found. It must not be changed.
type Hit struct {
	ID          uint64 // names this version of the document; see Alive
	Key         []byte
	Score       float64
	Explanation *Explanation
	Payload     []byte
	Distances   []Distance
	Terms       []MatchedTerm
	Values      DocValues
}

// MatchedTerm is a word of texts by which a document was found, in the way of the index: a stem has a + in front.
type MatchedTerm struct {
	Text string
	IDF  float64
}

// Distance is that between a vector of the query and one of the document.
type Distance struct {
	Name  string
	Value float64
}

// Explanation is how a score came about, and the scores of which it consists.
type Explanation struct {
	Text     string
	Children []Explanation
}

// Result is what a search has found.
type Result struct {
	Total     int
	Hits      []Hit
	TimedOut  bool // the deadline came before all was looked at
	Truncated bool // a prefix or the like stands for more words than Options.MaxExpansions, and some were left out

	Matches *Matches      // if Options.Unscored is set; nil if there are none
	Cost    time.Duration // an estimate of the work, which does not depend on the clock
}

// Stats are an index's figures: what it has, and bytes of memory.
type Stats struct {
	Documents int
	Deleted   int // documents whose memory was not given back yet
	MaxID     int // numbers that were ever given to documents
	Terms     int // different words of all texts; of a large index about as many
	Records   int // entries in inverted lists
	Memory
}

// Memory is how many bytes an index takes.
type Memory struct {
	Bytes     int64 // all, with what follows
	DocTable  int64 // of documents: their numbers, scores, lengths and stored values
	Keys      int64 // names of the documents
	SortKeys  int64 // texts that documents are sorted by
	Positions int64 // of words in texts
	Vectors   int64
}

// Add adds the memory of something else.
func (m *Memory) Add(other Memory) {
	m.Bytes += other.Bytes
	m.DocTable += other.DocTable
	m.Keys += other.Keys
	m.SortKeys += other.SortKeys
	m.Positions += other.Positions
	m.Vectors += other.Vectors
}

// Postings is how many bytes remain for inverted lists and numbers.
func (m *Memory) Postings() int64 {
	return m.Bytes - m.DocTable - m.Keys - m.SortKeys - m.Positions - m.Vectors
}

// FieldError is why Put has refused a document.
type FieldError struct {
	Field int    // its number in the schema
	Text  string // as FT.INFO shows it: "Invalid numeric value: 'x'"
}

// Error implements error.
func (e *FieldError) Error() string { return e.Text }
