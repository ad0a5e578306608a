//go:build !linux

package process

import "math"

// MemoryLimit returns math.MaxInt64, because the size of the physical memory is known only on Linux.
func MemoryLimit() int64 { return math.MaxInt64 }
