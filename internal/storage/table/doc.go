// Package table is an off-heap hash table of refs that grows and shrinks one bucket at a time.
//
// It indexes entries in the same arena. For each entry it stores a ref and a one-byte tag, and it never reads the entry
// itself. A bucket is one cache line:
//
//	 0            12     16                                            64
//	+------------+------+---------------------------------------------+
//	| 12 tags    | next | 12 refs                                     |
//	+------------+------+---------------------------------------------+
//
// A tag of 0 marks an empty slot. In a table of keys, the tag is eight bits of the key's hash (TagOf), so that a lookup
// compares about one key. In an expiry index, the tag encodes when the entry is due. next links to an overflow bucket.
//
// The table grows by linear hashing (Litwin 1980). With size buckets and 2^L <= size < 2^(L+1), a hash h belongs to
// bucket h mod 2^(L+1) if that bucket exists, and otherwise to h mod 2^L. Growing splits bucket size-2^L, and shrinking
// merges the last bucket into the one it was split from. There is no second table, no incremental rehash and no latency
// spike: an insert moves about eight refs at worst.
//
//	size 5 = 4 + 1:   bucket   0    1    2    3    4
//	hash ends with           000   01   10   11  100      bucket 0 was split, 1 is next
//
// Buckets are stored in segments of 1, 1, 2, 4, ..., 32 buckets and then 64 buckets (4 KiB) each, which a directory of
// refs points to. Small tables thus stay small, and large ones grow in steps of 4 KiB.
//
// Cursors use reverse binary iteration, like dictScan in Redis's dict.c: they visit hashes in bit-reversed order. Each
// bucket covers a contiguous range of that order, and splitting or merging buckets does not reorder it. A scan
// therefore returns every entry that is present throughout, as SCAN guarantees. A cursor can also point between two
// entries of a bucket, so that a Page has exactly the requested size. Such a cursor uses only as many hash bits as it
// needs to separate the two entries, and at most CursorBits.
//
// Tables with more than a few thousand entries use 8 to 8.5 bytes per entry, including overflow buckets and the
// directory (BenchmarkBytesPerEntry).
//
// Redis's chained dict, cuckoo hashing and open addressing were rejected, because each needs a second table or a pause
// to grow.
package table
