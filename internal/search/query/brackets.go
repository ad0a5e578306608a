package query

import (
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/search/schema"
)

// A bound is one end of a range in brackets. A leading parenthesis, as in (5, makes it exclusive.
type bound struct {
	token
	open bool
}

// brackets parses the clause after "@field:[": a numeric range, a geo radius, a shape predicate or a vector range.
func (p *parser) brackets(f *fieldNames) (Node, error) {
	if p.dialect > 1 && (p.token.kind == word || p.token.kind == asKeyword || p.token.kind == isMissing ||
		p.token.kind == exact) {
		return p.bracketCommand(f)
	}
	var bounds []bound
	for len(bounds) < 3 {
		b, err := p.bound(len(bounds) == 2 || p.dialect == 1)
		if err != nil {
			return nil, err
		}
		bounds = append(bounds, b)
		if p.token.kind == closeBracket && (len(bounds) == 2 || (len(bounds) == 1 && !b.open && p.dialect > 1)) {
			break
		}
		if p.dialect > 1 && len(bounds) == 2 && (bounds[0].open || b.open) {
			return nil, p.unexpected()
		}
	}
	if len(bounds) < 3 {
		p.advance()
		return p.numericRange(f, bounds)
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
	return p.geoRadius(f, bounds, unit)
}

// bound parses a number or a parameter, which may be preceded by a parenthesis and by minus signs. In dialect 2 and
// later, the parenthesis is a syntax error if noParen is set.
func (p *parser) bound(noParen bool) (bound, error) {
	b := bound{}
	for p.accept(openParen) {
		if (b.open && p.dialect > 1) || (noParen && p.dialect > 1) {
			return b, p.unexpected()
		}
		b.open = true
	}
	t, err := p.value()
	b.token = t
	return b, err
}

// value parses a number or a parameter, which may be preceded by minus signs.
func (p *parser) value() (token, error) {
	negative, minuses := false, 0
	for p.accept(minus) {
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

// numericRange builds a NumericRange from one or two bounds.
func (p *parser) numericRange(f *fieldNames, bounds []bound) (Node, error) {
	if err := p.requireKind(f, schema.Numeric, "NUMERIC"); err != nil {
		return nil, err
	}
	if !p.hasKind(f, schema.Numeric) {
		return nil, nil
	}
	n := &NumericRange{Attributes: defaultAttributes(), Field: f.indexes[0]}
	if len(bounds) == 1 {
		n.Min = p.number(bounds[0].token)
		n.Max = n.Min
		return n, nil
	}
	n.Min, n.MinOpen = p.rangeBound(bounds[0].token, true), bounds[0].open
	n.Max, n.MaxOpen = p.rangeBound(bounds[1].token, false), bounds[1].open
	return n, nil
}

// MetersPerUnit maps each distance unit, in lowercase, to its length in meters.
var MetersPerUnit = map[string]float64{"m": 1, "km": 1000, "ft": 0.3048, "mi": 1609.34}

// geoRadius builds a GeoRadius from the longitude, latitude and radius in bounds.
func (p *parser) geoRadius(f *fieldNames, bounds []bound, unit token) (Node, error) {
	if err := p.requireKind(f, schema.Geo, "GEO"); err != nil {
		return nil, err
	}
	if !p.hasKind(f, schema.Geo) {
		return nil, nil
	}
	n := &GeoRadius{Attributes: defaultAttributes(), Field: f.indexes[0]}
	n.Lon = p.number(bounds[0].token)
	n.Lat = p.number(bounds[1].token)
	n.Radius = p.number(bounds[2].token)
	n.Unit = strings.ToLower(unit.text)
	if unit.kind == parameter {
		n.Unit = strings.ToLower(string(p.param(unit.text)))
	}
	n.RadiusMeters = n.Radius * MetersPerUnit[n.Unit]
	return n, nil
}

// bracketCommand parses [WITHIN $shape] or [VECTOR_RANGE 0.5 $vector].
func (p *parser) bracketCommand(f *fieldNames) (Node, error) {
	name, _ := p.term()
	first, err := p.value()
	if err != nil {
		return nil, err
	}
	if first.kind == parameter && !first.negative && p.token.kind == closeBracket {
		return p.geoShape(f, name, first)
	}
	vector := p.token
	if err := p.expect(parameter); err != nil {
		return nil, err
	}
	if !strings.EqualFold(name.text, "VECTOR_RANGE") {
		return nil, errorAt("Syntax error: expecting vector similarity range command", name)
	}
	if err := p.expect(closeBracket); err != nil {
		return nil, err
	}
	if err := p.requireKind(f, schema.Vectors, "VECTOR"); err != nil {
		return nil, err
	}
	return &VectorRange{
		Attributes: defaultAttributes(), Field: f.indexes[0], Radius: p.number(first), Vector: p.param(vector.text),
		VectorParams: VectorParams{VectorName: vector.text},
	}, nil
}

// relations are the spatial predicates, in the order in which FT.EXPLAIN numbers them.
var relations = []string{"CONTAINS", "WITHIN", "DISJOINT", "INTERSECTS"}

// geoShape builds a GeoShape. wktParam names the query parameter that holds the shape in WKT.
func (p *parser) geoShape(f *fieldNames, relation, wktParam token) (Node, error) {
	p.advance()
	name := strings.ToUpper(relation.text)
	if !slices.Contains(relations, name) {
		return nil, Error("SEARCH_SYNTAX Syntax error: Expecting a geoshape predicate at offset " +
			strconv.Itoa(wktParam.offset))
	}
	if err := p.requireKind(f, schema.GeoShape, "GEOSHAPE"); err != nil {
		return nil, err
	}
	return &GeoShape{defaultAttributes(), f.indexes[0], name, string(p.param(wktParam.text))}, nil
}
