package geometry

import (
	"errors"
	"math"
	"strings"

	"vermilion/internal/base/num"
)

// place is a point as it is written: longitude and latitude in degrees on a sphere, or x and y in a plane.
type place [2]float64

// reader reads shapes in the form that is called WKT: words, numbers, parentheses and commas.
type reader struct {
	text   string // what is left
	all    string
	points int
}

// mostPoints is how many points a polygon may have: to compare two of them takes time in proportion to the product.
const mostPoints = 10_000

// peek returns the next token, or nothing at the end.
func (r *reader) peek() string {
	r.text = strings.TrimLeft(r.text, " ")
	if n := strings.IndexAny(r.text, " ,()"); n > 0 {
		return r.text[:n]
	} else if n == 0 {
		return r.text[:1]
	}
	return r.text
}

// take passes over a token if it is the next one.
func (r *reader) take(token string) bool {
	if r.peek() != token {
		return false
	}
	r.text = r.text[len(token):]
	return true
}

func (r *reader) must(token string) error {
	if !r.take(token) {
		return r.error("Expected '" + token + "'")
	}
	return nil
}

// error says what is wrong with the next token.
func (r *reader) error(what string) error {
	if t := r.peek(); t != "" {
		what += " at '" + t + "'"
	}
	return errors.New(what + " in '" + r.all + "'")
}

// place reads two numbers. What is missing is 0.
func (r *reader) place() (p place, err error) {
	for i := range p {
		t := r.peek()
		if t == "" || t == "," || t == ")" {
			break
		}
		f, ok := num.ParseFloat([]byte(t))
		if !ok {
			return p, r.error("bad lexical cast: source type value could not be interpreted as target")
		}
		if math.IsInf(f, 0) || f != f {
			return p, errors.New("invalid geometry: Geometry has point(s) with invalid coordinate(s)")
		}
		p[i] = f
		r.take(t)
	}
	return p, nil
}

// ring reads places in parentheses, the last of which is the first one again.
func (r *reader) ring() (ring []place, err error) {
	if err := r.must("("); err != nil {
		return nil, err
	}
	for more := true; more; more = r.take(",") || !strings.Contains("()", r.peek()) { // Redis needs no comma
		p, err := r.place()
		if err != nil {
			return nil, err
		}
		r.points++
		if r.points > mostPoints {
			return nil, errors.New("invalid geometry: Geometry has too many points")
		}
		if len(ring) == 0 || ring[len(ring)-1] != p {
			ring = append(ring, p)
		}
	}
	if n := len(ring); n > 1 && ring[0] == ring[n-1] {
		ring = ring[:n-1]
	}
	return ring, r.must(")")
}

// parse reads a point or a polygon, whose first ring is its border and the others are holes.
func parse(text string) (rings [][]place, err error) {
	r := reader{text: text, all: text}
	switch {
	case strings.HasPrefix(text, "POI"):
		if !r.take("POINT") {
			return nil, r.error("Should start with 'POINT'")
		}
		if err := r.must("("); err != nil {
			return nil, err
		}
		p, err := r.place()
		if err != nil {
			return nil, err
		}
		rings = [][]place{{p}}
	case strings.HasPrefix(text, "POL"):
		if !r.take("POLYGON") {
			return nil, r.error("Should start with 'POLYGON'")
		}
		if err := r.must("("); err != nil {
			return nil, err
		}
		for more := true; more; more = r.take(",") || r.peek() == "(" { // Redis needs no comma between rings
			ring, err := r.ring()
			if err != nil {
				return nil, err
			}
			if len(ring) < 3 {
				return nil, errors.New("invalid geometry: Geometry has too few points")
			}
			rings = append(rings, ring)
		}
	default:
		return nil, errors.New("unknown geometry type")
	}
	if err := r.must(")"); err != nil {
		return nil, err
	}
	if r.peek() != "" {
		return nil, r.error("Too many tokens")
	}
	return rings, nil
}
