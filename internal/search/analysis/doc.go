// Package analysis cuts texts into words as RediSearch does, and finds the stems of words.
//
//	"It\-s running, Über-alles!"   ->   it-s  running  über  alles
//	                                          stem: run
//
// A word ends at a blank or at punctuation other than _ and \. A backslash makes the character behind it a part of the
// word.
//
// Stems come from the algorithms of the Snowball project. To find one takes some hundred nanoseconds, much more than
// all else that is done with a word, so those of the words that were met last are kept.
package analysis
