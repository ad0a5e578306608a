package ft

import (
	"bytes"
	"math"
	"slices"
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/search"
	"vermilion/internal/search/analysis"
	"vermilion/internal/search/expression"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/ft/document"
)

// together is of how many hits the keys are locked at the same time, so that a reply shows one moment of the data. Of
// more, each is as it was when its turn came.
const together = 100

// write replies hits. It says false if one of them is no longer what was found: then the search has to be repeated.
// The last time such a hit is shown as it is now, in the place where it was found, unless it matches no more. A
// reply that needs only doc values shows the snapshot, whatever has changed since.
func (f *find) write(v *document.Viewer, to *resp.Writer, found *search.Result, last bool) (whole bool) {
	whole = true
	from := to.Mark()
	mark, written, gone, outdated := f.begin(to, found), 0, 0, 0
	locked := together
	if f.excerpts.wanted() { // to find words in long texts takes a while
		locked = 1
	}
	for part := range slices.Chunk(found.Hits, locked) {
		keys := make([]keyspace.Key, len(part))
		for i := range part {
			keys[i] = v.Space().Key(part[i].Key)
		}
		f.lockKeys(v, keys, func() {
			for i := range part {
				switch changed := f.keysNeeded && !f.edition.IsLive(&part[i]); {
				case changed && !last:
					whole = false
				case changed && !f.stillMatches(v, keys[i]): // the total stays that of the snapshot
					part[i].Key = nil
					outdated++
				case !v.ServesKey(keys[i]) || f.keysNeeded && v.IsExpired(keys[i]):
					part[i].Key = nil
					gone++
				case f.budget.Reply(len(to.Buf) - from):
					f.hit(v, keys[i], to, &part[i])
					written++
				}
			}
		})
		if !f.fits(to, from) {
			return true
		}
	}
	if gone+outdated > 0 {
		found.Hits = slices.DeleteFunc(found.Hits, func(h search.Hit) bool { return h.Key == nil })
		found.Total -= gone
		to.Buf = to.Buf[:from]
		return f.write(v, to, found, last)
	}
	f.end(to, found, mark, written)
	return whole
}

// lockKeys calls write with what it needs to show some hits: their keys locked, or only the gate.
func (f *find) lockKeys(v *document.Viewer, keys []keyspace.Key, write func()) {
	if f.keysNeeded {
		v.WithKeys(keys, write)
	} else {
		v.WithGate(write)
	}
}

// fits reports whether the budget still holds with the reply that begins at from. If not, the reply becomes its error.
func (r *request) fits(to *resp.Writer, from int) bool { return replyFits(&r.budget, to, from) }

// begin writes what stands in front of the hits.
func (f *find) begin(to *resp.Writer, found *search.Result) (mark int) {
	if f.whole != nil {
		return beginHits(to, found)
	}
	if to.Proto != 3 {
		mark = to.Mark()
		total := found.Total
		if f.unranked { // as many as were found when the number is written: the first
			total = min(total, 1)
		}
		to.Int(int64(total))
		return mark
	}
	to.Map(5)
	to.Status("attributes")
	to.Array(0)
	to.Status("format")
	to.Status(strings.ToUpper(f.format))
	to.Status("results")
	return to.Mark()
}

// end writes what stands behind them.
func (f *find) end(to *resp.Writer, found *search.Result, mark, written int) {
	if f.whole != nil {
		to.SetArray(mark, 2+written)
		return
	}
	if to.Proto != 3 {
		each := 2
		for _, on := range []bool{f.scores, f.numbers, f.payloads, f.sortKeys} {
			if on {
				each++
			}
		}
		if f.noContent {
			each--
		}
		to.SetArray(mark, 1+each*written)
		return
	}
	to.SetArray(mark, written)
	to.Status("total_results")
	to.Int(int64(found.Total))
	writeWarnings(to, "warning", f.warningOf(found.TimedOut, found.Truncated))
}

// timeoutWarning is the warning of a partial result. Unlike errors, warnings have no code.
const timeoutWarning = "Timeout limit was reached"

// warningOf says in RESP3 why a search has not found all that there is; "" if it has.
func (f *find) warningOf(late, cut bool) string {
	switch {
	case f.onOOM == config.OnOOMReturn:
		return "Coordinator failed to execute the query due to insufficient memory"
	case f.incomplete:
		return "Index contains partial data due to an indexing failure caused by insufficient memory"
	case late:
		return timeoutWarning
	case cut:
		return "Max prefix expansions limit was reached"
	}
	return ""
}

func writeWarnings(to *resp.Writer, name, warning string) {
	to.Status(name)
	if warning == "" {
		to.Array(0)
		return
	}
	to.Array(1)
	to.Status(warning)
}

// hit writes one hit: see lockKeys.
func (f *find) hit(v *document.Viewer, k keyspace.Key, to *resp.Writer, h *search.Hit) {
	if f.whole != nil {
		f.hitOfPart(v, k, to, h)
		return
	}
	names := to.Proto == 3
	mark, n := to.Mark(), 1
	name := func(text string) {
		n++
		if names {
			to.Status(text)
		}
	}
	if names {
		to.Status("id")
	}
	to.Bulk(h.Key)
	if f.scores {
		name("score")
		if f.explain && h.Explanation != nil {
			to.Array(2)
		}
		to.Double(h.Score)
		if f.explain && h.Explanation != nil {
			writeExplanation(to, h.Explanation)
		}
	}
	if f.numbers {
		name("raw_id")
		to.Int(int64(h.ID))
	}
	if f.payloads {
		name("payload")
		writeText(to, h.Payload)
	}
	if f.sortKeys {
		name("sortkey")
		writeSortKey(to, f.sortValueOf(v, k, h))
	}
	if !f.noContent {
		name("extra_attributes")
		f.fields(v, k, to, h)
	}
	if names {
		to.Status("values")
		to.Array(0)
		to.SetMap(mark, n+1)
	}
}

// writeExplanation writes how a score came about.
func writeExplanation(to *resp.Writer, of *search.Explanation) {
	if len(of.Children) == 0 {
		to.Status(of.Text)
		return
	}
	to.Array(2)
	to.Status(of.Text)
	to.Array(len(of.Children))
	for i := range of.Children {
		writeExplanation(to, &of.Children[i])
	}
}

// sortKeyOf is what a hit was sorted by.
func (f *find) sortKeyOf(v *document.Viewer, k keyspace.Key, h *search.Hit) (key sortKey) {
	switch {
	case f.order.field >= 0:
		d := f.open(v, k, h, 1)
		readSortKey(&d, f.order.field, &key)
	case f.order.distance != "":
		key.number, key.has = distanceOf(h, f.order.distance)
	}
	return key
}

// sortValueOf is the same as a value.
func (f *find) sortValueOf(v *document.Viewer, k keyspace.Key, h *search.Hit) expression.Value {
	key := f.sortKeyOf(v, k, h)
	switch {
	case !key.has:
		return expression.Value{}
	case f.order.field >= 0 && f.schemaField(f.order.field).Kind != schema.Numeric:
		return expression.TextValue(string(key.text))
	}
	return expression.NumberValue(key.number)
}

// writeSortKey writes what a hit or a row was sorted by: numbers begin with #, texts with $.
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

// fields writes the fields that the reply shall have.
func (f *find) fields(v *document.Viewer, k keyspace.Key, to *resp.Writer, h *search.Hit) {
	mark, n := to.Mark(), 0
	d := f.open(v, k, h, f.shownIn())
	d.ChargeTo(&f.budget)
	add := func(name string, value []byte) {
		if !f.budget.Reply(len(to.Buf) - mark) {
			return
		}
		if f.excerpts.wanted() {
			value = f.excerpt(&d, h, name, value)
			if value == nil { // an empty text is not null
				value = []byte{}
			}
		}
		to.BulkString(name)
		f.writeValue(to, value)
		n++
	}
	addDistance := func(name string, distance float64) {
		if !f.expanded() {
			add(name, expression.AppendNumber(f.digits[:0], distance))
			return
		}
		to.BulkString(name)
		writeNumber(to, distance)
		n++
	}
	if !f.returnsSet {
		for _, distance := range h.Distances {
			addDistance(distance.Name, distance.Value)
		}
		f.all(&d, add)
	}
	for _, distance := range h.Distances { // they come first, as in Redis, wherever RETURN names them
		for _, r := range f.returns {
			if r.name == distance.Name {
				addDistance(r.as, distance.Value)
			}
		}
	}
	for _, r := range f.returns {
		if _, isDistance := distanceOf(h, r.name); isDistance {
			continue
		}
		if r.name == "__key" {
			add(r.as, h.Key)
		} else if value, ok := d.Value(r.name); ok {
			add(r.as, value)
		} else if r.as == f.sortBy && f.order.field >= 0 { // the name stands for what was sorted by
			if value, ok := d.Value(f.sortBy); ok {
				add(r.as, value)
			}
		}
	}
	to.SetMap(mark, n)
}

// all calls add with all that a document has. What it was sorted by comes first; if the schema has another name for it,
// or it is a part of a JSON document, it comes once more.
func (f *find) all(d *document.View, add func(name string, value []byte)) {
	if f.order.field < 0 || !d.Exists() {
		d.VisitFields(add)
		return
	}
	if f.Schema.JSON || f.sortBy != f.schemaField(f.order.field).Identifier {
		if value, ok := d.Value(f.sortBy); ok {
			if by := f.schemaField(f.order.field); by.Sortable && !by.Unnormalized {
				value = normalized(value)
			}
			add(f.sortBy, value)
		}
		d.VisitFields(add)
		return
	}
	if first, ok := d.HashField(f.sortBy); ok {
		add(f.sortBy, first.Value())
	}
	d.VisitFields(func(name string, value []byte) {
		if name != f.sortBy {
			add(name, value)
		}
	})
}

// sortKey reads the value of a field by which documents are sorted.
func readSortKey(d *document.View, field int, key *sortKey) {
	f := d.SchemaField(field)
	value, ok := d.SortValue(field)
	if !ok {
		return
	}
	if value == nil { // null comes before all other values
		key.has, key.number = true, math.Inf(-1)
		return
	}
	if f.Kind == schema.Numeric {
		key.number, key.has = num.ParseFloat(value)
		return
	}
	key.has, key.text = true, bytes.Clone(value)
	if f.Sortable && !f.Unnormalized {
		key.text = normalized(key.text)
	}
}

// normalized is a text as it is sorted.
func normalized(value []byte) []byte { return analysis.Fold([]byte{}, value) }

// writeText writes a value, of which nil is null.
func writeText(to *resp.Writer, value []byte) {
	if value == nil {
		to.Null()
	} else {
		to.Bulk(value)
	}
}
