//go:build !amd64

package crc

// updateFolded consumes no input and returns its arguments unchanged, because the fast CRC based on carry-less
// multiplication (folding) is implemented only for amd64.
func updateFolded(crc uint64, b []byte) (uint64, []byte) { return crc, b }
