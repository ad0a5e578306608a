package search

import (
	"math"
	"slices"
)

// Once a search has its hits of the first segments, few documents can beat them: those in which a word counts more than
// in most others, because it is there more often or the text is short. A long list knows these documents, the strong
// ones, and how much the word counts at most in all others. If these bounds together do not reach the worst hit, only
// strong documents are given scores. All are still counted, and the hits are the same.

// strongOf is the share of a list's documents, one of so many, that are strong at most, about.
const strongOf = 8

// weakness says how little a word counts that a document has f times. Its share of the score is worth * (k1+1) /
// (1 + k1*weakness).
func weakness(f float64, length uint32, average float64) float64 {
	return (0.25 + 0.75*float64(length)/average) / f
}

// findStrong finds the strong documents of all dense lists of a segment that was just packed.
func (s *segment) findStrong() {
	if s.length == 0 {
		return
	}
	s.average = float64(s.length) / float64(s.living)
	var sample []float64
	for n, d := range s.lists.dense {
		r := reader{list: s.lists.at(n), known: s.marks.known}
		of := func(i int) float64 { return weakness(r.freq(i), s.lengths[r.docs[i]], s.average) }
		sample = sample[:0]
		for i := 0; i < len(r.docs); i += 1 + len(r.docs)/256 {
			sample = append(sample, of(i))
		}
		slices.Sort(sample)
		d.strong, d.weakness = newSet(len(s.ids)), sample[len(sample)/strongOf]
		for i, doc := range r.docs {
			if of(i) < d.weakness {
				d.strong.add(doc)
			}
		}
	}
}

// keepStrong takes documents out of found that cannot have a higher score than worst.
func (s *sums) keepStrong(of *view, found set, root summed, average, worst float64) {
	if of.average == 0 {
		return
	}
	s.strong = append(s.strong[:0], make(set, len(found))...)
	// Texts of the index may be longer by now than those of the segment, which makes all its documents stronger.
	bound := root.bound(s.strong, min(1, of.average/average))
	const rounding = 1 + 1e-9
	if float64(of.topScore)*bound*rounding <= worst {
		found.and(s.strong)
	}
}

func (t *term) bound(strong set, drift float64) float64 {
	if t.dense == nil {
		for _, doc := range t.docs {
			strong.add(doc)
		}
		return 0
	}
	strong.or(t.dense.strong)
	return t.own.weight * t.idfStd * (k1 + 1) / (1 + k1*t.dense.weakness*drift)
}

func (u *union) bound(strong set, drift float64) float64 {
	return u.weight * boundAll(u.parts, strong, drift)
}

func (n *intersection) bound(strong set, drift float64) float64 {
	return n.weight * boundAll(n.parts, strong, drift)
}

func boundAll(parts []part, strong set, drift float64) (sum float64) {
	for _, p := range parts {
		sum += p.(summed).bound(strong, drift)
	}
	return sum
}

func (e *expansion) bound(set, float64) float64  { return math.Inf(1) }
func (e *everything) bound(set, float64) float64 { return math.Inf(1) }
func (m *matching) bound(set, float64) float64   { return 0 }
func (n *inversion) bound(set, float64) float64  { return 0 }
