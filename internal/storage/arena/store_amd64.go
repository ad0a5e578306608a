//go:build !race

package arena

// stream copies the first bytes of from to to without bringing to into the caches, and returns how many these were.
// Both have the same length, 64 bytes or more, and to is aligned to 16 bytes.
//
//go:noescape
func stream(to, from []byte) int
