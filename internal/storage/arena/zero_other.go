//go:build !linux || race

package arena

// Zero clears b, which must be part of a block.
func Zero(b []byte) { clear(b) }
