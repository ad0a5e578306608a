// Package intset implements Redis's intset format (intset.c), a sorted array of distinct integers. Small sets of
// integers use it, with the same bytes in memory as in DUMP payloads and RDB files.
//
//	+-----------+-----------+---------+---------+- -+-----------+
//	| width     | length    | value 0 | value 1 | … | value n-1 |
//	+-----------+-----------+---------+---------+- -+-----------+
//	  uint32 LE   uint32 LE   each an int16, int32 or int64 LE
//
// All values have the same width of 2, 4 or 8 bytes. The width grows when a value needs it and never shrinks.
//
// A set is a []byte whose length is its total size. Editing functions return the new slice. They edit in place if the
// capacity suffices, and otherwise copy to the Go heap. A caller that manages its own memory therefore inserts in two
// steps:
//
//	i, found := Search(b, n)
//	if !found {
//		b = grow(b, InsertSize(b, n))
//		b = Insert(b, i, n)
//	}
//
// Search is a binary search; Insert and RemoveAt move the tail. Only [Validate] accepts arbitrary bytes; untrusted
// input must pass it before any other use.
package intset
