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

// seekDivisor is the share of a list's documents, one of so many, up to which each found one is looked for in the list:
// that is quicker than to go through the list.
const seekDivisor = 16

// bulkScorer is a part whose share of the scores can be added up for all documents together.
type bulkScorer interface {
	// canBulkScore says whether it is so. within says that the part may not match some of the documents.
	canBulkScore(partial bool) bool
	// addScores adds the share of each document to its place in to.
	// The part must have found documents in the same view before.
	addScores(acc *accumulator, scores []float64)
	// addBounds adds to s.bounds how much the part adds to scores, multiplied by a weight; see bounds.go.
	addBounds(acc *accumulator, weight float64)
}

// accumulator is what scores are made of in a view. Its arrays have a place for each found document and no others, so
// that they stay in the processor's cache.
type accumulator struct {
	found RankedBitset // tells a document's place, once it is counted
	docs  []uint16     // the found ones
	norms []float64    // how their length counts
	spare [][]float64  // see take

	entries []foundEntry // see match
	scored  Bitset       // places that have had their share of an expansion
	chunk   Bitset       // see collectBulk

	// Of keepCompetitive:
	competitive   Bitset
	bounds        []scoreBound
	drift         float64
	shortListDocs int // lists of up to so many documents count as short
}

var accumulatorPool = sync.Pool{New: func() any { return &accumulator{} }}

// getScores returns a zero for each found document. give gets it back.
func (acc *accumulator) getScores() (scores []float64) {
	if n := len(acc.spare); n > 0 {
		scores, acc.spare = acc.spare[n-1], acc.spare[:n-1]
	}
	return append(scores[:0], make([]float64, len(acc.docs))...)
}

func (acc *accumulator) putScores(scores []float64) { acc.spare = append(acc.spare, scores) }

// begin prepares for the documents that were found in a view, which s.docs must have, too.
func (acc *accumulator) begin(view *View, found Bitset, avgLength float64) {
	acc.found.Bitset, acc.found.ranks = found, acc.found.ranks[:0]
	acc.norms = slices.Grow(acc.norms[:0], len(acc.docs))[:len(acc.docs)]
	for rank, doc := range acc.docs {
		acc.norms[rank] = k1 * (0.25 + 0.75*float64(view.Length(doc))/avgLength)
	}
}

// termScore is what a word adds to the score of the found document in a place, which has the word f times.
func (acc *accumulator) termScore(rank int, weightedIDF, f float64) float64 {
	return weightedIDF * f * (k1 + 1) / (f + acc.norms[rank])
}

// canBulkScore says whether the scores of a search are made of such sums.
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

// foundEntry is a found document that has a word: its place in sums, and its entry in the word's list.
type foundEntry struct{ rank, entry uint16 }

// intersect returns the found documents that have a word in a field that counts. They are valid until the next call.
// Whoever reads the marks of these has no branch to wait for then, so that many marks are fetched from memory at once.
func (acc *accumulator) intersect(t *termOp) []foundEntry {
	all := acc.entries[:0]
	if n := len(acc.docs); n < len(t.Docs)/seekDivisor || t.Dense != nil && n < len(t.Docs)/2 {
		for rank, doc := range acc.docs {
			if t.SeekDoc(doc) {
				all = append(all, foundEntry{uint16(rank), uint16(t.Entry)})
			}
		}
	} else {
		if len(acc.found.ranks) == 0 {
			acc.found.BuildRanks()
		}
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

func (e *expansionOp) canBulkScore(bool) bool { return true }

func (e *expansionOp) addScores(acc *accumulator, scores []float64) {
	acc.scored = append(acc.scored[:0], make(Bitset, len(acc.docs)/64+1)...)
	for _, t := range e.terms {
		weightedIDF := t.result.weight * t.idfStd
		for _, fe := range acc.intersect(t) {
			if !acc.scored.Has(fe.rank) {
				acc.scored.Add(fe.rank)
				scores[fe.rank] += e.weight * acc.termScore(int(fe.rank), weightedIDF, t.FreqAt(int(fe.entry)))
			}
		}
	}
}

func (e *matchAllOp) canBulkScore(bool) bool { return true }

func (e *matchAllOp) addScores(acc *accumulator, scores []float64) {
	for rank, norm := range acc.norms {
		scores[rank] += (k1 + 1) / (1 + norm)
	}
}

// scoresZero says whether all that a part finds has no score.
func scoresZero(op operator) bool {
	switch op := op.(type) {
	case *filterOp, *notOp:
		return true
	case *intersectOp:
		return !slices.ContainsFunc(op.children, func(op operator) bool { return !scoresZero(op) })
	}
	return false
}

func (fe *filterOp) canBulkScore(bool) bool            { return true }
func (fe *filterOp) addScores(*accumulator, []float64) {} // numbers and the like are worth nothing
func (n *notOp) canBulkScore(bool) bool                { return true }
func (n *notOp) addScores(*accumulator, []float64)     {} // nor is what is missing

func (u *unionOp) canBulkScore(bool) bool { return canBulkScoreAll(u.children, true) }

func (u *unionOp) addScores(acc *accumulator, scores []float64) {
	acc.addWeighted(u.children, u.weight, scores)
}

func (n *intersectOp) canBulkScore(partial bool) bool {
	return !partial && canBulkScoreAll(n.children, false)
}

func (n *intersectOp) addScores(acc *accumulator, scores []float64) {
	acc.addWeighted(n.children, n.weight, scores)
}

func canBulkScoreAll(ops []operator, partial bool) bool {
	for _, op := range ops {
		if op, ok := op.(bulkScorer); !ok || !op.canBulkScore(partial) {
			return false
		}
	}
	return true
}

// addWeighted adds the shares of some parts, multiplied by a weight.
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
