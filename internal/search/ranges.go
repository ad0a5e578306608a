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

// Numbers, places and shapes are looked for by ranges. While documents are added to a segment, all of its values are
// looked at. When it is packed, each column gets an order, in which a range lies together:
//
//	docs     0   1   2   3        a range from 3 to 6
//	numbers  7   3   9   5
//	order    1   3   0   2        entries 1 and 3

// Range is the numbers from min to max, with both of them.
type Range struct{ Min, Max float64 }

// nextAbove is the next larger number. NaN, which no number reaches, comes after infinity.
func nextAbove(x float64) float64 {
	if math.IsInf(x, 1) {
		return math.NaN()
	}
	return math.Nextafter(x, math.Inf(1))
}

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

// sortNumbers makes the order of numbers.
func (c *Column) sortNumbers() {
	all := make([]radix.Item, len(c.Numbers))
	for i, x := range c.Numbers {
		all[i] = radix.Item{Key: radix.Number(x), N: i}
	}
	sorter := radix.Sorter{Pause: cores.Yield}
	sorter.Sort(all)
	c.order = indexesOf(all)
}

// SortedRange returns the part of the order with the numbers of a span.
func (c *Column) SortedRange(r Range) []uint32 {
	from := sort.Search(len(c.order), func(i int) bool { return c.Numbers[c.order[i]] >= r.Min })
	tail := c.order[from:]
	return tail[:sort.Search(len(tail), func(i int) bool { return !(c.Numbers[tail[i]] <= r.Max) })]
}

// RangeCost is how many entries find reads.
func (c *Column) RangeCost(r Range) int {
	if c.order == nil {
		return len(c.Numbers)
	}
	return len(c.SortedRange(r))
}

// FindRange adds the documents that have a number in a span.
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
	for i, x := range c.Numbers { // without a branch, which would often be guessed wrongly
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

// planColumn returns the documents that a function finds in the column of a field. It reads so many entries of a
// column, with a price each.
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
	if s.Index.schema.Fields[n.Field].NoIndex { // it is there for sorting
		return nil
	}
	r := rangeOf(n)
	find := func(c *Column, found Bitset) { c.FindRange(r, found) }
	return s.planColumn(n.Field, find, func(c *Column) int { return c.RangeCost(r) }, costEntry)
}

// wholeEarthRadius is a radius, in meters, of a circle with the whole earth in it.
const wholeEarthRadius = 21_000_000

// planGeoRadius finds documents with a place in a circle.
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

// sortShapes makes the order of shapes, which has the first entry of each.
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

// endOfShape is the entry behind a shape.
func (c *Column) endOfShape(from int) int {
	to := from + 1
	for to < len(c.Docs) && c.Docs[to] == c.Docs[from] {
		to++
	}
	return to
}

// planShape finds documents with a shape that is in some relation to another one.
func (s *searcher) planShape(n *query.GeoShape) operator {
	edges := min(1+len(n.Text)/8, 1<<12) // about; each may be held against each other one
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

// findSortedShapes adds the documents whose shapes match, by the order.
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
	for at, end := 0, 0; at < len(c.order); at = end { // shapes of one size after the other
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
