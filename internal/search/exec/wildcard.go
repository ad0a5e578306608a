package exec

import "unicode/utf8"

// matchWildcard reports whether word matches a pattern in which ? stands for any character and * for any sequence of
// characters. Backtracking can take time proportional to the length of the pattern times the length of the word.
// matchWildcard therefore calls shouldContinue periodically with the number of characters that it has backtracked over,
// and gives up if that call returns false.
func matchWildcard(pattern []rune, word []byte, shouldContinue func(runes int) bool) bool {
	const reportInterval = 1 << 14
	backtracked := 0
	// star is the index of the last * seen in pattern. The text that this * currently matches ends at word[from].
	star, from := -1, 0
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
		backtracked += p - star
		if backtracked >= reportInterval {
			if !shouldContinue(backtracked) {
				return false
			}
			backtracked = 0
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
