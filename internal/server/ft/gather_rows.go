package ft

import (
	"cmp"
	"math"
	"slices"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/search"
	"vermilion/internal/search/aggregate"
	"vermilion/internal/search/query"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// For FT.AGGREGATE and FT.HYBRID the masters send the documents that they have found, with the fields that the steps
// need. All steps are done by the node that was asked: so each of them gives what it gives on one server. Up to the
// first GROUPBY, SORTBY or LIMIT the masters do them, too, to find out which documents can't be in the result, and keep
// these.

// aggregateAll is FT.AGGREGATE of a client that wants the documents of all nodes.
func (s *Search) aggregateAll(session *engine.Session, c *command.Ctx) {
	s.gather(session, c, s.readSteps)
}

// readSteps is a reading.
func (s *Search) readSteps(ix *registry.Index, args [][]byte, proto int) (question, error) {
	a, err := s.understandSteps(ix, args)
	if err == nil {
		err = a.checkFormat(proto)
	}
	return &allRows{a, s, ix}, err
}

// allRows is an aggregation of the documents of all nodes.
type allRows struct {
	*aggregation
	s  *Search
	ix *registry.Index
}

// answer implements question.
func (q *allRows) answer(parts []resp.Value, to *resp.Writer) {
	docs, short := newFetched(q.plan, q.request), int64(0)
	var rows []resp.Value
	for _, part := range parts {
		short |= part.Elems[0].Int
		q.plan.AddSkipped(int(part.Elems[1].Int))
		rows = append(rows, part.Elems[2:]...)
	}
	hits := docs.take(rows)
	if near, ok := q.root.(*query.KNN); ok {
		hits = nearestOf(hits, near)
	}
	q.rows, q.late, q.cut = q.plan.Rows(hits, docs), short&partLate != 0, short&partCut != 0
	if q.steps.Cursor == nil {
		q.write(to, config.MostRows)
		return
	}
	q.retain(hits)
	q.retained += sizeOfReplies(rows)
	var cursor *cursor
	var err error = query.Error(registry.ErrNoIndex(q.ix.Name))
	q.s.peers.WithGate(func() {
		if !q.edition.Dropped() {
			cursor, err = q.s.openCursor(q.ix, q.aggregation)
		}
	})
	if err != nil {
		to.Error(err.Error())
		return
	}
	q.s.cursors.endOnPanic(cursor, func() { q.s.cursors.reply(cursor, to) })
}

// nearestOf leaves the nearest of some documents, the nearest first.
func nearestOf(hits []search.Hit, near *query.KNN) []search.Hit {
	sortByDistance(hits, near.DistanceField)
	return hits[:min(near.K, len(hits))]
}

func sortByDistance(hits []search.Hit, as string) {
	slices.SortStableFunc(hits, func(a, b search.Hit) int {
		x, _ := distanceOf(&a, as)
		y, _ := distanceOf(&b, as)
		return cmp.Compare(x, y)
	})
}

// aggregatePart is FT.AGGREGATE of another node.
func (s *Search) aggregatePart(session *engine.Session, c *command.Ctx) {
	s.replyPart(session, c, s.readStepsPart)
}

// readStepsPart is a partReading.
func (s *Search) readStepsPart(ix *registry.Index, args [][]byte) (*find, func(*document.Viewer, *resp.Writer), error) {
	a, err := s.understandSteps(ix, args)
	if err != nil {
		return nil, nil, err
	}
	s.applyShardRatio(a.root)
	ahead := &aggregation{find: a.find}
	if _, near := a.root.(*query.KNN); !near { // which of these count only all nodes together know
		ahead.steps = a.steps.Pushdown()
	}
	ahead.steps.Budget = a.steps.Budget
	ahead.plan, err = ahead.steps.Plan(a.edition.Schema, a.computed())
	return a.find, func(v *document.Viewer, to *resp.Writer) { a.part(ahead, v, to) }, err
}

// part writes what may not be all, how many documents were left out, and a row for each other one.
func (a *aggregation) part(ahead *aggregation, v *document.Viewer, to *resp.Writer) {
	from := to.Mark()
	if !ahead.begin(v, to) {
		return
	}
	hits := ahead.rows.Hits()
	ahead.finishRows()
	if err := ahead.rows.Err(); err != nil {
		to.Error(err.Error())
		return
	}
	a.v = v
	to.Int(shortfall(ahead.late, ahead.cut))
	to.Int(int64(ahead.rows.Total() - len(hits)))
	to.SetArray(from, 2+a.send(to, hits))
	a.fits(to, from)
}

// send writes hits for another node, with what the plan needs of their documents, and returns how many. Documents that
// are gone are left out. A row is the key, the score, the distances with their names, and the values of the fields:
// null for one that the document has not, and 0 for one that is null. Behind these is all that the document has, with
// names, if the plan needs that.
func (a *aggregation) send(to *resp.Writer, hits []search.Hit) (sent int) {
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
		there := len(fields) == 0 || a.Load(hit, fields, func(i int, value, _ []byte) {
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
				sendValue(to, *value)
			}
		}
		if there && all {
			there = a.LoadAll(hit, func(name string, value []byte) {
				to.BulkString(name)
				sendValue(to, value)
				n += 2
			})
		}
		if !there {
			to.Buf = to.Buf[:from]
			continue
		}
		to.SetArray(mark, n)
		sent++
	}
	return sent
}

func sendValue(to *resp.Writer, value []byte) {
	if value == nil {
		to.Int(0)
	} else {
		to.Bulk(value)
	}
}

// fetched are documents of other nodes, as a pipeline.Documents.
type fetched struct {
	fields map[aggregate.Field]int // where each stands in a row
	// rows has for each document what stands in its row behind the distances. Its hit's ID is the index.
	rows   [][]resp.Value
	places map[string]uint64
	of     *request
}

func newFetched(p *aggregate.Plan, of *request) *fetched {
	fields, _ := p.RequiredFields()
	d := &fetched{fields: map[aggregate.Field]int{}, places: map[string]uint64{}, of: of}
	for i, f := range fields {
		d.fields[f] = i
	}
	return d
}

// take takes rows, and returns their hits.
func (d *fetched) take(rows []resp.Value) (hits []search.Hit) {
	for _, row := range rows {
		of := row.Elems
		key := of[0].Str
		id, known := d.places[key]
		if !known {
			id = uint64(len(d.rows))
			d.places[key], d.rows = id, append(d.rows, of[3].Elems)
		}
		hit := search.Hit{ID: id, Key: []byte(key), Score: readFloat(of[1])}
		for i := 0; i < len(of[2].Elems); i += 2 {
			distance := search.Distance{Name: of[2].Elems[i].Str, Value: readFloat(of[2].Elems[i+1])}
			hit.Distances = append(hit.Distances, distance)
		}
		hits = append(hits, hit)
	}
	return hits
}

func fetchedValue(v resp.Value) []byte {
	if v.Type == resp.TypeInt {
		return nil
	}
	return []byte(v.Str)
}

// Load implements pipeline.Documents.
func (d *fetched) Load(hit *search.Hit, fields []aggregate.Field, set func(i int, value, first []byte)) bool {
	for i, f := range fields {
		if v := d.rows[hit.ID][d.fields[f]]; !v.Null {
			value := fetchedValue(v)
			set(i, value, d.of.firstOf(value))
		}
	}
	return true
}

// LoadAll implements pipeline.Documents.
func (d *fetched) LoadAll(hit *search.Hit, set func(name string, value []byte)) bool {
	all := d.rows[hit.ID][len(d.fields):]
	for i := 0; i < len(all); i += 2 {
		set(all[i].Str, fetchedValue(all[i+1]))
	}
	return true
}

// hybridAll is FT.HYBRID of a client that wants the documents of all nodes.
func (s *Search) hybridAll(session *engine.Session, c *command.Ctx) {
	s.gather(session, c, s.readHybrid)
}

// readHybrid is a reading.
func (s *Search) readHybrid(ix *registry.Index, args [][]byte, _ int) (question, error) {
	h, err := s.understandHybrid(ix.Current(), args)
	return &allLists{h, s, ix, time.Now()}, err
}

// allLists is an FT.HYBRID over the documents of all nodes.
type allLists struct {
	*hybrid
	s     *Search
	ix    *registry.Index
	began time.Time
}

// more implements question. FT.HYBRID has no dialect.
func (q *allLists) more() [][]byte { return q.request.more()[2:] }

// answer implements question.
func (q *allLists) answer(parts []resp.Value, to *resp.Writer) {
	docs := newFetched(q.plan, q.request)
	var texts, vectors []resp.Value
	for _, part := range parts {
		for i, short := range part.Elems[0].Elems {
			o := &q.outcomes[i]
			o.late, o.cut = o.late || short.Int&partLate != 0, o.cut || short.Int&partCut != 0
		}
		texts, vectors = append(texts, part.Elems[1].Elems...), append(vectors, part.Elems[2].Elems...)
	}
	words, near := docs.take(texts), docs.take(vectors)
	slices.SortStableFunc(words, func(a, b search.Hit) int { return cmp.Compare(b.Score, a.Score) })
	sortByDistance(near, distanceName)
	most := q.combine.window
	if of, ok := q.vectors.(*query.KNN); ok {
		most = min(most, of.K)
	}
	q.outcomes[textSubquery].hits, q.outcomes[vectorSubquery].hits = len(words), len(near)
	words, near = words[:min(len(words), q.combine.window)], near[:min(len(near), most)]
	if q.steps.Cursor != nil {
		q.retained += sizeOfReplies(texts) + sizeOfReplies(vectors)
		q.replyCursors(words, near, docs, to)
		return
	}
	q.rows = q.plan.Rows(q.combined(words, near), docs)
	q.writeRows(to, q.began)
}

// hybridPart is FT.HYBRID of another node.
func (s *Search) hybridPart(session *engine.Session, c *command.Ctx) {
	s.replyPart(session, c, func(ix *registry.Index, args [][]byte) (*find, func(*document.Viewer, *resp.Writer), error) {
		h, err := s.understandHybrid(ix.Current(), args)
		if err != nil {
			return nil, nil, err
		}
		s.applyShardRatio(h.vectors)
		return h.find, h.part, nil
	})
}

// part writes the shortfall of each subquery, and both lists.
func (h *hybrid) part(v *document.Viewer, to *resp.Writer) {
	texts, vectors, err := h.lists(v)
	if err != nil {
		to.Error(err.Error())
		return
	}
	h.v = v
	from := to.Mark()
	to.Array(3)
	to.Array(len(h.outcomes))
	for _, o := range h.outcomes {
		to.Int(shortfall(o.late, o.cut))
	}
	for _, hits := range [][]search.Hit{texts, vectors} {
		mark := to.Mark()
		to.SetArray(mark, h.send(to, hits))
	}
	h.fits(to, from)
}
