// Package analysis is the text analyzer of full-text search: a tokenizer that is compatible with RediSearch's,
// lowercasing, stemming and phonetic encoding.
//
//	"It\-s running, Über-alles!"   ->   it-s  running  über  alles
//	                                          stem: run
//
// A token ends at a space, a tab, or ASCII punctuation other than _ and \. A backslash makes the next character part of
// the token. Chinese text is indexed as unigrams and bigrams.
//
// Stemming uses the Snowball algorithms (Porter 2001, https://snowballstem.org), except for Tagalog. Stemming a word
// takes hundreds of nanoseconds, far more than the rest of the analysis, so each Stemmer has a lock-free cache of
// recent results. Phonetic matching uses Double Metaphone (Philips 2000).
package analysis
