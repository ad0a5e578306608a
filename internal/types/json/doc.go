// Package json is JSON documents as they lie in memory, and what can be done with them without unpacking them: find
// parts by a path, change them in place, write them as text.
//
// A document is one value, and a value is a tag with what belongs to it:
//
//	null false true    tag
//	0 to 63            tag
//	other integers     tag, 1 2 4 or 8 bytes
//	numbers with a .   tag, 8 bytes
//	"up to 127 bytes"  tag, the bytes              the tag has the length
//	longer strings     tag, length, the bytes
//	[1,"a"]            tag, size, the elements one behind the other
//	{"a":1}            tag, size, key, value, key, value ... in the order in which they came
//
//	{"id":7,"tags":["a","b"]}   ->   O 14 | s2 id | 7 | s4 tags | A 4 | s1 a | s1 b
//
// Sizes have one byte as long as that is enough, so a document takes less room than its text. Whatever is not asked for
// is passed over by its size.
//
// A container of more than 64 KB keeps its elements in runs of 8 to 32 KB, each of which has some room at its end:
//
//	O size, number, free | run | run | run ...
//	                       size, end, number, filter | key value key value ... | room
//
// An element is found by its index, or a member by its key, in steps over whole runs: a run knows how many elements it
// has, and by its filter that it does not have most keys. An Editor changes the bytes of a part and corrects the sizes
// of the containers around it. What is behind the part moves up to the end of the run, so a change costs about the same
// in large documents as in small ones, and a snapshot that reads the document has little to keep. A run without room
// gets some from one of the next runs. Only if these have none all that is behind moves, and there is room again for
// many changes. When half of a document is room it is packed anew.
//
// The data type of documents, by which files, replicas and snapshots know them, is Type.
package json
