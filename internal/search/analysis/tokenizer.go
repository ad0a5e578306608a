package analysis

import (
	"slices"
	"unicode/utf8"
)

// Options holds the options of an index that decide what its words are. Documents and queries must use the same.
type Options struct {
	Punctuation   *Punctuation
	IgnoreAccents bool
}

// Normalize writes text to dst[:0] in the form in which it is indexed, without splitting it, and returns the result.
// dst may be text itself.
func (o Options) Normalize(dst, text []byte) []byte { return o.applyAccents(lower(dst, text)) }

// NormalizeString is like Normalize for a string.
func (o Options) NormalizeString(text string) string { return string(o.Normalize(nil, []byte(text))) }

// HasASCIISeparator reports whether text has an ASCII character that is part of a word only if it is escaped.
func (o Options) HasASCIISeparator(text string) bool {
	classes := o.Punctuation.byteClasses()
	return slices.ContainsFunc([]byte(text), func(b byte) bool { return classes[b] >= backslash })
}

// applyAccents removes the accents from a lowercase text, in place, if they are ignored.
func (o Options) applyAccents(text []byte) []byte {
	if o.IgnoreAccents && slices.ContainsFunc(text, func(b byte) bool { return b >= utf8.RuneSelf }) {
		return removeAccents(text)
	}
	return text
}

// Tokenizer splits a text into normalized tokens. Call Reset, and then Next until it returns nil.
type Tokenizer struct {
	// From and To are the byte offsets of the last token in the text. The range includes any backslashes and invisible
	// characters that were removed from the token.
	From, To int
	// Bigram is nil unless the last token and the character after it are both Han characters. In that case it holds
	// these two characters. See [Chinese].
	Bigram []byte
	// Copied reports whether the last token is in the tokenizer's scratch buffer instead of being a subslice of the
	// text.
	Copied bool

	options Options
	chinese bool
	text    []byte
	next    int    // offset at which the search for the next token starts
	word    []byte // scratch buffer for normalized tokens
}

// Reset prepares the tokenizer for a new text, which it does not modify.
func (t *Tokenizer) Reset(text []byte, language string, o Options) {
	t.text, t.next = text, 0
	t.options, t.chinese = o, language == Chinese
}

// Next returns the next token, or nil at the end of the text. The caller must not modify the token. If Copied is set,
// the token is valid only until the next call.
func (t *Tokenizer) Next() []byte {
	text, classes := t.text, t.options.Punctuation.byteClasses()
	t.Bigram = nil
	for {
		from := t.next
		for from < len(text) && classes[text[from]] >= separator {
			from++
		}
		if from == len(text) {
			return nil
		}
		to := from
		for to < len(text) && classes[text[to]] == plain {
			to++
		}
		t.From = from
		if to == len(text) || classes[text[to]] >= separator { // most tokens need no copy
			t.To, t.next = to, to
			t.Copied = false
			return text[from:to:to]
		}
		t.word = append(t.word[:0], text[from:to]...)
		t.To, t.next = t.copyRest(to)
		t.word = t.options.applyAccents(t.word)
		if len(t.word) > 0 {
			t.Copied = true
			return t.word
		}
	}
}

// copyRest appends the rest of a token, from offset i on, to t.word in lowercase. It returns the offsets at which the
// token ends and at which the search for the next one starts.
func (t *Tokenizer) copyRest(i int) (to, next int) {
	text, punctuation := t.text, t.options.Punctuation
	classes := punctuation.byteClasses()
	for escaped := false; i < len(text); {
		if classes[text[i]] == plain {
			t.word = append(t.word, text[i])
			i, escaped = i+1, false
			continue
		}
		c, r, size := punctuation.classify(text[i:])
		end := i + size
		switch {
		case c == control, c == separator && !escaped:
			return i, end
		case c == backslash && !escaped:
			// A backslash that is punctuation escapes only other punctuation.
			if punctuation.lists('\\') && (end == len(text) || !punctuation.Separates(text[end:])) {
				return i, end
			}
			i, escaped = end, true
			continue
		case !escaped && (c == emoji || (t.chinese && isHan(r))): // a token of its own
			if len(t.word) > 0 {
				return i, i
			}
			t.word, t.From = append(t.word, text[i:end]...), i
			t.Bigram = bigramAt(text[i:])
			return end, end
		case c == upper:
			t.word = appendLower(t.word, r)
		case c != invisible:
			t.word = append(t.word, text[i:end]...)
		}
		i, escaped = end, false
	}
	return i, i
}
