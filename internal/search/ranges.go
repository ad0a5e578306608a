package search

import (
	"fmt"
	"math"
	"sort"
	"time"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/geohash"
	"vermilion/internal/base/radix"
	"vermilion/internal/search/geometry"
	"vermilion/internal/search/query"
)

// Range queries on numbers, geohashes and shapes. An open segment is scanned linearly. A flush sorts each column into a
// permutation, in which a range is contiguous and can be found by binary search:
//
//	docs     0   1   2   3
//	numbers  7   3   9   5
//	order    1   3   0   2        the range from 3 to 6 is entries 1 and 3

// Range is the closed interval from Min to Max.
type Range struct{ Min, Max float64 }

// nextAbove returns the next float64 above x. For +Inf it returns NaN, a bound that no number satisfies.
func nextAbove(x float64) float64 {
	if math.IsInf(x, 1) {
		return math.NaN()
	}
	return math.Nextafter(x, math.Inf(1))
}

// rangeOf converts the bounds of a numeric query, which may be exclusive, to a closed interval.
func rangeOf(n *query.NumericRange) Range {
	r := Range{n.Min, n.Max}
	if n.MinOpen {
		r.Min = nextAbove(n.Min)
	}
	if n.MaxOpen {
		r.Max = -nextAbove(-n.Max)
	}
	return r
}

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
func (c *Column) SortedRange(r Range) []uint32 {
	from := sort.Search(len(c.order), func(i int) bool { return c.Numbers[c.order[i]] >= r.Min })
	tail := c.order[from:]
	return tail[:sort.Search(len(tail), func(i int) bool { return !(c.Numbers[tail[i]] <= r.Max) })]
}

// RangeCost returns the number of entries that a query for r has to read.
func (c *Column) RangeCost(r Range) int {
	if c.order == nil {
		return len(c.Numbers)
	}
	return len(c.SortedRange(r))
}

// FindRange adds the documents that have a number in r to found.
func (c *Column) FindRange(r Range, found Bitset) {
	if c.OnePerDoc {
		for _, i := range c.SortedRange(r) {
			found.Add(uint16(i))
		}
		return
	}
	if c.order != nil {
		for _, i := range c.SortedRange(r) {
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

// planColumn returns an operator that calls find on the field's column in each segment. reads returns the number of
// entries that find will read, and cost is the cost per entry.
func (s *searcher) planColumn(
	field int, find func(c *Column, found Bitset), reads func(c *Column) int, cost time.Duration,
) *filterOp {
	op := &filterOp{result: match{kind: matchNumeric, freq: 1, weight: 1}, found: s.scratchBitset()}
	op.add = func(v int, to Bitset) { find(&s.Views[v].Columns[field], to) }
	for v := range s.Views {
		c := &s.Views[v].Columns[field]
		op.estimated += float64(len(c.Docs))
		if s.isMetered() && s.spend(1, 2*costLookup) {
			s.spend(reads(c), cost)
		}
	}
	return op
}

func (s *searcher) planNumericRange(n *query.NumericRange) operator {
	if s.Index.schema.Fields[n.Field].NoIndex { // the field is only sortable
		return nil
	}
	r := rangeOf(n)
	find := func(c *Column, found Bitset) { c.FindRange(r, found) }
	return s.planColumn(n.Field, find, func(c *Column) int { return c.RangeCost(r) }, costEntry)
}

// wholeEarthRadius is a radius in meters that covers the whole earth.
const wholeEarthRadius = 21_000_000

// planGeoRadius plans a GEO query. It scans the geohash ranges that cover the circle and tests each point in them.
func (s *searcher) planGeoRadius(n *query.GeoRadius) operator {
	area := geohash.Area{Center: geohash.Point{Lon: n.Lon, Lat: n.Lat}, Radius: n.RadiusMeters}
	if !area.Center.Valid() || !(area.Radius >= 0) {
		return nil
	}
	area.Radius = min(area.Radius, wholeEarthRadius)
	var ranges []Range
	for _, r := range area.Ranges(nil) {
		ranges = append(ranges, Range{float64(r.Min), float64(r.Max - 1)})
	}
	finder := area.Finder()
	find := func(c *Column, found Bitset) {
		test := func(entry int) {
			if _, inside := finder.Find(c.Numbers[entry]); inside {
				found.Add(c.Docs[entry])
			}
		}
		for _, r := range ranges {
			for _, i := range c.SortedRange(r) {
				test(int(i))
			}
			for i := 0; c.order == nil && i < len(c.Numbers); i++ {
				if r.Min <= c.Numbers[i] && c.Numbers[i] <= r.Max {
					test(i)
				}
			}
		}
	}
	reads := func(c *Column) (n int) {
		for _, r := range ranges {
			n += c.RangeCost(r)
		}
		return n
	}
	return s.planColumn(n.Field, find, reads, costScore)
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

// planShape plans a GEOSHAPE query, which matches the shapes that have a spatial relation to the query shape.
func (s *searcher) planShape(n *query.GeoShape) operator {
	edges := min(1+len(n.Text)/8, 1<<12) // an estimate; validation may compare every pair of edges
	if !s.spend(edges*edges, costScore) {
		return nil
	}
	flat := s.Index.schema.Fields[n.Field].Flat
	finder, err := geometry.NewMatcher(n.Relation, n.Text, flat)
	if err != nil {
		s.err = fmt.Errorf("SEARCH_VALUE_BAD Error querying geoshape index: %w", err)
		return nil
	}
	views := make([]Bitset, len(s.Views))
	op := &filterOp{add: func(v int, to Bitset) { to.Or(views[v]) }, result: match{kind: matchVirtual}, found: s.scratchBitset()}
	for v := range s.Views {
		found := s.newBitset(s.Views[v].MaxDoc)
		c := &s.Views[v].Columns[n.Field]
		if !s.spend(len(c.Numbers), time.Duration(edges)*costScore) {
			return nil
		}
		if c.order != nil {
			c.findSortedShapes(finder, flat, found)
		} else {
			for from, to := 0, 0; from < len(c.Docs); from = to {
				to = c.endOfShape(from)
				if finder.Matches(c.Numbers[from:to]) {
					found.Add(c.Docs[from])
				}
			}
		}
		views[v] = found
		op.estimated += float64(found.Count())
	}
	return op
}

// findSortedShapes implements FindShapes for a sorted column. It tests only the shapes near the query shape. For a
// relation that distant shapes satisfy, it starts with all documents and removes those that fail the test.
func (c *Column) findSortedShapes(finder *geometry.Matcher, flat bool, found Bitset) {
	if finder.MatchesDisjoint() {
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
		at += sort.Search(end-at, func(i int) bool { return finder.CompareKey(key(at+i)) >= 0 })
		for ; at < end && finder.CompareKey(key(at)) == 0; at++ {
			from := int(c.order[at])
			if finder.Matches(c.Numbers[from:c.endOfShape(from)]) != finder.MatchesDisjoint() {
				doc := c.Docs[from]
				found[doc>>6] ^= 1 << (doc & 63)
			}
		}
	}
}
