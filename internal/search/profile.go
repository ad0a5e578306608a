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
	defer s.end()
	s.origins = map[part]query.Node{}
	root := s.part(q)
	if o.Keys != nil {
		root = s.among(root)
	}
	p := s.profile(root)
	p.Truncated = s.cut
	return p, s.err
}

func (s *search) profile(of part) Profile {
	if of == nil {
		return Profile{Kind: "EMPTY"}
	}
	p := Profile{Node: s.origins[of]}
	began := time.Now()
	for v := range s.views {
		found := newSet(s.views[v].n)
		of.find(v, found)
		found.without(s.views[v].dead)
		p.Matches += found.len()
	}
	p.Duration = time.Since(began)
	var parts []part
	switch of := of.(type) {
	case *term:
		p.Kind, p.Term, p.DocFreq = "TEXT", of.text, of.documents
		if of.isTag {
			p.Kind = "TAG"
		}
	case *union:
		p.Kind, parts = "UNION", of.parts
	case *expansion:
		if len(of.terms) == 1 {
			return s.profile(of.terms[0])
		}
		p.Kind = "UNION"
		for _, t := range of.terms {
			parts = append(parts, t)
		}
	case *intersection:
		p.Kind, parts = "INTERSECT", of.parts
	case *inversion:
		p.Kind, parts = "NOT", []part{of.part}
	case *option:
		p.Kind, parts = "OPTIONAL", []part{of.part}
	case *everything:
		p.Kind = "WILDCARD"
	case *measured:
		p.Kind, p.Mode = kindOfVectorSearch(p.Node, of)
		if of.part != nil {
			parts = []part{of.part}
		}
	case *matching:
		p.Kind = kindOfField(p.Node)
	}
	for _, inner := range parts {
		p.Children = append(p.Children, s.profile(inner))
	}
	return p
}

// kindOfVectorSearch returns the names that Redis has for a vector iterator and for the way in which it searches.
func kindOfVectorSearch(n query.Node, m *measured) (kind, mode string) {
	switch _, isRange := n.(*query.VectorRange); {
	case isRange:
		return "METRIC SORTED BY ID - VECTOR DISTANCE", "RANGE_QUERY"
	case m.part == nil:
		return "VECTOR", "STANDARD_KNN"
	case m.exhaustive:
		return "VECTOR", "HYBRID_ADHOC_BF"
	}
	return "VECTOR", "HYBRID_BATCHES"
}

// kindOfField names what a part looks at that is no text.
func kindOfField(n query.Node) string {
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
