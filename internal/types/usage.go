package types

import (
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/tree"
)

// MemoryUsage returns the number of bytes that e's value occupies outside the entry's own block. For a multi-block
// value it measures about samples elements (at least 1) and extrapolates.
func MemoryUsage(a *arena.Arena, e entry.Entry, samples int) int {
	if e.Type() == entry.String && !e.OutOfLine() {
		return 0
	}
	n := a.Size(e.Root())
	if isMultiBlock(e.Type(), e.Encoding()) {
		n += opsOf(e.Type(), e.Encoding()).usage(a, e.Root(), samples)
	}
	return n
}

// entriesUsage estimates the total size of the entries of a hash table from about samples entries.
func entriesUsage(a *arena.Arena, root arena.Ref, samples int) int {
	t := rootTable(a, root)
	seen, sum := 0, 0
	var refs [64]arena.Ref
	for b := 0; b < t.Buckets() && seen < samples; b++ {
		for _, r := range t.Bucket(a, b, refs[:0]) {
			sum += a.Size(r)
			seen++
		}
	}
	if seen == 0 || seen == t.Len() {
		return sum
	}
	return int(float64(sum) / float64(seen) * float64(t.Len()))
}

// treeUsage estimates the size of a tree and of its items' blocks from about samples items.
func treeUsage(a *arena.Arena, t *tree.Tree, samples int) int {
	seen, sum := 0, 0
	t.Walk(a, func(it tree.Item) bool {
		sum += a.Size(it.Ref)
		seen++
		return seen < samples
	})
	if seen < t.Len() {
		sum = int(float64(sum) / float64(seen) * float64(t.Len()))
	}
	return t.Bytes() + sum
}
