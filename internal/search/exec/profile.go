package exec

import (
	"time"

	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/segment"
)

// Profile holds the FT.PROFILE statistics of one operator of a query plan.
type Profile struct {
	Kind      string     // RediSearch's iterator type: TEXT, TAG, UNION, INTERSECT, NOT, ...
	Node      query.Node // the query node; nil for a term added by query expansion, and if Kind is EMPTY
	Term      string     // for TEXT and TAG
	Mode      string     // for vector searches: STANDARD_KNN, RANGE_QUERY, ...
	Matches   int        // number of matching live documents
	DocFreq   int        // number of documents that contain Term
	Duration  time.Duration
	Children  []Profile
	Truncated bool // set only in the profile of the top-level operator; see Result.Truncated
}

// ProfileQuery plans a query and then runs and times each operator separately. The text of a returned error can be sent
// to the client as is.
func ProfileQuery(ix *index.Index, q query.Node, o *Options) (Profile, error) {
	s := newSearcher(ix, o)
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
	start := time.Now()
	for segIdx := range s.Views {
		found := segment.NewBitset(s.Views[segIdx].MaxDoc)
		op.findDocs(segIdx, found)
		found.AndNot(s.Views[segIdx].Deleted)
		p.Matches += found.Count()
	}
	p.Duration = time.Since(start)
	var children []operator
	switch op := op.(type) {
	case *termOp:
		p.Kind = "TEXT"
		p.Term = op.text
		p.DocFreq = op.docFreq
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
	for _, child := range children {
		p.Children = append(p.Children, s.profile(child))
	}
	return p
}

// vectorIteratorType returns RediSearch's names for the iterator type and search mode of a vector query.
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

// filterIteratorType returns RediSearch's iterator type for the filterOp that was planned from n.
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
	return "ID-LIST-SORTED" // the filter for Options.Keys
}
