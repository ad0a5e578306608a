package ft

import (
	"math"
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/search/arguments"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
)

// legacyFilter is a FILTER or GEOFILTER option of FT.SEARCH: a numeric or geographic condition given outside the query
// text.
type legacyFilter struct {
	field string
	node  func(field int) query.Node
	kind  schema.Kind
	empty bool // a number was given as "", which means 0 in dialect 1 and is an error in later dialects
}

// parseFilter parses FILTER field min max, or GEOFILTER field longitude latitude radius unit.
func (r *request) parseFilter(a *arguments.Reader, geo bool) error {
	if geo {
		return r.parseGeoFilter(a)
	}
	if a.Remaining() < 3 {
		return query.Error("SEARCH_PARSE_ARGS FILTER requires 3 arguments")
	}
	f := legacyFilter{field: string(a.Next()), kind: schema.Numeric}
	low, lowOpen, ok := parseBound(f.number(a))
	if !ok {
		return query.Error("SEARCH_PARSE_ARGS Bad lower range: " + string(a.Args[a.Pos-1]))
	}
	high, highOpen, ok := parseBound(f.number(a))
	if !ok {
		return query.Error("SEARCH_PARSE_ARGS Bad upper range: " + string(a.Args[a.Pos-1]))
	}
	f.node = func(field int) query.Node {
		return &query.NumericRange{
			Attributes: defaultAttributes(), Field: field, Min: low, Max: high, MinOpen: lowOpen, MaxOpen: highOpen,
		}
	}
	r.filters = append(r.filters, f)
	return nil
}

// number returns the next argument, which should be a number.
func (f *legacyFilter) number(a *arguments.Reader) []byte {
	if text := a.Next(); len(text) > 0 {
		return text
	}
	f.empty = true
	return []byte("0")
}

// defaultAttributes returns the attributes of a query node with weight 1 and no slop limit.
func defaultAttributes() query.Attributes { return query.Attributes{Weight: 1, Slop: -1} }

// parseBound parses a bound of a numeric range, such as "5" or "-inf". A leading "(" makes the bound exclusive.
func parseBound(text []byte) (f float64, open, ok bool) {
	if len(text) > 0 && text[0] == '(' {
		text, open = text[1:], true
	}
	f, ok = num.ParseFloat(text)
	return f, open, ok && !math.IsNaN(f)
}

func (r *request) parseGeoFilter(a *arguments.Reader) error {
	if a.Remaining() < 5 {
		return query.Error("SEARCH_PARSE_ARGS GEOFILTER requires 5 arguments")
	}
	circle := query.GeoRadius{Attributes: defaultAttributes()}
	f := legacyFilter{field: string(a.Next()), kind: schema.Geo}
	for _, coord := range []struct {
		to   *float64
		name string
	}{{&circle.Lon, "lon"}, {&circle.Lat, "lat"}, {&circle.Radius, "radius"}} {
		var ok bool
		if *coord.to, ok = num.ParseFloat(f.number(a)); !ok {
			return arguments.BadArgs("<"+coord.name+">", arguments.ReasonType)
		}
	}
	circle.Unit = strings.ToLower(string(a.Next()))
	unit, ok := query.MetersPerUnit[circle.Unit]
	if !ok {
		return query.Error("SEARCH_PARSE_ARGS Unknown distance unit " + string(a.Args[a.Pos-1]))
	}
	if err := circle.Check(); err != nil {
		return err
	}
	circle.RadiusMeters = circle.Radius * unit
	f.node = func(field int) query.Node {
		node := circle
		node.Field = field
		return &node
	}
	r.filters = append(r.filters, f)
	return nil
}

// applyFilters returns the intersection of a query and the request's filters. In dialect 1, a filter on a missing field
// or on a field of the wrong type matches nothing. In later dialects it is an error.
func (r *request) applyFilters(root query.Node) (query.Node, error) {
	if len(r.filters) == 0 {
		return root, nil
	}
	children := []query.Node{root}
	for _, f := range r.filters {
		i := r.Schema.Lookup(f.field)
		usable := i >= 0 && r.Schema.Fields[i].Kind == f.kind
		switch {
		case f.empty && r.Dialect > 1:
			return nil, query.Error("SEARCH_PARSE_ARGS Numeric/Geo filter value/s cannot be empty")
		case usable:
			children = append(children, f.node(i))
		case r.Dialect == 1:
			return &query.None{Attributes: defaultAttributes()}, nil
		case i < 0:
			return nil, query.Error("SEARCH_QUERY_BAD Unknown Field '" + f.field + "'")
		case f.kind == schema.Geo:
			return nil, query.Error("SEARCH_QUERY_BAD Field is not a geo field, field: " + f.field)
		default:
			return nil, query.Error("SEARCH_QUERY_BAD Field is not a numeric field, field: " + f.field)
		}
	}
	if knn, ok := root.(*query.KNN); ok { // the filters restrict the candidates of KNN, not its result
		node := *knn
		children[0] = knn.Child
		if knn.Child == nil { // the query before KNN consisted only of stop words, so every document is a candidate
			children[0] = &query.All{Attributes: defaultAttributes()}
		}
		node.Child = &query.And{Attributes: defaultAttributes(), Children: children}
		return &node, nil
	}
	return &query.And{Attributes: defaultAttributes(), Children: children}, nil
}
