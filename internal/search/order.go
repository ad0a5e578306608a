package search

import (
	"slices"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/radix"
)

// Packing sorts names and numbers, which takes milliseconds. It happens in the background and yields meanwhile.

const yieldEvery = 4096 // documents, comparisons or other small steps

// YieldAt is called with the number of each small step of a loop, and yields at one of yieldEvery.
func YieldAt(step int) {
	if step%yieldEvery == yieldEvery-1 {
		cores.Yield()
	}
}

// sortYielding is slices.SortFunc for work in the background.
func sortYielding[T any](s []T, compare func(a, b T) int) {
	n := 0
	slices.SortFunc(s, func(a, b T) int {
		YieldAt(n)
		n++
		return compare(a, b)
	})
}

// indexesOf returns the numbers without their keys.
func indexesOf(sorted []radix.Item) []uint32 {
	numbers := make([]uint32, len(sorted))
	for i, k := range sorted {
		numbers[i] = uint32(k.N)
	}
	return numbers
}
