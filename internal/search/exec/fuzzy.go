package exec

import "unicode/utf8"

// fuzzyMatcher matches words within a maximum Levenshtein distance of text.
type fuzzyMatcher struct {
	text     []rune
	distance int
	row      []int // row[i] is the distance between text[:i] and the prefix of the word read so far
}

func newFuzzyMatcher(text string, distance int) *fuzzyMatcher {
	f := &fuzzyMatcher{text: []rune(text), distance: distance}
	f.row = make([]int, len(f.text)+1)
	return f
}

// matches reports whether word is within the distance. As in RediSearch, a word also matches if it is within the
// distance without its last character, provided that the whole word is within the distance of some prefix of text.
//
// The distance of two strings is at least the difference of their lengths. Only a diagonal band of the dynamic
// programming table is therefore computed, and the time is linear in the length of the word.
func (f *fuzzyMatcher) matches(word []byte) bool {
	row, n, far := f.row, len(f.text), f.distance+1
	if len(word) > utf8.UTFMax*(n+far) { // too long in any encoding; skip counting the runes
		return false
	}
	if longer := utf8.RuneCount(word) - n; longer > far || -longer > f.distance {
		return false
	}
	for i := range min(n, f.distance) + 1 {
		row[i] = i
	}
	// The distance between text and the prefix read so far, and the same for the prefix that is one character shorter.
	last, before := min(n, far), far
	for read := 1; len(word) > 0; read++ {
		r, size := utf8.DecodeRune(word)
		word = word[size:]
		from, to := max(0, read-far), min(n, read+f.distance)
		if to == read+f.distance { // this cell enters the band
			row[to] = far
		}
		diagonal, rowMin := row[from], min(read, far)
		row[from] = rowMin
		for i := from; i < to; i++ {
			cost := diagonal
			if r != f.text[i] {
				cost = 1 + min(diagonal, row[i], row[i+1])
			}
			diagonal, row[i+1] = row[i+1], cost
			rowMin = min(rowMin, cost)
		}
		if rowMin > f.distance {
			return false
		}
		if to == n {
			before, last = last, row[n]
		}
	}
	return min(before, last) <= f.distance
}

// band returns the maximum number of table cells that are computed per character of a word.
func (f *fuzzyMatcher) band() int { return min(len(f.text), 2*f.distance+1) }
