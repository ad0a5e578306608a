package search

import (
	"time"

	"vermilion/internal/base/budget"
)

// Document is the content of a key, as passed to Index.Put.
type Document struct {
	Key      []byte
	Score    float64
	Language string // in lowercase; "" for the schema's default
	Payload  []byte
	Fields   []Value // one for each field of the schema, in schema order

	// Unix times in milliseconds; 0 means never.
	ExpiresAt      int64 // when the document expires
	FieldExpiresAt int64 // when the first of its fields expires
}

// Value holds the values of one field of a Document. The index copies what it needs, so the caller may reuse the slices
// after Put returns.
type Value struct {
	Present bool // whether the document has the field
	// Texts holds the raw values. A hash field has exactly one, whatever its kind. A JSON field has one for each result
	// of its path. Vectors are binary blobs of the field's element type.
	Texts [][]byte
	// Numbers holds the values of a NUMERIC field of a JSON document.
	Numbers []float64
	// Source, if not empty, is stored as the field's doc value, even if Present is false. It is for fields whose first
	// text or number is not enough to build a reply. The index does not interpret it.
	Source []byte
}

// Options are the parameters of a search other than its query.
type Options struct {
	Offset, Limit int // select the hits to return; all matches are counted
	SortBy        int // the number of a sortable field, ByScore or ByDocID
	Descending    bool
	Scorer        string   // name of the scoring function; "" for BM25STD
	Language      string   // language for stemming the query, in lowercase; "" for the schema's default
	Payload       []byte   // the query payload for the HAMMING scorer
	Explain       bool     // set Hit.Explanation
	WithTerms     bool     // set Hit.Terms
	Keys          [][]byte // if not nil, only these keys can match (INKEYS)
	UnscoredTags  bool     // tag matches do not contribute to scores

	// Snapshot is the state to search. It must have been taken with the same Keys. If it is nil, the search takes its
	// own snapshot.
	Snapshot *Snapshot
	// Unscored returns all matches in Result.Matches instead of Result.Hits.
	Unscored bool

	Filter *KeyFilter // may be nil

	// For these three, 0 selects the default.
	MinPrefix     int     // minimum length of a prefix, suffix or infix, in bytes
	MaxExpansions int     // maximum number of terms that one query term expands to
	TanhFactor    float64 // stretch factor of BM25STD.TANH

	Deadline time.Time // when to stop and return partial results; zero for no deadline
	// Budget is charged for the memory that the search uses while it runs. It may be nil.
	Budget *budget.Budget
	// Pause is called after each step of a search, so that the caller can yield the CPU. A step usually takes a
	// fraction of a millisecond. It may be nil.
	Pause func()
}

func (o *Options) pause() {
	if o.Pause != nil {
		o.Pause()
	}
}

func (o *Options) isPastDeadline() bool { return !o.Deadline.IsZero() && time.Now().After(o.Deadline) }

// Special values of Options.SortBy. ByScore sorts by descending score. ByDocID sorts by ascending document ID, which is
// the order of indexing.
const (
	ByScore = -1
	ByDocID = -2
)

// Hit is a document in a search result. It must not be modified.
type Hit struct {
	ID          uint64 // identifies this version of the document; see index.Index.IsLive
	Key         []byte
	Score       float64
	Explanation *Explanation
	Payload     []byte
	Distances   []Distance
	Terms       []MatchedTerm
	Values      DocValues
}

// MatchedTerm is a term of a TEXT field that a document matched. Text includes the marker prefix of a derived term.
type MatchedTerm struct {
	Text string
	IDF  float64
}

// Distance is the distance between a query vector and a document, with the name that the query gave it.
type Distance struct {
	Name  string
	Value float64
}

// Explanation is a node of an EXPLAINSCORE tree: a description of a score, and the scores that it was computed from.
type Explanation struct {
	Text     string
	Children []Explanation
}

// Result is the result of a search. Total counts all matches, including those outside the requested page.
type Result struct {
	Total     int
	Hits      []Hit
	TimedOut  bool // the deadline passed, and the result is partial
	Truncated bool // a query term had more than Options.MaxExpansions expansions; the rest were ignored

	Matches *Matches      // set if Options.Unscored is true; may be nil if nothing matches
	Cost    time.Duration // estimated work, independent of the clock
}

// Stats holds the statistics of an index.
type Stats struct {
	Documents int
	Deleted   int // deleted documents that no merge has dropped yet
	MaxID     int // number of document IDs assigned so far
	Terms     int // distinct text terms in the segment that has the most; an estimate for the index
	Records   int // postings and column entries
	Memory
}

// Memory is a breakdown of memory usage, in bytes.
type Memory struct {
	Bytes     int64 // the total, including the fields below
	DocTable  int64 // document IDs, scores, lengths and stored values
	Keys      int64 // document keys
	SortKeys  int64 // sort keys and payloads
	Positions int64 // term positions
	Vectors   int64
}

// Add adds other to m.
func (m *Memory) Add(other Memory) {
	m.Bytes += other.Bytes
	m.DocTable += other.DocTable
	m.Keys += other.Keys
	m.SortKeys += other.SortKeys
	m.Positions += other.Positions
	m.Vectors += other.Vectors
}

// Postings returns the memory that no other category covers: term dictionaries, posting lists and columns.
func (m *Memory) Postings() int64 {
	return m.Bytes - m.DocTable - m.Keys - m.SortKeys - m.Positions - m.Vectors
}

// FieldError describes a field value that Put rejected.
type FieldError struct {
	Field int    // the field's number in the schema
	Text  string // the message for FT.INFO, such as "Invalid numeric value: 'x'"
}

// Error implements error.
func (e *FieldError) Error() string { return e.Text }
