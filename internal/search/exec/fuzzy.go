package exec

import "unicode/utf8"

// fuzzyMatcher matches the words that are within a maximum Levenshtein distance of a query term.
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

// matches reports whether word is at most f.distance edits from f.text. To agree with RediSearch, it also accepts a
// word that meets both of these conditions:
//
//   - Without its last character, the word is at most f.distance edits from f.text.
//   - The whole word is at most f.distance edits from some prefix of f.text.
//
// The distance between two strings is at least the difference of their lengths, so cells far from the diagonal of the
// dynamic programming table always exceed f.distance. Only a band around the diagonal is therefore computed, and the
// time is linear in the length of the word.
func (f *fuzzyMatcher) matches(word []byte) bool {
	row := f.row
	n := len(f.text)
	tooFar := f.distance + 1
	if len(word) > utf8.UTFMax*(n+tooFar) { // too long even if every rune takes 4 bytes; skip counting the runes
		return false
	}
	if longer := utf8.RuneCount(word) - n; longer > tooFar || -longer > f.distance {
		return false
	}
	for i := range min(n, f.distance) + 1 {
		row[i] = i
	}
	// dist is the distance between f.text and the part of the word read so far. prevDist is the value of dist one
	// character earlier.
	dist, prevDist := min(n, tooFar), tooFar
	for numRead := 1; len(word) > 0; numRead++ {
		r, size := utf8.DecodeRune(word)
		word = word[size:]
		from, to := max(0, numRead-tooFar), min(n, numRead+f.distance)
		if to == numRead+f.distance { // row[to] was outside the band until now, so initialize it
			row[to] = tooFar
		}
		diagonal, rowMin := row[from], min(numRead, tooFar)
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
			prevDist, dist = dist, row[n]
		}
	}
	return min(prevDist, dist) <= f.distance
}

// band returns the maximum number of table cells that are computed per character of a word.
func (f *fuzzyMatcher) band() int { return min(len(f.text), 2*f.distance+1) }
