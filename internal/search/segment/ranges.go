package segment

import (
	"sort"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/geohash"
	"vermilion/internal/base/radix"
	"vermilion/internal/search/geometry"
)

// Range queries on numbers, geohashes and shapes. A segment that has not been flushed yet is scanned linearly. A flush
// builds a list of each column's entries in sorted order. In that list, a range is contiguous and can be found by
// binary search:
//
//	docs     0   1   2   3
//	numbers  7   3   9   5
//	order    1   3   0   2        the numbers from 3 to 6 are in entries 1 and 3

// Range is the closed interval from Min to Max.
type Range struct{ Min, Max float64 }

// sortNumbers builds the sort order of a NUMERIC or GEO column.
func (c *Column) sortNumbers() {
	items := make([]radix.Item, len(c.Numbers))
	for i, x := range c.Numbers {
		items[i] = radix.Item{Key: radix.Number(x), N: i}
	}
	sorter := radix.Sorter{Pause: cores.Yield}
	sorter.Sort(items)
	c.order = indexesOf(items)
}

// sortedRange returns the indexes of the entries whose numbers are in r. It is empty for an unsorted column.
func (c *Column) sortedRange(r Range) []uint32 {
	from := sort.Search(len(c.order), func(i int) bool { return c.Numbers[c.order[i]] >= r.Min })
	tail := c.order[from:]
	return tail[:sort.Search(len(tail), func(i int) bool { return !(c.Numbers[tail[i]] <= r.Max) })]
}

// RangeCost returns the number of entries that a query for r has to read.
func (c *Column) RangeCost(r Range) int {
	if c.order == nil {
		return len(c.Numbers)
	}
	return len(c.sortedRange(r))
}

// FindRange adds to dst the documents that have a number in r.
func (c *Column) FindRange(r Range, dst Bitset) {
	if c.OnePerDoc {
		for _, i := range c.sortedRange(r) {
			dst.Add(uint16(i))
		}
		return
	}
	if c.order != nil {
		for _, i := range c.sortedRange(r) {
			dst.Add(c.Docs[i])
		}
		return
	}
	for i, x := range c.Numbers { // branch-free, because the comparisons are unpredictable
		above, below := uint64(0), uint64(0)
		if x >= r.Min {
			above = 1
		}
		if x <= r.Max {
			below = 1
		}
		doc := c.Docs[i]
		dst[doc>>6] |= above & below << (doc & 63)
	}
}

// FindPoints adds to dst the documents that have a point in the finder's area. The geohash ranges must cover that area.
func (c *Column) FindPoints(ranges []Range, finder *geohash.Finder, dst Bitset) {
	test := func(entry int) {
		if _, inside := finder.Find(c.Numbers[entry]); inside {
			dst.Add(c.Docs[entry])
		}
	}
	for _, r := range ranges {
		if c.order != nil {
			for _, i := range c.sortedRange(r) {
				test(int(i))
			}
			continue
		}
		for i, hash := range c.Numbers {
			if r.Min <= hash && hash <= r.Max {
				test(i)
			}
		}
	}
}

// sortShapes builds the sort order of a GEOSHAPE column. A shape is stored as consecutive entries of c.Numbers. c.order
// holds the start index of each shape, sorted by geometry.Key.
func (c *Column) sortShapes(flat bool) {
	type shape struct {
		at  uint32
		key geometry.Key
	}
	var shapes []shape
	for from, to := 0, 0; from < len(c.Docs); from = to {
		to = c.endOfShape(from)
		shapes = append(shapes, shape{uint32(from), geometry.KeyOf(c.Numbers[from:to], flat)})
	}
	sortYielding(shapes, func(a, b shape) int { return a.key.Compare(b.key) })
	c.order = make([]uint32, len(shapes))
	for i, s := range shapes {
		c.order[i] = s.at
	}
}

// endOfShape returns the index after the last entry of the shape whose first entry has index start.
func (c *Column) endOfShape(start int) int {
	to := start + 1
	for to < len(c.Docs) && c.Docs[to] == c.Docs[start] {
		to++
	}
	return to
}

// FindShapes adds to dst the documents whose shapes satisfy the matcher. dst must be empty. flat is true for a field
// with planar coordinates.
func (c *Column) FindShapes(matcher *geometry.Matcher, flat bool, dst Bitset) {
	if c.order != nil {
		c.findSortedShapes(matcher, flat, dst)
		return
	}
	for from, to := 0, 0; from < len(c.Docs); from = to {
		to = c.endOfShape(from)
		if matcher.Matches(c.Numbers[from:to]) {
			dst.Add(c.Docs[from])
		}
	}
}

// findSortedShapes implements FindShapes for a sorted column. It tests only the shapes near the query shape. For
// DISJOINT, which all distant shapes satisfy, it starts with all documents and removes those that fail the test.
func (c *Column) findSortedShapes(matcher *geometry.Matcher, flat bool, dst Bitset) {
	if matcher.MatchesDisjoint() {
		for _, doc := range c.Docs {
			dst.Add(doc)
		}
	}
	key := func(i int) geometry.Key {
		from := int(c.order[i])
		return geometry.KeyOf(c.Numbers[from:c.endOfShape(from)], flat)
	}
	// each iteration handles the shapes of one size class (see geometry.Key)
	for at, end := 0, 0; at < len(c.order); at = end {
		size := key(at).SizeClass
		end = at + sort.Search(len(c.order)-at, func(i int) bool { return key(at+i).SizeClass > size })
		at += sort.Search(end-at, func(i int) bool { return matcher.CompareKey(key(at+i)) >= 0 })
		for ; at < end && matcher.CompareKey(key(at)) == 0; at++ {
			from := int(c.order[at])
			if matcher.Matches(c.Numbers[from:c.endOfShape(from)]) != matcher.MatchesDisjoint() {
				doc := c.Docs[from]
				dst[doc>>6] ^= 1 << (doc & 63)
			}
		}
	}
}
