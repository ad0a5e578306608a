// Package collation implements locale-aware string comparison, in which "a" sorts before "B" and "é" before "f".
//
// The order matches glibc's strcoll, because the package reads the same LC_COLLATE tables, as compiled by localedef on
// this machine. The table format has been stable since 2005. golang.org/x/text would give a different order: it
// compares punctuation in the same pass as letters, whereas glibc uses punctuation only to break ties. If the locale
// is not installed, strings are compared bytewise, as in the C library.
//
// Like strxfrm, the package converts a string to a sort key, and keys are compared bytewise. A locale splits the string
// into collation elements, usually single characters, and gives each element one weight per pass (comparison level):
//
//	pass  1 letters   2 accents   3 case   4 punctuation
//	"é"   e           acute       lower    é
//
// The key holds the weights of all elements for the first pass, then for the second, and so on. Therefore, letter case
// matters only if letters and accents are equal. A pass may ignore an element, may read the weights backward (as French
// does for accents), and may take into account how many ignored elements precede each element.
package collation
