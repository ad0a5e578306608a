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
func (q *searchQuery) resolveOrder() error {
	g, r := q.gen, q.request
	if r.sortBy == "" || r.limit == 0 { // a query that only counts needs no order
		return nil
	}
	q.order.field = g.Schema.Lookup(r.sortBy)
	if q.order.field < 0 {
		if !slices.Contains(query.DistanceFields(q.root), r.sortBy) {
			return query.Error("SEARCH_PROP_NOT_FOUND Property `" + r.sortBy + "` not loaded nor in schema")
		}
		q.order.distance = r.sortBy
	}
	return nil
}

// sortsAfterSearch reports whether the hits must be sorted after the search. The index itself can sort only by score or
// by a SORTABLE field.
func (q *searchQuery) sortsAfterSearch() bool {
	i := q.order.field
	return q.sortBy != "" && q.limit != 0 && (i < 0 || !q.schemaField(i).Sortable)
}

// sort sorts hits by a vector distance or by a field that is not SORTABLE. If the field has no doc values, it reads
// each key.
func (q *searchQuery) sort(v *document.Viewer, hits []exec.Hit) {
	keys := make([]sortKey, len(hits))
	for i := range hits {
		keys[i].hit = hits[i]
		switch field := q.order.field; {
		case field < 0:
			keys[i].number, keys[i].present = distanceOf(&hits[i], q.order.distance)
		case q.schemaField(field).HasDocValues():
			d := q.gen.Reader.OpenDocValues(&hits[i], 1)
			readSortKey(&d, field, &keys[i])
		default:
			v.WithKey(hits[i].Key, func(k keyspace.Key) {
				d := q.gen.Reader.Open(v, k, 1)
				readSortKey(&d, field, &keys[i])
			})
		}
	}
	slices.SortStableFunc(keys, func(a, b sortKey) int { return a.compare(&b, q.descending) })
	for i := range keys {
		hits[i] = keys[i].hit
	}
}

// distanceOf returns the named distance of a hit.
func distanceOf(h *exec.Hit, name string) (float64, bool) {
	for _, d := range h.Distances {
		if d.Name == name {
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
func (q *searchQuery) sortKeyOf(v *document.Viewer, k keyspace.Key, h *exec.Hit) (key sortKey) {
	switch {
	case q.order.field >= 0:
		d := q.openHit(v, k, h, 1)
		readSortKey(&d, q.order.field, &key)
	case q.order.distance != "":
		key.number, key.present = distanceOf(h, q.order.distance)
	}
	return key
}

// sortValueOf returns the sort key of a hit as an expression value.
func (q *searchQuery) sortValueOf(v *document.Viewer, k keyspace.Key, h *exec.Hit) expression.Value {
	key := q.sortKeyOf(v, k, h)
	switch {
	case !key.present:
		return expression.Value{}
	case q.order.field >= 0 && q.schemaField(q.order.field).Kind != schema.Numeric:
		return expression.TextValue(string(key.text))
	}
	return expression.NumberValue(key.number)
}

// writeSortKey writes a sort key for WITHSORTKEYS. Numbers are prefixed with "#" and strings with "$".
func writeSortKey(out *resp.Writer, key expression.Value) {
	switch key.Kind {
	case expression.Number:
		out.Bulk(expression.AppendNumber([]byte("#"), key.Number))
	case expression.Text:
		out.BulkString("$" + key.Text)
	default:
		out.Null()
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
