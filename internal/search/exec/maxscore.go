package exec

import (
	"sort"

	"vermilion/internal/search/bm25"
	"vermilion/internal/search/index"
	"vermilion/internal/search/segment"
)

// Dynamic pruning, a variant of MaxScore (Turtle and Flood, "Query evaluation: strategies and optimizations", 1995).
// Once the collector has k hits, the k-th best score is a threshold that few documents can exceed. Each long posting
// list stores its top postings in descending order of score. The remaining postings are called the tail, and the list
// stores an upper bound for their scores (see segment.Impacts).
//
// The overall threshold is split into one threshold per query term, each at least as high as the term's tail bound. A
// document's score is the sum of its term scores, so it can exceed the overall threshold only if it exceeds the
// threshold of at least one term. Such a document is near the start of that term's top postings:
//
//	threshold 5.0    fox   3.1  2.9  2.9 | 2.6  2.6 ...  tail: 2.0     term threshold: 2.7
//	                 red   2.6  2.4 | 2.1  2.1  2.1 ...  tail: 1.8                     2.3
//
// Only the documents to the left of the bars are scored, which saves three cache misses for each of the others. Pruning
// changes neither the total count nor the hits.
//
// A short list has no tail: all of its postings are treated as top postings. If the tail bounds alone add up to more
// than the overall threshold, that threshold cannot be split. The length limit for short lists is then raised, so that
// fewer lists have a tail and the sum of the tail bounds falls.

// scoreBound holds upper bounds for the score that one query term adds to a document of the current segment. A prefix,
// wildcard or fuzzy term has a single scoreBound for all the terms that it expands to.
type scoreBound struct {
	terms     []*termOp // at most one of these contributes to a document's score
	weight    float64   // multiplies the scores of the terms
	maxScore  float64   // upper bound for any document
	tailScore float64   // upper bound for a document that is not among the top postings of any of the terms
}

// keepCompetitive appends to dst the documents in matches that may score above minScore. If it appends any, it also
// removes all other documents from matches.
func (acc *accumulator) keepCompetitive(
	dst []uint16, view *index.SegmentView, matches segment.Bitset, root bulkScorer, avgLength, minScore float64,
) []uint16 {
	// If the index's average document length has grown since the segment was built, all postings score higher than the
	// stored bounds assume. drift corrects the bounds for that.
	acc.drift = min(1, view.AvgLength/avgLength)
	const rounding = 1 + 1e-9
	threshold := minScore / (float64(view.MaxDocScore) * rounding)
	maxShortListDocs := max(segment.ShortListDocs, view.MaxDoc/8)
	for acc.shortListDocs = segment.ShortListDocs; acc.shortListDocs <= maxShortListDocs; acc.shortListDocs *= 4 {
		acc.bounds = acc.bounds[:0]
		root.addBounds(acc, 1)
		maxScore, tailScore := 0.0, 0.0
		for _, b := range acc.bounds {
			maxScore, tailScore = maxScore+b.maxScore, tailScore+b.tailScore
		}
		if maxScore <= threshold {
			return dst
		}
		if tailScore <= threshold {
			return acc.keepAbove(dst, matches, (threshold-tailScore)/(maxScore-tailScore))
		}
	}
	return matches.AppendTo(dst)
}

// keepAbove is the second half of keepCompetitive. It keeps the documents that may exceed the threshold of at least one
// term. Each term's threshold lies between the term's tail bound (if fraction is 0) and its maximum score (if fraction
// is 1).
func (acc *accumulator) keepAbove(dst []uint16, matches segment.Bitset, fraction float64) []uint16 {
	acc.competitive = append(acc.competitive[:0], make(segment.Bitset, len(matches))...)
	for _, b := range acc.bounds {
		for _, t := range b.terms {
			acc.addAbove(t, b.weight, b.tailScore+(b.maxScore-b.tailScore)*fraction)
		}
	}
	matches.And(acc.competitive)
	return matches.AppendTo(dst)
}

func (acc *accumulator) isShortList(t *termOp) bool {
	return t.Impacts == nil || len(t.Docs) <= acc.shortListDocs
}

// addAbove adds to acc.competitive the documents in which the weighted score of t may exceed threshold. The threshold
// must not be below the term's tail bound.
func (acc *accumulator) addAbove(t *termOp, weight, threshold float64) {
	if maxScore, _ := acc.termBounds(t); weight*maxScore <= threshold {
		return
	}
	if acc.isShortList(t) {
		acc.competitive.AddAll(t.Docs)
		return
	}
	top, competitive := t.Impacts.Top, acc.competitive
	isBelow := func(i int) bool { return weight*t.scoreAt(top[i].NormPerFreq()*acc.drift) <= threshold }
	for _, impact := range top[:sort.Search(len(top), isBelow)] {
		competitive.Add(uint16(impact))
	}
}

// scoreAt returns the BM25 score of a posting of t. normPerFreq is the document's length norm divided by the term
// frequency.
func (t *termOp) scoreAt(normPerFreq float64) float64 {
	return t.result.weight * t.idfStd * (bm25.K1 + 1) / (1 + bm25.K1*normPerFreq)
}

// termBounds returns two upper bounds for the score of t: one for all documents of the segment, and one for the
// documents in the tail of the posting list. The stored values are scaled by acc.drift, because the average document
// length may have grown since the segment was built.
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

// addTermsBound appends one bound for a group of terms. At most one of the terms contributes to a document's score.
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

func (op *expansionOp) addBounds(acc *accumulator, weight float64) {
	acc.addTermsBound(weight*op.weight, op.terms)
}

func (op *unionOp) addBounds(acc *accumulator, weight float64) {
	acc.addAllBounds(op.children, weight*op.weight)
}

func (op *intersectOp) addBounds(acc *accumulator, weight float64) {
	acc.addAllBounds(op.children, weight*op.weight)
}

func (acc *accumulator) addAllBounds(ops []operator, weight float64) {
	for _, op := range ops {
		op.(bulkScorer).addBounds(acc, weight)
	}
}

func (op *matchAllOp) addBounds(acc *accumulator, weight float64) {
	acc.bounds = append(acc.bounds, scoreBound{maxScore: weight * (bm25.K1 + 1), tailScore: weight * (bm25.K1 + 1)})
}

func (op *filterOp) addBounds(*accumulator, float64) {}
func (op *notOp) addBounds(*accumulator, float64)    {}
