// Package tree is an off-heap counted B+tree (an order-statistic tree) of refs. Sorted sets, lists and streams are
// built on it.
//
// It orders items that are stored in the same arena: the members of a sorted set by score and name, the blocks of a
// list by position, and the blocks of a stream by ID. A plain tree stores one ref per item. A weighted tree also stores
// a weight, such as the number of elements in a list block. Both support lookup by key, by index and by rank, which is
// the total weight of the preceding items.
//
//	inner, height 2            [ hint weight child first items | ... | ... ]
//	                                          |
//	             +----------------------------+------------------+
//	inner, 1     [ hint weight child first items | ... ]         [ ... ]
//	                             |
//	            +----------------+----------+
//	leaf, 0     [ ref ref ref ... ]         [ ref ref ... ]
//	               |   |   |
//	             items, each in a separate block
//
// For each child, an inner node stores the number of items in the subtree, their total weight (weighted trees only),
// the first item, and that item's hint. A hint is an order-preserving 64-bit key prefix (an abbreviated key), such as
// the sortable bits of a score or the milliseconds of a stream ID. Descending through inner nodes reads an item only
// when hints are equal; only the binary search in the leaf always compares items. Inner nodes store their entries
// column by column, so hints are contiguous, as are counts.
//
// # Nodes
//
// A node is a block of at most 512 bytes, which holds 126 refs, 62 weighted refs, or 24 inner entries (17 in weighted
// trees). Nodes have variable size: a full node moves to the arena's next size class, and a node that uses less than
// three quarters of its block moves to a smaller one. Small trees are therefore small, and a randomly filled tree
// wastes little memory although its nodes have only 70% of the maximum number of entries. Nodes have no sibling links,
// so moving a node updates only its parent. A Cursor stores the path from the root instead.
//
// A node is split in the middle when it overflows. If the new item is the first or last of the tree, it starts a new
// node instead, and the old node stays full.
//
// # Invariants
//
//   - All leaves are at the same depth, and no node is empty. The root is a leaf or has at least two children.
//   - Every node is at least one third full, except the first and last node of each height. The exception ensures that
//     queues and ZPOPMIN never merge nodes.
//   - Each inner entry matches its subtree, and hints are non-decreasing.
//
// Check verifies these invariants. With the invariants build tag, every change verifies the path from the affected leaf
// to the root.
//
// # Costs
//
// Operations on one item take O(log n) steps. DeleteRange and freeing take one more step per removed node. They read
// removed leaves and take a step per item only if the caller passes a callback. Next and Prev take amortized O(1). No
// operation allocates on the Go heap.
//
// Bytes per item, excluding the items themselves (TestBytes, BenchmarkFill, BenchmarkMove):
//
//	                             plain   weighted
//	appended or prepended, 1M      4.24       8.77
//	inserted at random, 1M         4.47       9.23
//	after random moves             4.9 to 5.1
//	130 items, appended            4.55       9.05
//
// # Rejected alternatives
//
//   - A skip list, as in Redis, needs about 1.33 pointers and spans per item, and a separate block for each item's
//     node.
//   - Fixed-size nodes need 6.4 bytes per item after random insertions (69% full). Filling siblings first, as a B*-tree
//     does, costs as much work as resizing nodes.
//   - Node sizes from 256 to 1024 bytes were equally fast for Find and Insert, within the noise of a busy machine,
//     because about seven cache misses on items dominate. 256-byte leaves cost 0.3 bytes more per item. 1024-byte
//     leaves save 0.15 bytes but double the bytes that an insertion moves.
//   - Linked leaves would help only one Next in a hundred, and moving a node would have to update both siblings.
//   - With an interface or a type parameter for Compare, a leaf search took 40 and 41 ns. A func literal takes 39 ns
//     and does not allocate either.
//   - Searching without prefetching is slower in large trees. Prefetching both possible next items cuts Find from 2.6
//     to 1.9 us with a million items (median of 15 runs on a busy machine). It costs 15 ns in small trees, which
//     therefore skip it.
//
// The counterparts in Redis are the skip list of t_zset.c, quicklist.c, and the radix tree of t_stream.c.
package tree
