package suggest

import (
	"container/heap"
	"math"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Find returns up to most texts that begin with a text, in any case, the best first. With fuzzy one letter may be
// wrong, missing or too many. The score of a text is that which it has, less for each letter more than were typed.
func (d Dictionary) Find(typed []byte, most int, fuzzy bool) []Suggestion {
	s := search{
		Dictionary: d, typed: []rune(strings.Map(fold, string(typed))), length: len(typed), fuzzy: fuzzy,
	}
	first := &candidate{node: root, distance: 2}
	if len(typed) == 0 && !fuzzy {
		first.distance = 0
	}
	for i := range s.typed {
		first.row = append(first.row, uint8(min(i, 2)))
	}
	first.row = append(first.row, uint8(min(len(s.typed), 2)))
	s.add(first)
	var found []Suggestion
	for len(found) < most && len(s.queue) > 0 {
		c := heap.Pop(&s.queue).(*candidate)
		if c.found {
			found = append(found, Suggestion{[]byte(c.text), c.score, d.payload(c.node)})
			continue
		}
		for child := d.number(c.node + toChild); child != 0; child = d.number(child + toNext) {
			if next, ok := s.step(c, child); ok {
				s.add(next)
			}
		}
	}
	return found
}

// fold is a letter as it is compared: in lower case, where some letters have two forms. Of a letter that stands for
// two, the first one counts, as in Redis.
func fold(letter rune) rune {
	switch letter {
	case 'ς':
		return 'σ'
	case 'ß', 'ẞ':
		return 's'
	}
	return unicode.ToLower(letter)
}

// search is one for some typed letters.
type search struct {
	Dictionary
	typed  []rune
	length int // in bytes, by which Redis measures how much longer a text is
	fuzzy  bool
	queue  queue
}

// candidate is a node that may lead to texts, or a text.
type candidate struct {
	node    uint32
	text    string // up to the node's end
	letters int    // in text
	// row has the distances of text from all beginnings of what was typed, the longest last; 2 stands for more.
	row      []uint8
	distance uint8   // of the nearest beginning of text from all that was typed
	score    float32 // of the text, or the highest one that can be below the node
	found    bool    // the candidate is the text, not the node
}

// add puts a node into the queue, and the text that ends there.
func (s *search) add(c *candidate) {
	bound := *c
	bound.score = s.bound(c)
	heap.Push(&s.queue, &bound)
	if s.float(c.node+toScore) != 0 && s.matches(c) {
		c.found, c.score = true, s.score(c, s.float(c.node+toScore))
		heap.Push(&s.queue, c)
	}
}

func (s *search) matches(c *candidate) bool { return c.distance == 0 || s.fuzzy && c.distance == 1 }

// step goes on to a child. It returns false if no text below it can match.
func (s *search) step(c *candidate, child uint32) (*candidate, bool) {
	piece := string(s.piece(child))
	next := &candidate{node: child, text: c.text + piece, letters: c.letters, distance: c.distance}
	next.row = append(next.row, c.row...)
	for _, letter := range piece {
		next.letters++
		next.distance = min(next.distance, s.read(next.row, fold(letter)))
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

// read changes the distances by one more letter, and returns the last of them.
func (s *search) read(row []uint8, letter rune) uint8 {
	diagonal := row[0]
	row[0] = min(row[0]+1, 2)
	for i, typed := range s.typed {
		d := diagonal
		if typed != letter {
			d = min(d, row[i], row[i+1]) + 1
		}
		diagonal, row[i+1] = row[i+1], min(d, 2)
	}
	return row[len(row)-1]
}

// exact is the score of a text that is what was typed.
const exact = 1 << 31

// score returns that of a text for the search; score is the one in the dictionary.
func (s *search) score(c *candidate, score float32) float32 {
	if c.letters == len(s.typed) && s.isExact(c.text) {
		score = exact
	}
	if s.fuzzy {
		score = float32(float64(score) * math.Exp(-2*float64(c.distance)))
	}
	return s.shorten(score, c.letters)
}

// shorten lowers a score by the letters that a text has more than were typed.
func (s *search) shorten(score float32, letters int) float32 {
	return float32(float64(score) / math.Sqrt(1+math.Abs(float64(letters-s.length))))
}

// isExact says whether a text of the same length counts as what was typed. Redis compares as many bytes as there are
// letters, and letters have two: so the first half decides.
func (s *search) isExact(text string) bool {
	for i, typed := range s.typed[:(len(s.typed)+1)/2] {
		letter, n := utf8.DecodeRuneInString(text)
		if 2*i+1 == len(s.typed) { // half of the letter in the middle
			return byte(letter) == byte(typed)
		}
		if letter != typed {
			return false
		}
		text = text[n:]
	}
	return true
}

// bound returns a score that no text below a node exceeds.
func (s *search) bound(c *candidate) float32 {
	if c.letters < len(s.typed) {
		return exact
	}
	best := s.float(c.node + toBest)
	if c.letters <= s.length {
		return best
	}
	return s.shorten(best, c.letters)
}

// queue has the candidates, the best first: a heap.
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
