package search

import (
	"cmp"
	"slices"

	"vermilion/internal/base/cores"
)

// Packing sorts names and numbers, which takes milliseconds. It happens in the background and yields meanwhile.

const yieldEvery = 4096 // documents, comparisons or other small steps

// yieldAt is called with the number of each small step of a loop, and yields at one of yieldEvery.
func yieldAt(step int) {
	if step%yieldEvery == yieldEvery-1 {
		cores.Yield()
	}
}

// sortYielding is slices.SortFunc for work in the background.
func sortYielding[T any](s []T, compare func(a, b T) int) {
	n := 0
	slices.SortFunc(s, func(a, b T) int {
		yieldAt(n)
		n++
		return compare(a, b)
	})
}

// keyed is the number of something, with the key by which it is sorted.
type keyed struct {
	key uint64
	n   uint32
}

const fewKeyed = 128 // are sorted more quickly by comparing them

// sortKeyed sorts by key, and of many does so without comparing: by one byte after the other, beginning with the
// lowest. spare is memory for as many.
func sortKeyed(all, spare []keyed) {
	if len(all) <= fewKeyed {
		slices.SortFunc(all, func(a, b keyed) int { return cmp.Compare(a.key, b.key) })
		return
	}
	differing := uint64(0)
	for _, k := range all {
		differing |= k.key ^ all[0].key
	}
	from, to := all, spare[:len(all)]
	for shift := uint(0); shift < 64; shift += 8 {
		if byte(differing>>shift) != 0 {
			sortByByte(to, from, shift)
			from, to = to, from
		}
	}
	copy(all, from)
}

// sortByByte copies from to to, ordered by one byte of the keys. Those in which it is the same keep their order.
func sortByByte(to, from []keyed, shift uint) {
	var next [256]uint32
	for _, k := range from {
		next[byte(k.key>>shift)]++
	}
	sum := uint32(0)
	for b, n := range next {
		next[b], sum = sum, sum+n
	}
	for i, k := range from {
		yieldAt(i)
		at := &next[byte(k.key>>shift)]
		to[*at] = k
		*at++
	}
}

// eachTie calls f with each run of several that have the same key.
func eachTie(sorted []keyed, f func(tie []keyed)) {
	for from, to := 0, 1; from < len(sorted); from, to = to, to+1 {
		for ; to < len(sorted) && sorted[to].key == sorted[from].key; to++ {
			yieldAt(to)
		}
		if to-from > 1 {
			f(sorted[from:to])
		}
	}
}

// numbersOf returns the numbers without their keys.
func numbersOf(sorted []keyed) []uint32 {
	numbers := make([]uint32, len(sorted))
	for i, k := range sorted {
		numbers[i] = k.n
	}
	return numbers
}
