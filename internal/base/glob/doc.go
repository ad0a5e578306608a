// Package glob matches strings against the glob patterns of KEYS, SCAN MATCH, PSUBSCRIBE, CONFIG GET and ACL key rules.
// It is compatible with stringmatchlen in Redis's util.c.
//
//	?        any one byte
//	*        any sequence of bytes, including none
//	[a-z_]   one byte in a class; [^...] negates the class; \ escapes inside it
//	\x       x itself
//	other    that byte; with nocase, ASCII letters match in either case
//
// Every pattern is valid. The following Redis quirks are kept, because existing patterns depend on them:
//
//   - Only the empty pattern matches the empty string; "*" does not. (KEYS and SCAN treat "*" as a special case.)
//   - An unclosed class ends with the pattern, so "[ab" means "[ab]". "[]" is the empty class, and "[^]" its
//     complement.
//   - A range may be reversed. Its bounds compare as signed bytes, like C's char on x86-64, so [\x80-a] contains the
//     bytes 0x80 to 0xff, which are negative, and the bytes 0 to 'a'.
//   - With nocase, an escaped byte inside a class still matches only itself.
//   - A trailing '\' is a literal backslash.
//   - A pattern with more than 1000 runs of '*', not counting a trailing one, matches nothing. Redis has this limit to
//     protect its stack.
//
// # Cost
//
// Matching neither recurses nor allocates. It backtracks only to the most recent '*', because that '*' can skip
// anything that an earlier one could. A match therefore takes at most len(pattern) * len(s) steps, rather than the
// exponential time of the naive algorithm.
package glob
