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

// span is the numbers from min to max, with both of them.
type span struct{ min, max float64 }

// after is the next larger number. NaN, which no number reaches, comes after infinity.
func after(x float64) float64 {
	if math.IsInf(x, 1) {
		return math.NaN()
	}
	return math.Nextafter(x, math.Inf(1))
}

func spanOf(n *query.NumericRange) span {
	of := span{n.Min, n.Max}
	if n.MinOpen {
		of.min = after(n.Min)
	}
	if n.MaxOpen {
		of.max = -after(-n.Max)
	}
	return of
}

// orderNumbers makes the order of numbers.
func (c *column) orderNumbers() {
	all := make([]radix.Item, len(c.numbers))
	for i, x := range c.numbers {
		all[i] = radix.Item{Key: radix.Number(x), N: i}
	}
	sorter := radix.Sorter{Pause: cores.Yield}
	sorter.Sort(all)
	c.order = numbersOf(all)
}

// within returns the part of the order with the numbers of a span.
func (c *column) within(of span) []uint32 {
	from := sort.Search(len(c.order), func(i int) bool { return c.numbers[c.order[i]] >= of.min })
	rest := c.order[from:]
	return rest[:sort.Search(len(rest), func(i int) bool { return !(c.numbers[rest[i]] <= of.max) })]
}

// toRead is how many entries find reads.
func (c *column) toRead(of span) int {
	if c.order == nil {
		return len(c.numbers)
	}
	return len(c.within(of))
}

// find adds the documents that have a number in a span.
func (c *column) find(of span, found set) {
	if c.single {
		for _, i := range c.within(of) {
			found.add(uint16(i))
		}
		return
	}
	if c.order != nil {
		for _, i := range c.within(of) {
			found.add(c.docs[i])
		}
		return
	}
	for i, x := range c.numbers { // without a branch, which would often be guessed wrongly
		above, below := uint64(0), uint64(0)
		if x >= of.min {
			above = 1
		}
		if x <= of.max {
			below = 1
		}
		doc := c.docs[i]
		found[doc>>6] |= above & below << (doc & 63)
	}
}

// inColumn returns the documents that a function finds in the column of a field. It reads so many entries of a column,
// with a price each.
func (s *search) inColumn(
	field int, find func(c *column, found set), reads func(c *column) int, price time.Duration,
) *matching {
	m := &matching{own: record{kind: ofNumber, freq: 1, weight: 1}, found: s.scratch()}
	m.add = func(v int, to set) { find(&s.views[v].columns[field], to) }
	for v := range s.views {
		c := &s.views[v].columns[field]
		m.number += float64(len(c.docs))
		if s.isMetered() && s.spend(1, 2*perLookup) {
			s.spend(reads(c), price)
		}
	}
	return m
}

func (s *search) numbers(n *query.NumericRange) part {
	if s.ix.schema.Fields[n.Field].NoIndex { // it is there for sorting
		return nil
	}
	of := spanOf(n)
	find := func(c *column, found set) { c.find(of, found) }
	return s.inColumn(n.Field, find, func(c *column) int { return c.toRead(of) }, perEntry)
}

// allAround is a radius, in meters, of a circle with the whole earth in it.
const allAround = 21_000_000

// near finds documents with a place in a circle.
func (s *search) near(n *query.GeoRadius) part {
	area := geohash.Area{Center: geohash.Point{Lon: n.Lon, Lat: n.Lat}, Radius: n.RadiusMeters}
	if !area.Center.Valid() || !(area.Radius >= 0) {
		return nil
	}
	area.Radius = min(area.Radius, allAround)
	var spans []span
	for _, r := range area.Ranges(nil) {
		spans = append(spans, span{float64(r.Min), float64(r.Max - 1)})
	}
	finder := area.Finder()
	find := func(c *column, found set) {
		look := func(entry int) {
			if _, inside := finder.Find(c.numbers[entry]); inside {
				found.add(c.docs[entry])
			}
		}
		for _, of := range spans {
			for _, i := range c.within(of) {
				look(int(i))
			}
			for i := 0; c.order == nil && i < len(c.numbers); i++ {
				if of.min <= c.numbers[i] && c.numbers[i] <= of.max {
					look(i)
				}
			}
		}
	}
	reads := func(c *column) (n int) {
		for _, of := range spans {
			n += c.toRead(of)
		}
		return n
	}
	return s.inColumn(n.Field, find, reads, perScore)
}

// orderShapes makes the order of shapes, which has the first entry of each.
func (c *column) orderShapes(flat bool) {
	type shape struct {
		at  uint32
		key geometry.Key
	}
	var shapes []shape
	for from, to := 0, 0; from < len(c.docs); from = to {
		to = c.endOfShape(from)
		shapes = append(shapes, shape{uint32(from), geometry.KeyOf(c.numbers[from:to], flat)})
	}
	sortYielding(shapes, func(a, b shape) int { return a.key.Compare(b.key) })
	c.order = make([]uint32, len(shapes))
	for i, s := range shapes {
		c.order[i] = s.at
	}
}

// endOfShape is the entry behind a shape.
func (c *column) endOfShape(from int) int {
	to := from + 1
	for to < len(c.docs) && c.docs[to] == c.docs[from] {
		to++
	}
	return to
}

// shape finds documents with a shape that is in some relation to another one.
func (s *search) shape(n *query.GeoShape) part {
	edges := min(1+len(n.Text)/8, 1<<12) // about; each may be held against each other one
	if !s.spend(edges*edges, perScore) {
		return nil
	}
	flat := s.ix.schema.Fields[n.Field].Flat
	finder, err := geometry.NewMatcher(n.Relation, n.Text, flat)
	if err != nil {
		s.err = fmt.Errorf("SEARCH_VALUE_BAD Error querying geoshape index: %w", err)
		return nil
	}
	views := make([]set, len(s.views))
	m := &matching{add: func(v int, to set) { to.or(views[v]) }, own: record{kind: ofNothing}, found: s.scratch()}
	for v := range s.views {
		found := s.newSet(s.views[v].n)
		c := &s.views[v].columns[n.Field]
		if !s.spend(len(c.numbers), time.Duration(edges)*perScore) {
			return nil
		}
		if c.order != nil {
			c.findShapes(finder, flat, found)
		} else {
			for from, to := 0, 0; from < len(c.docs); from = to {
				to = c.endOfShape(from)
				if finder.Matches(c.numbers[from:to]) {
					found.add(c.docs[from])
				}
			}
		}
		views[v] = found
		m.number += float64(found.len())
	}
	return m
}

// findShapes adds the documents whose shapes match, by the order.
func (c *column) findShapes(finder *geometry.Matcher, flat bool, found set) {
	if finder.MatchesDisjoint() {
		for _, doc := range c.docs {
			found.add(doc)
		}
	}
	key := func(i int) geometry.Key {
		from := int(c.order[i])
		return geometry.KeyOf(c.numbers[from:c.endOfShape(from)], flat)
	}
	for at, end := 0, 0; at < len(c.order); at = end { // shapes of one size after the other
		size := key(at).SizeClass
		end = at + sort.Search(len(c.order)-at, func(i int) bool { return key(at+i).SizeClass > size })
		at += sort.Search(end-at, func(i int) bool { return finder.CompareKey(key(at+i)) >= 0 })
		for ; at < end && finder.CompareKey(key(at)) == 0; at++ {
			from := int(c.order[at])
			if finder.Matches(c.numbers[from:c.endOfShape(from)]) != finder.MatchesDisjoint() {
				doc := c.docs[from]
				found[doc>>6] ^= 1 << (doc & 63)
			}
		}
	}
}
