package segment

import (
	"slices"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/radix"
)

// Flushes and merges take milliseconds, which is long enough to delay clients. They therefore run in the background and
// periodically yield the CPU to the event loops that serve the clients.

const yieldEvery = 4096 // number of small steps, such as documents or comparisons, between two yields

// YieldAt yields the CPU once every yieldEvery steps. A background loop calls it with its step counter.
func YieldAt(step int) {
	if step%yieldEvery == yieldEvery-1 {
		cores.Yield()
	}
}

// sortYielding is like slices.SortFunc, but yields the CPU periodically.
func sortYielding[T any](s []T, compare func(a, b T) int) {
	n := 0
	slices.SortFunc(s, func(a, b T) int {
		YieldAt(n)
		n++
		return compare(a, b)
	})
}

// indexesOf returns the N field of each item.
func indexesOf(sorted []radix.Item) []uint32 {
	numbers := make([]uint32, len(sorted))
	for i, k := range sorted {
		numbers[i] = uint32(k.N)
	}
	return numbers
}
