package analysis

import (
	"bytes"
	"unicode"
	"unicode/utf8"
)

// separators marks the bytes that end a token, unless they are escaped with a backslash.
var separators = func() (table [256]bool) {
	for _, c := range []byte(" \t,./(){}[]:;~!@#$%^&*-=+|'`\"<>?") {
		table[c] = true
	}
	return table
}()

// IsSeparator reports whether b ends a token.
func IsSeparator(b byte) bool { return separators[b] }

// Tokenizer splits a text into lowercase tokens. Call Reset, and then Next until it returns nil.
type Tokenizer struct {
	// From and To are the byte offsets of the last token in the text. The range includes any backslashes and control
	// characters that were removed from the token.
	From, To int
	// Bigram is nil unless the last token and the character after it are both Han characters. In that case it holds
	// these two characters. See [Chinese].
	Bigram []byte
	// Copied reports whether the last token is in the tokenizer's scratch buffer instead of being a subslice of the
	// text.
	Copied bool

	chinese bool
	text    []byte
	next    int    // offset at which the next token starts
	word    []byte // scratch buffer for normalized tokens
}

// Reset prepares the tokenizer for a new text, which it does not modify. As in RediSearch, the text ends at the first
// zero byte.
func (t *Tokenizer) Reset(text []byte, language string) {
	if end := bytes.IndexByte(text, 0); end >= 0 {
		text = text[:end]
	}
	t.text = text
	t.next = 0
	t.chinese = language == Chinese
}

// Next returns the next token in lowercase, or nil at the end of the text. The caller must not modify the token. If
// Copied is set, the token is valid only until the next call.
func (t *Tokenizer) Next() []byte {
	for t.next < len(t.text) {
		t.From = t.next
		t.word = t.word[:0]
		t.Bigram = nil
		t.Copied = false
		if word := t.scanUnchanged(); len(word) > 0 {
			return word
		}
		t.scanAndCopy()
		if len(t.word) > 0 {
			t.word, t.Copied = Lower(t.word, t.word), true
			return t.word
		}
	}
	return nil
}

// isNormalized marks the bytes that need no normalization in any language.
var isNormalized = func() (table [256]bool) {
	for b := byte('!'); b < 0x7F; b++ {
		table[b] = !separators[b] && b != '\\' && (b < 'A' || b > 'Z')
	}
	return table
}()

// scanUnchanged is the zero-copy fast path of Next. If the next token needs no normalization, it returns the token as a
// subslice of the text. Otherwise it returns nil and consumes nothing.
func (t *Tokenizer) scanUnchanged() []byte {
	text, end := t.text, t.next
	for end < len(text) && isNormalized[text[end]] {
		end++
	}
	if end == t.next || (end < len(text) && !separators[text[end]]) {
		return nil
	}
	t.To, t.next = end, min(end+1, len(text))
	return text[t.From:end:end]
}

// scanAndCopy copies the bytes up to the next separator into t.word. It omits control characters and escaping
// backslashes.
func (t *Tokenizer) scanAndCopy() {
	escaped := false
	for i := t.next; i < len(t.text); i++ {
		b := t.text[i]
		switch {
		case separators[b] && !escaped:
			t.To, t.next = i, i+1
			return
		case b >= utf8.RuneSelf && t.chinese && !escaped && t.scanChinese(i):
			return
		case b == '\\' && !escaped:
			escaped = true
			continue
		case b >= ' ' && b != 0x7F:
			t.word = append(t.word, b)
		}
		escaped = false
	}
	t.To, t.next = len(t.text), len(t.text)
}

// Lower writes text in lowercase to dst[:0] and returns the result. dst may be text itself.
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

// LowerString returns text in lowercase.
func LowerString(text string) string { return string(Lower(nil, []byte(text))) }

// lowerRunes appends text in lowercase to dst. Invalid UTF-8 is copied unchanged.
func lowerRunes(dst, text []byte) []byte {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && size == 1:
			dst = append(dst, text[0])
		case r == 'İ': // the only letter whose lowercase form has two code points
			dst = append(dst, "i\u0307"...)
		default:
			dst = utf8.AppendRune(dst, unicode.ToLower(r))
		}
		text = text[size:]
	}
	return dst
}

// Fold appends the case-folded form of text to dst. It is used for sort keys, which must not depend on case.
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
