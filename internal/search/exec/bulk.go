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
// An operator must add nothing to a document that it did not match. That holds for terms and unions of terms, because a
// term scores only the documents in its posting list. It holds for an intersection only if the intersection matches
// every document being scored, so an intersection below a union rules out bulk scoring.

// seekDivisor selects the intersection strategy. If the documents to score are fewer than 1/seekDivisor of a posting
// list, seeking to each of them is faster than scanning the list.
const seekDivisor = 16

// bulkScorer is implemented by operators that may support term-at-a-time scoring.
type bulkScorer interface {
	// canBulkScore reports whether the operator and its children support it. partial is true if the operator may fail
	// to match some of the documents being scored.
	canBulkScore(partial bool) bool
	// addScores adds the operator's score for each document of acc.docs to the corresponding element of scores.
	// findDocs must have been called for the same segment.
	addScores(acc *accumulator, scores []float64)
	// addBounds appends the operator's score upper bounds, multiplied by weight, to acc.bounds (see maxscore.go).
	addBounds(acc *accumulator, weight float64)
}

// accumulator holds the state of bulk scoring in one segment. Its arrays are indexed by a document's rank among the
// documents being scored, which keeps them small enough for the CPU cache.
type accumulator struct {
	found segment.RankedBitset // maps a document number to its rank
	docs  []uint16             // the documents being scored, by rank
	norms []float64            // k1 times the BM25 length norm, by rank
	spare [][]float64          // free list of getScores

	entries []foundEntry   // result buffer of intersect
	scored  segment.Bitset // ranks that the current expansion has already scored
	chunk   segment.Bitset // scratch space for collectBulk

	// State of keepCompetitive:
	competitive segment.Bitset
	bounds      []scoreBound
	// drift scales stored impacts to account for growth of the average document length; at most 1.
	drift         float64
	shortListDocs int // lists up to this length are treated as short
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

// begin prepares to score the documents in found. acc.docs must list the same documents.
func (acc *accumulator) begin(view *index.SegmentView, found segment.Bitset, avgLength float64) {
	acc.found.Reset(found)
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
	for _, fe := range acc.intersect(t) {
		scores[fe.rank] += acc.termScore(int(fe.rank), weightedIDF, t.FreqAt(int(fe.entry)))
	}
}

// foundEntry pairs the rank of a document being scored with the index of its posting in a term's list.
type foundEntry struct{ rank, entry uint16 }

// intersect returns the documents being scored that contain t in a queried field. The result is valid until the next
// call. Collecting the postings first keeps the caller's loop free of unpredictable branches, so that its cache misses
// overlap.
func (acc *accumulator) intersect(t *termOp) []foundEntry {
	all := acc.entries[:0]
	if n := len(acc.docs); n < len(t.Docs)/seekDivisor || t.Dense != nil && n < len(t.Docs)/2 {
		for rank, doc := range acc.docs {
			if t.SeekDoc(doc) {
				all = append(all, foundEntry{uint16(rank), uint16(t.Entry)})
			}
		}
	} else {
		acc.found.BuildRanks()
		for i, doc := range t.Docs {
			if acc.found.Has(doc) {
				all = append(all, foundEntry{uint16(acc.found.Rank(doc)), uint16(i)})
			}
		}
	}
	acc.entries = all
	if !t.anyField() {
		return slices.DeleteFunc(all, func(fe foundEntry) bool { return !t.entryMatches(int(fe.entry)) })
	}
	return all
}

func (op *expansionOp) canBulkScore(bool) bool { return true }

func (op *expansionOp) addScores(acc *accumulator, scores []float64) {
	acc.scored = append(acc.scored[:0], make(segment.Bitset, len(acc.docs)/64+1)...)
	for _, t := range op.terms {
		weightedIDF := t.result.weight * t.idfStd
		for _, fe := range acc.intersect(t) {
			if !acc.scored.Has(fe.rank) {
				acc.scored.Add(fe.rank)
				scores[fe.rank] += op.weight * acc.termScore(int(fe.rank), weightedIDF, t.FreqAt(int(fe.entry)))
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

func (op *intersectOp) canBulkScore(partial bool) bool {
	return !partial && canBulkScoreAll(op.children, false)
}

func (op *intersectOp) addScores(acc *accumulator, scores []float64) {
	acc.addWeighted(op.children, op.weight, scores)
}

func canBulkScoreAll(ops []operator, partial bool) bool {
	for _, op := range ops {
		if op, ok := op.(bulkScorer); !ok || !op.canBulkScore(partial) {
			return false
		}
	}
	return true
}

// addWeighted adds the sum of the scores of ops, multiplied by weight, to scores.
func (acc *accumulator) addWeighted(ops []operator, weight float64, scores []float64) {
	all := acc.getScores()
	for _, op := range ops {
		op.(bulkScorer).addScores(acc, all)
	}
	for rank, sum := range all {
		scores[rank] += weight * sum
	}
	acc.putScores(all)
}
