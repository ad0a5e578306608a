// Package highlight shows where words were found in a text: with marks around them, or only the pieces around them.
//
//	text    Red foxes run. The forest was old, and at the river a fox slept
//	marks   Red <b>foxes</b> run. The forest was old, and at the river a <b>fox</b> slept
//	pieces  <b>foxes</b> run. The forest... at the river a <b>fox</b>...
//
// A piece is made of words that were found near to each other, and of some text around them. How much text that is, is
// measured in bytes, as if every word had six of them; then it is cut at the end of a word. All of this is as
// RediSearch does it.
package highlight

import (
	"bytes"
	"cmp"
	"slices"
	"unicode/utf8"

	"vermilion/internal/base/budget"
	"vermilion/internal/search/analysis"
)

// Style is how texts are shown.
type Style struct {
	Highlight   bool // Open and Close stand around the words that were found
	Open, Close string

	Summarize    bool   // only pieces are shown:
	MaxFragments int    // at most so many,
	FragmentLen  int    // each with about so many words that were not found,
	Separator    string // and this behind it
}

// Match is a word that was found.
type Match struct {
	From     int     // where it begins in the text
	To       int     // where it ends, in a text without separators between words; else 0
	Position int     // how many words are in front of it
	Term     int     // the same number stands for the same word of the query
	IDF      float32 // of this one: pieces with rare words are shown first
}

const (
	mostBetween = 8 // words between two of a piece
	usualWord   = 6 // bytes
)

// MaxGrowth returns how many bytes of marks and separators Append may add to a text in which n words were found.
func (s *Style) MaxGrowth(n int) int {
	each := 0
	if s.Highlight {
		each += len(s.Open) + len(s.Close)
	}
	if s.Summarize {
		each += len(s.Separator)
	}
	return budget.Product(n, each)
}

// Append appends a text to dst, as it is shown. found are the words that were found, in order.
func (s *Style) Append(dst, of []byte, found []Match) []byte {
	all := cut(of, found)
	switch {
	case len(all) == 0 && s.Summarize && !s.Highlight:
		return s.appendBeginning(dst, of)
	case len(all) == 0:
		return append(dst, of...)
	case !s.Summarize:
		at := 0
		for _, p := range all {
			dst = s.appendMarked(dst, of[:p.to], at, p.words)
			at = p.to
		}
		return append(dst, of[at:]...)
	}
	best := s.choose(all)
	for i, p := range best {
		least, most := 0, len(of)-1
		if i > 0 {
			least = best[i-1].to
		}
		if i+1 < len(best) {
			most = best[i+1].from
		}
		from, to := p.widen(of, least, most, s.FragmentLen)
		start := len(dst)
		dst = append(s.appendMarked(dst, of[:p.to], from, p.words), of[p.to:to]...)
		dst = append(dst[:start+squeeze(dst[start:])], s.Separator...)
	}
	return dst
}

// piece is a part of a text with words that are near to each other.
type piece struct {
	from, to int // from the first of these words to the end of the last one
	words    []span
	between  int // words that were not found
	last     int // place of the last one that was
	score    float32
	unspaced bool // the text has no separators between its words
}

// span is where a word stands.
type span struct{ from, to, term int }

// cut divides the words that were found into pieces.
func cut(of []byte, found []Match) (all []piece) {
	for _, w := range found {
		n := len(all) - 1
		if n >= 0 && w.From < all[n].to { // words that overlap are marked as one
			p := &all[n]
			p.to = max(p.to, w.To)
			p.words[len(p.words)-1].to = p.to
			continue
		}
		to := max(w.From, w.To)
		for w.To == 0 && to < len(of) && !analysis.IsSeparator(of[to]) {
			to++
		}
		if n < 0 || w.Position-all[n].last > mostBetween {
			all = append(all, piece{from: w.From, last: w.Position - 1, unspaced: w.To != 0})
			n++
		}
		p := &all[n]
		if !slices.ContainsFunc(p.words, func(s span) bool { return s.term == w.Term }) {
			p.score += w.IDF
		}
		p.words = append(p.words, span{w.From, to, w.Term})
		p.between += w.Position - p.last - 1
		p.to, p.last = to, w.Position
	}
	return all
}

// choose returns the pieces with the highest scores, in the order of the text.
func (s *Style) choose(all []piece) []piece {
	if len(all) <= s.MaxFragments {
		return all
	}
	slices.SortStableFunc(all, func(a, b piece) int { return cmp.Compare(b.score, a.score) })
	best := all[:s.MaxFragments]
	slices.SortFunc(best, func(a, b piece) int { return a.from - b.from })
	return best
}

// widen returns from where to where a piece is shown, with text around it: at most from least to most.
func (p *piece) widen(of []byte, least, most, words int) (from, to int) {
	if words <= p.between {
		return p.from, p.to
	}
	more := (words - p.between) / 2
	more = min(more, len(of)) * usualWord
	if p.unspaced {
		from, to = characterAt(of, max(p.from-more, least)), characterAt(of, min(p.to+more, most))
		return min(from, p.from), max(to, p.to)
	}
	for from = max(p.from-more, least); from < p.from && !analysis.IsSeparator(of[from]); from++ {
	}
	for ; from < p.from && analysis.IsSeparator(of[from]); from++ {
	}
	last := min(p.to+more, most) // the last byte that is shown
	for ; last > p.to && !analysis.IsSeparator(of[last]); last-- {
	}
	for ; last > p.to && analysis.IsSeparator(of[last]); last-- {
	}
	return from, max(last+1, p.to)
}

// characterAt returns where the character begins to which a byte of a text belongs.
func characterAt(of []byte, at int) int {
	for at > 0 && !utf8.RuneStart(of[at]) {
		at--
	}
	return at
}

// appendMarked appends a text from a byte on, with marks around the words.
func (s *Style) appendMarked(dst, of []byte, at int, words []span) []byte {
	if !s.Highlight {
		return append(dst, of[at:]...)
	}
	for _, w := range words {
		dst = append(append(dst, of[at:w.from]...), s.Open...)
		dst = append(append(dst, of[w.from:w.to]...), s.Close...)
		at = w.to
	}
	return append(dst, of[at:]...)
}

// appendBeginning appends the beginning of a text in which nothing was found.
func (s *Style) appendBeginning(dst, of []byte) []byte {
	start := len(dst)
	if words := min(s.FragmentLen, len(of)) * min(s.MaxFragments, len(of)); words < len(of) {
		of = of[:min((words+1)*usualWord, len(of))]
	}
	dst = append(dst, of...)
	n := squeeze(dst[start:])
	for n > 1 && !analysis.IsSeparator(dst[start+n-1]) {
		n--
	}
	return dst[:start+len(bytes.TrimRight(dst[start:start+n], spaces))]
}

const spaces = " \t\n\v\f\r"

// squeeze makes one blank of all spaces behind each other, and returns the length of what is left.
func squeeze(b []byte) (n int) {
	wasSpace := false
	for _, c := range b {
		isSpace := bytes.IndexByte([]byte(spaces), c) >= 0
		if isSpace {
			c = ' '
		}
		if !isSpace || !wasSpace {
			b[n] = c
			n++
		}
		wasSpace = isSpace
	}
	return n
}
