package search

import (
	"time"

	"vermilion/internal/search/query"
)

// Profile is what a part of a query has found, and how long that took.
type Profile struct {
	Kind  string     // TEXT, TAG, UNION, INTERSECT, NOT ...
	Of    query.Node // of the query; nil for a word that the index has added, and if nothing is found
	Term  string     // of TEXT and TAG
	Found int        // documents
	Size  int        // documents that have the term
	Took  time.Duration
	Parts []Profile
	Cut   bool // of the whole query: see Result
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
	p.Cut = s.cut
	return p, s.err
}

func (s *search) profile(of part) Profile {
	if of == nil {
		return Profile{Kind: "EMPTY"}
	}
	p := Profile{Of: s.origins[of]}
	began := time.Now()
	for v := range s.views {
		found := newSet(s.views[v].n)
		of.find(v, found)
		found.without(s.views[v].dead)
		p.Found += found.len()
	}
	p.Took = time.Since(began)
	var parts []part
	switch of := of.(type) {
	case *term:
		p.Kind, p.Term, p.Size = "TEXT", of.text, of.documents
		if of.isTag {
			p.Kind = "TAG"
		}
	case *union:
		p.Kind, parts = "UNION", of.parts
	case *expansion:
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
		if p.Kind = "VECTOR"; of.part != nil {
			parts = []part{of.part}
		}
		if _, ok := p.Of.(*query.Within); ok {
			p.Kind = "METRIC - VECTOR DISTANCE"
		}
	case *matching:
		p.Kind = kindOfField(p.Of)
	}
	for _, inner := range parts {
		p.Parts = append(p.Parts, s.profile(inner))
	}
	return p
}

// kindOfField names what a part looks at that is no text.
func kindOfField(n query.Node) string {
	switch n.(type) {
	case *query.Numbers:
		return "NUMERIC"
	case *query.Near:
		return "GEO"
	case *query.Shape:
		return "GEOSHAPE"
	case *query.Missing:
		return "MISSING"
	}
	return "ID-LIST" // of the keys that may be found
}
