//go:build !amd64 || race

package arena

// stream leaves everything to an ordinary copy, which the race detector can see.
func stream(_, _ []byte) int { return 0 }
