//go:build (linux || darwin || freebsd || windows) && !race

package arena

const useOffArena = false

// HeapBytes returns the number of bytes that arenas have reserved on the Go heap, which is 0 in this build.
func HeapBytes() int64 { return 0 }
