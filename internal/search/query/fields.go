package query

import (
	"math"
	"slices"
	"strings"

	"vermilion/internal/base/budget"
	"vermilion/internal/search/schema"
)

// fieldNames are what stands in front of a colon. In dialect 1 any of the names may be unknown; its number is -1.
type fieldNames struct {
	names   []token
	numbers []int
}

// add looks a field up. From dialect 2 on it must exist.
func (p *parser) add(f *fieldNames, name token) error {
	name.text = unescape(name.text)
	number := p.Schema.Lookup(name.text)
	if number < 0 && p.dialect > 1 {
		return at("Unknown field", name)
	}
	f.names = append(f.names, name)
	f.numbers = append(f.numbers, number)
	return nil
}

// is says whether the first field is of a kind.
func (p *parser) is(f *fieldNames, k schema.Kind) bool {
	return f.numbers[0] >= 0 && p.Schema.Fields[f.numbers[0]].Kind == k
}

// must returns an error if the first field is not of a kind. In dialect 1 such a part finds nothing instead.
func (p *parser) must(f *fieldNames, k schema.Kind, name string) error {
	if p.is(f, k) || p.dialect == 1 {
		return nil
	}
	return at("Expected a "+name+" field", f.names[0])
}

// fields reads everything that begins with the name of a field.
func (p *parser) fields() (Node, error) {
	p.named++
	var f fieldNames
	name := p.token
	p.advance()
	if err := p.add(&f, name); err != nil {
		return nil, err
	}
	if p.token.kind == comparison && p.dialect > 1 {
		return p.comparison(&f)
	}
	for p.token.kind == or {
		if err := p.must(&f, schema.Text, "TEXT"); err != nil {
			return nil, err
		}
		p.advance()
		name, err := p.term()
		if err != nil {
			return nil, err
		}
		one := fieldNames{}
		if err := p.add(&one, name); err != nil {
			return nil, err
		}
		if err := p.must(&one, schema.Text, "TEXT"); err != nil {
			return nil, err
		}
		f.names, f.numbers = append(f.names, one.names...), append(f.numbers, one.numbers...)
	}
	if err := p.expect(colon); err != nil {
		return nil, err
	}
	if len(f.numbers) == 1 && p.take(openBrace) {
		return p.tags(&f)
	}
	if len(f.numbers) == 1 && p.take(openBracket) {
		return p.brackets(&f)
	}
	return p.textIn(&f)
}

// textIn reads what is looked for in some text fields.
func (p *parser) textIn(f *fieldNames) (Node, error) {
	node, err := p.expression(p.powers.field, p.dialect > 1)
	if err != nil {
		return nil, err
	}
	if err := p.must(f, schema.Text, "TEXT"); err != nil || node == nil {
		return nil, err
	}
	fields := make([]int, 0, len(f.numbers))
	for _, n := range f.numbers {
		if n >= 0 && p.Schema.Fields[n].Kind == schema.Text && !slices.Contains(fields, n) {
			fields = append(fields, n)
		}
	}
	slices.Sort(fields)
	walk(node, func(n Node) {
		a := n.Common()
		a.Fields = intersect(a.Fields, fields)
	})
	return node, nil
}

// intersect returns the fields that are in both lists, where nil stands for all fields.
func intersect(a, b []int) []int {
	if a == nil {
		return b
	}
	if b == nil || slices.Equal(a, b) {
		return a
	}
	both := make([]int, 0, min(len(a), len(b)))
	for _, f := range a {
		if slices.Contains(b, f) {
			both = append(both, f)
		}
	}
	return both
}

// missing reads ismissing(@field).
func (p *parser) missing() (Node, error) {
	p.named++
	p.advance()
	if err := p.expect(openParen); err != nil {
		return nil, err
	}
	var f fieldNames
	name := p.token
	if err := p.expect(field); err != nil {
		return nil, err
	}
	if err := p.add(&f, name); err != nil {
		return nil, err
	}
	if err := p.expect(closeParen); err != nil {
		return nil, err
	}
	if !p.Schema.Fields[f.numbers[0]].IndexMissing {
		return nil, at("'ismissing' requires defining the field with 'INDEXMISSING'", f.names[0])
	}
	return &Missing{plain(), f.numbers[0]}, nil
}

// comparison reads what stands behind @field: > 5 and the like.
func (p *parser) comparison(f *fieldNames) (Node, error) {
	operator := p.token.operator
	p.advance()
	value, err := p.value()
	if err != nil {
		return nil, err
	}
	if err := p.must(f, schema.Numeric, "NUMERIC"); err != nil {
		return nil, err
	}
	n := &NumericRange{Attributes: plain(), Field: f.numbers[0], Min: math.Inf(-1), Max: math.Inf(1)}
	limit := p.number(value)
	switch operator {
	case ">", ">=":
		n.Min, n.MinOpen = limit, operator == ">"
	case "<", "<=":
		n.Max, n.MaxOpen = limit, operator == "<"
	default:
		n.Min, n.Max = limit, limit
	}
	if operator == "!=" {
		return &Not{plain(), n}, nil
	}
	return n, nil
}

// tags reads the list behind @field:{ .
func (p *parser) tags(f *fieldNames) (Node, error) {
	tags := &Tags{Attributes: plain(), Field: f.numbers[0]}
	for {
		value, err := p.tag()
		if err != nil {
			return nil, err
		}
		tags.Values = append(tags.Values, value)
		closed := p.take(closeBrace)
		if closed && p.dialect > 1 {
			break
		}
		for closed && p.take(closeBrace) { // dialect 1 doesn't count them
			continue
		}
		if p.take(or) {
			continue
		}
		if p.dialect > 1 {
			return nil, p.unexpected()
		}
		break // dialect 1 can do without a closing one, too
	}
	if err := p.must(f, schema.Tag, "TAG"); err != nil {
		return nil, err
	}
	if !p.is(f, schema.Tag) {
		return nil, nil
	}
	return tags, nil
}

// tag reads one value of the list: a pattern, an affix, or words.
func (p *parser) tag() (Node, error) {
	t := p.token
	p.parts++
	if p.parts > budget.MaxQueryParts {
		return nil, errTooLarge
	}
	switch t.kind {
	case affix:
		p.advance()
		return p.affix(t, true), nil
	case pattern:
		p.advance()
		return p.pattern(t, true), nil
	case stopWord:
		p.advance()
		return &Term{Attributes: plain(), Text: unescape(t.text), Original: []string{t.text}, Verbatim: true}, nil
	}
	var words []token
	for {
		if len(words) >= 2 && p.take(stopWord) {
			continue
		}
		t, err := p.term()
		if err != nil && len(words) == 0 {
			return nil, err
		}
		if err != nil {
			break
		}
		words = append(words, t)
	}
	p.parts += len(words)
	if len(words) == 1 {
		written := words[0].text
		if t.kind == exact {
			written = unescape(written)
		}
		if words[0].kind == parameter {
			written = string(p.param(written))
		}
		return &Term{Attributes: plain(), Text: unescape(written), Original: []string{written}, Verbatim: true}, nil
	}
	w := &Term{Attributes: plain(), Verbatim: true}
	for _, t := range words {
		text, _ := p.normalized(t)
		w.Original = append(w.Original, text)
	}
	w.Text = strings.Join(w.Original, " ")
	return w, nil
}

// walk calls do for a part and for all parts in it, the outer ones first.
func walk(n Node, do func(Node)) {
	do(n)
	switch n := n.(type) {
	case *And:
		for _, part := range n.Children {
			walk(part, do)
		}
	case *Or:
		for _, part := range n.Children {
			walk(part, do)
		}
	case *Not:
		walk(n.Child, do)
	case *Optional:
		walk(n.Child, do)
	case *Tags:
		for _, value := range n.Values {
			walk(value, do)
		}
	case *KNN:
		if n.Child != nil {
			walk(n.Child, do)
		}
	}
}
