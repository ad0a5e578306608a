package query

import (
	"fmt"
	"slices"

	"vermilion/internal/search/schema"
)

// checker performs the semantic checks on a syntactically valid query.
type checker struct {
	*Options
	// a tag list has been seen; as in Redis, all later empty terms are checked as if they were tags
	inTags           bool
	emptyTagsAllowed bool     // one of the tag fields seen so far has INDEXEMPTY
	distanceFields   []string // names of the distance fields seen so far
}

// Check returns the first semantic error in a query tree. It also parses the attributes of vector queries into their
// VectorParams. Trees returned by Parse are already checked.
func Check(root Node, o *Options) error {
	c := checker{Options: o}
	return c.check(root)
}

// check runs each semantic check over the whole tree and returns the first error.
func (c *checker) check(root Node) error {
	var err error
	checks := []func(Node) error{c.checkValue, c.checkPhonetic, c.checkGeoAndVectors}
	if !slices.ContainsFunc(c.Schema.Fields, rejectsEmpty) {
		checks = checks[1:]
	}
	for _, f := range checks {
		walk(root, func(n Node) {
			if err == nil {
				err = f(n)
			}
		})
	}
	return err
}

// rejectsEmpty reports whether f is a TEXT or TAG field without INDEXEMPTY. In an index that has no such field,
// checkValue is skipped entirely. As a side effect, such an index also accepts numeric ranges with min > max.
func rejectsEmpty(f schema.Field) bool {
	return (f.Kind == schema.Text || f.Kind == schema.Tag) && !f.IndexEmpty
}

// checkValue rejects numeric ranges with min > max, and empty terms in fields without INDEXEMPTY.
func (c *checker) checkValue(n Node) error {
	switch n := n.(type) {
	case *NumericRange:
		if n.Min > n.Max {
			return Error(fmt.Sprintf("SEARCH_SYNTAX Invalid numeric range (min > max): @%s:[%s %s]",
				c.Schema.Fields[n.Field].Name,
				formatFixed(n.Min), formatFixed(n.Max)))
		}
	case *Tags:
		c.inTags = true
		c.emptyTagsAllowed = c.emptyTagsAllowed || c.Schema.Fields[n.Field].IndexEmpty
	case *Term:
		if n.Text == "" && !c.indexesEmpty(n) {
			return Error("SEARCH_SYNTAX Use `INDEXEMPTY` in field creation in order to index and query for empty " +
				"strings")
		}
	}
	return nil
}

func (c *checker) indexesEmpty(n *Term) bool {
	if c.inTags {
		return c.emptyTagsAllowed
	}
	return len(n.Fields) == 0 ||
		slices.ContainsFunc(n.Fields, func(f int) bool { return c.Schema.Fields[f].IndexEmpty })
}

// checkPhonetic rejects terms that have a $phonetic attribute although none of their fields is PHONETIC.
func (c *checker) checkPhonetic(n Node) error {
	w, ok := n.(*Term)
	if !ok || !w.phoneticSet || w.Verbatim || c.Verbatim || !anyStemmed(c.Schema, w.Fields) ||
		c.Schema.HasPhonetic(w.Fields) {
		return nil
	}
	return Error("SEARCH_QUERY_BAD field does not support phonetics")
}

// checkGeoAndVectors rejects invalid geo filters and invalid vector queries.
func (c *checker) checkGeoAndVectors(n Node) error {
	switch n := n.(type) {
	case *GeoRadius:
		return n.Check()
	case *KNN:
		if n.K < 0 || n.K > maxK {
			return Error(fmt.Sprintf("SEARCH_QUERY_BAD Error parsing vector similarity query: query KNN K "+
				"parameter is too large, "+
				"must not exceed %d", maxK))
		}
		return c.checkVector(&n.Attributes, &n.VectorParams, n.Field, n.Vector, false, n.Child)
	case *VectorRange:
		if n.Radius < 0 {
			return Error("SEARCH_QUERY_BAD Error parsing vector similarity query: negative radius (" +
				formatGeneral(n.Radius) +
				") given in a range query")
		}
		return c.checkVector(&n.Attributes, &n.VectorParams, n.Field, n.Vector, true, nil)
	}
	return nil
}

// Check validates the unit, the coordinates and the radius. The error is an Error.
func (n *GeoRadius) Check() error {
	switch _, known := MetersPerUnit[n.Unit]; {
	case !known:
		return Error("SEARCH_SYNTAX Invalid GeoFilter unit")
	case n.Lat > 90 || n.Lat < -90 || n.Lon > 180 || n.Lon < -180:
		return Error("SEARCH_SYNTAX Invalid GeoFilter lat/lon")
	case n.Radius <= 0:
		return Error("SEARCH_SYNTAX Invalid GeoFilter radius")
	}
	return nil
}

// checkVector validates the parameters of a KNN or range query and the name of its distance field.
func (c *checker) checkVector(
	a *Attributes, s *VectorParams, field int, vector []byte, isRange bool, filter Node,
) error {
	_, all := filter.(*All)
	if err := s.resolve(c.Schema.Fields[field].Vector, vector, isRange, filter != nil && !all); err != nil {
		return err
	}
	if a.DistanceField != "" && c.Schema.Lookup(a.DistanceField) >= 0 {
		return Error("SEARCH_INDEX_EXISTS Property `" + a.DistanceField + "` already exists in schema")
	}
	if a.DistanceField != "" && slices.Contains(c.distanceFields, a.DistanceField) {
		return Error("SEARCH_FIELD_DUP Property `" + a.DistanceField + "` specified more than once")
	}
	c.distanceFields = append(c.distanceFields, a.DistanceField)
	return nil
}

// apply copies the query-wide options (VERBATIM, INFIELDS, SLOP and INORDER) into the nodes of the tree.
func (o *Options) apply(root Node) {
	if !o.Verbatim && o.Fields == nil && o.Slop < 0 && !o.InOrder {
		return
	}
	walk(root, func(n Node) {
		a := n.Common()
		a.Fields = intersect(a.Fields, o.Fields)
		switch n := n.(type) {
		case *And:
			if a.Slop < 0 {
				a.Slop = o.Slop
			}
			a.InOrder = a.InOrder || o.InOrder
		case *Term:
			n.Verbatim = n.Verbatim || o.Verbatim
		}
	})
}
