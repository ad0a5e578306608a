package exec

import (
	"slices"
	"sync"

	"vermilion/internal/search/bm25"
	"vermilion/internal/search/index"
	"vermilion/internal/search/segment"
)

// Term-at-a-time (bulk) scoring. Most searches ask for the best few of very many matches, and a BM25 score is a sum
// over the query's terms. Instead of building a match tree for each document, the collector therefore traverses each
// posting list once and adds the term's score to an array of accumulators:
//
//	fox     1   4 5   9        scores  1: .4       4: .7  5: .4       9: .9
//	red       2 4   7 9
//
// This is correct only if no operator adds a score to a document that the operator does not match. Terms and unions of
// terms are safe, because a term scores only the documents in its posting list. An intersection is safe only if it
// matches every document being scored. In (a b) | c, a document with only a and c would wrongly get the score of a. An
// intersection below a union therefore rules out bulk scoring.

// seekDivisor selects the strategy of accumulator.intersect. If a posting list is more than seekDivisor times as long
// as the list of documents to score, seeking to each document is faster than scanning the posting list.
const seekDivisor = 16

// bulkScorer is implemented by operators that may support term-at-a-time scoring.
type bulkScorer interface {
	// canBulkScore reports whether the operator and its children support term-at-a-time scoring. belowUnion is true if
	// the operator has a union as an ancestor, and so may not match every document being scored.
	canBulkScore(belowUnion bool) bool
	// addScores adds the operator's score for each document of acc.docs to the corresponding element of scores.
	// findDocs must have been called for the same segment.
	addScores(acc *accumulator, scores []float64)
	// addBounds appends the operator's score upper bounds, multiplied by weight, to acc.bounds (see maxscore.go).
	addBounds(acc *accumulator, weight float64)
}

// accumulator holds the state of bulk scoring in one segment. Its arrays are indexed by rank, which here means a
// document's index in docs, not its place in the search results. Indexing by rank instead of by document number keeps
// the arrays small enough for the CPU cache.
type accumulator struct {
	ranks segment.RankedBitset // the documents being scored; maps a document number to its rank
	docs  []uint16             // the documents being scored, by rank
	norms []float64            // k1 times the BM25 length norm, by rank
	spare [][]float64          // recycled score arrays, for getScores

	entries []postingRef // result buffer of intersect
	// scored holds the ranks of the documents that the current expansionOp has already scored. Only the first matching
	// term of an expansion counts toward a document's score.
	scored segment.Bitset
	chunk  segment.Bitset // scratch space for collectBulk

	// The remaining fields are the state of MaxScore pruning (see keepCompetitive).
	competitive segment.Bitset
	bounds      []scoreBound
	// drift corrects the score bounds that were precomputed when the segment was built. Those bounds are too low if the
	// average document length has grown since then. drift is the old average divided by the current average, capped at
	// 1.
	drift         float64
	shortListDocs int // posting lists up to this length count as short (see maxscore.go)
}

var accumulatorPool = sync.Pool{New: func() any { return &accumulator{} }}

// getScores returns a zeroed array with one element per document being scored. putScores recycles it.
func (acc *accumulator) getScores() (scores []float64) {
	if n := len(acc.spare); n > 0 {
		scores, acc.spare = acc.spare[n-1], acc.spare[:n-1]
	}
	return append(scores[:0], make([]float64, len(acc.docs))...)
}

func (acc *accumulator) putScores(scores []float64) { acc.spare = append(acc.spare, scores) }

// begin prepares to score the documents in matches. acc.docs must list the same documents.
func (acc *accumulator) begin(view *index.SegmentView, matches segment.Bitset, avgLength float64) {
	acc.ranks.Reset(matches)
	acc.norms = slices.Grow(acc.norms[:0], len(acc.docs))[:len(acc.docs)]
	for rank, doc := range acc.docs {
		acc.norms[rank] = bm25.K1 * bm25.LengthNorm(view.Length(doc), avgLength)
	}
}

// termScore returns the BM25 score of a term with frequency f in the document with the given rank.
func (acc *accumulator) termScore(rank int, weightedIDF, f float64) float64 {
	return weightedIDF * f * (bm25.K1 + 1) / (f + acc.norms[rank])
}

// canBulkScore reports whether a search can use term-at-a-time scoring.
func canBulkScore(root operator, o *Options) bool {
	op, ok := root.(bulkScorer)
	return ok && (o.Scorer == "" || o.Scorer == "BM25STD") && o.SortBy == ByScore && !o.Explain && !o.WithTerms &&
		op.canBulkScore(false)
}

func (t *termOp) canBulkScore(bool) bool { return true }

func (t *termOp) addScores(acc *accumulator, scores []float64) {
	weightedIDF := t.result.weight * t.idfStd
	for _, ref := range acc.intersect(t) {
		scores[ref.rank] += acc.termScore(int(ref.rank), weightedIDF, t.FreqAt(int(ref.entry)))
	}
}

// postingRef links a document being scored to its posting. entry is the index of that posting in a term's posting list.
type postingRef struct{ rank, entry uint16 }

// intersect returns the postings of t for the documents being scored, omitting postings outside the queried fields. The
// result is valid until the next call. Collecting the postings in a separate pass keeps unpredictable branches out of
// the caller's scoring loop, so the CPU can overlap the cache misses of several iterations.
func (acc *accumulator) intersect(t *termOp) []postingRef {
	refs := acc.entries[:0]
	if n := len(acc.docs); n < len(t.Docs)/seekDivisor || (t.Dense != nil && n < len(t.Docs)/2) {
		for rank, doc := range acc.docs {
			if t.SeekDoc(doc) {
				refs = append(refs, postingRef{uint16(rank), uint16(t.Entry)})
			}
		}
	} else {
		acc.ranks.BuildRanks()
		for i, doc := range t.Docs {
			if acc.ranks.Has(doc) {
				refs = append(refs, postingRef{uint16(acc.ranks.Rank(doc)), uint16(i)})
			}
		}
	}
	acc.entries = refs
	if !t.anyField() {
		return slices.DeleteFunc(refs, func(ref postingRef) bool { return !t.postingMatchesFields(int(ref.entry)) })
	}
	return refs
}

func (op *expansionOp) canBulkScore(bool) bool { return true }

func (op *expansionOp) addScores(acc *accumulator, scores []float64) {
	acc.scored = append(acc.scored[:0], make(segment.Bitset, len(acc.docs)/64+1)...)
	for _, t := range op.terms {
		weightedIDF := t.result.weight * t.idfStd
		for _, ref := range acc.intersect(t) {
			if !acc.scored.Has(ref.rank) {
				acc.scored.Add(ref.rank)
				scores[ref.rank] += op.weight * acc.termScore(int(ref.rank), weightedIDF, t.FreqAt(int(ref.entry)))
			}
		}
	}
}

func (op *matchAllOp) canBulkScore(bool) bool { return true }

func (op *matchAllOp) addScores(acc *accumulator, scores []float64) {
	for rank, norm := range acc.norms {
		scores[rank] += (bm25.K1 + 1) / (1 + norm)
	}
}

// scoresZero reports whether op gives every match a score of zero.
func scoresZero(op operator) bool {
	switch op := op.(type) {
	case *filterOp, *notOp:
		return true
	case *intersectOp:
		return !slices.ContainsFunc(op.children, func(op operator) bool { return !scoresZero(op) })
	}
	return false
}

func (op *filterOp) canBulkScore(bool) bool            { return true }
func (op *filterOp) addScores(*accumulator, []float64) {} // filters score zero
func (op *notOp) canBulkScore(bool) bool               { return true }
func (op *notOp) addScores(*accumulator, []float64)    {} // negations score zero
func (op *unionOp) canBulkScore(bool) bool             { return canBulkScoreAll(op.children, true) }

func (op *unionOp) addScores(acc *accumulator, scores []float64) {
	acc.addWeighted(op.children, op.weight, scores)
}

func (op *intersectOp) canBulkScore(belowUnion bool) bool {
	return !belowUnion && canBulkScoreAll(op.children, false)
}

func (op *intersectOp) addScores(acc *accumulator, scores []float64) {
	acc.addWeighted(op.children, op.weight, scores)
}

func canBulkScoreAll(ops []operator, belowUnion bool) bool {
	for _, op := range ops {
		if op, ok := op.(bulkScorer); !ok || !op.canBulkScore(belowUnion) {
			return false
		}
	}
	return true
}

// addWeighted adds the sum of the scores of ops, multiplied by weight, to scores.
func (acc *accumulator) addWeighted(ops []operator, weight float64, scores []float64) {
	sums := acc.getScores()
	for _, op := range ops {
		op.(bulkScorer).addScores(acc, sums)
	}
	for rank, sum := range sums {
		scores[rank] += weight * sum
	}
	acc.putScores(sums)
}
