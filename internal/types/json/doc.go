// Package json implements the JSON data type of RedisJSON. It stores each document in a compact binary encoding, which
// it can query with JSONPath, edit in place and format as text without decoding it into a tree.
//
// # Encoding
//
// A document is one value. A value is a tag byte followed by a payload:
//
//	null false true    tag
//	0 to 63            tag
//	other integers     tag, 1, 2, 4 or 8 bytes
//	floats             tag, 8 bytes
//	"up to 127 bytes"  tag, bytes                  the tag contains the length
//	longer strings     tag, length, bytes
//	[1,"a"]            tag, size, elements
//	{"a":1}            tag, size, key, value, key, value ... in insertion order
//
// In the following example, O and A are the tags of an object and an array, and s2 is the tag of a 2-byte string:
//
//	{"id":7,"tags":["a","b"]}   ->   O 15 | s2 id | 7 | s4 tags | A 4 | s1 a | s1 b
//
// Small containers (arrays and objects) have one-byte sizes, so a document is usually smaller than its text. A lookup
// uses the sizes to skip over values.
//
// # Large containers
//
// A container of more than 64 KB stores its elements in chunks of 8 to 32 KB, each with free space at its end:
//
//	O size, count, free | chunk | chunk | chunk ...
//	                      size, end, count, Bloom filter | key value key value ... | free space
//
// Lookups skip whole chunks, using the element count for array indexes and the Bloom filter for object keys. An Editor
// overwrites the bytes of a node and updates the sizes of the enclosing containers. Only the rest of the chunk has to
// move, so an edit costs about the same in large and small documents, and a concurrent snapshot has few bytes to
// preserve. A full chunk takes free space from a nearby chunk. If no nearby chunk has enough, the rest of the document
// is shifted, far enough to leave space for many further edits. A document is compacted when half of it is free space.
//
// # Paths
//
// Paths use RedisJSON's dialect of JSONPath (RFC 9535), or its legacy syntax. See Path.
//
// Type registers documents as a data type for persistence, replication and snapshots.
package json
