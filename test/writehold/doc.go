// Package writehold tests, in the simulated world, that a master which may have been replaced holds its writes, and
// that no other does. A client stays with the original master, as one does that is on its side of a partition.
//
//	VERMILION_SCALE=1 go test -C test ./writehold    300 rounds of each campaign
package writehold
