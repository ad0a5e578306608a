// Package hnsw finds the nearest of many vectors without looking at all of them.
//
// Vectors are nodes of an HNSW graph. Each is linked with some that are near it; a quarter of the nodes are on a second
// level as well, a quarter of these on a third, and so on, as the stops of express trains. A search begins at the top,
// goes from neighbour to neighbour as long as one is nearer to the query, and descends:
//
//	level 2      a ------------------- f
//	level 1      a ------- c --------- f ---- h
//	level 0      a -- b -- c -- d - e -- f -- g -- h
//
// On level 0 it keeps a queue of the nearest that it has met (their number is its effort) and follows the links of
// each.
//
// # Links
//
// They always go both ways. So a deleted node is known to its own neighbours only: it goes at once, and each of them is
// linked with another. Nothing is marked as deleted and cleaned up later, and a graph whose vectors were all replaced
// twice answers as well as before. Redis refuses files in which a link has no counterpart.
//
// Identical vectors form a chain that counts as one node (duplicates.go).
//
// A new vector is found at once, because searches look at all that wait, but it is linked later (Link), by whoever has
// time. That takes as long as two searches. Who adds vectors faster than that has to wait (Crowded).
//
// # Who waits for whom
//
// Searches take no lock and nobody waits for them. They read links by atomic loads, and may see a change half done: a
// link twice, or not yet. What they come to is always a vector, because the place of a deleted node is used again only
// when all searches have ended that were there before (see searcher). Changes of links take the graph's lock for some
// microseconds; what takes longer, the search for a new vector's neighbours, comes before.
//
// A Frozen is the graph of one moment for a slow reader, such as a snapshot. Writers keep the old links of what they
// change before the reader has come to it, and the places of what they delete.
//
// # Files
//
// A vector set is in a file with its vectors and links (Freeze, Load). Of a search index the file has the links alone,
// because the vectors are in the keys: see Links and Relink.
//
// # Memory
//
// A vector costs about 175 bytes beside itself: 32 links of 4 bytes, 12 bytes of state, a third of 16 links for higher
// levels, and what is left over in the last chunk. It lies in arenas outside Go's heap (see store), as many as it
// takes. A graph uses the places of deleted vectors again, and releases their memory once more than an eighth of it
// is unused (array.go). Nodes keep their numbers when that happens.
//
// # What is near
//
// A Metric says it: the angle between vectors, their distance, or their inner product. A Code says how exactly they are
// kept. What FLOAT64 has in front of FLOAT32 counts where numbers are large and differ little, as coordinates do; so it
// stays FLOAT64, at twice the memory. The others of Redis's search stay what they are, too: 768 dimensions of FLOAT16
// take as long as those of FLOAT32 and half the memory, and INT8 is exact, because its products are whole numbers.
//
// By the inner product the nearest to a vector is not itself but a longer one. Links lead to these then, and a search
// finds its way over few of them.
//
// # Speed
//
// The new neighbours of up to four nodes go into one call of a kernel in assembly, which asks the caches for the next
// vectors while it multiplies. There are kernels for AVX2, AVX-512 and NEON, and portable ones by which these are
// judged. Vectors of FP32 may have rough copies, by which a walk finds its way (rough.go), and by which a look at many
// vectors rules most of them out (sift.go).
package hnsw
