package ft

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"vermilion/internal/base/num"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/analysis"
	"vermilion/internal/search/exec"
	"vermilion/internal/search/expression"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/ft/document"
)

// sortOrder is the resolved argument of SORTBY.
type sortOrder struct {
	field    int    // position in the schema, or -1
	distance string // name of a vector distance, or ""
}

// resolveOrder resolves the name in SORTBY to a field or a vector distance.
func (f *searchQuery) resolveOrder() error {
	g, r := f.gen, f.request
	if r.sortBy == "" || r.limit == 0 { // a query that only counts needs no order
		return nil
	}
	f.order.field = g.Schema.Lookup(r.sortBy)
	if f.order.field < 0 {
		if !slices.Contains(query.DistanceFields(f.root), r.sortBy) {
			return query.Error("SEARCH_PROP_NOT_FOUND Property `" + r.sortBy + "` not loaded nor in schema")
		}
		f.order.distance = r.sortBy
	}
	return nil
}

// sortsAfterSearch reports whether the hits must be sorted here, because the index cannot sort by the requested key.
func (f *searchQuery) sortsAfterSearch() bool {
	i := f.order.field
	return f.sortBy != "" && f.limit != 0 && (i < 0 || !f.schemaField(i).Sortable)
}

// sort sorts hits by a vector distance or by a field that is not SORTABLE. If the field has no doc values, it reads
// each key.
func (f *searchQuery) sort(v *document.Viewer, hits []exec.Hit) {
	keys := make([]sortKey, len(hits))
	for i := range hits {
		keys[i].hit = hits[i]
		switch field := f.order.field; {
		case field < 0:
			keys[i].number, keys[i].present = distanceOf(&hits[i], f.order.distance)
		case f.schemaField(field).HasDocValues():
			d := f.gen.Reader.OpenDocValues(&hits[i], 1)
			readSortKey(&d, field, &keys[i])
		default:
			k := v.Space().Key(hits[i].Key)
			v.WithKeys([]keyspace.Key{k}, func() {
				d := f.gen.Reader.Open(v, k, 1)
				readSortKey(&d, field, &keys[i])
			})
		}
	}
	slices.SortStableFunc(keys, func(a, b sortKey) int { return a.compare(&b, f.descending) })
	for i := range keys {
		hits[i] = keys[i].hit
	}
}

// distanceOf returns the named distance of a hit.
func distanceOf(h *exec.Hit, as string) (float64, bool) {
	for _, d := range h.Distances {
		if d.Name == as {
			return d.Value, true
		}
	}
	return 0, false
}

// sortKey is a hit with its sort value.
type sortKey struct {
	hit     exec.Hit
	present bool
	number  float64 // for a numeric field or a distance
	text    []byte  // for any other field
}

// compare orders two hits. Hits without a value come last in either direction. Ties are broken by document ID, in the
// direction of the sort.
func (k *sortKey) compare(other *sortKey, descending bool) int {
	if k.present != other.present {
		if k.present {
			return -1
		}
		return 1
	}
	n := cmp.Or(cmp.Compare(k.number, other.number), bytes.Compare(k.text, other.text),
		cmp.Compare(k.hit.ID, other.hit.ID))
	if descending {
		return -n
	}
	return n
}

// sortKeyOf returns the sort key of a hit.
func (f *searchQuery) sortKeyOf(v *document.Viewer, k keyspace.Key, h *exec.Hit) (key sortKey) {
	switch {
	case f.order.field >= 0:
		d := f.openHit(v, k, h, 1)
		readSortKey(&d, f.order.field, &key)
	case f.order.distance != "":
		key.number, key.present = distanceOf(h, f.order.distance)
	}
	return key
}

// sortValueOf returns the sort key of a hit as an expression value.
func (f *searchQuery) sortValueOf(v *document.Viewer, k keyspace.Key, h *exec.Hit) expression.Value {
	key := f.sortKeyOf(v, k, h)
	switch {
	case !key.present:
		return expression.Value{}
	case f.order.field >= 0 && f.schemaField(f.order.field).Kind != schema.Numeric:
		return expression.TextValue(string(key.text))
	}
	return expression.NumberValue(key.number)
}

// writeSortKey writes a sort key for WITHSORTKEYS. Numbers are prefixed with "#" and strings with "$".
func writeSortKey(to *resp.Writer, key expression.Value) {
	switch key.Kind {
	case expression.Number:
		to.Bulk(expression.AppendNumber([]byte("#"), key.Number))
	case expression.Text:
		to.BulkString("$" + key.Text)
	default:
		to.Null()
	}
}

// readSortKey reads the sort value of a field into key.
func readSortKey(d *document.View, field int, key *sortKey) {
	f := d.SchemaField(field)
	value, ok := d.SortValue(field)
	if !ok {
		return
	}
	if value == nil { // null sorts before all other values
		key.present, key.number = true, math.Inf(-1)
		return
	}
	if f.Kind == schema.Numeric {
		key.number, key.present = num.ParseFloat(value)
		return
	}
	key.present, key.text = true, bytes.Clone(value)
	if f.Sortable && !f.Unnormalized {
		key.text = normalized(key.text)
	}
}

// normalized returns a case-folded copy of a string, for sorting.
func normalized(value []byte) []byte { return analysis.Fold([]byte{}, value) }
