package ft

import (
	"slices"
	"strings"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/exec"
	"vermilion/internal/search/expression"
	"vermilion/internal/server/ft/document"
)

// hitsPerLock is the number of hits whose keys are locked together. A reply of up to this many hits shows the keys at
// one point in time. A larger reply reads them in batches.
const hitsPerLock = 100

// write writes the reply of FT.SEARCH. It returns false if a hit has changed since the search, in which case the search
// must be repeated.
//
// On the last attempt, a changed hit keeps its rank and shows its current contents, or is omitted if it no longer
// matches. A reply that needs only doc values shows the snapshot and ignores later changes.
func (q *searchQuery) write(v *document.Viewer, to *resp.Writer, found *exec.Result, last bool) (consistent bool) {
	consistent = true
	from := to.Mark()
	mark, written, missing, outdated := q.writeHeader(to, found), 0, 0, 0
	batchSize := hitsPerLock
	if q.highlights.enabled() { // highlighting long texts is slow, so hold the locks briefly
		batchSize = 1
	}
	for batch := range slices.Chunk(found.Hits, batchSize) {
		keys := make([]keyspace.Key, len(batch))
		for i := range batch {
			keys[i] = v.Space().Key(batch[i].Key)
		}
		q.withKeys(v, keys, func() {
			for i := range batch {
				switch changed := q.keysNeeded && !q.gen.IsLive(&batch[i]); {
				case changed && !last:
					consistent = false
				case changed && !q.stillMatches(v, keys[i]): // the total remains that of the snapshot
					batch[i].Key = nil
					outdated++
				case !v.ServesKey(keys[i]) || q.keysNeeded && v.IsExpired(keys[i]):
					batch[i].Key = nil
					missing++
				case q.budget.Reply(len(to.Buf) - from):
					q.writeHit(v, keys[i], to, &batch[i])
					written++
				}
			}
		})
		if !q.fits(to, from) {
			return true
		}
	}
	if missing+outdated > 0 {
		found.Hits = slices.DeleteFunc(found.Hits, func(h exec.Hit) bool { return h.Key == nil })
		found.Total -= missing
		to.Buf = to.Buf[:from]
		return q.write(v, to, found, last)
	}
	q.writeFooter(to, found, mark, written)
	return consistent
}

// withKeys calls write with the gate held, and with the keys locked if the reply reads them.
func (q *searchQuery) withKeys(v *document.Viewer, keys []keyspace.Key, write func()) {
	if q.keysNeeded {
		v.WithKeys(keys, write)
	} else {
		v.WithGate(write)
	}
}

// fits calls replyFits with the request's budget.
func (r *request) fits(to *resp.Writer, from int) bool { return replyFits(&r.budget, to, from) }

// writeHeader writes the part of the reply before the hits, and returns the mark for writeFooter.
func (q *searchQuery) writeHeader(to *resp.Writer, found *exec.Result) (mark int) {
	if q.client != nil {
		return writePartialHeader(to, found)
	}
	if to.Proto != 3 {
		mark = to.Mark()
		total := found.Total
		if q.unranked { // Redis writes the total when it has found only the first hit
			total = min(total, 1)
		}
		to.Int(int64(total))
		return mark
	}
	to.Map(5)
	to.Status("attributes")
	to.Array(0)
	to.Status("format")
	to.Status(strings.ToUpper(q.format))
	to.Status("results")
	return to.Mark()
}

// writeFooter completes the reply after the hits.
func (q *searchQuery) writeFooter(to *resp.Writer, found *exec.Result, mark, written int) {
	if q.client != nil {
		to.SetArray(mark, 2+written)
		return
	}
	if to.Proto != 3 {
		each := 2
		for _, on := range []bool{q.scores, q.rawIDs, q.payloads, q.sortKeys} {
			if on {
				each++
			}
		}
		if q.noContent {
			each--
		}
		to.SetArray(mark, 1+each*written)
		return
	}
	to.SetArray(mark, written)
	to.Status("total_results")
	to.Int(int64(found.Total))
	writeWarnings(to, "warning", q.warningFor(found.TimedOut, found.Truncated))
}

// timeoutWarning is the warning of a partial result. Unlike errors, warnings have no code.
const timeoutWarning = "Timeout limit was reached"

// warningFor returns the RESP3 warning that explains an incomplete result, or "" if the result is complete.
func (q *searchQuery) warningFor(timedOut, truncated bool) string {
	switch {
	case q.onOOM == config.OnOOMReturn:
		return "Coordinator failed to execute the query due to insufficient memory"
	case q.incomplete:
		return "Index contains partial data due to an indexing failure caused by insufficient memory"
	case timedOut:
		return timeoutWarning
	case truncated:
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

// writeHit writes one hit. It must be called within withKeys.
func (q *searchQuery) writeHit(v *document.Viewer, k keyspace.Key, to *resp.Writer, h *exec.Hit) {
	if q.client != nil {
		q.writePartialHit(v, k, to, h)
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
	if q.scores {
		name("score")
		if q.explain && h.Explanation != nil {
			to.Array(2)
		}
		to.Double(h.Score)
		if q.explain && h.Explanation != nil {
			writeExplanation(to, h.Explanation)
		}
	}
	if q.rawIDs {
		name("raw_id")
		to.Int(int64(h.ID))
	}
	if q.payloads {
		name("payload")
		writeText(to, h.Payload)
	}
	if q.sortKeys {
		name("sortkey")
		writeSortKey(to, q.sortValueOf(v, k, h))
	}
	if !q.noContent {
		name("extra_attributes")
		q.writeFields(v, k, to, h)
	}
	if names {
		to.Status("values")
		to.Array(0)
		to.SetMap(mark, n+1)
	}
}

// writeExplanation writes the tree of EXPLAINSCORE.
func writeExplanation(to *resp.Writer, explanation *exec.Explanation) {
	if len(explanation.Children) == 0 {
		to.Status(explanation.Text)
		return
	}
	to.Array(2)
	to.Status(explanation.Text)
	to.Array(len(explanation.Children))
	for i := range explanation.Children {
		writeExplanation(to, &explanation.Children[i])
	}
}

// writeFields writes the requested fields of a hit.
func (q *searchQuery) writeFields(v *document.Viewer, k keyspace.Key, to *resp.Writer, h *exec.Hit) {
	mark, n := to.Mark(), 0
	d := q.openHit(v, k, h, q.replyDialect())
	d.ChargeTo(&q.budget)
	add := func(name string, value []byte) {
		if !q.budget.Reply(len(to.Buf) - mark) {
			return
		}
		if q.highlights.enabled() {
			value = q.highlightField(&d, h, name, value)
			if value == nil { // an empty string, not null
				value = []byte{}
			}
		}
		to.BulkString(name)
		q.writeValue(to, value)
		n++
	}
	addDistance := func(name string, distance float64) {
		if !q.expanded() {
			add(name, expression.AppendNumber(q.digits[:0], distance))
			return
		}
		to.BulkString(name)
		writeNumber(to, distance)
		n++
	}
	if !q.returnsSet {
		for _, distance := range h.Distances {
			addDistance(distance.Name, distance.Value)
		}
		q.visitAllFields(&d, add)
	}
	for _, distance := range h.Distances { // as in Redis, distances come first regardless of the order in RETURN
		for _, r := range q.returns {
			if r.name == distance.Name {
				addDistance(r.as, distance.Value)
			}
		}
	}
	for _, r := range q.returns {
		if _, isDistance := distanceOf(h, r.name); isDistance {
			continue
		}
		if r.name == "__key" {
			add(r.as, h.Key)
		} else if value, ok := d.Value(r.name); ok {
			add(r.as, value)
		} else if r.as == q.sortBy && q.order.field >= 0 { // the alias refers to the sort field
			if value, ok := d.Value(q.sortBy); ok {
				add(r.as, value)
			}
		}
	}
	to.SetMap(mark, n)
}

// visitAllFields calls add for every field of a document, starting with the sort field. The sort field appears twice if
// it has an alias in the schema or is part of a JSON document.
func (q *searchQuery) visitAllFields(d *document.View, add func(name string, value []byte)) {
	if q.order.field < 0 || !d.Exists() {
		d.VisitFields(add)
		return
	}
	if q.Schema.JSON || q.sortBy != q.schemaField(q.order.field).Identifier {
		if value, ok := d.Value(q.sortBy); ok {
			if field := q.schemaField(q.order.field); field.Sortable && !field.Unnormalized {
				value = normalized(value)
			}
			add(q.sortBy, value)
		}
		d.VisitFields(add)
		return
	}
	if first, ok := d.HashField(q.sortBy); ok {
		add(q.sortBy, first.Value())
	}
	d.VisitFields(func(name string, value []byte) {
		if name != q.sortBy {
			add(name, value)
		}
	})
}

// writeText writes a bulk string, or null if value is nil.
func writeText(to *resp.Writer, value []byte) {
	if value == nil {
		to.Null()
	} else {
		to.Bulk(value)
	}
}
