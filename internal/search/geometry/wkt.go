package geometry

import (
	"errors"
	"math"
	"strings"

	"vermilion/internal/base/num"
)

// coord is a WKT coordinate: longitude and latitude in degrees on the sphere, or x and y in the plane.
type coord [2]float64

// wktParser parses well-known text (WKT), whose tokens are words, numbers, parentheses and commas.
type wktParser struct {
	text   string // unparsed input
	input  string
	points int
}

// maxPoints is the maximum number of points in a polygon. The limit is needed because comparing two polygons takes time
// proportional to the product of their sizes.
const maxPoints = 10_000

// peek returns the next token, or "" at the end.
func (r *wktParser) peek() string {
	r.text = strings.TrimLeft(r.text, " ")
	if n := strings.IndexAny(r.text, " ,()"); n > 0 {
		return r.text[:n]
	} else if n == 0 {
		return r.text[:1]
	}
	return r.text
}

// accept consumes the next token if it equals the given token, and reports whether it did.
func (r *wktParser) accept(token string) bool {
	if r.peek() != token {
		return false
	}
	r.text = r.text[len(token):]
	return true
}

func (r *wktParser) expect(token string) error {
	if !r.accept(token) {
		return r.error("Expected '" + token + "'")
	}
	return nil
}

// error returns a syntax error that quotes the next token and the whole input.
func (r *wktParser) error(message string) error {
	if t := r.peek(); t != "" {
		message += " at '" + t + "'"
	}
	return errors.New(message + " in '" + r.input + "'")
}

// coord parses two numbers. A missing number is 0.
func (r *wktParser) coord() (p coord, err error) {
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
		r.accept(t)
	}
	return p, nil
}

// ring parses a parenthesized list of coordinates. It drops a point that equals the previous point. It also drops the
// last point if that equals the first.
func (r *wktParser) ring() (ring []coord, err error) {
	if err := r.expect("("); err != nil {
		return nil, err
	}
	for more := true; more; more = r.accept(",") || !strings.Contains("()", r.peek()) { // Redis accepts missing commas
		p, err := r.coord()
		if err != nil {
			return nil, err
		}
		r.points++
		if r.points > maxPoints {
			return nil, errors.New("invalid geometry: Geometry has too many points")
		}
		if len(ring) == 0 || ring[len(ring)-1] != p {
			ring = append(ring, p)
		}
	}
	if n := len(ring); n > 1 && ring[0] == ring[n-1] {
		ring = ring[:n-1]
	}
	return ring, r.expect(")")
}

// parse parses a point or a polygon. The first ring of a polygon is its outer boundary, and the other rings are holes.
func parse(text string) (rings [][]coord, err error) {
	r := wktParser{text: text, input: text}
	switch {
	case strings.HasPrefix(text, "POI"):
		if !r.accept("POINT") {
			return nil, r.error("Should start with 'POINT'")
		}
		if err := r.expect("("); err != nil {
			return nil, err
		}
		p, err := r.coord()
		if err != nil {
			return nil, err
		}
		rings = [][]coord{{p}}
	case strings.HasPrefix(text, "POL"):
		if !r.accept("POLYGON") {
			return nil, r.error("Should start with 'POLYGON'")
		}
		if err := r.expect("("); err != nil {
			return nil, err
		}
		for more := true; more; more = r.accept(",") || r.peek() == "(" { // Redis accepts missing commas between rings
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
	if err := r.expect(")"); err != nil {
		return nil, err
	}
	if r.peek() != "" {
		return nil, r.error("Too many tokens")
	}
	return rings, nil
}
