// Package geohash implements the 52-bit geohashes of Redis's GEO commands (geohash.c and geohash_helper.c). A geohash
// is a position on a Z-order curve, so nearby points usually have nearby hashes. With geohashes as scores, an area
// search in a sorted set becomes a few range scans.
//
// Longitude and latitude are each quantized to 26 bits, and their bits are interleaved:
//
//	 lat                     each pair of bits is a longitude bit (0 west, 1 east)
//	+85 +----+----+          followed by a latitude bit (0 south, 1 north)
//	    | 01 | 11 |
//	  0 +----+----+
//	    | 00 | 10 |
//	-85 +----+----+
//	  -180   0   +180 lon
//
// The first 2n bits of a geohash identify a cell in a grid of 2^n by 2^n cells. As in Redis, n is called the step. All
// geohashes in a cell share this prefix, so they form one range of integers.
//
// A search scans up to nine cells: the cell that contains the center of the area, and its eight neighbors. It uses the
// smallest cell size at which these cells cover the area. They are searched in the same order as in Redis, so that
// unsorted replies have the same order. Near a pole and at the edges of the grid, further cells follow.
//
// Distances are computed on a sphere with the haversine formula, and may be off by up to 0.5%.
package geohash
