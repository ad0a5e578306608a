package search

import "unicode/utf8"

// matchWildcard says whether a word matches a pattern, in which ? stands for any letter and * for any number of them.
// That may take as long as the product of their lengths, so it tells goOn now and then how many letters it has compared
// in vain, and gives up if that returns false.
func matchWildcard(pattern []rune, word []byte, proceed func(runes int) bool) bool {
	const reportInterval = 1 << 14
	wasted := 0
	star, from := -1, 0 // the last star, and up to where it reaches
	p := 0
	for i := 0; i < len(word); {
		r, size := utf8.DecodeRune(word[i:])
		switch {
		case p < len(pattern) && pattern[p] == '*':
			star, from = p, i
			p++
			continue
		case p < len(pattern) && (pattern[p] == '?' || pattern[p] == r):
			p++
			i += size
			continue
		case star < 0:
			return false
		}
		wasted += p - star
		if wasted >= reportInterval {
			if !proceed(wasted) {
				return false
			}
			wasted = 0
		}
		_, size = utf8.DecodeRune(word[from:])
		from += size
		p, i = star+1, from
	}
	for p < len(pattern) && pattern[p] == '*' {
		p++
	}
	return p == len(pattern)
}

// fuzzyMatcher finds words that differ from another one in few letters: each is changed, missing or new.
type fuzzyMatcher struct {
	text     []rune
	distance int
	row      []int // the distance of each beginning of text from that part of a word that was read
}

func newFuzzyMatcher(text string, distance int) *fuzzyMatcher {
	f := &fuzzyMatcher{text: []rune(text), distance: distance}
	f.row = make([]int, len(f.text)+1)
	return f
}

// matches is what counts in queries. As in RediSearch the last letter of a word may be one too many, if some beginning
// of the other word is near enough to all of it.
//
// Two texts whose lengths differ by more than the distance are too far apart. So only a band of the row is computed for
// each letter, and the time is linear in the length of the word.
func (f *fuzzyMatcher) matches(word []byte) bool {
	row, n, far := f.row, len(f.text), f.distance+1
	if len(word) > utf8.UTFMax*(n+far) { // its letters need not be counted
		return false
	}
	if longer := utf8.RuneCount(word) - n; longer > far || -longer > f.distance {
		return false
	}
	for i := range min(n, f.distance) + 1 {
		row[i] = i
	}
	// The distances of all of text from the letters that were read, and from these without the last one.
	last, before := min(n, far), far
	for read := 1; len(word) > 0; read++ {
		r, size := utf8.DecodeRune(word)
		word = word[size:]
		from, to := max(0, read-far), min(n, read+f.distance)
		if to == read+f.distance { // it enters the band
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

// band is with how many letters of the text a letter of a word is compared at most.
func (f *fuzzyMatcher) band() int { return min(len(f.text), 2*f.distance+1) }
