// Package arena is a slab allocator for memory outside the Go heap, addressed by 32-bit refs (compressed pointers).
//
// It keeps millions of small values away from the garbage collector. An arena reserves one large range of virtual
// addresses, which uses no physical memory until it is touched, and allocates blocks from it. A Ref is the offset of a
// block in 8-byte granules, so 4 bytes can address 32 GiB, and converting a ref to a pointer takes one multiplication
// and one addition. Widen selects larger granules for larger arenas.
//
//	base                                                      base + 32 GiB
//	 |  unit 0  |  unit 1  |  unit 2  |  unit 3 .. unit 10  |  unit 11 ...
//	    unused    slab of    slab of      slab of class        huge block,
//	              class 56   class 24     10240 (8 units)      run of units
//
// The range is divided into units of 64 KiB. A slab is one unit (eight for blocks above 8 KiB) and holds blocks of one
// size class. There are 16 classes up to 128 bytes in steps of 8, then eight per doubling up to 64 KiB, so rounding
// wastes at most 12.5%, and 3% on average. Blocks whose size is a power of two are aligned to their size. Blocks above
// 64 KiB, called huge blocks, occupy runs of whole units.
//
// Each slab has a free list, linked through the first two bytes of its free blocks, and each class has a list of
// non-full slabs. Free units are coalesced with their neighbors and kept in bins by length.
//
// Freed memory stays resident until the owner calls Purge, which it does in the background, or when its arenas hold
// too much. Freeing therefore never waits for the operating system, and neither does reusing the memory soon after.
//
// Alloc cannot return an error, because a command cannot stop halfway. The owner must check CanAlloc before the command
// runs.
//
// Used is the exact total size of the allocated blocks, after rounding, and is the basis of used_memory.
//
// An arena has no lock of its own; it relies on the lock of its owner, a stripe of the keyspace. Views returned by
// Bytes and Ptr are valid only under that lock and until the block is freed. Pin extends their lifetime.
//
// With the invariants build tag, the arena detects double frees, invalid refs and writes to freed blocks, either
// immediately or when the block is reused. Under the race detector, which sees only Go memory, arenas live on the Go
// heap and large blocks are separate slices.
package arena
