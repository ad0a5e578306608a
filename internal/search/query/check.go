package query

import (
	"fmt"
	"slices"

	"vermilion/internal/search/schema"
)

// checker finds what is wrong with a query whose syntax is right.
type checker struct {
	*Options
	inTags bool     // or behind tags: from there on Redis takes each word for a tag
	empty  bool     // the last tags may be empty
	named  []string // distances that the reply shall have
}

// Check returns the first thing that is wrong with a tree, and understands the settings of searches for vectors. Parse
// has done it for its own trees.
func Check(root Node, o *Options) error {
	c := checker{Options: o}
	return c.check(root)
}

// check returns the first thing that is wrong.
func (c *checker) check(root Node) error {
	var err error
	checks := []func(Node) error{c.checkValue, c.checkSound, c.checkSearch}
	if !slices.ContainsFunc(c.Schema.Fields, refusesEmpty) {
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

// refusesEmpty says whether a field can't be searched for the empty text. An index without any such field takes every
// range of numbers, too.
func refusesEmpty(f schema.Field) bool {
	return (f.Kind == schema.Text || f.Kind == schema.Tag) && !f.IndexEmpty
}

// checkValue finds ranges that end before they begin, and empty words that nobody has indexed.
func (c *checker) checkValue(n Node) error {
	switch n := n.(type) {
	case *NumericRange:
		if n.Min > n.Max {
			return Error(fmt.Sprintf("SEARCH_SYNTAX Invalid numeric range (min > max): @%s:[%s %s]",
				c.Schema.Fields[n.Field].Name,
				fixed(n.Min), fixed(n.Max)))
		}
	case *Tags:
		c.inTags = true
		c.empty = c.empty || c.Schema.Fields[n.Field].IndexEmpty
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
		return c.empty
	}
	return len(n.Fields) == 0 ||
		slices.ContainsFunc(n.Fields, func(f int) bool { return c.Schema.Fields[f].IndexEmpty })
}

// checkSound finds words for which $phonetic was set although no field knows how words sound.
func (c *checker) checkSound(n Node) error {
	w, ok := n.(*Term)
	if !ok || !w.phoneticSet || w.Verbatim || c.Verbatim || !stemmed(c.Schema, w.Fields) ||
		c.Schema.HasPhonetic(w.Fields) {
		return nil
	}
	return Error("SEARCH_QUERY_BAD field does not support phonetics")
}

// checkSearch finds circles that are not on Earth, and searches for vectors that can't be done.
func (c *checker) checkSearch(n Node) error {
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
				general(n.Radius) +
				") given in a range query")
		}
		return c.checkVector(&n.Attributes, &n.VectorParams, n.Field, n.Vector, true, nil)
	}
	return nil
}

// Check says what is wrong with the circle, in the words that clients get.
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

func (c *checker) checkVector(a *Attributes, s *VectorParams, field int, vector []byte, isRange bool, part Node) error {
	_, all := part.(*All)
	if err := s.resolve(c.Schema.Fields[field].Vector, vector, isRange, part != nil && !all); err != nil {
		return err
	}
	if a.DistanceField != "" && c.Schema.Lookup(a.DistanceField) >= 0 {
		return Error("SEARCH_INDEX_EXISTS Property `" + a.DistanceField + "` already exists in schema")
	}
	if a.DistanceField != "" && slices.Contains(c.named, a.DistanceField) {
		return Error("SEARCH_FIELD_DUP Property `" + a.DistanceField + "` specified more than once")
	}
	c.named = append(c.named, a.DistanceField)
	return nil
}

// apply puts what the options say of the whole query into its parts.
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
