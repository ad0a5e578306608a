package query

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/search/schema"
)

// Expansion is a word that is looked for together with another one.
type Expansion struct {
	Text string // in the way of the index, as "+run" for a stem
	Stem bool   // only fields that know stems have it
}

// Explain returns the text of FT.EXPLAIN. related returns what is looked for beside a word. A text of more than
// limit bytes is cut short somewhere behind that.
func Explain(root Node, s *schema.Schema, related func(*Term) []Expansion, limit int) string {
	e := explainer{schema: s, related: related, limit: limit}
	e.node(root, 0)
	return e.String()
}

// explainer writes a tree as lines, which are indented by two spaces for each level.
type explainer struct {
	strings.Builder
	schema  *schema.Schema
	related func(*Term) []Expansion
	limit   int
}

func (e *explainer) write(parts ...string) {
	for _, p := range parts {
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

// name returns that of a field.
func (e *explainer) name(field int) string { return e.schema.Fields[field].Name }

// parts writes the parts of a node between its head and a brace.
func (e *explainer) parts(depth int, head string, parts ...Node) {
	e.write(head, "\n")
	for _, p := range parts {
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
		e.word(n, depth)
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
		e.parts(depth, "INTERSECT {", n.Children...)
	case *Or:
		e.parts(depth, "UNION {", n.Children...)
	case *Not:
		e.parts(depth, "NOT{", n.Child)
	case *Optional:
		e.parts(depth, "OPTIONAL{", n.Child)
	case *Phrase:
		e.phrase(n, depth)
	case *Affix:
		e.affix(n)
	case *Fuzzy:
		e.write("FUZZY{", n.Text, "}")
	case *Wildcard:
		e.write("WILDCARD{", n.Text, "}")
	case *Tags:
		e.parts(depth, "TAG:@"+e.name(n.Field)+" {", n.Values...)
	case *Missing:
		e.write("ISMISSING{", e.name(n.Field), "}")
	default:
		e.place(n, depth)
	}
	e.attributes(a)
}

// place writes what is looked for by numbers.
func (e *explainer) place(n Node, depth int) {
	switch n := n.(type) {
	case *NumericRange:
		e.write("NUMERIC {", fixed(n.Min), sign(n.MinOpen), "@", e.name(n.Field), sign(n.MaxOpen), fixed(n.Max), "}")
	case *GeoRadius:
		e.write("GEO ", e.name(n.Field), ":{", fixed(n.Lon), ",", fixed(n.Lat), " --> ", fixed(n.Radius), " ", n.Unit,
			"}")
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
		e.write("VECTOR {Vectors that are within ", general(n.Radius), " distance radius from `$", n.VectorName, "` ")
		e.vector(n.Field, &n.VectorParams, n.DistanceField)
	}
}

func (e *explainer) vector(field int, s *VectorParams, as string) {
	e.write("in vector index associated with field @", e.name(field))
	for _, setting := range s.Settings {
		e.write(", ", setting.Name, " = ", setting.Value)
	}
	if as != "" {
		e.write(", yields distance as `", as, "`")
	}
	e.WriteByte('}')
}

// word writes a word, or a union of it and what is looked for beside it.
func (e *explainer) word(w *Term, depth int) {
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
		text += " => {$weight: " + general(w.Weight) + ";}"
	}
	var related []Expansion
	if !w.Verbatim && w.Text != "" && stemmed(e.schema, w.Fields) {
		related = e.related(w)
	}
	if len(related) == 0 {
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
	for _, r := range related {
		fields := w.Fields
		if r.Stem {
			fields = stems
		}
		e.line(depth+1, fields, r.Text+"(expanded)")
	}
	e.indent(depth, nil)
	e.WriteString("}\n")
}

// stemmed says whether one of some fields knows stems.
func stemmed(s *schema.Schema, fields []int) bool {
	return fields == nil || slices.ContainsFunc(fields, func(f int) bool { return !s.Fields[f].NoStem })
}

func (e *explainer) line(depth int, fields []int, text string) {
	if e.Len() > e.limit { // a word or a phrase may have many lines, each with the names of all fields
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

// attributes writes those that are not as usual, and ends the line.
func (e *explainer) attributes(a *Attributes) {
	if a.Weight != 1 || a.Slop != -1 || a.InOrder {
		e.WriteString(" => {")
		if a.Weight != 1 {
			e.write(" $weight: ", general(a.Weight), ";")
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

func sign(open bool) string {
	if open {
		return " < "
	}
	return " <= "
}

// fixed writes a number with six digits behind the point.
func fixed(f float64) string {
	if math.IsInf(f, 0) {
		return strings.TrimPrefix(strings.ToLower(strconv.FormatFloat(f, 'f', 6, 64)), "+")
	}
	return strconv.FormatFloat(f, 'f', 6, 64)
}

// general writes a number with up to six digits.
func general(f float64) string { return strings.TrimPrefix(strconv.FormatFloat(f, 'g', 6, 64), "+") }
