package query

import (
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/search/schema"
)

// bound is a limit in brackets, which may be outside itself: (5
type bound struct {
	token
	open bool
}

// brackets reads what stands behind @field:[ : numbers, a circle, a shape, or the distance to a vector.
func (p *parser) brackets(f *fieldNames) (Node, error) {
	if p.dialect > 1 && (p.token.kind == word || p.token.kind == as || p.token.kind == isMissing ||
		p.token.kind == exact) {
		return p.command(f)
	}
	var bounds []bound
	for len(bounds) < 3 {
		b, err := p.bound(len(bounds) == 2 || p.dialect == 1)
		if err != nil {
			return nil, err
		}
		bounds = append(bounds, b)
		if p.token.kind == closeBracket && (len(bounds) == 2 || len(bounds) == 1 && !b.open && p.dialect > 1) {
			break
		}
		if p.dialect > 1 && len(bounds) == 2 && (bounds[0].open || b.open) {
			return nil, p.unexpected()
		}
	}
	if len(bounds) < 3 {
		p.advance()
		return p.numbers(f, bounds)
	}
	unit := p.token
	if p.dialect == 1 {
		if err := p.expect(word); err != nil {
			return nil, err
		}
	} else if _, err := p.term(); err != nil {
		return nil, err
	}
	if err := p.expect(closeBracket); err != nil {
		return nil, err
	}
	return p.circle(f, bounds, unit)
}

// bound reads a number or a parameter with any number of minuses in front, and perhaps a parenthesis.
func (p *parser) bound(plain bool) (bound, error) {
	b := bound{}
	for p.take(openParen) {
		if b.open && p.dialect > 1 || plain && p.dialect > 1 {
			return b, p.unexpected()
		}
		b.open = true
	}
	t, err := p.value()
	b.token = t
	return b, err
}

// value reads a number or a parameter with minuses in front.
func (p *parser) value() (token, error) {
	negative, minuses := false, 0
	for p.take(minus) {
		negative = !negative
		minuses++
	}
	t := p.token
	switch {
	case t.kind == number, t.kind == integer:
		if negative {
			t.value = -t.value
		}
	case t.kind == parameter && p.dialect > 1 && minuses < 2:
		t.negative = t.negative || negative
	default:
		return t, p.unexpected()
	}
	p.advance()
	return t, nil
}

// numbers makes a Numbers of one or two limits.
func (p *parser) numbers(f *fieldNames, bounds []bound) (Node, error) {
	if err := p.must(f, schema.Numeric, "NUMERIC"); err != nil {
		return nil, err
	}
	if !p.is(f, schema.Numeric) {
		return nil, nil
	}
	n := &NumericRange{Attributes: plain(), Field: f.numbers[0]}
	if len(bounds) == 1 {
		n.Min = p.number(bounds[0].token)
		n.Max = n.Min
		return n, nil
	}
	n.Min, n.MinOpen = p.limit(bounds[0].token, true), bounds[0].open
	n.Max, n.MaxOpen = p.limit(bounds[1].token, false), bounds[1].open
	return n, nil
}

// MetersPerUnit are the units of distances, in lower case, with their lengths.
var MetersPerUnit = map[string]float64{"m": 1, "km": 1000, "ft": 0.3048, "mi": 1609.34}

// circle makes a Near.
func (p *parser) circle(f *fieldNames, bounds []bound, unit token) (Node, error) {
	if err := p.must(f, schema.Geo, "GEO"); err != nil {
		return nil, err
	}
	if !p.is(f, schema.Geo) {
		return nil, nil
	}
	n := &GeoRadius{Attributes: plain(), Field: f.numbers[0]}
	n.Lon, n.Lat, n.Radius = p.number(bounds[0].token), p.number(bounds[1].token), p.number(bounds[2].token)
	n.Unit = strings.ToLower(unit.text)
	if unit.kind == parameter {
		n.Unit = strings.ToLower(string(p.param(unit.text)))
	}
	n.RadiusMeters = n.Radius * MetersPerUnit[n.Unit]
	return n, nil
}

// command reads [WITHIN $shape] and [VECTOR_RANGE 0.5 $vector].
func (p *parser) command(f *fieldNames) (Node, error) {
	name, _ := p.term()
	first, err := p.value()
	if err != nil {
		return nil, err
	}
	if first.kind == parameter && !first.negative && p.token.kind == closeBracket {
		return p.shape(f, name, first)
	}
	vector := p.token
	if err := p.expect(parameter); err != nil {
		return nil, err
	}
	if !strings.EqualFold(name.text, "VECTOR_RANGE") {
		return nil, at("Syntax error: expecting vector similarity range command", name)
	}
	if err := p.expect(closeBracket); err != nil {
		return nil, err
	}
	if err := p.must(f, schema.Vectors, "VECTOR"); err != nil {
		return nil, err
	}
	return &VectorRange{
		Attributes: plain(), Field: f.numbers[0], Radius: p.number(first), Vector: p.param(vector.text),
		VectorParams: VectorParams{VectorName: vector.text},
	}, nil
}

// relations are what a shape can have to do with another one.
var relations = []string{"CONTAINS", "WITHIN", "DISJOINT", "INTERSECTS"}

// shape makes a Shape, whose text is a parameter.
func (p *parser) shape(f *fieldNames, relation, text token) (Node, error) {
	p.advance()
	name := strings.ToUpper(relation.text)
	if !slices.Contains(relations, name) {
		return nil, Error("SEARCH_SYNTAX Syntax error: Expecting a geoshape predicate at offset " +
			strconv.Itoa(text.at))
	}
	if err := p.must(f, schema.GeoShape, "GEOSHAPE"); err != nil {
		return nil, err
	}
	return &GeoShape{plain(), f.numbers[0], name, string(p.param(text.text))}, nil
}
