package exec

import (
	"fmt"
	"math"
	"time"

	"vermilion/internal/base/geohash"
	"vermilion/internal/search/geometry"
	"vermilion/internal/search/query"
	"vermilion/internal/search/segment"
)

// nextAbove returns the next float64 above x, which turns an exclusive bound into an inclusive one. No number is above
// +Inf, so in that case it returns NaN, with which every comparison is false.
func nextAbove(x float64) float64 {
	if math.IsInf(x, 1) {
		return math.NaN()
	}
	return math.Nextafter(x, math.Inf(1))
}

// rangeOf converts the bounds of a numeric query, which may be exclusive, to a closed interval.
func rangeOf(n *query.NumericRange) segment.Range {
	r := segment.Range{Min: n.Min, Max: n.Max}
	if n.MinOpen {
		r.Min = nextAbove(n.Min)
	}
	if n.MaxOpen {
		r.Max = -nextAbove(-n.Max)
	}
	return r
}

// planColumn returns an operator that finds its matches by calling findFn on the field's column in each segment. The
// last two parameters are used only to estimate the cost: countReads returns the number of entries that findFn will
// read, and entryCost is the cost of reading one entry.
func (s *searcher) planColumn(
	field int, findFn func(*segment.Column, segment.Bitset), countReads func(*segment.Column) int,
	entryCost time.Duration,
) *filterOp {
	op := &filterOp{result: match{kind: matchNumeric, freq: 1, weight: 1}, matches: s.scratchBitset()}
	op.add = func(segIdx int, dst segment.Bitset) { findFn(&s.Views[segIdx].Columns[field], dst) }
	for segIdx := range s.Views {
		c := &s.Views[segIdx].Columns[field]
		op.estimated += float64(len(c.Docs))
		if s.isMetered() && s.spend(1, 2*costLookup) {
			s.spend(countReads(c), entryCost)
		}
	}
	return op
}

func (s *searcher) planNumericRange(n *query.NumericRange) operator {
	if s.Index.Schema().Fields[n.Field].NoIndex { // a NOINDEX field can be sorted by, but not searched
		return nil
	}
	r := rangeOf(n)
	find := func(c *segment.Column, found segment.Bitset) { c.FindRange(r, found) }
	return s.planColumn(n.Field, find, func(c *segment.Column) int { return c.RangeCost(r) }, costEntry)
}

// wholeEarthRadius is a radius in meters that covers the whole earth.
const wholeEarthRadius = 21_000_000

// planGeoRadius plans a GEO query. It scans the geohash ranges that cover the circle and tests each point in them.
func (s *searcher) planGeoRadius(n *query.GeoRadius) operator {
	area := geohash.Area{Center: geohash.Point{Lon: n.Lon, Lat: n.Lat}, Radius: n.RadiusMeters}
	if !(math.Abs(n.Lon) <= geohash.LonMax && math.Abs(n.Lat) <= 90 && area.Radius >= 0) {
		return nil
	}
	area.Radius = min(area.Radius, wholeEarthRadius)
	var ranges []segment.Range
	for _, r := range area.Ranges(nil) {
		ranges = append(ranges, segment.Range{Min: float64(r.Min), Max: float64(r.Max - 1)})
	}
	finder := area.Finder()
	find := func(c *segment.Column, found segment.Bitset) { c.FindPoints(ranges, &finder, found) }
	reads := func(c *segment.Column) (n int) {
		for _, r := range ranges {
			n += c.RangeCost(r)
		}
		return n
	}
	return s.planColumn(n.Field, find, reads, costScore)
}

// planShape plans a GEOSHAPE query, which matches the shapes that have a spatial relation to the query shape.
func (s *searcher) planShape(n *query.GeoShape) operator {
	// Estimate the number of edges from the length of the text. Validating the shape may compare every pair of edges,
	// so the cost is quadratic.
	edges := min(1+len(n.Text)/8, 1<<12)
	if !s.spend(edges*edges, costScore) {
		return nil
	}
	flat := s.Index.Schema().Fields[n.Field].Flat
	matcher, err := geometry.NewMatcher(n.Relation, n.Text, flat)
	if err != nil {
		s.err = fmt.Errorf("SEARCH_VALUE_BAD Error querying geoshape index: %w", err)
		return nil
	}
	matchesBySegment := make([]segment.Bitset, len(s.Views))
	op := &filterOp{result: match{kind: matchVirtual}, matches: s.scratchBitset()}
	op.add = func(segIdx int, dst segment.Bitset) { dst.Or(matchesBySegment[segIdx]) }
	for segIdx := range s.Views {
		found := s.newBitset(s.Views[segIdx].MaxDoc)
		c := &s.Views[segIdx].Columns[n.Field]
		if !s.spend(len(c.Numbers), time.Duration(edges)*costScore) {
			return nil
		}
		c.FindShapes(matcher, flat, found)
		matchesBySegment[segIdx] = found
		op.estimated += float64(found.Count())
	}
	return op
}
