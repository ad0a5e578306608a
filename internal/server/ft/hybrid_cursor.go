package ft

import (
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

// FT.HYBRID ... WITHCURSOR does not merge the rankings of its text and vector subqueries. As in Redis, it replies with
// one cursor per subquery. FT.CURSOR READ reads these cursors like those of FT.AGGREGATE.

// hybridCursors holds one cursor per subquery.
type hybridCursors [len(subqueryNames)]*cursor

// subqueryRoot returns the query tree of a subquery.
func (h *hybrid) subqueryRoot(subquery int) query.Node {
	if subquery == vectorSubquery {
		return h.vectors
	}
	return h.root
}

// subquery returns an aggregation for the rows of one subquery. The aggregations of the two subqueries share no mutable
// state, because two clients may read their cursors concurrently.
func (h *hybrid) subquery(subquery int) (a *aggregation, err error) {
	r, f := *h.request, *h.searchQuery
	f.request, f.root = &r, h.subqueryRoot(subquery)
	a = &aggregation{searchQuery: &f, steps: h.steps, rowsLeft: config.MaxSearchRows, buffered: true,
		retained: h.retained}
	a.steps.Budget = &a.budget
	a.plan, err = a.steps.Plan(h.gen.Schema, h.computedProperties())
	return a, err
}

// openHybridCursors opens both cursors and marks them as in use (busy). On error it opens neither. The caller must hold
// the gate.
func (s *Search) openHybridCursors(ix *registry.Index, h *hybrid) (pair hybridCursors, err error) {
	for i := range pair {
		var a *aggregation
		a, err = h.subquery(i)
		if err == nil {
			pair[i], err = s.openCursor(ix, a)
		}
		if err != nil {
			for _, opened := range pair[:i] {
				s.cursors.close(opened)
			}
			break
		}
	}
	return pair, err
}

// runHybridWithCursors runs FT.HYBRID ... WITHCURSOR on the local index.
func (s *Search) runHybridWithCursors(session *engine.Session, c *command.Ctx, ix *registry.Index, h *hybrid) {
	pair, err := s.openHybridCursors(ix, h)
	if err != nil {
		c.Error(err.Error())
		return
	}
	reply := s.instrument(h.gen, func(v *document.Viewer, out *resp.Writer) {
		texts, vectors, err := h.runSubqueries(v)
		if err != nil {
			s.cursors.closeBoth(pair)
			out.Error(err.Error())
			return
		}
		for i, hits := range h.withScores(texts, vectors) {
			pair[i].retainLocal(hits)
			pair[i].rows = pair[i].plan.Rows(hits, pair[i].aggregation)
		}
		s.cursors.replyBoth(pair, h, out)
	})
	s.dispatch(session, c, h.gen, func(v *document.Viewer, out *resp.Writer) {
		s.cursors.closeBothOnPanic(pair, func() { reply(v, out) })
	})
}

// replyCursors finishes FT.HYBRID ... WITHCURSOR on the cluster node that coordinates the query. It opens the two
// cursors over the hits gathered from all masters, and replies with their IDs.
func (q *clusterHybrid) replyCursors(texts, vectors []exec.Hit, docs aggregate.Documents, out *resp.Writer) {
	var pair hybridCursors
	var err error = query.Error(registry.ErrNoIndex(q.ix.Name))
	q.s.peers.WithGate(func() {
		if !q.gen.Dropped() {
			pair, err = q.s.openHybridCursors(q.ix, q.hybrid)
		}
	})
	if err != nil {
		out.Error(err.Error())
		return
	}
	q.s.cursors.closeBothOnPanic(pair, func() {
		for i, hits := range q.withScores(texts, vectors) {
			pair[i].retain(hits)
			pair[i].rows = pair[i].plan.Rows(hits, docs)
		}
		q.s.cursors.replyBoth(pair, q.hybrid, out)
	})
}

// withScores returns the hits of both subqueries, with each score attached under its YIELD_SCORE_AS name.
func (h *hybrid) withScores(texts, vectors []exec.Hit) [2][]exec.Hit {
	for i := range texts {
		texts[i].Distances = []exec.Distance{{Name: h.textAlias, Value: texts[i].Score}}
	}
	vectors = slices.Clone(vectors) // copy, so that the cursor does not keep the hits beyond WINDOW in memory
	for i := range vectors {
		distance, _ := distanceOf(&vectors[i], distanceName)
		vectors[i].Distances = []exec.Distance{{Name: h.vectorAlias, Value: similarity(h.metric, distance)}}
	}
	return [2][]exec.Hit{textSubquery: texts, vectorSubquery: vectors}
}

// replyBoth makes two busy cursors idle and replies with their IDs.
func (cs *cursors) replyBoth(pair hybridCursors, h *hybrid, out *resp.Writer) {
	if !cs.park(pair[textSubquery]) || !cs.park(pair[vectorSubquery]) {
		cs.closeBoth(pair)
		out.Error(errCursorMemory)
		return
	}
	out.Map(len(pair) + 1)
	for i, c := range pair {
		out.Status(subqueryNames[i])
		out.Int(c.id)
	}
	h.writeWarnings(out)
}

func (cs *cursors) closeBoth(pair hybridCursors) {
	for _, c := range pair {
		cs.close(c)
	}
}

// closeBothOnPanic is like closeOnPanic for two cursors.
func (cs *cursors) closeBothOnPanic(pair hybridCursors, use func()) {
	cs.closeOnPanic(pair[textSubquery], func() { cs.closeOnPanic(pair[vectorSubquery], use) })
}
