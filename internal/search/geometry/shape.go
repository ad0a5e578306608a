// Package geometry says how points and polygons lie to each other, in a plane or on a sphere.
//
// Points are vectors of three numbers: x, y and 1 in a plane, and on a sphere the direction from its middle. Then the
// determinant of three points says in both cases on which side of a line the third one lies, where on a sphere lines
// are the shortest ways. So there is one code for both:
//
//	side(a, b, p)   > 0     p
//	                     a ───> b
//
// Polygons on a sphere are smaller than half of it.
package geometry

import (
	"cmp"
	"errors"
	"math"
	"slices"
)

// vector is no array, because the compiler keeps only the fields of a struct in registers.
type vector struct{ x, y, z float64 }

func (a vector) plus(b vector) vector  { return vector{a.x + b.x, a.y + b.y, a.z + b.z} }
func (a vector) minus(b vector) vector { return vector{a.x - b.x, a.y - b.y, a.z - b.z} }
func (a vector) over(n float64) vector { return vector{a.x / n, a.y / n, a.z / n} }
func (a vector) dot(b vector) float64  { return a.x*b.x + a.y*b.y + a.z*b.z }
func (a vector) length() float64       { return math.Sqrt(a.dot(a)) }

func (a vector) cross(b vector) vector {
	return vector{a.y*b.z - a.z*b.y, a.z*b.x - a.x*b.z, a.x*b.y - a.y*b.x}
}

// middle is the point between two others.
func middle(a, b vector) vector { return a.plus(b).over(2) }

// side is 1 if p lies left of the line from a to b, -1 if it lies right of it, and 0 if it lies on it.
func side(a, b, p vector) int {
	ab, ap := b.minus(a), p.minus(a)
	switch d, doubt := a.dot(ab.cross(ap)), 4e-15*a.length()*(ab.length()+ap.length()); {
	case d > doubt:
		return 1
	case d < -doubt:
		return -1
	}
	return 0
}

// edge is a part of a border, from one point to the next.
type edge struct{ a, b vector }

// has says whether a point that is known to lie on the line lies between the ends.
func (e *edge) has(p vector) bool { return p.minus(e.a).dot(p.minus(e.b)) <= 0 }

// crosses says whether two edges cross, each between the ends of the other one. Touching is no crossing.
func (e *edge) crosses(f *edge) bool {
	c := side(e.a, e.b, f.a)
	return c != 0 && side(e.a, e.b, f.b) == -c && side(f.a, f.b, e.a) == -c && side(f.a, f.b, e.b) == c
}

// normal stands at right angles on the line of an edge, and points to its left.
func (e *edge) normal() vector { return e.a.cross(e.b.minus(e.a)) }

// isBeside says that both ends of an edge lie on one side of the line through a point with a normal. The edge then
// crosses nothing on that line, and this is much quicker to find out.
func (e *edge) isBeside(p, normal vector) bool {
	return normal.dot(e.a.minus(p))*normal.dot(e.b.minus(p)) > 0
}

// shape is a point or a polygon.
type shape struct {
	edges []edge // of all rings; of a point the one from it to itself
	flat  bool
	// All of it lies in a circle.
	center vector
	radius float64 // measured straight, also on a sphere
}

func (s *shape) isPoint() bool { return len(s.edges) == 1 }

// set makes a shape of its rings.
func (s *shape) set(rings [][]place, flat bool) {
	s.edges, s.flat, s.center, s.radius = s.edges[:0], flat, vector{}, 0
	for _, ring := range rings {
		last := vectorOf(ring[len(ring)-1], flat)
		for _, p := range ring {
			v := vectorOf(p, flat)
			s.edges = append(s.edges, edge{last, v})
			last = v
		}
	}
	n := float64(len(s.edges))
	for i := range s.edges {
		s.center = s.center.plus(s.edges[i].a.over(n))
	}
	if length := s.center.length(); !flat && length > 0 {
		s.center = s.center.over(length)
	}
	for i := range s.edges {
		s.radius = max(s.radius, s.edges[i].a.minus(s.center).length())
	}
	s.radius *= 1 + 1e-9
}

func vectorOf(p place, flat bool) vector {
	if flat {
		return vector{p[0], p[1], 1}
	}
	lon, lat := p[0]*(math.Pi/180), p[1]*(math.Pi/180)
	return vector{math.Cos(lat) * math.Cos(lon), math.Cos(lat) * math.Sin(lon), math.Sin(lat)}
}

// where says where a point lies: 1 inside, 0 on the border, -1 outside.
func (s *shape) where(p vector) int {
	ahead := vector{p.x + 1, p.y, p.z} // in a plane
	if !s.flat {
		ahead = vector{0, 0, 1}
		if math.Abs(p.z) > 0.9 {
			ahead = vector{1, 0, 0}
		}
	}
	// Edges that cross the line from p ahead are counted; that line ends behind the polygon.
	inside := false
	across := p.cross(ahead)
	for i := range s.edges {
		e := &s.edges[i]
		d := side(e.a, e.b, p)
		if d == 0 && e.has(p) {
			return 0
		}
		a, b := across.dot(e.a) > 0, across.dot(e.b) > 0
		isAhead := d > 0 == b
		if d == 0 { // the edge lies on the line itself
			isAhead = e.a.minus(p).dot(ahead.minus(p)) > 0
		}
		if a != b && isAhead {
			inside = !inside
		}
	}
	if inside {
		return 1
	}
	return -1
}

// meets says whether two shapes have a point in common.
func (s *shape) meets(t *shape) bool {
	for i := range s.edges {
		e := &s.edges[i]
		for k := range t.edges {
			if f := &t.edges[k]; e.crosses(f) || e.touches(f) || f.touches(e) {
				return true
			}
		}
	}
	return !t.isPoint() && t.where(s.edges[0].a) > 0 || !s.isPoint() && s.where(t.edges[0].a) > 0
}

// touches says whether the beginning of the other edge lies on this one. The beginnings of all edges are all corners.
func (e *edge) touches(f *edge) bool { return side(e.a, e.b, f.a) == 0 && e.has(f.a) }

// within says whether all of the shape lies in a polygon. A point must not lie on the border.
func (s *shape) within(t *shape) bool {
	switch {
	case t.isPoint():
		return false
	case s.isPoint():
		return t.where(s.edges[0].a) > 0
	}
	// It does if no border of t leads through the inside of s, and something of that is in t.
	var stops []vector
	for i := range t.edges {
		e := &t.edges[i]
		stops = append(stops[:0], e.a, e.b)
		for k := range s.edges {
			f := &s.edges[k]
			if e.crosses(f) {
				return false
			}
			if e.touches(f) {
				stops = append(stops, f.a)
			}
		}
		slices.SortFunc(stops, func(p, q vector) int {
			return cmp.Compare(p.minus(e.a).length(), q.minus(e.a).length())
		})
		for k, stop := range stops[1:] {
			if stops[k] != stop && s.where(middle(stops[k], stop)) > 0 {
				return false
			}
		}
	}
	return t.where(s.inner()) > 0
}

// inner returns a point inside of a polygon.
func (s *shape) inner() vector {
	// A corner that juts out is the one that is farthest from the center of a circle around all.
	corner, far := 0, -1.0
	for i := range s.edges {
		if d := s.edges[i].a.minus(s.center).length(); d > far {
			corner, far = i, d
		}
	}
	v, next, before := s.edges[corner].a, s.edges[corner].b, vector{}
	for i := range s.edges {
		if s.edges[i].b == v {
			before = s.edges[i].a
		}
	}
	// If no other corner is in the triangle there, its middle is inside. Else the way to that one of them is which is
	// highest above the base.
	left, base := side(before, v, next), next.minus(before)
	to, height := middle(before, next), 0.0
	for i := range s.edges {
		p := s.edges[i].a
		if side(before, v, p) != left || side(v, next, p) != left || side(next, before, p) != left {
			continue
		}
		if h := math.Abs(before.dot(base.cross(p.minus(before)))); h > height {
			to, height = p, h
		}
	}
	return middle(v, to)
}

// hasSpike says whether a border turns back on itself. The edges of a ring follow each other.
func (s *shape) hasSpike() bool {
	first := 0 // edge of the ring
	for i := range s.edges {
		e, next := &s.edges[i], i+1
		if next == len(s.edges) || s.edges[next].a != e.b {
			next, first = first, next
		}
		if f := &s.edges[next]; side(e.a, e.b, f.b) == 0 && e.opposes(f, s.flat) {
			return true
		}
	}
	return false
}

// opposes says whether two edges on one line go in opposite directions.
func (e *edge) opposes(f *edge, flat bool) bool {
	if flat {
		return e.b.minus(e.a).dot(f.b.minus(f.a)) < 0
	}
	// Longitudes 180 and -180 are one place, as all are at a pole. An edge between them is nothing but rounding.
	const rounding = 1e-14
	n, m := e.normal(), f.normal()
	return n.dot(m) < 0 && min(n.length(), m.length()) > rounding
}

// check says what is wrong with a polygon.
func (s *shape) check() error {
	if s.hasSpike() {
		return errors.New("invalid geometry: Geometry has spikes")
	}
	// Only edges that overlap from left to right can cross.
	type span struct {
		edge
		from, to float64
	}
	order := make([]span, len(s.edges))
	for i, e := range s.edges {
		bend := 0.0
		if way := e.b.minus(e.a); !s.flat { // on a sphere an edge reaches a bit farther than its ends
			bend = way.dot(way) / 2
		}
		order[i] = span{e, min(e.a.x, e.b.x) - bend, max(e.a.x, e.b.x) + bend}
	}
	slices.SortFunc(order, func(e, f span) int { return cmp.Compare(e.from, f.from) })
	for i := range order {
		e := &order[i]
		normal := e.normal()
		for k := i + 1; k < len(order) && order[k].from <= e.to; k++ {
			if f := &order[k].edge; !f.isBeside(e.a, normal) && e.crosses(f) {
				return errors.New("invalid geometry: Geometry has invalid self-intersections")
			}
		}
	}
	return nil
}

// checkHoles says what is wrong with the holes of a polygon whose rings do not cross.
func checkHoles(rings [][]place, flat bool) error {
	if len(rings) == 1 {
		return nil
	}
	all := make([]shape, len(rings))
	for i := range all {
		all[i].set(rings[i:i+1], flat)
	}
	for i := 1; i < len(all); i++ {
		if all[0].whereRing(&all[i]) < 0 {
			return errors.New("invalid geometry: Geometry has interior rings defined outside the outer boundary")
		}
	}
	for i := 1; i < len(all); i++ {
		for k := 1; k < len(all); k++ {
			if k != i && all[k].whereRing(&all[i]) > 0 {
				return errors.New("invalid geometry: Geometry has nested interior rings")
			}
		}
	}
	return nil
}

// whereRing is where for a ring that does not cross the border. The first of its corners tells that is not on it.
func (s *shape) whereRing(ring *shape) int {
	for i := range ring.edges {
		p := ring.edges[i].a
		if p.minus(s.center).length() > s.radius {
			return -1
		}
		if where := s.where(p); where != 0 {
			return where
		}
	}
	return 0
}
