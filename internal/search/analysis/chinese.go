package analysis

import (
	"unicode"
	"unicode/utf8"
)

// Chinese is the language name that selects Chinese tokenization. Chinese has no spaces between words, and the
// tokenizer uses no dictionary. It emits each Han character as a unigram, and each pair of adjacent characters as a
// bigram at the position of the first character. A longer word is searched as a phrase of bigrams:
//
//	position  1     2     3     4
//	text      主    服    务    器
//	bigrams   主服  服务  务器         服务器 is searched as "服务 务器"
const Chinese = "chinese"

// scanChinese examines the character at byte offset i and reports whether the current token ends there. A Han character
// is a token of its own, and punctuation and white space are separators.
func (t *Tokenizer) scanChinese(i int) (ends bool) {
	r, size := utf8.DecodeRune(t.text[i:])
	switch isHan := unicode.Is(unicode.Han, r); {
	case isHan && len(t.word) > 0:
		t.To, t.next = i, i
	case isHan:
		t.word = append(t.word, t.text[i:i+size]...)
		t.To, t.next = i+size, i+size
		if second, secondSize := utf8.DecodeRune(t.text[t.next:]); unicode.Is(unicode.Han, second) {
			t.Bigram = t.text[i : t.next+secondSize]
		}
	case unicode.IsPunct(r) || unicode.IsSpace(r):
		t.To, t.next = i, i+size
	default:
		return false
	}
	return true
}

// HasHan reports whether word contains a Han character.
func HasHan(word string) bool {
	for _, r := range word {
		if unicode.Is(unicode.Han, r) {
			return true
		}
	}
	return false
}
