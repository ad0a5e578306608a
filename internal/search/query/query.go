// Package query is the language of FT.SEARCH: what a client asks an index for, as text and as a tree.
package query

import "slices"

// Node is a part of a query: one of the types below. Parse makes them; package search evaluates them.
type Node interface{ Common() *Attributes }

// Attributes are what a query can say of any part, with @field:( ) around it or =>{$name: value} behind it.
type Attributes struct {
	Fields        []int   // the text fields in which to look, by their numbers in the schema; nil: all
	Weight        float64 // by which scores are multiplied; 1 unless it was given
	Slop          int     // how many words may lie between those of an And; -1: as many as there are
	InOrder       bool    // the words of an And come in this order
	Phonetic      bool    // words that sound alike count, in fields that know how words sound
	DistanceField string  // the name under which replies have the distance of Nearest and Within, or nothing

	phoneticSet bool // the query says itself what holds for Phonetic
	weightSet   bool // the query has a $weight here
}

// Common implements Node.
func (a *Attributes) Common() *Attributes { return a }

type (
	// All is every document: *
	All struct{ Attributes }
	// None is no document: what is left of a query that has stop words only.
	None struct{ Attributes }

	// And are documents that match all parts: a b
	And struct {
		Attributes
		Children []Node
	}
	// Or are documents that match one part at least: a|b
	Or struct {
		Attributes
		Children []Node
	}
	// Not are documents that do not match: -a
	Not struct {
		Attributes
		Child Node
	}
	// Optional are all documents, those that match with a higher score: ~a
	Optional struct {
		Attributes
		Child Node
	}

	// Term is a word of a text, in lower case. Others with the same stem count, too, unless it is Verbatim.
	Term struct {
		Attributes
		Text     string
		Verbatim bool
		Original []string // a tag's words as they stand in the query, for Explain
	}
	// Phrase are words behind each other: "a b"
	Phrase struct {
		Attributes
		Terms []string
	}
	// Affix are words that begin with a text, end with it, or, with both, have it anywhere: a* *a *a*
	Affix struct {
		Attributes
		Text           string
		Prefix, Suffix bool // the star stands behind the text; in front of it
	}
	// Fuzzy are words that differ in up to Distance letters: %a% %%a%% %%%a%%%
	Fuzzy struct {
		Attributes
		Text     string
		Distance int
		NotEmpty bool // does not find the empty text, as in dialect 1
	}
	// Wildcard are words that match a pattern with ? and *: w'a?b*'
	Wildcard struct {
		Attributes
		Text string
	}

	// Tags are documents with one of some tags: @field:{a | b* | w'c?'}. Each value is a Word, which is the tag as a
	// whole and as it was written, an Affix, or a Pattern.
	Tags struct {
		Attributes
		Field  int
		Values []Node
	}
	// NumericRange are documents with a number in a range: @field:[1 (5], @field>=1
	NumericRange struct {
		Attributes
		Field            int
		Min, Max         float64
		MinOpen, MaxOpen bool // the limit itself is outside
	}
	// GeoRadius are documents with a place within a circle: @field:[lon lat radius km]
	GeoRadius struct {
		Attributes
		Field        int
		Lon, Lat     float64
		Radius       float64 // in Unit
		Unit         string  // m km mi ft
		RadiusMeters float64 // the radius
	}
	// GeoShape are documents with a shape that stands in some relation to another one: @field:[WITHIN $shape]
	GeoShape struct {
		Attributes
		Field    int
		Relation string // WITHIN CONTAINS INTERSECTS DISJOINT
		Text     string // the other shape, as WKT
	}
	// Missing are documents without a field: ismissing(@field)
	Missing struct {
		Attributes
		Field int
	}

	// KNN are the K documents nearest to a vector, of those that match Part: part=>[KNN 10 @field $vector]
	KNN struct {
		Attributes
		Child  Node // nil if no document matches
		Field  int
		K      int
		Vector []byte
		VectorParams
	}
	// VectorRange are documents with a vector that is no farther than Radius: @field:[VECTOR_RANGE 0.5 $vector]
	VectorRange struct {
		Attributes
		Field  int
		Radius float64
		Vector []byte
		VectorParams
	}
)

// VectorParams is how vectors are looked for.
type VectorParams struct {
	EFRuntime int     // EF_RUNTIME; 0: that of the field
	Epsilon   float64 // EPSILON; 0: that of the field
	Policy    string  // HYBRID_POLICY: BATCHES, ADHOC_BF or nothing
	BatchSize int     // BATCH_SIZE, or 0
	// ShardRatio is SHARD_K_RATIO: the share of K that each master of a cluster looks for. 0 stands for all of K.
	ShardRatio float64

	VectorName string      // of the parameter that has the vector
	Settings   []Attribute // as they stand in the query, for Explain
}

// Attribute is an option of a search for vectors.
type Attribute struct{ Name, Value string }

// HasKNN says whether a query asks for the documents nearest to a vector, of which each one depends on all others.
func HasKNN(root Node) (has bool) {
	walk(root, func(n Node) {
		_, nearest := n.(*KNN)
		has = has || nearest
	})
	return has
}

// HasVectors reports whether a query has a KNN or VECTOR_RANGE clause.
func HasVectors(root Node) (has bool) {
	walk(root, func(n Node) {
		switch n.(type) {
		case *KNN, *VectorRange:
			has = true
		}
	})
	return has
}

// HasWeight reports whether a query has a $weight attribute.
func HasWeight(root Node) (has bool) {
	walk(root, func(n Node) { has = has || n.Common().weightSet })
	return has
}

// HasTextTerms says whether a query asks for words of texts, so that some documents answer it better than others.
func HasTextTerms(root Node) (has bool) {
	var tagged []Node
	walk(root, func(n Node) {
		switch n := n.(type) {
		case *Tags:
			tagged = append(tagged, n.Values...)
		case *Term, *Phrase, *Affix, *Fuzzy, *Wildcard:
			has = has || !slices.Contains(tagged, n)
		}
	})
	return has
}

// DistanceFields returns the names under which replies to a query have distances between vectors.
func DistanceFields(root Node) (names []string) {
	walk(root, func(n Node) {
		if as := n.Common().DistanceField; as != "" {
			names = append(names, as)
		}
	})
	return names
}

// VisitTerms calls visit with the words of a query that stand for themselves, and with the text fields in which each is
// looked for; nil: all. Those of tags are left out.
func VisitTerms(root Node, visit func(word string, fields []int)) {
	tags := map[Node]bool{}
	walk(root, func(n Node) {
		switch n := n.(type) {
		case *Tags:
			for _, value := range n.Values {
				tags[value] = true
			}
		case *Term:
			if !tags[n] {
				visit(n.Text, n.Fields)
			}
		case *Phrase:
			for _, w := range n.Terms {
				visit(w, n.Fields)
			}
		}
	})
}
