package segment

import (
	"sort"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/geohash"
	"vermilion/internal/base/radix"
	"vermilion/internal/search/geometry"
)

// Range queries on numbers, geohashes and shapes. An open segment is scanned linearly. A flush sorts each column into a
// permutation, in which a range is contiguous and can be found by binary search:
//
//	docs     0   1   2   3
//	numbers  7   3   9   5
//	order    1   3   0   2        the range from 3 to 6 is entries 1 and 3

// Range is the closed interval from Min to Max.
type Range struct{ Min, Max float64 }

// sortNumbers builds the sort order of a NUMERIC or GEO column.
func (c *Column) sortNumbers() {
	all := make([]radix.Item, len(c.Numbers))
	for i, x := range c.Numbers {
		all[i] = radix.Item{Key: radix.Number(x), N: i}
	}
	sorter := radix.Sorter{Pause: cores.Yield}
	sorter.Sort(all)
	c.order = indexesOf(all)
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

// FindRange adds the documents that have a number in r to found.
func (c *Column) FindRange(r Range, found Bitset) {
	if c.OnePerDoc {
		for _, i := range c.sortedRange(r) {
			found.Add(uint16(i))
		}
		return
	}
	if c.order != nil {
		for _, i := range c.sortedRange(r) {
			found.Add(c.Docs[i])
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
		found[doc>>6] |= above & below << (doc & 63)
	}
}

// FindPoints adds the documents that have a point in the finder's area to found. ranges must be the geohash ranges that
// cover the area.
func (c *Column) FindPoints(ranges []Range, finder *geohash.Finder, found Bitset) {
	test := func(entry int) {
		if _, inside := finder.Find(c.Numbers[entry]); inside {
			found.Add(c.Docs[entry])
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

// sortShapes builds the sort order of a GEOSHAPE column. The order lists the first entry of each shape, sorted by
// geometry.Key.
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

// endOfShape returns the index after the last entry of the shape that starts at from.
func (c *Column) endOfShape(from int) int {
	to := from + 1
	for to < len(c.Docs) && c.Docs[to] == c.Docs[from] {
		to++
	}
	return to
}

// FindShapes adds the documents whose shapes satisfy the matcher to found, which must be empty. flat is true for a
// field with planar coordinates.
func (c *Column) FindShapes(matcher *geometry.Matcher, flat bool, found Bitset) {
	if c.order != nil {
		c.findSortedShapes(matcher, flat, found)
		return
	}
	for from, to := 0, 0; from < len(c.Docs); from = to {
		to = c.endOfShape(from)
		if matcher.Matches(c.Numbers[from:to]) {
			found.Add(c.Docs[from])
		}
	}
}

// findSortedShapes implements FindShapes for a sorted column. It tests only the shapes near the query shape. For a
// relation that distant shapes satisfy, it starts with all documents and removes those that fail the test.
func (c *Column) findSortedShapes(matcher *geometry.Matcher, flat bool, found Bitset) {
	if matcher.MatchesDisjoint() {
		for _, doc := range c.Docs {
			found.Add(doc)
		}
	}
	key := func(i int) geometry.Key {
		from := int(c.order[i])
		return geometry.KeyOf(c.Numbers[from:c.endOfShape(from)], flat)
	}
	for at, end := 0, 0; at < len(c.order); at = end { // one size class per iteration
		size := key(at).SizeClass
		end = at + sort.Search(len(c.order)-at, func(i int) bool { return key(at+i).SizeClass > size })
		at += sort.Search(end-at, func(i int) bool { return matcher.CompareKey(key(at+i)) >= 0 })
		for ; at < end && matcher.CompareKey(key(at)) == 0; at++ {
			from := int(c.order[at])
			if matcher.Matches(c.Numbers[from:c.endOfShape(from)]) != matcher.MatchesDisjoint() {
				doc := c.Docs[from]
				found[doc>>6] ^= 1 << (doc & 63)
			}
		}
	}
}
