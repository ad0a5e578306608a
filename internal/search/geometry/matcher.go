package geometry

import (
	"cmp"
	"math"
)

// AppendEncoded parses and validates a shape in WKT, such as "POINT(2.3 48.8)" or "POLYGON((0 0, 0 9, 9 9, 0 0))", and
// appends its index encoding to dst:
//
//	point    x y
//	polygon  bounding circle (center x y z, radius), then the x y pairs of each ring, each ring followed by NaN
//
// If flat is set, the coordinates are Cartesian instead of spherical.
func AppendEncoded(dst []float64, text string, flat bool) ([]float64, error) {
	rings, s, err := parseShape(text, flat)
	switch {
	case err != nil:
		return dst, err
	case s.isPoint():
		return append(dst, rings[0][0][:]...), nil
	}
	dst = append(dst, s.center.x, s.center.y, s.center.z, s.radius)
	for _, ring := range rings {
		for _, p := range ring {
			dst = append(dst, p[:]...)
		}
		dst = append(dst, math.NaN())
	}
	return dst, nil
}

// parseShape parses and validates a shape in WKT, and returns its rings and its edges.
func parseShape(text string, flat bool) ([][]coord, *shape, error) {
	rings, err := parse(text)
	if err != nil {
		return nil, nil, err
	}
	s := &shape{}
	s.set(rings, flat)
	if err := s.check(); err != nil {
		return nil, nil, err
	}
	return rings, s, checkHoles(rings, flat)
}

// Matcher tests indexed shapes against a spatial predicate and a query shape. It is not safe for concurrent use.
type Matcher struct {
	relation  string
	query     *shape
	candidate shape // scratch space for the decoded shape
	rings     [][]coord
}

// NewMatcher parses the query shape from WKT. The relation is WITHIN, CONTAINS, INTERSECTS or DISJOINT.
func NewMatcher(relation, text string, flat bool) (*Matcher, error) {
	_, s, err := parseShape(text, flat)
	return &Matcher{relation: relation, query: s}, err
}

// Matches reports whether a shape encoded by AppendEncoded satisfies the predicate. For example, WITHIN holds if the
// encoded shape lies within the query shape.
func (m *Matcher) Matches(encoded []float64) bool {
	if m.boundsDisjoint(encoded) {
		return m.MatchesDisjoint()
	}
	m.decode(encoded)
	switch m.relation {
	case "WITHIN":
		return m.candidate.within(m.query)
	case "CONTAINS":
		return m.query.within(&m.candidate)
	case "INTERSECTS":
		return m.candidate.intersects(m.query)
	}
	return !m.candidate.intersects(m.query)
}

// boundsDisjoint reports whether the bounding circles of an encoded shape and the query shape are disjoint.
func (m *Matcher) boundsDisjoint(encoded []float64) bool {
	center, radius := boundingCircle(encoded, m.query.flat)
	return center.minus(m.query.center).length() > m.query.radius+radius+1e-9
}

// boundingCircle returns the bounding circle of an encoded shape.
func boundingCircle(encoded []float64, flat bool) (center vector, radius float64) {
	if len(encoded) == 2 {
		return vectorOf(coord(encoded), flat), 0
	}
	return vector{encoded[0], encoded[1], encoded[2]}, encoded[3]
}

// MatchesDisjoint reports whether shapes that are disjoint from the query shape satisfy the predicate.
func (m *Matcher) MatchesDisjoint() bool { return m.relation == "DISJOINT" }

// Key is the sort key of a shape in the index. Shapes are ordered by size class, which is the binary exponent of the
// bounding radius, and then by the x coordinate of the center. The size class bounds the radius, so within one class,
// the shapes that may intersect a query shape form a contiguous range of x.
type Key struct {
	SizeClass int
	x         float64
}

// KeyOf returns the key of a shape encoded by AppendEncoded.
func KeyOf(encoded []float64, flat bool) Key {
	center, radius := boundingCircle(encoded, flat)
	return Key{math.Ilogb(radius), center.x}
}

// Compare returns -1 if k sorts before other, 1 if it sorts after other, and 0 if the keys are equal.
func (k Key) Compare(other Key) int {
	return cmp.Or(cmp.Compare(k.SizeClass, other.SizeClass), cmp.Compare(k.x, other.x))
}

// CompareKey returns -1 if a shape with key k lies too far left to intersect the query shape, 1 if it lies too far
// right, and 0 if the two shapes may intersect.
func (m *Matcher) CompareKey(k Key) int {
	reach := m.query.radius + math.Ldexp(1, k.SizeClass+1) + 1e-9
	switch d := k.x - m.query.center.x; {
	case d < -reach:
		return -1
	case d > reach:
		return 1
	}
	return 0
}

// decode decodes a shape into m.candidate.
func (m *Matcher) decode(encoded []float64) {
	m.rings = m.rings[:0]
	if len(encoded) == 2 {
		m.candidate.set(append(m.rings, []coord{coord(encoded)}), m.query.flat)
		return
	}
	var ring []coord
	for encoded = encoded[4:]; len(encoded) > 0; {
		if encoded[0] != encoded[0] {
			m.rings = append(m.rings, ring)
			ring = nil
			encoded = encoded[1:]
			continue
		}
		ring, encoded = append(ring, coord(encoded)), encoded[2:]
	}
	m.candidate.set(m.rings, m.query.flat)
}
