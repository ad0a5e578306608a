package analysis

import (
	"bytes"
	"unicode"
	"unicode/utf8"
)

// separators end a word unless a backslash stands in front of them.
var separators = func() (is [256]bool) {
	for _, c := range []byte(" \t,./(){}[]:;~!@#$%^&*-=+|'`\"<>?") {
		is[c] = true
	}
	return is
}()

// IsSeparator says whether a word ends in front of a byte.
func IsSeparator(b byte) bool { return separators[b] }

// Tokenizer cuts a text into words, one after the other.
type Tokenizer struct {
	// From and To are where the last word stands in the text, with all that was taken out of it.
	From, To int
	// Bigram is the last word with the character behind it, if both are Chinese characters; else nil. See Chinese.
	Bigram []byte
	// Copied says that the last word is no part of the text.
	Copied bool

	chinese bool
	text    []byte
	next    int    // where the next word begins
	word    []byte // scratch
}

// Reset begins with another text, of which nothing is changed. As in RediSearch it ends at a zero byte.
func (c *Tokenizer) Reset(text []byte, language string) {
	if end := bytes.IndexByte(text, 0); end >= 0 {
		text = text[:end]
	}
	c.text, c.next, c.chinese = text, 0, language == Chinese
}

// Next returns the next word in lower case, or nil at the end. It must not be changed, and if Changed is set it is
// valid only until the next call.
func (c *Tokenizer) Next() []byte {
	for c.next < len(c.text) {
		c.From, c.word, c.Bigram, c.Copied = c.next, c.word[:0], nil, false
		if word := c.cutPlain(); len(word) > 0 {
			return word
		}
		c.cut()
		if len(c.word) > 0 {
			c.word, c.Copied = Lower(c.word, c.word), true
			return c.word
		}
	}
	return nil
}

// plain are the bytes that a word keeps as they are, in any language.
var plain = func() (is [256]bool) {
	for b := byte('!'); b < 0x7F; b++ {
		is[b] = !separators[b] && b != '\\' && (b < 'A' || b > 'Z')
	}
	return is
}()

// cutPlain returns the next word as it lies in the text, if all of its bytes are plain. Else nothing has happened.
func (c *Tokenizer) cutPlain() []byte {
	text, end := c.text, c.next
	for end < len(text) && plain[text[end]] {
		end++
	}
	if end == c.next || end < len(text) && !separators[text[end]] {
		return nil
	}
	c.To, c.next = end, min(end+1, len(text))
	return text[c.From:end:end]
}

// cut copies what stands in front of the next separator. Control characters are left out, and the backslashes that make
// other characters a part of the word.
func (c *Tokenizer) cut() {
	escaped := false
	for i := c.next; i < len(c.text); i++ {
		b := c.text[i]
		switch {
		case separators[b] && !escaped:
			c.To, c.next = i, i+1
			return
		case b >= utf8.RuneSelf && c.chinese && !escaped && c.cutChinese(i):
			return
		case b == '\\' && !escaped:
			escaped = true
			continue
		case b >= ' ' && b != 0x7F:
			c.word = append(c.word, b)
		}
		escaped = false
	}
	c.To, c.next = len(c.text), len(c.text)
}

// Lower writes a text in lower case to dst, which may be the text itself, from its beginning.
func Lower(dst, text []byte) []byte {
	dst = dst[:0]
	for i, b := range text {
		if b >= utf8.RuneSelf {
			return lowerRunes(dst, bytes.Clone(text[i:]))
		}
		if 'A' <= b && b <= 'Z' {
			b += 'a' - 'A'
		}
		dst = append(dst, b)
	}
	return dst
}

// LowerString returns a text in lower case.
func LowerString(text string) string { return string(Lower(nil, []byte(text))) }

// lowerRunes appends a text in lower case. What is no UTF-8 stays as it is.
func lowerRunes(dst, text []byte) []byte {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && size == 1:
			dst = append(dst, text[0])
		case r == 'İ': // the only letter that becomes two
			dst = append(dst, "i\u0307"...)
		default:
			dst = utf8.AppendRune(dst, unicode.ToLower(r))
		}
		text = text[size:]
	}
	return dst
}

// Fold appends a text as it is sorted: letters that differ in case only are the same.
func Fold(dst, text []byte) []byte {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && size == 1:
			dst = append(dst, text[0])
		case r == 'ß' || r == 'ẞ':
			dst = append(dst, "ss"...)
		case r == 'ς':
			dst = append(dst, "σ"...)
		default:
			dst = utf8.AppendRune(dst, unicode.ToLower(r))
		}
		text = text[size:]
	}
	return dst
}
