package ft

import (
	"cmp"
	"math"
	"slices"

	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/aggregate"
	"vermilion/internal/search/exec"
	"vermilion/internal/search/query"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// For FT.AGGREGATE and FT.HYBRID, the masters send their matching documents with the fields that the pipeline needs.
// The coordinator runs the whole pipeline, so every step gives the same result as on a single server. As a pushdown,
// the masters also run the steps up to the first GROUPBY, SORTBY or LIMIT, and omit the documents that cannot be in the
// result.

// aggregateCluster handles FT.AGGREGATE on the coordinator.
func (s *Search) aggregateCluster(session *engine.Session, c *command.Ctx) {
	s.gather(session, c, s.parseClusterAggregate)
}

// parseClusterAggregate is the queryParser of FT.AGGREGATE.
func (s *Search) parseClusterAggregate(ix *registry.Index, args [][]byte, proto int) (distributedQuery, error) {
	a, err := s.parseAggregate(ix, args)
	if err == nil {
		err = a.checkFormat(proto)
	}
	return &clusterAggregation{a, s, ix}, err
}

// clusterAggregation is an FT.AGGREGATE on the coordinator.
type clusterAggregation struct {
	*aggregation
	s  *Search
	ix *registry.Index
}

// merge implements distributedQuery.
func (q *clusterAggregation) merge(partials []resp.Value, to *resp.Writer) {
	docs, flags := newRemoteDocuments(q.plan, q.request), int64(0)
	var rows []resp.Value
	for _, partial := range partials {
		flags |= partial.Elems[0].Int
		q.plan.AddSkipped(int(partial.Elems[1].Int))
		rows = append(rows, partial.Elems[2:]...)
	}
	hits := docs.addRows(rows)
	if knn, ok := q.root.(*query.KNN); ok {
		hits = keepNearest(hits, knn)
	}
	q.rows, q.timedOut, q.truncated = q.plan.Rows(hits, docs), flags&partialTimedOut != 0, flags&partialTruncated != 0
	if q.steps.Cursor == nil {
		q.write(to, config.MaxSearchRows)
		return
	}
	q.retain(hits)
	q.retained += sizeOfReplies(rows)
	var cursor *cursor
	var err error = query.Error(registry.ErrNoIndex(q.ix.Name))
	q.s.peers.WithGate(func() {
		if !q.gen.Dropped() {
			cursor, err = q.s.openCursor(q.ix, q.aggregation)
		}
	})
	if err != nil {
		to.Error(err.Error())
		return
	}
	q.s.cursors.closeOnPanic(cursor, func() { q.s.cursors.reply(cursor, to) })
}

// keepNearest sorts hits by ascending distance and returns the first K.
func keepNearest(hits []exec.Hit, knn *query.KNN) []exec.Hit {
	sortByDistance(hits, knn.DistanceField)
	return hits[:min(knn.K, len(hits))]
}

func sortByDistance(hits []exec.Hit, as string) {
	slices.SortStableFunc(hits, func(a, b exec.Hit) int {
		x, _ := distanceOf(&a, as)
		y, _ := distanceOf(&b, as)
		return cmp.Compare(x, y)
	})
}

// aggregatePartial handles FT.AGGREGATE from a coordinator.
func (s *Search) aggregatePartial(session *engine.Session, c *command.Ctx) {
	s.replyPartial(session, c, s.parsePartialAggregate)
}

// parsePartialAggregate is the partialParser of FT.AGGREGATE.
func (s *Search) parsePartialAggregate(ix *registry.Index, args [][]byte) (*searchQuery, replyFunc, error) {
	a, err := s.parseAggregate(ix, args)
	if err != nil {
		return nil, nil, err
	}
	s.applyShardRatio(a.root)
	pushdown := &aggregation{searchQuery: a.searchQuery}
	if _, knn := a.root.(*query.KNN); !knn { // no pushdown for KNN: only the coordinator can determine the K nearest
		pushdown.steps = a.steps.Pushdown()
	}
	pushdown.steps.Budget = a.steps.Budget
	pushdown.plan, err = pushdown.steps.Plan(a.gen.Schema, a.computedProperties())
	return a.searchQuery, func(v *document.Viewer, to *resp.Writer) { a.writePartial(pushdown, v, to) }, err
}

// writePartial runs the pushdown and writes the partial result: its partialFlags, the number of omitted documents, and
// a row for each remaining document.
func (a *aggregation) writePartial(pushdown *aggregation, v *document.Viewer, to *resp.Writer) {
	from := to.Mark()
	if !pushdown.execute(v, to) {
		return
	}
	hits := pushdown.rows.Hits()
	pushdown.finishRows()
	if err := pushdown.rows.Err(); err != nil {
		to.Error(err.Error())
		return
	}
	a.viewer = v
	to.Int(partialFlags(pushdown.timedOut, pushdown.truncated))
	to.Int(int64(pushdown.rows.Total() - len(hits)))
	to.SetArray(from, 2+a.writeHitRows(to, hits))
	a.fits(to, from)
}

// writeHitRows writes one row per hit for the coordinator, and returns the number of rows. Deleted documents are
// skipped.
//
// A row consists of the key, the score, the names and values of the distances, and an array of the fields that the plan
// requires. A missing field is a RESP null, and a JSON null is the integer 0. If the plan loads whole documents, that
// array continues with all field names and values.
func (a *aggregation) writeHitRows(to *resp.Writer, hits []exec.Hit) (sent int) {
	fields, all := a.plan.RequiredFields()
	values := make([]*[]byte, len(fields))
	start := to.Mark()
	for i := 0; i < len(hits) && a.budget.Reply(len(to.Buf)-start); i++ {
		hit, from := &hits[i], to.Mark()
		to.Array(4)
		to.Bulk(hit.Key)
		to.Int(int64(math.Float64bits(hit.Score)))
		to.Array(2 * len(hit.Distances))
		for _, d := range hit.Distances {
			to.BulkString(d.Name)
			to.Int(int64(math.Float64bits(d.Value)))
		}
		clear(values)
		size := 0
		exists := len(fields) == 0 || a.Load(hit, fields, func(i int, value, _ []byte) {
			size += len(value)
			if a.budget.Reply(size) {
				values[i] = &value
			}
		})
		mark, n := to.Mark(), len(fields)
		for _, value := range values {
			if value == nil {
				to.Null()
			} else {
				writeRowValue(to, *value)
			}
		}
		if exists && all {
			exists = a.LoadAll(hit, func(name string, value []byte) {
				to.BulkString(name)
				writeRowValue(to, value)
				n += 2
			})
		}
		if !exists {
			to.Buf = to.Buf[:from]
			continue
		}
		to.SetArray(mark, n)
		sent++
	}
	return sent
}

func writeRowValue(to *resp.Writer, value []byte) {
	if value == nil {
		to.Int(0)
	} else {
		to.Bulk(value)
	}
}

// remoteDocuments implements aggregate.Documents on the rows that the masters have sent.
type remoteDocuments struct {
	fields map[aggregate.Field]int // position of each field in a row's array of fields
	// rows holds each document's array of fields, indexed by the ID of the document's hit.
	rows    [][]resp.Value
	idByKey map[string]uint64
	request *request
}

func newRemoteDocuments(p *aggregate.Plan, r *request) *remoteDocuments {
	fields, _ := p.RequiredFields()
	d := &remoteDocuments{fields: map[aggregate.Field]int{}, idByKey: map[string]uint64{}, request: r}
	for i, f := range fields {
		d.fields[f] = i
	}
	return d
}

// addRows adds rows written by writeHitRows, and returns a hit for each.
func (d *remoteDocuments) addRows(rows []resp.Value) (hits []exec.Hit) {
	for _, row := range rows {
		fields := row.Elems
		key := fields[0].Str
		id, known := d.idByKey[key]
		if !known {
			id = uint64(len(d.rows))
			d.idByKey[key], d.rows = id, append(d.rows, fields[3].Elems)
		}
		hit := exec.Hit{ID: id, Key: []byte(key), Score: decodeFloat(fields[1])}
		for i := 0; i < len(fields[2].Elems); i += 2 {
			distance := exec.Distance{Name: fields[2].Elems[i].Str, Value: decodeFloat(fields[2].Elems[i+1])}
			hit.Distances = append(hit.Distances, distance)
		}
		hits = append(hits, hit)
	}
	return hits
}

func decodeRowValue(v resp.Value) []byte {
	if v.Type == resp.TypeInt {
		return nil
	}
	return []byte(v.Str)
}

// Load implements aggregate.Documents.
func (d *remoteDocuments) Load(hit *exec.Hit, fields []aggregate.Field, set func(i int, value, first []byte)) bool {
	for i, f := range fields {
		if v := d.rows[hit.ID][d.fields[f]]; !v.Null {
			value := decodeRowValue(v)
			set(i, value, d.request.firstElement(value))
		}
	}
	return true
}

// LoadAll implements aggregate.Documents.
func (d *remoteDocuments) LoadAll(hit *exec.Hit, set func(name string, value []byte)) bool {
	all := d.rows[hit.ID][len(d.fields):]
	for i := 0; i < len(all); i += 2 {
		set(all[i].Str, decodeRowValue(all[i+1]))
	}
	return true
}
