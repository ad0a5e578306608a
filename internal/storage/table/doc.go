// Package table is a hash table of refs outside Go's heap that grows and shrinks one bucket at a time.
//
// It indexes entries that live in the same arena: it stores a ref and one byte, the tag, per entry, and never
// looks into the entry itself. A bucket is one cache line:
//
//	 0            12     16                                            64
//	+------------+------+---------------------------------------------+
//	| 12 tags    | next | 12 refs                                     |
//	+------------+------+---------------------------------------------+
//
// A tag of 0 is an empty slot. In an index by key the tag is eight bits of the key's hash (TagOf), so that a
// lookup compares about one key; in an index by time it says when the entry is due. next links overflow buckets.
//
// Growth is linear hashing (Litwin 1980): with size buckets and 2^L <= size < 2^(L+1), a hash belongs to bucket
// h mod 2^(L+1) if that exists, else to h mod 2^L. Growing by one bucket splits bucket size-2^L; shrinking by one
// joins the last bucket with the one it was split from. So there is never a second table, no rehash to finish and
// no spike: an insert moves about eight refs at worst.
//
//	size 5 = 4 + 1:   bucket   0    1    2    3    4
//	hash ends with           000   01   10   11  100      bucket 0 was split, 1 is next
//
// Buckets live in segments: 1, 1, 2, 4 ... 32 buckets, then 64 (4 KiB) each, found through a directory of refs. A
// small table is small; a large one grows by 4 KiB.
//
// A cursor walks the hashes in the order of their reversed bits. Splitting a bucket divides a stretch of that
// order in two, joining makes one of two, and neither reorders anything; so a walk from cursor to cursor while the
// table changes meets every entry that is there all the time (Redis's guarantee for SCAN). A cursor may also stand
// between two entries of a bucket: so a Page has as many entries as were asked for. Such a cursor has only as many
// bits of a hash as it takes to tell the two entries apart, and at most CursorBits.
//
// Bytes per entry: between 8 and 8.5 for tables above some thousand entries, overflow and directory included
// (BenchmarkBytesPerEntry).
//
// A chain of bucket pairs as in Redis, cuckoo hashing and open addressing were not chosen: each needs a second
// table or a stop to grow.
package table
