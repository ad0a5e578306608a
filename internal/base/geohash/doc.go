// Package geohash implements the 52-bit geohashes of Redis's GEO commands (geohash.c and geohash_helper.c). A geohash
// is a position on a Z-order curve, so nearby points usually have nearby hashes. With geohashes as scores, an area
// search in a sorted set becomes a few range scans.
//
// Longitude and latitude are each quantized to 26 bits, and their bits are interleaved:
//
//	 lat                     longitude first: 0 west, 1 east
//	+85 +----+----+
//	    | 01 | 11 |          a cell of step n is a prefix of 2n bits,
//	  0 +----+----+          so its points form one range of integers
//	    | 00 | 10 |
//	-85 +----+----+
//	  -180   0   +180 lon
//
// An area is covered by the cell that contains its center and the eight neighbors, at the smallest sufficient cell
// size. The same cells are searched in the same order as in Redis, so that unsorted replies have the same order.
//
// Distances are computed on a sphere with the haversine formula, and may be off by up to 0.5%.
package geohash
