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

// Impacts is what a long list knows of its documents.
type Impacts struct {
	Top    []Impact
	Cutoff float64 // of the other documents, at least
}

const (
	ShortListDocs   = 128 // documents
	impactsOverhead = 60  // of one without strong documents, with its place in the map
)

// topDivisor is the share of a list's documents, one of so many, that are strong at most, about. Of a list that is
// not dense it is half as many, to save memory.
const topDivisor = 8

// normPerFreq says how little a word counts that a document has f times. Its share of the score is worth * (k1+1) /
// (1 + k1*weakness).
func normPerFreq(f float64, length uint32, avgLength float64) float64 {
	return (0.25 + 0.75*float64(length)/avgLength) / f
}

// Impact is a strong document of a list, in the lower 16 bits. The upper ones are those of its weakness as a
// float32, so that the strongest are the least.
type Impact uint32

// NormPerFreq is a little less than the true one.
func (d Impact) NormPerFreq() float64 { return float64(math.Float32frombits(uint32(d) &^ 0xFFFF)) }

func newImpact(doc uint16, ratio float64) Impact {
	return Impact((math.Float32bits(float32(ratio))-1)&^0xFFFF | uint32(doc)) // -1: float32 may have rounded up
}

// buildImpacts finds the strong documents of all long lists of a segment that was just packed.
func (s *Segment) buildImpacts() {
	if s.LiveLength == 0 {
		return
	}
	s.AvgLength = float64(s.LiveLength) / float64(s.LiveDocs)
	s.postings.impacts = map[int]*Impacts{}
	norms := make([]float64, s.Len()) // weaknesses of a word that is there once
	for doc := range norms {
		norms[doc] = normPerFreq(1, s.lengths.At(doc), s.AvgLength)
	}
	var top []Impact
	for n := range s.Terms.Len() {
		if from, to := s.postings.docEnds.span(n); to-from > ShortListDocs {
			r := PostingsReader{PostingList: s.postings.at(n), infos: s.infoTable.Infos}
			cutoff := r.impactCutoff(norms)
			top = top[:0]
			for i, doc := range r.Docs {
				if f := r.FreqAt(i); norms[doc] < cutoff*f {
					top = append(top, newImpact(doc, norms[doc]/f))
				}
			}
			slices.Sort(top)
			s.postings.impacts[n] = &Impacts{slices.Clone(top), cutoff}
			s.postings.auxBytes += impactsOverhead + BytesOf(s.postings.impacts[n].Top)
			if len(s.postings.impacts)%16 == 0 || r.Dense != nil {
				cores.Yield()
			}
		}
	}
}

// impactCutoff returns the weakness below which about one of topDivisor documents of a list is.
func (r *PostingsReader) impactCutoff(norms []float64) float64 {
	var buf [128]float64
	sample := buf[:0]
	for i := 0; i < len(r.Docs); i += max(4, 1+len(r.Docs)/len(buf)) {
		sample = append(sample, norms[r.Docs[i]]/r.FreqAt(i))
	}
	slices.Sort(sample)
	if r.Dense == nil {
		return sample[len(sample)/topDivisor/2]
	}
	return sample[len(sample)/topDivisor]
}

// scoreBound is how much a word, or a prefix or the like, adds to scores in a view.
type scoreBound struct {
	terms     []*termOp // a document has the share of one of them, or none
	weight    float64   // by which their shares are multiplied
	maxScore  float64   // that is added to any document
	tailScore float64   // that is added to one which is strong in none of the terms
}

// keepCompetitive appends those documents of found to docs that may have a higher score than worst. If there are any,
// found has no others afterwards.
func (acc *accumulator) keepCompetitive(docs []uint16, view *View, found Bitset, root bulkScorer, avgLength, minScore float64) []uint16 {
	// Texts of the index may be longer by now than those of the segment, which makes all its documents stronger.
	acc.drift = min(1, view.AvgLength/avgLength)
	const rounding = 1 + 1e-9
	threshold := minScore / (float64(view.MaxDocScore) * rounding)
	for acc.shortListDocs = ShortListDocs; acc.shortListDocs <= max(ShortListDocs, view.MaxDoc/8); acc.shortListDocs *= 4 {
		acc.bounds = acc.bounds[:0]
		root.addBounds(acc, 1)
		maxScore, tailScore := 0.0, 0.0
		for _, b := range acc.bounds {
			maxScore, tailScore = maxScore+b.maxScore, tailScore+b.tailScore
		}
		if maxScore <= threshold {
			return docs
		}
		if tailScore <= threshold {
			return acc.keepAbove(docs, found, (threshold-tailScore)/(maxScore-tailScore))
		}
	}
	return found.AppendTo(docs)
}

// keepAbove is keepCompetitive for documents that need a share, from 0 to 1, of what the strongest have more than weak
// ones.
func (acc *accumulator) keepAbove(docs []uint16, found Bitset, fraction float64) []uint16 {
	acc.competitive = append(acc.competitive[:0], make(Bitset, len(found))...)
	for _, b := range acc.bounds {
		for _, t := range b.terms {
			acc.addAbove(t, b.weight, b.tailScore+(b.maxScore-b.tailScore)*fraction)
		}
	}
	found.And(acc.competitive)
	return found.AppendTo(docs)
}

func (acc *accumulator) isShortList(t *termOp) bool {
	return t.Impacts == nil || len(t.Docs) <= acc.shortListDocs
}

// addAbove adds the documents to s.strong in which a word's share times a weight may exceed a part. That is no less
// than in a weak document.
func (acc *accumulator) addAbove(t *termOp, weight, threshold float64) {
	if maxScore, _ := acc.termBounds(t); weight*maxScore <= threshold {
		return
	}
	if acc.isShortList(t) {
		acc.competitive.AddAll(t.Docs)
		return
	}
	top, to := t.Impacts.Top, acc.competitive
	isBelow := func(i int) bool { return weight*t.scoreAt(top[i].NormPerFreq()*acc.drift) <= threshold }
	for _, d := range top[:sort.Search(len(top), isBelow)] {
		to.Add(uint16(d))
	}
}

// scoreAt is what the word adds to the score of a document with a weakness.
func (t *termOp) scoreAt(normPerFreq float64) float64 {
	return t.result.weight * t.idfStd * (k1 + 1) / (1 + k1*normPerFreq)
}

// termBounds are the highest share that a word has in any document of the view, and in a weak one. The weakness of a
// document may be as little as drift times what it was when the segment was packed.
func (acc *accumulator) termBounds(t *termOp) (maxScore, tailScore float64) {
	switch impacts := t.Impacts; {
	case len(t.Docs) == 0:
		return 0, 0
	case impacts == nil:
		return t.scoreAt(0), 0
	default:
		tailScore = t.scoreAt(impacts.Cutoff * acc.drift)
		maxScore = tailScore
		if len(impacts.Top) > 0 {
			maxScore = t.scoreAt(impacts.Top[0].NormPerFreq() * acc.drift)
		}
	}
	if acc.isShortList(t) {
		return maxScore, 0
	}
	return maxScore, tailScore
}

// addTermsBound adds the bound of some terms, of which one counts in a document.
func (acc *accumulator) addTermsBound(weight float64, terms []*termOp) {
	b := scoreBound{terms: terms, weight: weight}
	for _, t := range terms {
		maxScore, tailScore := acc.termBounds(t)
		b.maxScore, b.tailScore = max(b.maxScore, weight*maxScore), max(b.tailScore, weight*tailScore)
	}
	acc.bounds = append(acc.bounds, b)
}

func (t *termOp) addBounds(acc *accumulator, weight float64) {
	t.self[0] = t
	acc.addTermsBound(weight, t.self[:])
}

func (e *expansionOp) addBounds(acc *accumulator, weight float64) {
	acc.addTermsBound(weight*e.weight, e.terms)
}
func (u *unionOp) addBounds(acc *accumulator, weight float64) {
	acc.addAllBounds(u.children, weight*u.weight)
}
func (n *intersectOp) addBounds(acc *accumulator, weight float64) {
	acc.addAllBounds(n.children, weight*n.weight)
}

func (acc *accumulator) addAllBounds(ops []operator, weight float64) {
	for _, op := range ops {
		op.(bulkScorer).addBounds(acc, weight)
	}
}

func (e *matchAllOp) addBounds(acc *accumulator, weight float64) {
	acc.bounds = append(acc.bounds, scoreBound{maxScore: weight * (k1 + 1), tailScore: weight * (k1 + 1)})
}

func (m *filterOp) addBounds(*accumulator, float64) {}
func (n *notOp) addBounds(*accumulator, float64)    {}
