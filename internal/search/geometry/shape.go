// Package geometry implements GEOSHAPE fields. It parses points and polygons from well-known text (WKT), validates
// them, and evaluates the predicates WITHIN, CONTAINS, INTERSECTS and DISJOINT in the plane or on the sphere.
//
// Points are 3D vectors: homogeneous coordinates (x, y, 1) in the plane, and unit vectors on the sphere, where lines
// are great circles. In both cases, the sign of the determinant of three points a, b and p is the orientation test: it
// is positive if p lies to the left of the line from a to b. The same code therefore handles both coordinate systems:
//
//	side(a, b, p)   > 0     p
//	                     a ───> b
//
// Spherical polygons must be smaller than a hemisphere.
package geometry

import (
	"cmp"
	"errors"
	"math"
	"slices"
)

// vector is a point or a direction. It is a struct because the compiler does not keep arrays in registers.
type vector struct{ x, y, z float64 }

func (a vector) plus(b vector) vector  { return vector{a.x + b.x, a.y + b.y, a.z + b.z} }
func (a vector) minus(b vector) vector { return vector{a.x - b.x, a.y - b.y, a.z - b.z} }
func (a vector) div(n float64) vector  { return vector{a.x / n, a.y / n, a.z / n} }
func (a vector) dot(b vector) float64  { return a.x*b.x + a.y*b.y + a.z*b.z }
func (a vector) length() float64       { return math.Sqrt(a.dot(a)) }

func (a vector) cross(b vector) vector {
	return vector{a.y*b.z - a.z*b.y, a.z*b.x - a.x*b.z, a.x*b.y - a.y*b.x}
}

// midpoint returns the point halfway between a and b.
func midpoint(a, b vector) vector { return a.plus(b).div(2) }

// side is the orientation test. It returns 1 if p lies left of the line from a to b, -1 if p lies right of it, and 0 if
// p lies on it within rounding error.
func side(a, b, p vector) int {
	ab, ap := b.minus(a), p.minus(a)
	switch d, tolerance := a.dot(ab.cross(ap)), 4e-15*a.length()*(ab.length()+ap.length()); {
	case d > tolerance:
		return 1
	case d < -tolerance:
		return -1
	}
	return 0
}

// An edge is a segment of a ring between two consecutive vertices.
type edge struct{ a, b vector }

// spans reports whether p, which must be collinear with e, lies between the endpoints of e.
func (e *edge) spans(p vector) bool { return p.minus(e.a).dot(p.minus(e.b)) <= 0 }

// crosses reports whether e and f intersect at a point in the interior of both. Edges that only touch do not cross.
func (e *edge) crosses(f *edge) bool {
	c := side(e.a, e.b, f.a)
	return c != 0 && side(e.a, e.b, f.b) == -c && side(f.a, f.b, e.a) == -c && side(f.a, f.b, e.b) == c
}

// normal returns a vector that is perpendicular to e and points to its left.
func (e *edge) normal() vector { return e.a.cross(e.b.minus(e.a)) }

// isOnOneSide reports whether both endpoints of e lie on the same side of the line through p with the given normal. If
// so, e crosses no edge on that line. This test is much cheaper than crosses.
func (e *edge) isOnOneSide(p, normal vector) bool {
	return normal.dot(e.a.minus(p))*normal.dot(e.b.minus(p)) > 0
}

// shape is a point or a polygon.
type shape struct {
	edges []edge // edges of all rings; a point has one edge of length zero
	flat  bool
	// The bounding circle.
	center vector
	radius float64 // radius is a straight-line distance. On the sphere, it is thus a chord and not an arc.
}

func (s *shape) isPoint() bool { return len(s.edges) == 1 }

// set initializes s from its rings.
func (s *shape) set(rings [][]coord, flat bool) {
	s.edges = s.edges[:0]
	s.flat = flat
	s.center = vector{}
	s.radius = 0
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
		s.center = s.center.plus(s.edges[i].a.div(n))
	}
	if length := s.center.length(); !flat && length > 0 {
		s.center = s.center.div(length)
	}
	for i := range s.edges {
		s.radius = max(s.radius, s.edges[i].a.minus(s.center).length())
	}
	s.radius *= 1 + 1e-9
}

func vectorOf(p coord, flat bool) vector {
	if flat {
		return vector{p[0], p[1], 1}
	}
	lon, lat := p[0]*(math.Pi/180), p[1]*(math.Pi/180)
	return vector{math.Cos(lat) * math.Cos(lon), math.Cos(lat) * math.Sin(lon), math.Sin(lat)}
}

// locate returns 1 if p lies inside s, 0 if it lies on the boundary, and -1 if it lies outside. It uses ray casting.
func (s *shape) locate(p vector) int {
	rayTarget := vector{p.x + 1, p.y, p.z} // a second point on the ray, which sets its direction
	if !s.flat {
		rayTarget = vector{0, 0, 1}
		if math.Abs(p.z) > 0.9 {
			rayTarget = vector{1, 0, 0}
		}
	}
	// Count the edges that cross the ray from p toward rayTarget. The ray ends outside the polygon.
	inside := false
	across := p.cross(rayTarget)
	for i := range s.edges {
		e := &s.edges[i]
		d := side(e.a, e.b, p)
		if d == 0 && e.spans(p) {
			return 0
		}
		a, b := across.dot(e.a) > 0, across.dot(e.b) > 0
		isAhead := d > 0 == b
		if d == 0 { // p is collinear with the edge
			isAhead = e.a.minus(p).dot(rayTarget.minus(p)) > 0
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

// intersects reports whether s and t have a point in common.
func (s *shape) intersects(t *shape) bool {
	for i := range s.edges {
		e := &s.edges[i]
		for k := range t.edges {
			if f := &t.edges[k]; e.crosses(f) || e.touches(f) || f.touches(e) {
				return true
			}
		}
	}
	return (!t.isPoint() && t.locate(s.edges[0].a) > 0) || (!s.isPoint() && s.locate(t.edges[0].a) > 0)
}

// touches reports whether the start of f lies on e. The end of f is not tested, because it is the start of another
// edge, and callers test all edges.
func (e *edge) touches(f *edge) bool { return side(e.a, e.b, f.a) == 0 && e.spans(f.a) }

// within reports whether s lies entirely within the polygon t. If s is a point, it must not lie on the boundary of t.
func (s *shape) within(t *shape) bool {
	switch {
	case t.isPoint():
		return false
	case s.isPoint():
		return t.locate(s.edges[0].a) > 0
	}
	// s is within t if the boundary of t does not pass through the interior of s, and an interior point of s is in t.
	var splitPoints []vector
	for i := range t.edges {
		e := &t.edges[i]
		splitPoints = append(splitPoints[:0], e.a, e.b)
		for k := range s.edges {
			f := &s.edges[k]
			if e.crosses(f) {
				return false
			}
			if e.touches(f) {
				splitPoints = append(splitPoints, f.a)
			}
		}
		slices.SortFunc(splitPoints, func(p, q vector) int {
			return cmp.Compare(p.minus(e.a).length(), q.minus(e.a).length())
		})
		for k, stop := range splitPoints[1:] {
			if splitPoints[k] != stop && s.locate(midpoint(splitPoints[k], stop)) > 0 {
				return false
			}
		}
	}
	return t.locate(s.interiorPoint()) > 0
}

// interiorPoint returns a point in the interior of a polygon.
func (s *shape) interiorPoint() vector {
	// Start at the vertex farthest from the center of the bounding circle, because that vertex is always convex.
	vertex, maxDist := 0, -1.0
	for i := range s.edges {
		if d := s.edges[i].a.minus(s.center).length(); d > maxDist {
			vertex, maxDist = i, d
		}
	}
	v := s.edges[vertex].a
	next := s.edges[vertex].b
	prev := vector{}
	for i := range s.edges {
		if s.edges[i].b == v {
			prev = s.edges[i].a
		}
	}
	// Consider the triangle formed by that vertex, v, and its two neighbors. Its base is the side opposite v. If the
	// triangle contains no other vertex, the segment from v to the midpoint of the base is inside the polygon.
	// Otherwise take the contained vertex that is farthest from the base: the segment from v to that vertex is inside
	// the polygon.
	left, base := side(prev, v, next), next.minus(prev)
	target, height := midpoint(prev, next), 0.0
	for i := range s.edges {
		p := s.edges[i].a
		if side(prev, v, p) != left || side(v, next, p) != left || side(next, prev, p) != left {
			continue
		}
		if h := math.Abs(prev.dot(base.cross(p.minus(prev)))); h > height {
			target, height = p, h
		}
	}
	return midpoint(v, target)
}

// hasSpike reports whether a ring doubles back on itself. It requires the edges of each ring to be adjacent in s.edges.
func (s *shape) hasSpike() bool {
	first := 0 // first edge of the current ring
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

// opposes reports whether two collinear edges point in opposite directions.
func (e *edge) opposes(f *edge, flat bool) bool {
	if flat {
		return e.b.minus(e.a).dot(f.b.minus(f.a)) < 0
	}
	// Longitudes 180 and -180 coincide, as do all longitudes at a pole. An edge between such points has no direction,
	// and its length is only rounding error. Such an edge therefore opposes no other edge.
	const rounding = 1e-14
	n, m := e.normal(), f.normal()
	return n.dot(m) < 0 && min(n.length(), m.length()) > rounding
}

// check returns an error if the polygon has a spike or intersects itself.
func (s *shape) check() error {
	if s.hasSpike() {
		return errors.New("invalid geometry: Geometry has spikes")
	}
	// Sweep along the x axis, because only edges with overlapping x ranges can cross.
	type span struct {
		edge
		from, to float64
	}
	order := make([]span, len(s.edges))
	for i, e := range s.edges {
		bend := 0.0
		if chord := e.b.minus(e.a); !s.flat { // an arc can extend slightly beyond the x range of its endpoints
			bend = chord.dot(chord) / 2
		}
		order[i] = span{e, min(e.a.x, e.b.x) - bend, max(e.a.x, e.b.x) + bend}
	}
	slices.SortFunc(order, func(e, f span) int { return cmp.Compare(e.from, f.from) })
	for i := range order {
		e := &order[i]
		normal := e.normal()
		for k := i + 1; k < len(order) && order[k].from <= e.to; k++ {
			if f := &order[k].edge; !f.isOnOneSide(e.a, normal) && e.crosses(f) {
				return errors.New("invalid geometry: Geometry has invalid self-intersections")
			}
		}
	}
	return nil
}

// checkHoles returns an error if a hole lies outside the outer ring or inside another hole. The caller must have
// checked that the rings do not cross.
func checkHoles(rings [][]coord, flat bool) error {
	if len(rings) == 1 {
		return nil
	}
	shapes := make([]shape, len(rings))
	for i := range shapes {
		shapes[i].set(rings[i:i+1], flat)
	}
	for i := 1; i < len(shapes); i++ {
		if shapes[0].locateRing(&shapes[i]) < 0 {
			return errors.New("invalid geometry: Geometry has interior rings defined outside the outer boundary")
		}
	}
	for i := 1; i < len(shapes); i++ {
		for k := 1; k < len(shapes); k++ {
			if k != i && shapes[k].locateRing(&shapes[i]) > 0 {
				return errors.New("invalid geometry: Geometry has nested interior rings")
			}
		}
	}
	return nil
}

// locateRing is like locate for a ring that does not cross the boundary of s. The first vertex that is not on the
// boundary determines the result.
func (s *shape) locateRing(ring *shape) int {
	for i := range ring.edges {
		p := ring.edges[i].a
		if p.minus(s.center).length() > s.radius {
			return -1
		}
		if location := s.locate(p); location != 0 {
			return location
		}
	}
	return 0
}
