package ft

import (
	"math"
	"slices"
	"strings"
	"time"

	"vermilion/internal/base/budget"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/aggregate"
	"vermilion/internal/search/arguments"
	"vermilion/internal/search/exec"
	"vermilion/internal/search/expression"
	"vermilion/internal/search/query"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// aggregate handles FT.AGGREGATE index query [options and steps].
func (s *Search) aggregate(session *engine.Session, c *command.Ctx) {
	if len(c.Args) < 3 {
		wrongArity(c)
		return
	}
	if s.routeInCluster(session, c, s.aggregateCluster, s.aggregatePartial) {
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	a, err := s.parseAggregate(ix, c.Args[2:])
	if err == nil {
		err = a.checkFormat(c.Proto)
	}
	if err != nil {
		c.Error(err.Error())
		return
	}
	s.countQuery(ix, a.Dialect)
	if a.steps.Cursor == nil {
		s.runQuery(session, c, a.gen, func(v *document.Viewer, to *resp.Writer) {
			if a.execute(v, to) {
				a.write(to, config.MaxSearchRows)
			}
		})
		return
	}
	cursor, err := s.openCursor(ix, a)
	if err != nil {
		c.Error(err.Error())
		return
	}
	s.runCursorQuery(session, c, cursor, func(v *document.Viewer, to *resp.Writer) {
		if a.execute(v, to) {
			s.cursors.reply(cursor, to)
		} else {
			s.cursors.close(cursor)
		}
	})
}

// aggregation is a parsed FT.AGGREGATE and, once executed, its stream of rows.
type aggregation struct {
	*searchQuery
	steps    aggregate.Steps
	plan     *aggregate.Plan
	rows     *aggregate.Rows
	rowsLeft int              // rows still allowed by search-max-aggregate-results
	viewer   *document.Viewer // reads documents for the current reply
	// buffered makes a RESP2 reply report the total as Redis with worker threads does; see write.
	buffered bool
	// resumed is set by FT.CURSOR READ. Documents may then have changed long after the search found them.
	resumed bool
	// retained is the memory in bytes that a cursor keeps in addition to its budget: the command and the hits.
	retained int
}

// parseAggregate is like parseSearch for FT.AGGREGATE.
func (s *Search) parseAggregate(ix *registry.Index, args [][]byte) (*aggregation, error) {
	a, err := s.parseAggregateFor(ix.Current(), args)
	if newer := ix.NewestVisible(); err != nil && newer != ix.Current() {
		return s.parseAggregateFor(newer, args)
	}
	return a, err
}

// parseAggregateFor parses FT.AGGREGATE against the schema of one generation, and plans its pipeline.
func (s *Search) parseAggregateFor(g *registry.Generation, args [][]byte) (*aggregation, error) {
	a := &aggregation{rowsLeft: s.Cfg.SearchMaxAggregateResults, buffered: s.Cfg.SearchWorkers > 0}
	a.steps.MaxLimit = a.rowsLeft
	r := newRequest(args[0], g.Schema, s.Cfg)
	for options := (newArgReader(args, 1)); options.Remaining() != 0; {
		n, err := a.steps.ParseStep(options.Args[options.Pos:])
		options.Pos += n
		if n == 0 && err == nil {
			err = r.parseAggregateOption(options)
		}
		if err != nil {
			return nil, err
		}
	}
	a.steps.WithCount = r.countSet && r.withCount
	if a.steps.WithCount && a.steps.Cursor != nil {
		return nil, query.Error("SEARCH_PARSE_ARGS FT.AGGREGATE does not support using WITHCOUNT and " +
			"WITHCURSOR together")
	}
	err := r.check()
	if err != nil {
		return nil, err
	}
	if a.searchQuery, err = s.newSearchQuery(g, r); err != nil {
		return nil, err
	}
	s.budgetSteps(a)
	a.retained = registry.SizeOfCommand(args) + budget.TreeBytes(len(r.text)) + a.steps.Bytes()
	a.plan, err = a.steps.Plan(g.Schema, a.computedProperties())
	return a, err
}

// budgetSteps charges the pipeline to the aggregation's budget. Sorting or grouping all documents is a legitimate use,
// so the memory budget is raised by the size of the dataset.
func (s *Search) budgetSteps(a *aggregation) {
	a.steps.Budget = &a.budget
	a.budget.AllowMemory(int(min(s.Space.UsedMemory(), math.MaxInt)))
}

// computedProperties returns the names of the properties that the search itself computes: vector distances and the
// score.
func (a *aggregation) computedProperties() []string {
	names := query.DistanceFields(a.root)
	if a.scores {
		names = append(names, aggregate.ScoreProperty)
	}
	return names
}

// parseAggregateOption parses an option of FT.AGGREGATE that is not a pipeline step.
func (r *request) parseAggregateOption(a *arguments.Reader) error {
	switch word := strings.ToUpper(string(a.Args[a.Pos])); word {
	case "RETURN", "SUMMARIZE", "HIGHLIGHT":
		return query.Error("SEARCH_PARSE_ARGS " + word + " is not supported on FT.AGGREGATE")
	case "ADDSCORES":
		a.Pos++
		r.scores = true
		return nil
	}
	return r.parseOption(a)
}

// options returns the search options. A cursor has no deadline unless a timeout is an error, because an interrupted
// search cannot be resumed and the cursor would lose its remaining rows.
func (a *aggregation) options() exec.Options {
	o := a.searchQuery.options()
	if a.steps.Cursor != nil && !a.failOnTimeout {
		o.Deadline = time.Time{}
	}
	return o
}

// execute runs the search and sets up the pipeline's rows. On failure it writes the error reply and returns false.
func (a *aggregation) execute(v *document.Viewer, to *resp.Writer) bool {
	began := time.Now()
	o := a.options()
	o.SortBy, o.Limit, o.WithTerms = exec.ByDocID, config.MaxSearchRows, a.plan.NeedsTerms()
	knn, isKNN := a.root.(*query.KNN)
	if !isKNN {
		o.Limit = a.steps.DocumentsNeeded(config.MaxSearchRows)
	}
	first := o // only this search may yield; remainingHits may run with keys locked
	first.Pause, first.Unscored = v.Yield, !isKNN && a.plan.GroupsFirst()
	first.Snapshot = a.gen.Snapshot(v, o.Keys)
	defer first.Snapshot.Release()
	found, err := a.runSearch(a.root, &first)
	if err != nil {
		to.Error(err.Error())
		return false
	}
	if isKNN {
		found.Hits = keepNearest(found.Hits, knn)
	}
	a.retainLocal(found.Hits)
	a.stream(v, found.Matches)
	a.viewer, a.rows = v, a.plan.Rows(found.Hits, a)
	if !found.TimedOut { // otherwise the hits found in time form the partial result
		a.setDeadline(o.Deadline)
	}
	a.timedOut, a.truncated, a.searchTime = found.TimedOut, found.Truncated, time.Since(began)
	if len(found.Hits) == o.Limit { // more hits are needed if some of these are deleted before they are loaded
		a.plan.SetFetchMore(func() ([]exec.Hit, error) { return a.remainingHits(found.Hits, o) })
	}
	return true
}

// setDeadline applies the timeout to the pipeline.
func (a *aggregation) setDeadline(deadline time.Time) {
	if a.failOnTimeout {
		a.rows.SetDeadline(deadline, errTimeout)
	} else {
		a.rows.SetDeadline(deadline, nil)
	}
}

// finishRows is called after the last row of a reply. It completes the total for WITHCOUNT, and counts a timeout.
func (a *aggregation) finishRows() {
	if a.steps.WithCount {
		a.rows.CountAll()
	}
	if a.timedOut || !a.rows.TimedOut() {
		return
	}
	a.timedOut = true
	if a.failOnTimeout {
		a.counters.timeoutErrors.Add(1)
	} else {
		a.counters.timeoutWarnings.Add(1)
	}
}

// retain accounts for the memory of hits if a cursor will keep them.
func (a *aggregation) retain(hits []exec.Hit) {
	if a.steps.Cursor != nil {
		a.retained += sizeOfHits(hits)
	}
}

// remainingHits repeats the search without a limit, and returns the hits that are not in first.
func (a *aggregation) remainingHits(first []exec.Hit, o exec.Options) ([]exec.Hit, error) {
	seen := make(map[string]bool, len(first))
	for i := range first {
		seen[string(first[i].Key)] = true
	}
	o.Limit, o.Snapshot = config.MaxSearchRows, a.gen.Snapshot(a.viewer, o.Keys)
	defer o.Snapshot.Release()
	found, err := a.runSearch(a.root, &o)
	a.timedOut = a.timedOut || found.TimedOut
	a.retainLocal(found.Hits)
	return slices.DeleteFunc(found.Hits, func(h exec.Hit) bool { return seen[string(h.Key)] }), err
}

// write replies with up to limit rows, and reports whether more rows may follow.
//
// The total is the number of documents or groups that the reply has consumed and no FILTER has rejected. In RESP2 the
// total precedes the rows, and without WITHCOUNT Redis writes it as soon as the first row is known. With worker
// threads, Redis first loads the documents of the whole reply, so the total includes them all.
func (a *aggregation) write(to *resp.Writer, limit int) (more bool) {
	a.rows.ResetTotal()
	mark, written := to.Mark(), 0
	limit = min(limit, a.rowsLeft)
	more = limit > 0 && a.rows.Next()
	total := a.rows.Total()
	if to.Proto == 3 {
		to.Map(5)
		to.Status("attributes")
		to.Array(0)
		to.Status("format")
		to.Status(strings.ToUpper(a.format))
		to.Status("results")
	}
	rows := to.Mark()
	for more {
		a.writeRow(to)
		written++
		if !a.fits(to, mark) {
			return false
		}
		if written == limit {
			break
		}
		more = a.rows.Next()
	}
	a.finishRows()
	a.rowsLeft -= written
	more = more && a.rowsLeft > 0
	switch err := a.rows.Err(); {
	case err != nil:
		to.Buf = to.Buf[:mark]
		to.Error(err.Error())
	case to.Proto == 3:
		to.SetArray(rows, written)
		to.Status("total_results")
		to.Int(int64(a.rows.Total()))
		writeWarnings(to, "warning", a.warningFor(a.timedOut, a.truncated))
	default:
		each := 1
		if a.noContent {
			each--
		}
		if a.sortKeys {
			each++
		}
		if a.steps.WithCount || a.buffered && a.plan.StreamsDocuments() {
			total = a.rows.Total()
		}
		var head resp.Writer
		head.Array(1 + each*written)
		head.Int(int64(total))
		to.Insert(mark, head.Buf)
	}
	return more
}

// writeRow writes the current row.
func (a *aggregation) writeRow(to *resp.Writer) {
	row, entries := to.Mark(), 0
	name := func(text string) {
		entries++
		if to.Proto == 3 {
			to.Status(text)
		}
	}
	if a.sortKeys {
		name("sortkey")
		writeSortKey(to, a.rows.SortKey())
	}
	if !a.noContent {
		name("extra_attributes")
		a.writeProperties(to)
	}
	if to.Proto == 3 {
		name("values")
		to.Array(0)
		to.SetMap(row, entries)
	}
}

func (a *aggregation) writeProperties(to *resp.Writer) {
	mark, n := to.Mark(), 0
	a.rows.Properties(func(name string, value expression.Value) {
		to.BulkString(name)
		if a.expanded() {
			a.writeExpanded(to, value)
		} else {
			value.Reply(to)
		}
		n++
	})
	to.SetMap(mark, n)
}

// LoadAll implements aggregate.Documents.
func (a *aggregation) LoadAll(hit *exec.Hit, set func(name string, value []byte)) (exists bool) {
	a.withDocument(hit, func(d *document.View) {
		exists = d.Exists()
		d.VisitFields(set)
	})
	return exists
}

// withDocument calls f with the document of a hit while its key is locked. When a cursor is resumed, a document that no
// longer matches the query appears not to exist.
func (a *aggregation) withDocument(hit *exec.Hit, f func(d *document.View)) {
	k := a.viewer.Space().Key(hit.Key)
	a.viewer.WithKeys([]keyspace.Key{k}, func() {
		d := a.gen.Reader.Open(a.viewer, k, a.replyDialect())
		d.ChargeTo(&a.budget)
		if a.resumed && d.Exists() && !a.gen.IsLive(hit) && !a.stillMatches(a.viewer, k) {
			d.Clear()
		}
		f(&d)
	})
}
