package search

import (
	"time"

	"vermilion/internal/search/query"
)

// Profile is what a part of a query has found, and how long that took.
type Profile struct {
	Kind      string     // TEXT, TAG, UNION, INTERSECT, NOT ...
	Node      query.Node // of the query; nil for a word that the index has added, and if nothing is found
	Term      string     // of TEXT and TAG
	Mode      string     // of a vector search: STANDARD_KNN, RANGE_QUERY ...
	Matches   int        // documents
	DocFreq   int        // documents that have the term
	Duration  time.Duration
	Children  []Profile
	Truncated bool // of the whole query: see Result
}

// Profile runs a query part by part. The error is the text that clients get.
func (ix *Index) Profile(q query.Node, o *Options) (Profile, error) {
	s := ix.begin(o)
	defer s.close()
	s.origins = map[operator]query.Node{}
	root := s.plan(q)
	if o.Keys != nil {
		root = s.restrictToKeys(root)
	}
	p := s.profile(root)
	p.Truncated = s.truncated
	return p, s.err
}

func (s *searcher) profile(op operator) Profile {
	if op == nil {
		return Profile{Kind: "EMPTY"}
	}
	p := Profile{Node: s.origins[op]}
	began := time.Now()
	for v := range s.Views {
		found := NewBitset(s.Views[v].MaxDoc)
		op.findDocs(v, found)
		found.AndNot(s.Views[v].Deleted)
		p.Matches += found.Count()
	}
	p.Duration = time.Since(began)
	var children []operator
	switch op := op.(type) {
	case *termOp:
		p.Kind, p.Term, p.DocFreq = "TEXT", op.text, op.docFreq
		if op.isTag {
			p.Kind = "TAG"
		}
	case *unionOp:
		p.Kind, children = "UNION", op.children
	case *expansionOp:
		if len(op.terms) == 1 {
			return s.profile(op.terms[0])
		}
		p.Kind = "UNION"
		for _, t := range op.terms {
			children = append(children, t)
		}
	case *intersectOp:
		p.Kind, children = "INTERSECT", op.children
	case *notOp:
		p.Kind, children = "NOT", []operator{op.child}
	case *optionalOp:
		p.Kind, children = "OPTIONAL", []operator{op.child}
	case *matchAllOp:
		p.Kind = "WILDCARD"
	case *vectorOp:
		p.Kind, p.Mode = vectorIteratorType(p.Node, op)
		if op.child != nil {
			children = []operator{op.child}
		}
	case *filterOp:
		p.Kind = filterIteratorType(p.Node)
	}
	for _, inner := range children {
		p.Children = append(p.Children, s.profile(inner))
	}
	return p
}

// vectorIteratorType returns the names that Redis has for a vector iterator and for the way in which it searches.
func vectorIteratorType(n query.Node, op *vectorOp) (kind, mode string) {
	switch _, isRange := n.(*query.VectorRange); {
	case isRange:
		return "METRIC SORTED BY ID - VECTOR DISTANCE", "RANGE_QUERY"
	case op.child == nil:
		return "VECTOR", "STANDARD_KNN"
	case op.exhaustive:
		return "VECTOR", "HYBRID_ADHOC_BF"
	}
	return "VECTOR", "HYBRID_BATCHES"
}

// filterIteratorType names what a part looks at that is no text.
func filterIteratorType(n query.Node) string {
	switch n.(type) {
	case *query.NumericRange:
		return "NUMERIC"
	case *query.GeoRadius:
		return "GEO"
	case *query.GeoShape:
		return "GEO-SHAPE"
	case *query.Missing:
		return "MISSING"
	}
	return "ID-LIST-SORTED" // of the keys that may be found
}
