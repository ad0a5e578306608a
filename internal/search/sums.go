package search

import (
	"slices"
	"sync"
)

// Most searches want the best few of very many documents. By the usual scorer the score of a document is a sum over its
// words. So it is not made by asking the query's parts for a record of each document, but by going through the list of
// each word once:
//
//	fox     1   4 5   9        scores  1: .4       4: .7  5: .4       9: .9
//	red       2 4   7 9
//
// Documents in which a part has not matched must get nothing from it. In an intersection all parts have; within other
// parts only words are summed up, which are there or not.

// fewOf is the share of a list's documents, one of so many, up to which each found one is looked for in the list: that
// is quicker than to go through the list.
const fewOf = 16

// summed is a part whose share of the scores can be added up for all documents together.
type summed interface {
	// canSum says whether it is so. within says that the part may not match some of the documents.
	canSum(within bool) bool
	// sum adds the share of each document to its place in to.
	// The part must have found documents in the same view before.
	sum(s *sums, to []float64)
	// bound adds to s.bounds how much the part adds to scores, multiplied by a weight; see bounds.go.
	bound(s *sums, weight float64)
}

// sums is what scores are made of in a view. Its arrays have a place for each found document and no others, so that
// they stay in the processor's cache.
type sums struct {
	found dense       // tells a document's place, once it is counted
	docs  []uint16    // the found ones
	norms []float64   // how their length counts
	spare [][]float64 // see take

	met   []meeting // see match
	taken set       // places that have had their share of an expansion
	piece set       // see takeSummed

	// Of keepStrong:
	strong set
	bounds []bound
	drift  float64
	short  int // lists of up to so many documents count as short
}

var allSums = sync.Pool{New: func() any { return &sums{} }}

// take returns a zero for each found document. give gets it back.
func (s *sums) take() (to []float64) {
	if n := len(s.spare); n > 0 {
		to, s.spare = s.spare[n-1], s.spare[:n-1]
	}
	return append(to[:0], make([]float64, len(s.docs))...)
}

func (s *sums) give(to []float64) { s.spare = append(s.spare, to) }

// begin prepares for the documents that were found in a view, which s.docs must have, too.
func (s *sums) begin(of *view, found set, average float64) {
	s.found.set, s.found.before = found, s.found.before[:0]
	s.norms = slices.Grow(s.norms[:0], len(s.docs))[:len(s.docs)]
	for at, doc := range s.docs {
		s.norms[at] = k1 * (0.25 + 0.75*float64(of.lengthOf(doc))/average)
	}
}

// share is what a word adds to the score of the found document in a place, which has the word f times.
func (s *sums) share(at int, worth, f float64) float64 {
	return worth * f * (k1 + 1) / (f + s.norms[at])
}

// canSum says whether the scores of a search are made of such sums.
func canSum(root part, o *Options) bool {
	p, ok := root.(summed)
	return ok && (o.Scorer == "" || o.Scorer == "BM25STD") && o.SortBy == ByScore && !o.Explain && !o.WithTerms &&
		p.canSum(false)
}

func (t *term) canSum(bool) bool { return true }

func (t *term) sum(s *sums, to []float64) {
	worth := t.own.weight * t.idfStd
	for _, m := range s.match(t) {
		to[m.at] += s.share(int(m.at), worth, t.freq(int(m.entry)))
	}
}

// meeting is a found document that has a word: its place in sums, and its entry in the word's list.
type meeting struct{ at, entry uint16 }

// match returns the found documents that have a word in a field that counts. They are valid until the next call.
// Whoever reads the marks of these has no branch to wait for then, so that many marks are fetched from memory at once.
func (s *sums) match(t *term) []meeting {
	all := s.met[:0]
	if n := len(s.docs); n < len(t.docs)/fewOf || t.dense != nil && n < len(t.docs)/2 {
		for at, doc := range s.docs {
			if t.seek(doc) {
				all = append(all, meeting{uint16(at), uint16(t.i)})
			}
		}
	} else {
		if len(s.found.before) == 0 {
			s.found.count()
		}
		for i, doc := range t.docs {
			if s.found.has(doc) {
				all = append(all, meeting{uint16(s.found.entry(doc)), uint16(i)})
			}
		}
	}
	s.met = all
	if !t.anyField() {
		return slices.DeleteFunc(all, func(m meeting) bool { return !t.counts(int(m.entry)) })
	}
	return all
}

func (e *expansion) canSum(bool) bool { return true }

func (e *expansion) sum(s *sums, to []float64) {
	s.taken = append(s.taken[:0], make(set, len(s.docs)/64+1)...)
	for _, t := range e.terms {
		worth := t.own.weight * t.idfStd
		for _, m := range s.match(t) {
			if !s.taken.has(m.at) {
				s.taken.add(m.at)
				to[m.at] += e.weight * s.share(int(m.at), worth, t.freq(int(m.entry)))
			}
		}
	}
}

func (e *everything) canSum(bool) bool { return true }

func (e *everything) sum(s *sums, to []float64) {
	for at, norm := range s.norms {
		to[at] += (k1 + 1) / (1 + norm)
	}
}

// isWorthless says whether all that a part finds has no score.
func isWorthless(p part) bool {
	switch p := p.(type) {
	case *matching, *inversion:
		return true
	case *intersection:
		return !slices.ContainsFunc(p.parts, func(p part) bool { return !isWorthless(p) })
	}
	return false
}

func (m *matching) canSum(bool) bool      { return true }
func (m *matching) sum(*sums, []float64)  {} // numbers and the like are worth nothing
func (n *inversion) canSum(bool) bool     { return true }
func (n *inversion) sum(*sums, []float64) {} // nor is what is missing

func (u *union) canSum(bool) bool { return canSumAll(u.parts, true) }

func (u *union) sum(s *sums, to []float64) { s.addAll(u.parts, u.weight, to) }

func (n *intersection) canSum(within bool) bool { return !within && canSumAll(n.parts, false) }

func (n *intersection) sum(s *sums, to []float64) { s.addAll(n.parts, n.weight, to) }

func canSumAll(parts []part, within bool) bool {
	for _, p := range parts {
		if p, ok := p.(summed); !ok || !p.canSum(within) {
			return false
		}
	}
	return true
}

// addAll adds the shares of some parts, multiplied by a weight.
func (s *sums) addAll(parts []part, weight float64, to []float64) {
	all := s.take()
	for _, p := range parts {
		p.(summed).sum(s, all)
	}
	for at, sum := range all {
		to[at] += weight * sum
	}
	s.give(all)
}
