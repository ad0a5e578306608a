package search

import (
	"math"
	"slices"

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
// Only the documents in front of the bars remain. If these are many, the rows of strong documents are read to their
// ends, which tells what each word adds to each document at most. Only documents that can still beat the worst hit are
// given scores, which misses the cache three times for each. All are still counted, and the hits are the same.

// strongOf is the share of a list's documents, one of so many, that are strong at most, about.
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

// findStrong finds the strong documents of all dense lists of a segment that was just packed.
func (s *segment) findStrong() {
	if s.length == 0 {
		return
	}
	s.average = float64(s.length) / float64(s.living)
	var sample []float64
	var strong []strongDoc
	for n, d := range s.lists.dense {
		r := reader{list: s.lists.at(n), known: s.marks.known}
		of := func(i int) float64 { return weakness(r.freq(i), s.lengths[r.docs[i]], s.average) }
		sample = sample[:0]
		for i := 0; i < len(r.docs); i += 1 + len(r.docs)/256 {
			sample = append(sample, of(i))
		}
		slices.Sort(sample)
		d.weakness, strong = sample[len(sample)/strongOf], strong[:0]
		for i, doc := range r.docs {
			if w := of(i); w < d.weakness {
				strong = append(strong, strongDocOf(doc, w))
			}
		}
		slices.Sort(strong)
		d.strong = slices.Clone(strong)
		cores.Yield()
	}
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
	s.bounds = s.bounds[:0]
	root.bound(s, 1)
	const rounding = 1 + 1e-9
	need, most, weak := worst/(float64(of.topScore)*rounding), 0.0, 0.0
	for _, b := range s.bounds {
		most, weak = most+b.most, weak+b.weak
	}
	if most <= need {
		return docs
	}
	if !(weak <= need) {
		return found.appendTo(docs)
	}
	s.strong = append(s.strong[:0], make(set, len(found))...)
	for _, b := range s.bounds {
		part := b.weak + (b.most-b.weak)*(need-weak)/(most-weak)
		for _, t := range b.terms {
			t.addAbove(s.strong, part, b.weight, s.drift)
		}
	}
	found.and(s.strong)
	if docs = found.appendTo(docs); len(docs) > manyStrong && s.areDense() {
		return s.keepGaining(docs, found, need-weak)
	}
	return docs
}

// manyStrong is from how many documents on it costs more to give them scores than to read all strong ones.
const manyStrong = 24

// areDense says whether the query has several words, each of which knows its strong documents.
func (s *sums) areDense() bool {
	for _, b := range s.bounds {
		if slices.ContainsFunc(b.terms, func(t *term) bool { return t.dense == nil && len(t.docs) > 0 }) {
			return false
		}
	}
	return len(s.bounds) > 1
}

// enough is the gain of a document that may be among the hits. Gains are bytes, so that all fit into the cache.
const enough = 127

// keepGaining takes documents out of found and docs, which are the same, unless they may have so much more than a
// document that is weak in all words.
func (s *sums) keepGaining(docs []uint16, found set, more float64) []uint16 {
	if s.gains == nil {
		s.gains = new([mostDocuments]uint8)
	}
	for _, b := range s.bounds {
		for _, t := range b.terms {
			if t.dense == nil {
				continue
			}
			for _, d := range t.dense.strong {
				if doc := uint16(d); found.has(doc) {
					if gain := b.weight*t.shareAt(d.weakness()*s.drift) - b.weak; gain > 0 {
						s.gains[doc] = min(enough, s.gains[doc]+uint8(math.Ceil(enough*min(1, gain/more))))
					}
				}
			}
		}
	}
	return slices.DeleteFunc(docs, func(doc uint16) (fails bool) {
		if fails, s.gains[doc] = s.gains[doc] < enough, 0; fails {
			found.remove(doc)
		}
		return fails
	})
}

// addAbove adds the documents to a set in which the word's share times a weight may exceed a part. That is no less than
// in a weak document.
func (t *term) addAbove(to set, part, weight, drift float64) {
	if t.dense == nil {
		if weight*t.shareAt(0) > part {
			to.addAll(t.docs)
		}
		return
	}
	for _, d := range t.dense.strong {
		if weight*t.shareAt(d.weakness()*drift) <= part {
			return
		}
		to.add(uint16(d))
	}
}

// shareAt is what the word adds to the score of a document with a weakness.
func (t *term) shareAt(weakness float64) float64 {
	return t.own.weight * t.idfStd * (k1 + 1) / (1 + k1*weakness)
}

// limits are the highest share that the word has in any document of the view, and in a weak one. In a short list all
// documents count as strong. The weakness of a document may be as little as drift times what it was when the segment
// was packed.
func (t *term) limits(drift float64) (most, weak float64) {
	switch d := t.dense; {
	case len(t.docs) == 0:
		return 0, 0
	case d == nil:
		return t.shareAt(0), 0
	case len(d.strong) == 0:
		return t.shareAt(d.weakness * drift), t.shareAt(d.weakness * drift)
	default:
		return t.shareAt(d.strong[0].weakness() * drift), t.shareAt(d.weakness * drift)
	}
}

// addBound adds the bound of some terms, of which one counts in a document.
func (s *sums) addBound(weight float64, terms []*term) {
	b := bound{terms: terms, weight: weight}
	for _, t := range terms {
		most, weak := t.limits(s.drift)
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
