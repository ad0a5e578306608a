package analysis

import "strings"

// minTagalogRoot is the number of bytes that must remain when an affix is removed.
const minTagalogRoot = 4

// tagalogPrefixes are the common prefixes of verbs and of nouns derived from them. Longer ones come first.
var tagalogPrefixes = strings.Fields("makipag nakipag magpa nagpa ipinag ipag maka naka mag nag pag ma na")

// tagalogStem removes the most common affixes of Tagalog, in three steps. First it removes a prefix or, failing that,
// the infix -um- or -in-. Then it removes a repetition of the first syllable, and finally a suffix. For example,
// kumain, kumakain and pagkain all become kain. Sound changes that an affix causes in the root are not undone.
func tagalogStem(word string) string {
	word = trimTagalogPrefix(word)
	for _, n := range []int{2, 1} { // syllable length: a consonant and a vowel, or a single vowel
		if len(word) >= n+minTagalogRoot && word[:n] == word[n:2*n] && isTagalogVowel(word[n-1]) {
			word = word[n:]
			break
		}
	}
	for _, suffix := range []string{"han", "hin", "an", "in"} {
		if root, ok := strings.CutSuffix(word, suffix); ok && len(root) >= minTagalogRoot {
			return root
		}
	}
	return word
}

// trimTagalogPrefix removes a prefix. If there is none, it removes an infix that precedes the first vowel.
func trimTagalogPrefix(word string) string {
	for _, prefix := range tagalogPrefixes {
		if root, ok := strings.CutPrefix(word, prefix); ok && len(root) >= minTagalogRoot {
			return root
		}
	}
	if len(word) < 2+minTagalogRoot {
		return word
	}
	at := 1
	if isTagalogVowel(word[0]) {
		at = 0
	}
	if infix := word[at : at+2]; (infix == "um" || infix == "in") && isTagalogVowel(word[at+2]) {
		return word[:at] + word[at+2:]
	}
	return word
}

func isTagalogVowel(b byte) bool { return strings.IndexByte("aeiou", b) >= 0 }
