package analysis

import (
	"unicode"
	"unicode/utf8"
)

// Chinese is the name of the language that has no blanks between its words. No dictionary is used to find them. Each
// character counts as a word, and so does each pair of neighbours, in the place of its first character. A longer word
// is then a phrase of pairs:
//
//	place    1     2     3     4
//	text     主    服    务    器
//	pairs    主服  服务  务器         服务器 is found as "服务 务器"
const Chinese = "chinese"

// cutChinese looks at the character at byte i, and says whether the word ends with that character or in front of it.
func (c *Tokenizer) cutChinese(i int) (ends bool) {
	r, size := utf8.DecodeRune(c.text[i:])
	switch isHan := unicode.Is(unicode.Han, r); {
	case isHan && len(c.word) > 0:
		c.To, c.next = i, i
	case isHan:
		c.word = append(c.word, c.text[i:i+size]...)
		c.To, c.next = i+size, i+size
		if second, more := utf8.DecodeRune(c.text[c.next:]); unicode.Is(unicode.Han, second) {
			c.Bigram = c.text[i : c.next+more]
		}
	case unicode.IsPunct(r) || unicode.IsSpace(r):
		c.To, c.next = i, i+size
	default:
		return false
	}
	return true
}

// HasHan says whether a word has Chinese characters.
func HasHan(word string) bool {
	for _, r := range word {
		if unicode.Is(unicode.Han, r) {
			return true
		}
	}
	return false
}
