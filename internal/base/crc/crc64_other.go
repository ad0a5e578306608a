//go:build !amd64

package crc

// updateFolded returns its arguments unchanged, because folding is implemented only for amd64.
func updateFolded(crc uint64, b []byte) (uint64, []byte) { return crc, b }
