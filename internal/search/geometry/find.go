package geometry

import (
	"cmp"
	"math"
)

// AppendEncoded reads a shape, "POINT(2.3 48.8)" or "POLYGON((0 0, 0 9, 9 9, 0 0))", and appends it as an index keeps
// it:
//
//	point    x y
//	polygon  a circle around it: its center, 3 numbers, and its radius; then x y ... of each ring, with NaN behind it
//
// flat says whether it lies in a plane, or else on a sphere.
func AppendEncoded(dst []float64, text string, flat bool) ([]float64, error) {
	rings, s, err := read(text, flat)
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

func read(text string, flat bool) ([][]place, *shape, error) {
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

// Matcher finds shapes that are in some relation to another one.
type Matcher struct {
	relation string
	to       *shape
	other    shape // scratch
	rings    [][]place
}

// NewMatcher reads the other shape. The relation is WITHIN, CONTAINS, INTERSECTS or DISJOINT.
func NewMatcher(relation, text string, flat bool) (*Matcher, error) {
	_, s, err := read(text, flat)
	return &Matcher{relation: relation, to: s}, err
}

// Matches says whether a shape, as Numbers has made it, is in the relation: WITHIN means that it lies in the other one.
func (f *Matcher) Matches(numbers []float64) bool {
	if f.far(numbers) {
		return f.MatchesDisjoint()
	}
	f.unpack(numbers)
	switch f.relation {
	case "WITHIN":
		return f.other.within(f.to)
	case "CONTAINS":
		return f.to.within(&f.other)
	case "INTERSECTS":
		return f.other.meets(f.to)
	}
	return !f.other.meets(f.to)
}

// far says whether the circles around two shapes show that these have nothing in common.
func (f *Matcher) far(numbers []float64) bool {
	center, radius := circle(numbers, f.to.flat)
	return center.minus(f.to.center).length() > f.to.radius+radius+1e-9
}

// circle is one around a shape.
func circle(numbers []float64, flat bool) (center vector, radius float64) {
	if len(numbers) == 2 {
		return vectorOf(place(numbers), flat), 0
	}
	return vector{numbers[0], numbers[1], numbers[2]}, numbers[3]
}

// MatchesDisjoint says whether shapes match that have nothing in common with the other one.
func (f *Matcher) MatchesDisjoint() bool { return f.relation == "DISJOINT" }

// Key orders shapes: by how large they are, up to a factor of two, then from left to right. So those of one size that
// may have something in common with another shape follow each other.
type Key struct {
	SizeClass int
	x         float64
}

// KeyOf is the key of a shape, as Numbers has made it.
func KeyOf(numbers []float64, flat bool) Key {
	center, radius := circle(numbers, flat)
	return Key{math.Ilogb(radius), center.x}
}

// Compare orders two keys.
func (k Key) Compare(other Key) int {
	return cmp.Or(cmp.Compare(k.SizeClass, other.SizeClass), cmp.Compare(k.x, other.x))
}

// CompareKey is negative if a shape with that key lies too far left to have anything in common with the other one,
// positive if it lies too far right, and otherwise 0.
func (f *Matcher) CompareKey(k Key) int {
	reach := f.to.radius + math.Ldexp(1, k.SizeClass+1) + 1e-9
	switch d := k.x - f.to.center.x; {
	case d < -reach:
		return -1
	case d > reach:
		return 1
	}
	return 0
}

// unpack makes f.other of its numbers.
func (f *Matcher) unpack(numbers []float64) {
	f.rings = f.rings[:0]
	if len(numbers) == 2 {
		f.other.set(append(f.rings, []place{place(numbers)}), f.to.flat)
		return
	}
	var ring []place
	for numbers = numbers[4:]; len(numbers) > 0; {
		if numbers[0] != numbers[0] {
			f.rings, ring, numbers = append(f.rings, ring), nil, numbers[1:]
			continue
		}
		ring, numbers = append(ring, place(numbers)), numbers[2:]
	}
	f.other.set(f.rings, f.to.flat)
}
