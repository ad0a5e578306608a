package suggest

import (
	"container/heap"
	"math"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Find returns up to limit entries that start with prefix, ignoring case, in descending order of score. If fuzzy is
// set, the prefix may differ by one substitution, insertion or deletion. The returned scores are the stored scores,
// reduced according to the edit distance and to the difference in length from the prefix.
func (d Dictionary) Find(prefix []byte, limit int, fuzzy bool) []Suggestion {
	s := search{
		Dictionary: d, prefix: []rune(strings.Map(fold, string(prefix))), length: len(prefix), fuzzy: fuzzy,
	}
	first := &candidate{node: root, distance: 2}
	if len(prefix) == 0 && !fuzzy {
		first.distance = 0
	}
	for i := range s.prefix {
		first.row = append(first.row, uint8(min(i, 2)))
	}
	first.row = append(first.row, uint8(min(len(s.prefix), 2)))
	s.add(first)
	var found []Suggestion
	for len(found) < limit && len(s.queue) > 0 {
		c := heap.Pop(&s.queue).(*candidate)
		if c.isMatch {
			found = append(found, Suggestion{[]byte(c.text), c.score, d.payload(c.node)})
			continue
		}
		for child := d.uint32At(c.node + nodeChild); child != 0; child = d.uint32At(child + nodeNext) {
			if next, ok := s.step(c, child); ok {
				s.add(next)
			}
		}
	}
	return found
}

// fold returns the case-folded form of a character. As in Redis, a character that folds to two characters is
// represented by the first.
func fold(r rune) rune {
	switch r {
	case 'ς':
		return 'σ'
	case 'ß', 'ẞ':
		return 's'
	}
	return unicode.ToLower(r)
}

// search is the state of one best-first lookup.
type search struct {
	Dictionary
	prefix []rune
	length int // length of the prefix in bytes, which Redis uses for the length penalty
	fuzzy  bool
	queue  queue
}

// A candidate is an entry of the priority queue: either a subtree to expand or a matching string.
type candidate struct {
	node  uint32
	text  string // concatenated labels from the root through this node
	runes int    // number of characters in text
	// row is the current row of the Levenshtein matrix. row[i] is the distance between text and the first i characters
	// of the prefix, capped at 2.
	row      []uint8
	distance uint8   // smallest distance between the whole prefix and any prefix of text
	score    float32 // score of the string, or an upper bound for the subtree
	isMatch  bool    // the candidate is a string, not a subtree
}

// add enqueues a subtree. If a matching string ends at the subtree's root, that string is enqueued too.
func (s *search) add(c *candidate) {
	bound := *c
	bound.score = s.bound(c)
	heap.Push(&s.queue, &bound)
	if s.float32At(c.node+nodeScore) != 0 && s.matches(c) {
		c.isMatch, c.score = true, s.score(c, s.float32At(c.node+nodeScore))
		heap.Push(&s.queue, c)
	}
}

func (s *search) matches(c *candidate) bool { return c.distance == 0 || (s.fuzzy && c.distance == 1) }

// step returns the candidate for a child of c. It returns false if no string in that subtree can match.
func (s *search) step(c *candidate, child uint32) (*candidate, bool) {
	label := string(s.label(child))
	next := &candidate{node: child, text: c.text + label, runes: c.runes, distance: c.distance}
	next.row = append(next.row, c.row...)
	for _, r := range label {
		next.runes++
		next.distance = min(next.distance, s.advanceRow(next.row, fold(r)))
	}
	if s.matches(next) {
		return next, true
	}
	allowed := uint8(0)
	if s.fuzzy {
		allowed = 1
	}
	for _, d := range next.row {
		if d <= allowed {
			return next, true
		}
	}
	return nil, false
}

// advanceRow updates the Levenshtein row for one more character and returns its last entry.
func (s *search) advanceRow(row []uint8, r rune) uint8 {
	diagonal := row[0]
	row[0] = min(row[0]+1, 2)
	for i, want := range s.prefix {
		d := diagonal
		if want != r {
			d = min(d, row[i], row[i+1]) + 1
		}
		diagonal, row[i+1] = row[i+1], min(d, 2)
	}
	return row[len(row)-1]
}

// exactMatchScore replaces the stored score of a string that equals the prefix.
const exactMatchScore = 1 << 31

// score returns the ranking score of a candidate, given its stored score.
func (s *search) score(c *candidate, score float32) float32 {
	if c.runes == len(s.prefix) && s.isExact(c.text) {
		score = exactMatchScore
	}
	if s.fuzzy {
		score = float32(float64(score) * math.Exp(-2*float64(c.distance)))
	}
	return s.lengthPenalty(score, c.runes)
}

// lengthPenalty reduces a score according to the difference in length between a string and the prefix.
func (s *search) lengthPenalty(score float32, runes int) float32 {
	return float32(float64(score) / math.Sqrt(1+math.Abs(float64(runes-s.length))))
}

// isExact reports whether a string with as many characters as the prefix counts as an exact match. It reproduces a
// quirk of Redis, which stores n characters in 2n bytes but compares only the first n bytes. As a result, only the
// first half of the string matters.
func (s *search) isExact(text string) bool {
	for i, want := range s.prefix[:(len(s.prefix)+1)/2] {
		r, n := utf8.DecodeRuneInString(text)
		// with an odd length, the compared bytes end after the low byte of the middle character
		if 2*i+1 == len(s.prefix) {
			return byte(r) == byte(want)
		}
		if r != want {
			return false
		}
		text = text[n:]
	}
	return true
}

// bound returns an upper bound on the scores in a subtree.
func (s *search) bound(c *candidate) float32 {
	if c.runes < len(s.prefix) {
		return exactMatchScore
	}
	best := s.float32At(c.node + nodeMaxScore)
	if c.runes <= s.length {
		return best
	}
	return s.lengthPenalty(best, c.runes)
}

// queue is a max-heap of candidates, ordered by score and then by text.
type queue []*candidate

func (q queue) Len() int { return len(q) }
func (q queue) Less(i, j int) bool {
	if q[i].score != q[j].score {
		return q[i].score > q[j].score
	}
	return q[i].text < q[j].text
}
func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(c any)   { *q = append(*q, c.(*candidate)) }
func (q *queue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}
