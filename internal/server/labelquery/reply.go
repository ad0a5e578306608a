package labelquery

import (
	"bytes"
	"iter"
	"slices"

	"vermilion/internal/net/resp"
	"vermilion/internal/types/timeseries"
)

// reply writes the reply for the series that the query has found, or for err if that is not nil.
func (q *query) reply(out *resp.Writer, found []series, err error) {
	if err != nil {
		out.Error(err.Error())
		return
	}
	r := replier{Writer: out, query: q, start: len(out.Buf)}
	switch {
	case q.subject == keyNames:
		r.keys(found)
	case q.subject == labelNames || q.subject == labelValues:
		r.labelWords(found)
	case q.subject == lastSamples:
		r.lastSamples(found)
	case q.grouping == nil:
		r.ranges(found)
	default:
		r.groups(q.grouping.split(found))
	}
	if !r.fits() {
		out.Buf = out.Buf[:r.start]
		out.Error(q.budget.Err().Error())
	}
}

// replier writes a reply. It stops early if the reply exceeds the query's budget.
type replier struct {
	*resp.Writer
	query *query
	start int // offset of the reply in Buf
}

func (r replier) fits() bool { return r.query.budget.Reply(len(r.Buf) - r.start) }

func (r replier) keys(found []series) {
	r.Set(len(found))
	for _, s := range found {
		r.Bulk(s.key)
	}
}

// words iterates over the strings that labels contribute to the result of TS.QUERYLABELS.
func (r *request) words(labels timeseries.Labels) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for name, value := range labels.All() {
			switch {
			case r.subject == labelNames && !yield(name):
				return
			case r.subject == labelValues && bytes.Equal(name, r.label) && !yield(value):
				return
			}
		}
	}
}

func (r replier) labelWords(found []series) {
	var words [][]byte
	for _, s := range found {
		words = slices.AppendSeq(words, r.query.words(s.labels))
	}
	slices.SortFunc(words, bytes.Compare)
	words = slices.CompactFunc(words, bytes.Equal)
	r.Set(len(words))
	for _, word := range words {
		r.Bulk(word)
	}
}

// beginEntries begins n entries: a map in RESP3, and in RESP2 an array with one array for each entry.
func (r replier) beginEntries(n int) {
	if r.Proto == 3 {
		r.Map(n)
	} else {
		r.Array(n)
	}
}

// beginSeries begins the entry of a series with its key. In RESP2 the entry has the labels and the samples. In RESP3 it
// has numFields fields.
func (r replier) beginSeries(key []byte, numFields int) {
	if r.Proto == 3 {
		r.Bulk(key)
		r.Array(numFields)
	} else {
		r.Array(3)
		r.Bulk(key)
	}
}

// labels writes the labels that the request asks for.
func (r replier) labels(labels timeseries.Labels) {
	if r.query.withLabels {
		timeseries.WriteLabels(r.Writer, labels)
		return
	}
	r.beginEntries(len(r.query.selectedLabels))
	for _, wanted := range r.query.selectedLabels {
		if r.Proto != 3 {
			r.Array(2)
		}
		r.selectedLabel(labels, wanted)
	}
}

// selectedLabel writes a name and a value. As in RedisTimeSeries, and unlike in a filter, case does not matter.
func (r replier) selectedLabel(labels timeseries.Labels, wanted []byte) {
	for name, value := range labels.All() {
		if bytes.EqualFold(name, wanted) {
			r.Bulk(name)
			r.Bulk(value)
			return
		}
	}
	r.Bulk(wanted)
	r.Null()
}

func (r replier) lastSamples(found []series) {
	r.beginEntries(len(found))
	for i := 0; i < len(found) && r.fits(); i++ {
		s := &found[i]
		r.beginSeries(s.key, 2)
		r.labels(s.labels)
		if len(s.rows.Times) == 0 {
			r.Array(0)
		} else {
			timeseries.WriteSample(r.Writer, s.rows.Times[0], s.rows.Values[0])
		}
	}
}

func (r replier) ranges(found []series) {
	var aggregators [][]byte
	for _, a := range r.query.span.Aggregators {
		aggregators = append(aggregators, []byte(a.String()))
	}
	r.beginEntries(len(found))
	for i := 0; i < len(found) && r.fits(); i++ {
		s := &found[i]
		r.beginSeries(s.key, 3)
		r.labels(s.labels)
		if r.Proto == 3 {
			r.metadata("aggregators", aggregators...)
		}
		r.rows(s.rows)
	}
}

// groups writes each group like a series. The reducer and the keys of the members appear as labels, and in RESP3 as
// fields of their own.
func (r replier) groups(groups []group) {
	g := r.query.grouping
	reducer := []byte(g.reducer.String())
	r.beginEntries(len(groups))
	for i := 0; i < len(groups) && r.fits(); i++ {
		var keys [][]byte
		for _, s := range groups[i].members {
			keys = append(keys, s.key)
		}
		labels := timeseries.Labels(nil).Append(g.label, groups[i].value)
		if r.Proto != 3 || !r.query.withLabels {
			labels = labels.Append([]byte("__reducer__"), reducer)
			labels = labels.Append([]byte("__source__"), bytes.Join(keys, []byte(",")))
		}
		r.beginSeries(slices.Concat(g.label, []byte("="), groups[i].value), 4)
		r.labels(labels)
		if r.Proto == 3 {
			r.metadata("reducers", reducer)
			r.metadata("sources", keys...)
		}
		r.rows(g.reduce(groups[i].members))
	}
}

// metadata writes a map with one entry, whose value is a list.
func (r replier) metadata(name string, values ...[]byte) {
	r.Map(1)
	r.BulkString(name)
	r.Array(len(values))
	for _, value := range values {
		r.Bulk(value)
	}
}

func (r replier) rows(rows timeseries.Rows) {
	width := r.query.span.Width()
	r.Array(len(rows.Times))
	for i := 0; i < len(rows.Times) && r.fits(); i++ {
		timeseries.WriteSample(r.Writer, rows.Times[i], rows.Values[i*width:][:width]...)
	}
}
