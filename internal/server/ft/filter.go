package ft

import (
	"math"
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/search/arguments"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
)

// filter is an option FILTER or GEOFILTER: what else documents must meet, said beside the query.
type filter struct {
	field string
	node  func(field int) query.Node
	kind  schema.Kind
	empty bool // one of its numbers is an empty text, which is 0 in dialect 1 and an error in later ones
}

// readFilter reads FILTER field min max, or GEOFILTER field longitude latitude radius unit.
func (r *request) readFilter(a *arguments.Reader, geo bool) error {
	if geo {
		return r.readGeoFilter(a)
	}
	if a.Remaining() < 3 {
		return query.Error("SEARCH_PARSE_ARGS FILTER requires 3 arguments")
	}
	f := filter{field: string(a.Next()), kind: schema.Numeric}
	low, lowOpen, ok := limit(f.number(a))
	if !ok {
		return query.Error("SEARCH_PARSE_ARGS Bad lower range: " + string(a.Args[a.Pos-1]))
	}
	high, highOpen, ok := limit(f.number(a))
	if !ok {
		return query.Error("SEARCH_PARSE_ARGS Bad upper range: " + string(a.Args[a.Pos-1]))
	}
	f.node = func(field int) query.Node {
		return &query.NumericRange{
			Attributes: plain(), Field: field, Min: low, Max: high, MinOpen: lowOpen, MaxOpen: highOpen,
		}
	}
	r.filters = append(r.filters, f)
	return nil
}

// number returns the next argument, which should be a number.
func (f *filter) number(a *arguments.Reader) []byte {
	if text := a.Next(); len(text) > 0 {
		return text
	}
	f.empty = true
	return []byte("0")
}

func plain() query.Attributes { return query.Attributes{Weight: 1, Slop: -1} }

// limit reads a limit of a range: 5, or (5 if that is outside, or -inf.
func limit(text []byte) (f float64, open, ok bool) {
	if len(text) > 0 && text[0] == '(' {
		text, open = text[1:], true
	}
	f, ok = num.ParseFloat(text)
	return f, open, ok && !math.IsNaN(f)
}

func (r *request) readGeoFilter(a *arguments.Reader) error {
	if a.Remaining() < 5 {
		return query.Error("SEARCH_PARSE_ARGS GEOFILTER requires 5 arguments")
	}
	near := query.GeoRadius{Attributes: plain()}
	f := filter{field: string(a.Next()), kind: schema.Geo}
	for _, part := range []struct {
		to   *float64
		name string
	}{{&near.Lon, "lon"}, {&near.Lat, "lat"}, {&near.Radius, "radius"}} {
		var ok bool
		if *part.to, ok = num.ParseFloat(f.number(a)); !ok {
			return arguments.BadArgs("<"+part.name+">", arguments.ReasonType)
		}
	}
	near.Unit = strings.ToLower(string(a.Next()))
	unit, ok := query.MetersPerUnit[near.Unit]
	if !ok {
		return query.Error("SEARCH_PARSE_ARGS Unknown distance unit " + string(a.Args[a.Pos-1]))
	}
	if err := near.Check(); err != nil {
		return err
	}
	near.RadiusMeters = near.Radius * unit
	f.node = func(field int) query.Node {
		node := near
		node.Field = field
		return &node
	}
	r.filters = append(r.filters, f)
	return nil
}

// filtered is the query with all that the filters demand. In dialect 1 documents match none whose field is of another
// kind, or is not there; later it is an error.
func (r *request) filtered(root query.Node) (query.Node, error) {
	if len(r.filters) == 0 {
		return root, nil
	}
	parts := []query.Node{root}
	for _, f := range r.filters {
		i := r.Schema.Lookup(f.field)
		good := i >= 0 && r.Schema.Fields[i].Kind == f.kind
		switch {
		case f.empty && r.Dialect > 1:
			return nil, query.Error("SEARCH_PARSE_ARGS Numeric/Geo filter value/s cannot be empty")
		case good:
			parts = append(parts, f.node(i))
		case r.Dialect == 1:
			return &query.None{Attributes: plain()}, nil
		case i < 0:
			return nil, query.Error("SEARCH_QUERY_BAD Unknown Field '" + f.field + "'")
		case f.kind == schema.Geo:
			return nil, query.Error("SEARCH_QUERY_BAD Field is not a geo field, field: " + f.field)
		default:
			return nil, query.Error("SEARCH_QUERY_BAD Field is not a numeric field, field: " + f.field)
		}
	}
	if near, ok := root.(*query.KNN); ok { // which is looked for among those that match
		node := *near
		parts[0] = near.Child
		if near.Child == nil { // the query has only stop words in front of KNN, which restrict nothing
			parts[0] = &query.All{Attributes: plain()}
		}
		node.Child = &query.And{Attributes: plain(), Children: parts}
		return &node, nil
	}
	return &query.And{Attributes: plain(), Children: parts}, nil
}
