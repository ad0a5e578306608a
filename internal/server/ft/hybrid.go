package ft

import (
	"cmp"
	"slices"
	"time"

	"vermilion/internal/base/budget"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/search"
	"vermilion/internal/search/aggregate"
	"vermilion/internal/search/expression"
	"vermilion/internal/search/query"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// hybrid is an FT.HYBRID that was understood: a search by words and one for vectors. What either has found becomes one
// list, whose scores are made of those of both, and goes through the steps of FT.AGGREGATE.
type hybrid struct {
	aggregation // root and options are those of the words
	vectors     query.Node
	metric      string     // of the vectors
	outcomes    [2]outcome // of the subqueries
	unsorted    bool       // NOSORT

	combine  combination
	textAs   string // names under which rows have the scores; "": they have none
	vectorAs string
	as       string
}

// The subqueries of FT.HYBRID.
const (
	textSubquery = iota
	vectorSubquery
)

// subqueryNames are how replies refer to the subqueries.
var subqueryNames = [2]string{textSubquery: "SEARCH", vectorSubquery: "VSIM"}

// outcome is what warnings and FT.PROFILE report about a subquery.
type outcome struct {
	late, cut bool // see search.Result
	hits      int  // within the window
	took      time.Duration
}

// combination is how two scores become one.
type combination struct {
	linear      bool
	constant    float64 // RRF: 1/(constant+rank) of either list
	alpha, beta float64 // LINEAR: weights of the words' score and the vectors'
	window      int     // hits of either list that count
}

// mostNear is how many documents can be within a radius.
const mostNear = 1_000_000

// distanceName is the name under which hits have their distance.
const distanceName = "__distance"

// hybrid is FT.HYBRID index SEARCH query ... VSIM @field $vector ... [COMBINE ...] [steps].
func (s *Search) hybrid(session *engine.Session, c *command.Ctx) {
	if len(c.Args) < 3 {
		wrongArity(c)
		return
	}
	if s.spread(session, c, s.hybridAll, s.hybridPart) {
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	h, err := s.understandHybrid(ix.Current(), c.Args[2:])
	if err != nil {
		c.Error(err.Error())
		return
	}
	s.noted(ix, h.Dialect)
	if h.steps.Cursor != nil {
		s.answerHybridCursors(session, c, ix, h)
		return
	}
	s.answer(session, c, h.edition, h.reply)
}

// reply finds, and replies.
func (h *hybrid) reply(v *document.Viewer, to *resp.Writer) {
	began, deadline := time.Now(), h.options().Deadline
	texts, vectors, err := h.lists(v)
	if err != nil {
		to.Error(err.Error())
		return
	}
	h.v, h.rows = v, h.plan.Rows(h.combined(texts, vectors), h)
	if !h.outcomes[textSubquery].late && !h.outcomes[vectorSubquery].late {
		h.setDeadline(deadline)
	}
	h.writeRows(to, began)
}

// hybridFields is the number of entries in the reply of FT.HYBRID.
const hybridFields = 4

// writeRows replies the rows.
func (h *hybrid) writeRows(to *resp.Writer, began time.Time) {
	mark := to.Mark()
	to.Map(hybridFields)
	to.Status("total_results")
	total := to.Mark()
	to.Status("results")
	rows, written := to.Mark(), 0
	for h.rows.Next() {
		row, n := to.Mark(), 0
		h.rows.Properties(func(name string, value expression.Value) {
			to.BulkString(name)
			value.Reply(to)
			n++
		})
		to.SetMap(row, n)
		written++
		if !h.fits(to, mark) {
			return
		}
	}
	h.rows.CountAll()
	h.finishRows()
	if err := h.rows.Err(); err != nil {
		to.Buf = to.Buf[:mark]
		to.Error(err.Error())
		return
	}
	to.SetArray(rows, written)
	h.writeWarnings(to)
	to.Status("execution_time")
	to.Double(float64(time.Since(began).Microseconds()) / 1000)
	count := resp.Writer{Proto: to.Proto}
	count.Int(int64(h.rows.Total()))
	to.Insert(total, count.Buf)
}

// writeWarnings writes the field "warnings". A warning about a subquery ends with its name.
func (h *hybrid) writeWarnings(to *resp.Writer) {
	if general := h.warningOf(false, false); general != "" {
		writeWarnings(to, "warnings", general)
		return
	}
	to.Status("warnings")
	mark, n := to.Mark(), 0
	for i, o := range h.outcomes {
		if warning := h.warningOf(o.late, o.cut); warning != "" {
			to.Status(warning + " (" + subqueryNames[i] + ")")
			n++
		}
	}
	if h.late {
		to.Status(timeoutWarning + " (POST PROCESSING)")
		n++
	}
	to.SetArray(mark, n)
}

// lists returns what either search has found, the best first.
func (h *hybrid) lists(v *document.Viewer) (words, near []search.Hit, err error) {
	o := h.options()
	o.Limit, o.UnscoredTags, o.Pause = h.combine.window, true, v.Yield
	began := time.Now()
	o.Snapshot = h.edition.Snapshot(v, o.Keys)
	defer o.Snapshot.Release()
	texts, err := h.ask(h.root, &o)
	if err != nil {
		return nil, nil, err
	}
	h.outcomes[textSubquery] = outcome{texts.TimedOut, texts.Truncated, len(texts.Hits), time.Since(began)}
	began = time.Now()
	o.SortBy, o.Limit = search.ByDocID, mostNear
	vectors, err := h.ask(h.vectors, &o)
	if err != nil {
		return nil, nil, err
	}
	sortByDistance(vectors.Hits, distanceName)
	near = vectors.Hits[:min(h.combine.window, len(vectors.Hits))]
	h.outcomes[vectorSubquery] = outcome{vectors.TimedOut, vectors.Truncated, len(near), time.Since(began)}
	return texts.Hits, near, nil
}

// combined makes one list of both, the best first.
func (h *hybrid) combined(texts, vectors []search.Hit) []search.Hit {
	all, at := make([]search.Hit, 0, len(texts)+len(vectors)), map[uint64]int{}
	add := func(hit search.Hit, score, weight float64, rank int, as string) {
		i, ok := at[hit.ID]
		if !ok {
			i = len(all)
			at[hit.ID] = i
			all = append(all, search.Hit{ID: hit.ID, Key: hit.Key, Payload: hit.Payload, Values: hit.Values})
		}
		if h.combine.linear {
			all[i].Score += weight * score
		} else {
			all[i].Score += 1 / (h.combine.constant + float64(rank))
		}
		all[i].Distances = append(all[i].Distances, search.Distance{Name: as, Value: score})
	}
	for i, hit := range texts {
		add(hit, hit.Score, h.combine.alpha, i+1, h.textAs)
	}
	for i, hit := range vectors {
		distance, _ := distanceOf(&hit, distanceName)
		add(hit, similarity(h.metric, distance), h.combine.beta, i+1, h.vectorAs)
	}
	slices.SortStableFunc(all, func(a, b search.Hit) int {
		return cmp.Or(cmp.Compare(b.Score, a.Score), cmp.Compare(a.ID, b.ID))
	})
	if h.as != "" {
		for i := range all {
			all[i].Distances = append(all[i].Distances, search.Distance{Name: h.as, Value: all[i].Score})
		}
	}
	return all
}

// similarity is the score for a distance: 1 for the same vector.
func similarity(metric string, distance float64) float64 {
	if metric == "L2" {
		return 1 / (1 + distance)
	}
	return 1 - distance/2
}

// understandHybrid understands FT.HYBRID behind the name of the index. Errors are texts for clients.
func (s *Search) understandHybrid(g *registry.Generation, args [][]byte) (*hybrid, error) {
	h := &hybrid{combine: combination{constant: 60, alpha: 0.3, beta: 0.7, window: 20}}
	h.steps.Hybrid, h.steps.MaxLimit = true, s.Cfg.SearchMaxSearchResults
	a := readFrom(args, 0)
	r := newRequest(nil, g.Schema, s.Cfg)
	r.Dialect = max(r.Dialect, 2)
	if err := h.readWords(a, r); err != nil {
		return nil, err
	}
	v, err := readVectors(a)
	if err != nil {
		return nil, err
	}
	if err := h.readRest(a, r); err != nil {
		return nil, err
	}
	if err := r.check(); err != nil {
		return nil, err
	}
	if h.find, err = s.newFind(g, r); err != nil {
		return nil, err
	}
	if query.HasVectors(h.root) {
		return nil, query.Error("SEARCH_VECTOR_NOT_ALLOWED Vector expressions are not allowed in FT.HYBRID SEARCH")
	}
	if h.vectors, err = v.node(r, h.combine.window); err != nil {
		return nil, err
	}
	h.metric, h.vectorAs = g.Schema.Fields[g.Schema.Lookup(v.field)].Vector.Metric, v.as
	h.completeSteps()
	s.budgetSteps(&h.aggregation)
	h.retained = registry.SizeOfCommand(args) + budget.TreeBytes(len(r.text)+len(v.filter)) + h.steps.Bytes()
	h.plan, err = h.steps.Plan(g.Schema, h.computed())
	return h, err
}

// completeSteps adds the steps that are implied. The rows of a cursor come from one subquery, which only LOAD
// applies to.
func (h *hybrid) completeSteps() {
	if h.steps.Cursor != nil {
		h.as = ""
		h.steps.KeepLoads()
	}
	h.steps.AddHybridDefaults([]string{"__key", aggregate.ScoreProperty}, h.yielded(), !h.unsorted && h.steps.Cursor == nil)
}

// yielded returns the names that YIELD_SCORE_AS has given to scores.
func (h *hybrid) yielded() []string {
	return slices.DeleteFunc([]string{h.textAs, h.vectorAs, h.as}, func(name string) bool { return name == "" })
}

// computed returns the names of the scores that steps can use.
func (h *hybrid) computed() []string {
	if h.steps.Cursor != nil || h.as != "" { // there is no combined score, or it has another name
		return h.yielded()
	}
	return append(h.yielded(), aggregate.ScoreProperty)
}
