package search

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"vermilion/internal/search/schema"
)

// best is the hits that a search will return, as far as they are known.
type best struct {
	search  *search
	schema  *schema.Schema
	options *Options
	scorer  *scorer
	total   int
	found   []candidate // more than are needed, in no order
	worst   *candidate  // of those that were needed when found was cut last
	highest float64     // score
	seen    int         // documents
	late    bool        // the deadline came in the middle of a view
}

// candidate is a document that may be among the hits.
type candidate struct {
	of    *view
	doc   uint16
	score float64
	more  *details // nil: there is nothing more to say

	hasKey bool // what it is sorted by: one of these
	number float64
	text   []byte
}

// details is what a hit has besides its score.
type details struct {
	why       *Explanation
	distances []Distance
	words     []MatchedTerm
}

// take considers documents of a view that a search has found.
func (b *best) take(of *view, docs set, root part) {
	if b.options.Offset+b.options.Limit == 0 {
		return
	}
	for doc := range docs.all {
		if b.options.SortBy == ByDocID && b.worst != nil || !b.goesOn() { // all others came later
			return
		}
		c := candidate{of: of, doc: doc}
		if b.options.SortBy >= 0 {
			b.readKey(&c)
			if b.worst != nil && !b.scorer.relative && b.compare(&c, b.worst) > 0 {
				continue
			}
		}
		r := b.record(root, doc)
		if r == nil {
			return
		}
		c.score = b.scorer.score(r, of, doc)
		b.highest = max(b.highest, c.score)
		if b.worst != nil && b.compare(&c, b.worst) > 0 {
			continue
		}
		c.more = b.details(r, of, doc)
		b.add(c)
	}
}

// record returns the record of a document that was found, or nil if the search stops before it can be scored.
func (b *best) record(root part, doc uint16) *record {
	s := b.search
	if s.width > cheapWork && !s.work(s.width, perScore) {
		return nil
	}
	r := root.record(doc)
	if s.stopped || b.scorer.readsPlaces() && len(r.parts) > 1 && !s.mayReadPlaces(r) {
		return nil
	}
	return r
}

// goesOn is asked before each document. Now and then it pauses, and looks whether there is time left.
func (b *best) goesOn() bool {
	b.seen++
	if b.seen%seenAtOnce == 0 {
		b.options.pause()
		b.late = b.options.isOver()
	}
	return !b.late
}

const seenAtOnce = 4096 // documents

func (b *best) details(r *record, of *view, doc uint16) *details {
	d := details{distances: r.distances(nil)}
	if b.options.Explain {
		d.why = b.scorer.explain(r, of, doc)
	}
	if b.options.WithTerms {
		d.words = r.words(nil)
	}
	if d.distances == nil && d.why == nil && d.words == nil {
		return nil
	}
	b.search.alloc(d.size()) // if that fails, the search stops before the next document
	return &d
}

// size is about the memory of those details that grow with the query. d may be nil.
func (d *details) size() int {
	if d == nil {
		return 0
	}
	size := int(bytesOf(d.words))
	if d.why != nil {
		size += d.why.size()
	}
	return size
}

func (b *best) add(c candidate) {
	most := 2*(b.options.Offset+b.options.Limit) + 20
	if b.found == nil {
		b.found = make([]candidate, 0, min(most, b.total, 100))
	}
	b.found = append(b.found, c)
	if len(b.found) >= most {
		b.cut()
	}
}

// takeSummed is take for parts whose scores can be added up. It returns for how many documents that was done.
func (b *best) takeSummed(of *view, docs set, root summed) (scored int) {
	if b.options.Offset+b.options.Limit == 0 {
		return 0
	}
	if b.scorer.average == 0 || isWorthless(root.(part)) { // there are no texts, or no words: the first are the best
		for doc := range docs.all {
			if b.worst != nil || !b.goesOn() {
				break
			}
			b.add(candidate{of: of, doc: doc})
		}
		return 0
	}
	s := allSums.Get().(*sums)
	if b.worst == nil && docs.len() > manyFound { // the hits of each piece spare most of the next one their scores
		for end := len(docs) / 16; end > 0 && end < len(docs); end *= 4 {
			s.piece = append(append(s.piece[:0], docs[:end]...), make(set, len(docs)-end)...)
			clear(docs[:end])
			b.takeSums(s, of, s.piece, root)
			scored += len(s.docs)
		}
	}
	b.takeSums(s, of, docs, root)
	scored += len(s.docs)
	s.found.set = nil
	clear(s.bounds[:cap(s.bounds)])
	allSums.Put(s)
	return scored
}

// manyFound is from how many documents on the first view is taken in pieces.
const manyFound = 512

// fewHits is up to how many hits it pays to sort them again for each view, in order to know the worst one.
const fewHits = 100

// takeSums scores those of some documents that can be among the hits.
func (b *best) takeSums(s *sums, of *view, docs set, root summed) {
	if b.worst != nil && of.average != 0 {
		s.docs = s.keepStrong(s.docs[:0], of, docs, root, b.scorer.average, b.worst.score)
	} else {
		s.docs = docs.appendTo(s.docs[:0])
	}
	if len(s.docs) == 0 {
		return
	}
	s.begin(of, docs, b.scorer.average)
	scores := s.take()
	root.sum(s, scores)
	for at, doc := range s.docs {
		if b.worst != nil && scores[at] >= 0 && float64(of.topScore)*scores[at] <= b.worst.score {
			continue // whatever the document's own score is, which would have to come from memory
		}
		if !b.goesOn() {
			break
		}
		score := float64(of.score(doc)) * scores[at]
		if b.worst == nil || score > b.worst.score { // of documents with the same one the first are wanted
			b.add(candidate{of: of, doc: doc, score: score})
		}
	}
	s.give(scores)
	if most := b.options.Offset + b.options.Limit; len(b.found) > most && most <= fewHits {
		b.cut()
	}
}

// cut leaves only as many candidates as are needed, in order.
func (b *best) cut() {
	slices.SortFunc(b.found, func(x, y candidate) int { return b.compare(&x, &y) })
	if most := b.options.Offset + b.options.Limit; most > 0 && len(b.found) >= most {
		for i := most; i < len(b.found); i++ {
			b.search.free(b.found[i].more.size())
		}
		clear(b.found[most:])
		b.found = b.found[:most]
		worst := b.found[most-1]
		b.worst = &worst
	}
}

func (b *best) readKey(c *candidate) {
	field := b.options.SortBy
	if b.schema.Fields[field].Kind != schema.Numeric {
		c.text, c.hasKey = c.of.texts[field].of(c.doc)
		return
	}
	column := &c.of.columns[field]
	if from, to := column.entries(c.doc); from < to {
		c.number, c.hasKey = column.numbers[from], true
	}
}

// compare is negative if x comes before y.
func (b *best) compare(x, y *candidate) int {
	if b.options.SortBy == ByScore && x.score > y.score { // mostly it is as simple as that
		return -1
	}
	order := cmp.Compare(x.doc, y.doc)
	if x.of != y.of { // the numbers of the documents themselves would have to come from memory
		order = cmp.Compare(x.of.firstID, y.of.firstID)
	}
	if b.options.SortBy == ByDocID {
		return order
	}
	if b.options.SortBy < 0 {
		return cmp.Or(cmp.Compare(y.score, x.score), order)
	}
	if x.hasKey != y.hasKey { // those without a value come last, however the others are sorted
		if x.hasKey {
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

// relate divides the score by the highest one.
func (c *candidate) relate(highest float64) {
	score := c.score / highest
	if c.more != nil && c.more.why != nil {
		c.more.why.Text = fmt.Sprintf("Final BM25STD.NORM: %.2f = Original Score: %.2f / Max Score: %.2f", score,
			c.score, highest)
	}
	c.score = score
}

func (b *best) result() Result {
	b.cut()
	r := Result{Total: b.total}
	if b.options.Offset >= len(b.found) {
		return r
	}
	found := b.found[b.options.Offset:]
	r.Hits = make([]Hit, len(found))
	keys := make([]byte, 0, 32*len(found))
	for i := range found {
		c := &found[i]
		if b.scorer.relative && b.highest > 0 {
			c.relate(b.highest)
		}
		from := len(keys)
		keys = c.of.appendKey(keys, c.doc)
		r.Hits[i] = Hit{ID: c.of.id(c.doc), Key: slices.Clip(keys[from:]), Score: c.score, Payload: c.of.payload(c.doc)}
		r.Hits[i].Values = DocValues{c.of.segment, c.doc}
		if c.more != nil {
			r.Hits[i].Explanation, r.Hits[i].Distances, r.Hits[i].Terms = c.more.why, c.more.distances, c.more.words
		}
	}
	return r
}
