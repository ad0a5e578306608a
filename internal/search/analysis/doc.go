// Package analysis is the text analyzer of full-text search: a tokenizer, lowercasing, the removal of accents, stemming
// and phonetic encoding.
//
//	"It\-s running, Über-alles!"   ->   it-s  running  über  alles
//	                                          stem: run
//
// A token ends at white space, a control character or [Punctuation]. As in RediSearch, _ is part of a token, and a
// backslash makes the next character part of it. Each emoji is a token. Chinese text is indexed as unigrams and
// bigrams.
//
// A backslash does not escape a control character or a line break. If the option PUNCTUATION lists the backslash, it
// escapes only separators.
//
// IGNOREACCENTS removes Latin, Greek and Cyrillic diacritics, except in й, and Hebrew and Arabic vowel points. It reads
// ø, ł, æ and ß as o, l, ae and ss. It applies before stemming and stop words, so thé counts as the. Without it, a
// precomposed é differs from e with a combining accent.
//
// Stemming uses the Snowball algorithms (Porter 2001, https://snowballstem.org), except for Tagalog. Stemming a word
// takes hundreds of nanoseconds, far more than the rest of the analysis, so each Stemmer has a lock-free cache of
// recent results. Phonetic matching uses Double Metaphone (Philips 2000).
package analysis
