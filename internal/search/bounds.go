package search

import (
	"math"
	"slices"
	"sort"

	"vermilion/internal/base/cores"
)

// Once a search has its first hits, few documents can beat them: those in which a word counts more than in most others,
// because it is there more often or the text is short. A long list knows these documents, the strong ones, in the order
// of their strength, and how much the word counts at most in all others, the weak ones.
//
// The score of the worst hit is divided among the words of the query. A better document must exceed its part in one of
// them at least, so it stands at the beginning of that word's strong documents:
//
//	worst hit 5.0    fox   3.1  2.9  2.9 | 2.6  2.6 ...  weak: 2.0     its part: 2.7
//	                 red   2.6  2.4 | 2.1  2.1  2.1 ...  weak: 1.8               2.3
//
// Only the documents in front of the bars are given scores, which misses the cache three times for each. All are still
// counted, and the hits are the same.
//
// In a short list all documents count as strong. If a document that is weak in all other words could beat the worst
// hit, longer lists count as short, too.

// strength is what a long list knows of its documents.
type strength struct {
	strong   []strongDoc
	weakness float64 // of the other documents, at least
}

const (
	shortList     = 128 // documents
	strengthBytes = 60  // of one without strong documents, with its place in the map
)

// strongOf is the share of a list's documents, one of so many, that are strong at most, about. Of a list that is
// not dense it is half as many, to save memory.
const strongOf = 8

// weakness says how little a word counts that a document has f times. Its share of the score is worth * (k1+1) /
// (1 + k1*weakness).
func weakness(f float64, length uint32, average float64) float64 {
	return (0.25 + 0.75*float64(length)/average) / f
}

// strongDoc is a strong document of a list, in the lower 16 bits. The upper ones are those of its weakness as a
// float32, so that the strongest are the least.
type strongDoc uint32

// weakness is a little less than the true one.
func (d strongDoc) weakness() float64 { return float64(math.Float32frombits(uint32(d) &^ 0xFFFF)) }

func strongDocOf(doc uint16, weakness float64) strongDoc {
	return strongDoc((math.Float32bits(float32(weakness))-1)&^0xFFFF | uint32(doc)) // -1: float32 may have rounded up
}

// findStrong finds the strong documents of all long lists of a segment that was just packed.
func (s *segment) findStrong() {
	if s.length == 0 {
		return
	}
	s.average = float64(s.length) / float64(s.living)
	s.lists.strengths = map[int]*strength{}
	lengths := make([]float64, s.len()) // weaknesses of a word that is there once
	for doc := range lengths {
		lengths[doc] = weakness(1, s.lengths.at(doc), s.average)
	}
	var strong []strongDoc
	for n := range s.names.len() {
		if from, to := s.lists.docEnds.span(n); to-from > shortList {
			r := reader{list: s.lists.at(n), known: s.marks.known}
			weak := r.weakFrom(lengths)
			strong = strong[:0]
			for i, doc := range r.docs {
				if f := r.freq(i); lengths[doc] < weak*f {
					strong = append(strong, strongDocOf(doc, lengths[doc]/f))
				}
			}
			slices.Sort(strong)
			s.lists.strengths[n] = &strength{slices.Clone(strong), weak}
			s.lists.aids += strengthBytes + bytesOf(s.lists.strengths[n].strong)
			if len(s.lists.strengths)%16 == 0 || r.dense != nil {
				cores.Yield()
			}
		}
	}
}

// weakFrom returns the weakness below which about one of strongOf documents of a list is.
func (r *reader) weakFrom(lengths []float64) float64 {
	var room [128]float64
	sample := room[:0]
	for i := 0; i < len(r.docs); i += max(4, 1+len(r.docs)/len(room)) {
		sample = append(sample, lengths[r.docs[i]]/r.freq(i))
	}
	slices.Sort(sample)
	if r.dense == nil {
		return sample[len(sample)/strongOf/2]
	}
	return sample[len(sample)/strongOf]
}

// bound is how much a word, or a prefix or the like, adds to scores in a view.
type bound struct {
	terms  []*term // a document has the share of one of them, or none
	weight float64 // by which their shares are multiplied
	most   float64 // that is added to any document
	weak   float64 // that is added to one which is strong in none of the terms
}

// keepStrong appends those documents of found to docs that may have a higher score than worst. If there are any, found
// has no others afterwards.
func (s *sums) keepStrong(docs []uint16, of *view, found set, root summed, average, worst float64) []uint16 {
	// Texts of the index may be longer by now than those of the segment, which makes all its documents stronger.
	s.drift = min(1, of.average/average)
	const rounding = 1 + 1e-9
	need := worst / (float64(of.topScore) * rounding)
	for s.short = shortList; s.short <= max(shortList, of.n/8); s.short *= 4 {
		s.bounds = s.bounds[:0]
		root.bound(s, 1)
		most, weak := 0.0, 0.0
		for _, b := range s.bounds {
			most, weak = most+b.most, weak+b.weak
		}
		if most <= need {
			return docs
		}
		if weak <= need {
			return s.keepAbove(docs, found, (need-weak)/(most-weak))
		}
	}
	return found.appendTo(docs)
}

// keepAbove is keepStrong for documents that need a share, from 0 to 1, of what the strongest have more than weak ones.
func (s *sums) keepAbove(docs []uint16, found set, share float64) []uint16 {
	s.strong = append(s.strong[:0], make(set, len(found))...)
	for _, b := range s.bounds {
		for _, t := range b.terms {
			s.addAbove(t, b.weight, b.weak+(b.most-b.weak)*share)
		}
	}
	found.and(s.strong)
	return found.appendTo(docs)
}

func (s *sums) isShort(t *term) bool { return t.strength == nil || len(t.docs) <= s.short }

// addAbove adds the documents to s.strong in which a word's share times a weight may exceed a part. That is no less
// than in a weak document.
func (s *sums) addAbove(t *term, weight, part float64) {
	if most, _ := s.limits(t); weight*most <= part {
		return
	}
	if s.isShort(t) {
		s.strong.addAll(t.docs)
		return
	}
	strong, to := t.strength.strong, s.strong
	isBelow := func(i int) bool { return weight*t.shareAt(strong[i].weakness()*s.drift) <= part }
	for _, d := range strong[:sort.Search(len(strong), isBelow)] {
		to.add(uint16(d))
	}
}

// shareAt is what the word adds to the score of a document with a weakness.
func (t *term) shareAt(weakness float64) float64 {
	return t.own.weight * t.idfStd * (k1 + 1) / (1 + k1*weakness)
}

// limits are the highest share that a word has in any document of the view, and in a weak one. The weakness of a
// document may be as little as drift times what it was when the segment was packed.
func (s *sums) limits(t *term) (most, weak float64) {
	switch of := t.strength; {
	case len(t.docs) == 0:
		return 0, 0
	case of == nil:
		return t.shareAt(0), 0
	default:
		weak = t.shareAt(of.weakness * s.drift)
		most = weak
		if len(of.strong) > 0 {
			most = t.shareAt(of.strong[0].weakness() * s.drift)
		}
	}
	if s.isShort(t) {
		return most, 0
	}
	return most, weak
}

// addBound adds the bound of some terms, of which one counts in a document.
func (s *sums) addBound(weight float64, terms []*term) {
	b := bound{terms: terms, weight: weight}
	for _, t := range terms {
		most, weak := s.limits(t)
		b.most, b.weak = max(b.most, weight*most), max(b.weak, weight*weak)
	}
	s.bounds = append(s.bounds, b)
}

func (t *term) bound(s *sums, weight float64) {
	t.alone[0] = t
	s.addBound(weight, t.alone[:])
}

func (e *expansion) bound(s *sums, weight float64)    { s.addBound(weight*e.weight, e.terms) }
func (u *union) bound(s *sums, weight float64)        { s.boundAll(u.parts, weight*u.weight) }
func (n *intersection) bound(s *sums, weight float64) { s.boundAll(n.parts, weight*n.weight) }

func (s *sums) boundAll(parts []part, weight float64) {
	for _, p := range parts {
		p.(summed).bound(s, weight)
	}
}

func (e *everything) bound(s *sums, weight float64) {
	s.bounds = append(s.bounds, bound{most: weight * (k1 + 1), weak: weight * (k1 + 1)})
}

func (m *matching) bound(*sums, float64)  {}
func (n *inversion) bound(*sums, float64) {}
