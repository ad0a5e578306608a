// Package arena is memory outside Go's heap, addressed by 32-bit refs.
//
// A data set of millions of small values must not be millions of objects for the garbage collector. An arena
// reserves one large range of addresses from the system (no memory is used until it is touched) and hands out
// blocks from it. A block's name is a Ref, its offset in granules of 8 bytes, so 4 bytes name any place in
// 32 GiB and a ref becomes a pointer by a multiplication and an addition. Larger granules name more: see Widen.
//
//	base                                                      base + 32 GiB
//	 |  unit 0  |  unit 1  |  unit 2  |  unit 3 .. unit 10  |  unit 11 ...
//	    unused    slab of    slab of      slab of class        huge block,
//	              class 56   class 24     10240 (8 units)      run of units
//
// The range is cut into units of 64 KiB. A slab is one unit (eight for blocks above 8 KiB) holding blocks of one
// size class; there are 16 classes up to 128 bytes in steps of 8, then eight per doubling up to 64 KiB, so that
// rounding costs at most 12.5 % and 3 % on average. Those whose size is a power of two are aligned to it. Larger
// blocks lie in runs of whole units. Free blocks of a slab are linked through their first two bytes; slabs with free
// blocks are linked per class; free units are joined with free neighbours and kept in bins by length.
//
// What becomes free keeps its memory until the owner calls Purge, now and then, in the background: neither a command
// that frees much nor a load that frees and allocates by turns waits for the system.
//
// An arena that is full can't refuse a block, because a command can't stop in the middle. So the owner asks before the
// command runs, by HasRoom.
//
// Used counts bytes in blocks, rounded as they were given out: the figure behind used_memory. It is exact.
//
// An arena has no lock: its owner (a shard of the keyspace) has one. Views made by Bytes and Ptr are valid until
// the block is freed, and only under the owner's lock.
//
// Built with the tag invariants every block in use is recorded: freeing twice, freeing a ref that is none and
// writing to a freed block are reported where they happen or at the next use of the block. Under the race
// detector the memory comes from Go's heap instead, because the detector sees nothing else; there large blocks are
// slices of their own.
package arena
