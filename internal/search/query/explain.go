package query

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/search/schema"
)

// An Expansion is a term that is searched in addition to a query term: a stem, a synonym group or a phonetic code.
type Expansion struct {
	Text string // as in the term dictionary, such as "+run" for a stem
	Stem bool   // the term is a stem, so it is not searched in NOSTEM fields
}

// Explain returns the reply of FT.EXPLAIN for a query tree. It calls expandFn to get the expansions of a term. The
// output is cut off soon after it exceeds maxBytes.
func Explain(root Node, s *schema.Schema, expandFn func(*Term) []Expansion, maxBytes int) string {
	e := explainer{schema: s, expand: expandFn, limit: maxBytes}
	e.node(root, 0)
	return e.String()
}

// explainer prints a query tree, indented by two spaces per level.
type explainer struct {
	strings.Builder
	schema *schema.Schema
	expand func(*Term) []Expansion
	limit  int
}

func (e *explainer) write(texts ...string) {
	for _, p := range texts {
		e.WriteString(p)
	}
}

func (e *explainer) indent(depth int, fields []int) {
	for range depth {
		e.WriteString("  ")
	}
	if fields == nil {
		return
	}
	if len(fields) == 0 {
		e.WriteString("@NULL:")
		return
	}
	for i, f := range fields {
		if i == 0 {
			e.WriteByte('@')
		} else {
			e.WriteByte('|')
		}
		e.WriteString(e.schema.Fields[f].Name)
	}
	e.WriteByte(':')
}

// name returns the name of a field.
func (e *explainer) name(field int) string { return e.schema.Fields[field].Name }

// children writes the opening line, the child nodes and a closing brace.
func (e *explainer) children(depth int, opening string, children ...Node) {
	e.write(opening, "\n")
	for _, p := range children {
		e.node(p, depth+1)
	}
	e.indent(depth, nil)
	e.WriteByte('}')
}

func (e *explainer) node(n Node, depth int) {
	if e.Len() > e.limit {
		return
	}
	a := n.Common()
	switch n := n.(type) {
	case *Term:
		e.term(n, depth)
		return
	case *NumericRange, *GeoRadius:
		e.indent(depth, nil)
	default:
		e.indent(depth, a.Fields)
	}
	switch n := n.(type) {
	case *All:
		e.WriteString("<WILDCARD>")
	case *None:
		e.WriteString("<empty>")
	case *And:
		e.children(depth, "INTERSECT {", n.Children...)
	case *Or:
		e.children(depth, "UNION {", n.Children...)
	case *Not:
		e.children(depth, "NOT{", n.Child)
	case *Optional:
		e.children(depth, "OPTIONAL{", n.Child)
	case *Phrase:
		e.phrase(n, depth)
	case *Affix:
		e.affix(n)
	case *Fuzzy:
		e.write("FUZZY{", n.Text, "}")
	case *Wildcard:
		e.write("WILDCARD{", n.Text, "}")
	case *Tags:
		e.children(depth, "TAG:@"+e.name(n.Field)+" {", n.Values...)
	case *Missing:
		e.write("ISMISSING{", e.name(n.Field), "}")
	default:
		e.rangeOrVector(n, depth)
	}
	e.attributes(a)
}

// rangeOrVector writes a numeric, geo, shape or vector node.
func (e *explainer) rangeOrVector(n Node, depth int) {
	switch n := n.(type) {
	case *NumericRange:
		e.write("NUMERIC {", formatFixed(n.Min), comparisonSign(n.MinOpen), "@", e.name(n.Field),
			comparisonSign(n.MaxOpen), formatFixed(n.Max), "}")
	case *GeoRadius:
		e.write("GEO ", e.name(n.Field), ":{", formatFixed(n.Lon), ",", formatFixed(n.Lat),
			" --> ", formatFixed(n.Radius), " ", n.Unit, "}")
	case *GeoShape:
		e.write("GEOSHAPE{", strconv.Itoa(1+slices.Index(relations, n.Relation)), " ", n.Text, "}")
	case *KNN:
		e.WriteString("VECTOR {")
		if _, all := n.Child.(*All); n.Child != nil && !all {
			e.WriteByte('\n')
			e.node(n.Child, depth+1)
			e.indent(depth, nil)
			e.WriteString("} => {")
		}
		e.write("K=", strconv.Itoa(n.K), " nearest vectors to `$", n.VectorName, "` ")
		e.vector(n.Field, &n.VectorParams, n.DistanceField)
	case *VectorRange:
		e.write("VECTOR {Vectors that are within ", formatGeneral(n.Radius),
			" distance radius from `$", n.VectorName, "` ")
		e.vector(n.Field, &n.VectorParams, n.DistanceField)
	}
}

func (e *explainer) vector(field int, s *VectorParams, distanceField string) {
	e.write("in vector index associated with field @", e.name(field))
	for _, setting := range s.Settings {
		e.write(", ", setting.Name, " = ", setting.Value)
	}
	if distanceField != "" {
		e.write(", yields distance as `", distanceField, "`")
	}
	e.WriteByte('}')
}

// term writes a term. A term with expansions is written as a union.
func (e *explainer) term(w *Term, depth int) {
	if len(w.Original) > 1 {
		e.indent(depth, w.Fields)
		e.WriteString("INTERSECT {\n")
		for _, text := range w.Original {
			if text == "" {
				text = `""`
			}
			e.line(depth+1, w.Fields, text)
		}
		e.indent(depth, nil)
		e.WriteString("}\n")
		return
	}
	text := w.Text
	if len(w.Original) == 1 {
		text = w.Original[0]
	}
	if text == "" {
		text = `""`
	}
	if w.Weight != 1 {
		text += " => {$weight: " + formatGeneral(w.Weight) + ";}"
	}
	var expansions []Expansion
	if !w.Verbatim && w.Text != "" && anyStemmed(e.schema, w.Fields) {
		expansions = e.expand(w)
	}
	if len(expansions) == 0 {
		e.line(depth, w.Fields, text)
		return
	}
	e.indent(depth, w.Fields)
	e.WriteString("UNION {\n")
	e.line(depth+1, w.Fields, text)
	stems := w.Fields
	if stems != nil {
		stems = slices.DeleteFunc(slices.Clone(stems), func(f int) bool { return e.schema.Fields[f].NoStem })
	}
	for _, r := range expansions {
		fields := w.Fields
		if r.Stem {
			fields = stems
		}
		e.line(depth+1, fields, r.Text+"(expanded)")
	}
	e.indent(depth, nil)
	e.WriteString("}\n")
}

// anyStemmed reports whether any of the fields is stemmed. A nil slice means all fields.
func anyStemmed(s *schema.Schema, fields []int) bool {
	return fields == nil || slices.ContainsFunc(fields, func(f int) bool { return !s.Fields[f].NoStem })
}

func (e *explainer) line(depth int, fields []int, text string) {
	if e.Len() > e.limit { // check the limit for each line, because a single term or phrase can produce many long lines
		return
	}
	e.indent(depth, fields)
	e.write(text, "\n")
}

func (e *explainer) phrase(n *Phrase, depth int) {
	e.WriteString("EXACT {\n")
	for _, w := range n.Terms {
		e.line(depth+1, n.Fields, w)
	}
	e.indent(depth, nil)
	e.WriteByte('}')
}

func (e *explainer) affix(n *Affix) {
	switch {
	case n.Prefix && n.Suffix:
		e.write("INFIX{*", n.Text, "*}")
	case n.Prefix:
		e.write("PREFIX{", n.Text, "*}")
	default:
		e.write("SUFFIX{*", n.Text, "}")
	}
}

// attributes writes the attributes that differ from their defaults, and ends the line.
func (e *explainer) attributes(a *Attributes) {
	if a.Weight != 1 || a.Slop != -1 || a.InOrder {
		e.WriteString(" => {")
		if a.Weight != 1 {
			e.write(" $weight: ", formatGeneral(a.Weight), ";")
		}
		if a.Slop != -1 {
			e.write(" $slop: ", strconv.Itoa(a.Slop), ";")
		}
		if a.Slop != -1 || a.InOrder {
			e.write(" $inorder: ", strconv.FormatBool(a.InOrder), ";")
		}
		e.WriteString(" }")
	}
	e.WriteByte('\n')
}

func comparisonSign(open bool) string {
	if open {
		return " < "
	}
	return " <= "
}

// formatFixed formats f like C's %f.
func formatFixed(f float64) string {
	if math.IsInf(f, 0) {
		return strings.TrimPrefix(strings.ToLower(strconv.FormatFloat(f, 'f', 6, 64)), "+")
	}
	return strconv.FormatFloat(f, 'f', 6, 64)
}

// formatGeneral formats f with up to six significant digits.
func formatGeneral(f float64) string {
	return strings.TrimPrefix(strconv.FormatFloat(f, 'g', 6, 64), "+")
}
