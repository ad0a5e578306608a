//go:build !amd64

package crc

// shorten leaves all of b to the tables.
func shorten(crc uint64, b []byte) (uint64, []byte) { return crc, b }
