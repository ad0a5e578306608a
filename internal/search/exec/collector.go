package exec

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"vermilion/internal/search/index"
	"vermilion/internal/search/schema"
	"vermilion/internal/search/segment"
)

// collector is the top-k collector of a search, where k is Options.Offset+Options.Limit. It buffers about 2k candidates
// and then prunes them to the best k.
type collector struct {
	searcher   *searcher
	schema     *schema.Schema
	options    *Options
	scorer     *scorer
	total      int
	candidates []candidate // unsorted; may hold more than k
	worst      *candidate  // the k-th best candidate at the last prune; nil until k were collected
	maxScore   float64     // highest score so far, for BM25STD.NORM
	docsSeen   int         // documents visited, for the deadline check
	timedOut   bool        // the deadline passed in the middle of a segment
}

// candidate is a document that may be among the top k.
type candidate struct {
	view    *index.SegmentView
	doc     uint16
	score   float64
	details *hitDetails // nil if the hit has no details

	hasSortKey bool // whether the document has a value in the SORTBY field: number or text
	number     float64
	text       []byte
}

// hitDetails holds the optional parts of a Hit.
type hitDetails struct {
	explanation *Explanation
	distances   []Distance
	terms       []index.MatchedTerm
}

// collect scores the matching documents of a segment one at a time and keeps the competitive ones.
func (b *collector) collect(view *index.SegmentView, docs segment.Bitset, root operator) {
	if b.options.Offset+b.options.Limit == 0 {
		return
	}
	for doc := range docs.All {
		// in ID order, no later document can compete
		if b.options.SortBy == ByDocID && b.worst != nil || !b.shouldContinue() {
			return
		}
		c := candidate{view: view, doc: doc}
		if b.options.SortBy >= 0 {
			b.readSortKey(&c)
			if b.worst != nil && !b.scorer.normalize && b.compare(&c, b.worst) > 0 {
				continue
			}
		}
		m := b.matchDoc(root, doc)
		if m == nil {
			return
		}
		c.score = b.scorer.score(m, view, doc)
		b.maxScore = max(b.maxScore, c.score)
		if b.worst != nil && b.compare(&c, b.worst) > 0 {
			continue
		}
		c.details = b.buildDetails(m, view, doc)
		b.add(c)
	}
}

// matchDoc returns the match tree of a matching document, or nil if the search stops before the document can be scored.
func (b *collector) matchDoc(root operator, doc uint16) *match {
	s := b.searcher
	if s.planSize > matchCostCovers && !s.spendOrStop(s.planSize, costScore) {
		return nil
	}
	m := root.match(doc)
	if s.stopped || b.scorer.usesPositions() && len(m.children) > 1 && !s.reservePositions(m) {
		return nil
	}
	return m
}

// shouldContinue is called before each document and reports whether there is time left. It calls Options.Pause and
// checks the deadline every deadlineCheckDocs documents.
func (b *collector) shouldContinue() bool {
	b.docsSeen++
	if b.docsSeen%deadlineCheckDocs == 0 {
		b.options.pause()
		b.timedOut = b.options.isPastDeadline()
	}
	return !b.timedOut
}

const deadlineCheckDocs = 4096 // documents between two deadline checks

// buildDetails returns the details of a hit, or nil if the hit has none.
func (b *collector) buildDetails(m *match, view *index.SegmentView, doc uint16) *hitDetails {
	d := hitDetails{distances: m.appendDistances(nil)}
	if b.options.Explain {
		d.explanation = b.scorer.explain(m, view, doc)
	}
	if b.options.WithTerms {
		d.terms = m.appendTerms(nil)
	}
	if d.distances == nil && d.explanation == nil && d.terms == nil {
		return nil
	}
	b.searcher.alloc(d.size()) // if the budget is exceeded, the search stops before the next document
	return &d
}

// size estimates the memory of the details that grow with the query. d may be nil.
func (d *hitDetails) size() int {
	if d == nil {
		return 0
	}
	size := int(segment.BytesOf(d.terms))
	if d.explanation != nil {
		size += d.explanation.size()
	}
	return size
}

// add appends a candidate and prunes the buffer when it is full.
func (b *collector) add(c candidate) {
	limit := 2*(b.options.Offset+b.options.Limit) + 20
	if b.candidates == nil {
		b.candidates = make([]candidate, 0, min(limit, b.total, 100))
	}
	b.candidates = append(b.candidates, c)
	if len(b.candidates) >= limit {
		b.prune()
	}
}

// collectBulk is like collect, but uses term-at-a-time scoring and MaxScore pruning. It returns the number of documents
// that it scored.
func (b *collector) collectBulk(view *index.SegmentView, docs segment.Bitset, root bulkScorer) (scored int) {
	if b.options.Offset+b.options.Limit == 0 {
		return 0
	}
	// All scores are zero if the index has no text or the query has no terms, so the first documents win.
	if b.scorer.avgLength == 0 || scoresZero(root.(operator)) {
		for doc := range docs.All {
			if b.worst != nil || !b.shouldContinue() {
				break
			}
			b.add(candidate{view: view, doc: doc})
		}
		return 0
	}
	acc := accumulatorPool.Get().(*accumulator)
	// Pruning needs a threshold. Score the documents in chunks of growing size, so that the hits of each chunk prune
	// most of the next chunk.
	if b.worst == nil && docs.Count() > chunkedScoringDocs {
		for end := len(docs) / 16; end > 0 && end < len(docs); end *= 4 {
			acc.chunk = append(append(acc.chunk[:0], docs[:end]...), make(segment.Bitset, len(docs)-end)...)
			clear(docs[:end])
			b.scoreChunk(acc, view, acc.chunk, root)
			scored += len(acc.docs)
		}
	}
	b.scoreChunk(acc, view, docs, root)
	scored += len(acc.docs)
	acc.found.Bitset = nil
	clear(acc.bounds[:cap(acc.bounds)])
	accumulatorPool.Put(acc)
	return scored
}

// chunkedScoringDocs is the number of matches above which a segment is scored in chunks, if there is no pruning
// threshold yet.
const chunkedScoringDocs = 512

// smallTopK is the largest k for which it pays to sort the candidates after each chunk to raise the pruning threshold.
const smallTopK = 100

// scoreChunk scores the documents in docs that can enter the top k, and adds the competitive ones to the candidates.
func (b *collector) scoreChunk(acc *accumulator, view *index.SegmentView, docs segment.Bitset, root bulkScorer) {
	if b.worst != nil && view.AvgLength != 0 {
		acc.docs = acc.keepCompetitive(acc.docs[:0], view, docs, root, b.scorer.avgLength, b.worst.score)
	} else {
		acc.docs = docs.AppendTo(acc.docs[:0])
	}
	if len(acc.docs) == 0 {
		return
	}
	acc.begin(view, docs, b.scorer.avgLength)
	scores := acc.getScores()
	root.addScores(acc, scores)
	for rank, doc := range acc.docs {
		if b.worst != nil && scores[rank] >= 0 && float64(view.MaxDocScore)*scores[rank] <= b.worst.score {
			continue // no document score can make it competitive, so save the cache miss of loading it
		}
		if !b.shouldContinue() {
			break
		}
		score := float64(view.Score(doc)) * scores[rank]
		if b.worst == nil || score > b.worst.score { // on a tie, the earlier document wins
			b.add(candidate{view: view, doc: doc, score: score})
		}
	}
	acc.putScores(scores)
	if limit := b.options.Offset + b.options.Limit; len(b.candidates) > limit && limit <= smallTopK {
		b.prune()
	}
}

// prune sorts the candidates, keeps the best k and updates worst.
func (b *collector) prune() {
	slices.SortFunc(b.candidates, func(x, y candidate) int { return b.compare(&x, &y) })
	if limit := b.options.Offset + b.options.Limit; limit > 0 && len(b.candidates) >= limit {
		for i := limit; i < len(b.candidates); i++ {
			b.searcher.free(b.candidates[i].details.size())
		}
		clear(b.candidates[limit:])
		b.candidates = b.candidates[:limit]
		worst := b.candidates[limit-1]
		b.worst = &worst
	}
}

// readSortKey loads the candidate's value of the SORTBY field.
func (b *collector) readSortKey(c *candidate) {
	field := b.options.SortBy
	if b.schema.Fields[field].Kind != schema.Numeric {
		c.text, c.hasSortKey = c.view.SortKey(field, c.doc)
		return
	}
	column := &c.view.Columns[field]
	if from, to := column.Entries(c.doc); from < to {
		c.number, c.hasSortKey = column.Numbers[from], true
	}
}

// compare returns a negative number if x ranks before y, and a positive number if x ranks after y.
func (b *collector) compare(x, y *candidate) int {
	if b.options.SortBy == ByScore && x.score > y.score { // fast path
		return -1
	}
	order := cmp.Compare(x.doc, y.doc)
	if x.view != y.view { // segments are in ID order; comparing the IDs themselves would miss the cache
		order = cmp.Compare(x.view.FirstID, y.view.FirstID)
	}
	if b.options.SortBy == ByDocID {
		return order
	}
	if b.options.SortBy < 0 {
		return cmp.Or(cmp.Compare(y.score, x.score), order)
	}
	if x.hasSortKey != y.hasSortKey { // documents without a value rank last in both directions
		if x.hasSortKey {
			return -1
		}
		return 1
	}
	order = cmp.Or(cmp.Compare(x.number, y.number), bytes.Compare(x.text, y.text), order)
	if b.options.Descending {
		return -order
	}
	return order
}

// normalize divides the score by the highest score of the search (BM25STD.NORM).
func (c *candidate) normalize(maxScore float64) {
	score := c.score / maxScore
	if c.details != nil && c.details.explanation != nil {
		c.details.explanation.Text = fmt.Sprintf("Final BM25STD.NORM: %.2f = Original Score: %.2f / Max Score: %.2f", score,
			c.score, maxScore)
	}
	c.score = score
}

// result returns the page of hits that Options.Offset and Options.Limit select.
func (b *collector) result() Result {
	b.prune()
	result := Result{Total: b.total}
	if b.options.Offset >= len(b.candidates) {
		return result
	}
	found := b.candidates[b.options.Offset:]
	result.Hits = make([]Hit, len(found))
	keys := make([]byte, 0, 32*len(found))
	for i := range found {
		c := &found[i]
		if b.scorer.normalize && b.maxScore > 0 {
			c.normalize(b.maxScore)
		}
		from := len(keys)
		keys = c.view.AppendKey(keys, c.doc)
		hit := &result.Hits[i]
		hit.ID, hit.Key, hit.Score = c.view.ID(c.doc), slices.Clip(keys[from:]), c.score
		hit.Payload, hit.Values = c.view.Payload(c.doc), c.view.DocValues(c.doc)
		if d := c.details; d != nil {
			hit.Explanation, hit.Distances, hit.Terms = d.explanation, d.distances, d.terms
		}
	}
	return result
}
