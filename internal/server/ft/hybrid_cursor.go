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

// FT.HYBRID ... WITHCURSOR does not fuse its subqueries. As in Redis, it replies with one cursor per subquery.
// FT.CURSOR READ reads these cursors like those of FT.AGGREGATE.

// hybridCursors holds one cursor per subquery.
type hybridCursors [len(subqueryNames)]*cursor

// subqueryRoot returns the query tree of a subquery.
func (h *hybrid) subqueryRoot(subquery int) query.Node {
	if subquery == vectorSubquery {
		return h.vectors
	}
	return h.root
}

// subquery returns an aggregation for the rows of one subquery. The two aggregations share no mutable state, because
// two clients may read the cursors concurrently.
func (h *hybrid) subquery(subquery int) (a *aggregation, err error) {
	r, f := *h.request, *h.searchQuery
	f.request, f.root = &r, h.subqueryRoot(subquery)
	a = &aggregation{searchQuery: &f, steps: h.steps, rowsLeft: config.MaxSearchRows, buffered: true, retained: h.retained}
	a.steps.Budget = &a.budget
	a.plan, err = a.steps.Plan(h.gen.Schema, h.computedProperties())
	return a, err
}

// openHybridCursors opens both cursors, which are initially busy. On error it opens neither. The caller must hold the
// gate.
func (s *Search) openHybridCursors(ix *registry.Index, h *hybrid) (both hybridCursors, err error) {
	for i := range both {
		var a *aggregation
		a, err = h.subquery(i)
		if err == nil {
			both[i], err = s.openCursor(ix, a)
		}
		if err != nil {
			for _, opened := range both[:i] {
				s.cursors.close(opened)
			}
			break
		}
	}
	return both, err
}

// runHybridWithCursors runs FT.HYBRID ... WITHCURSOR on the local index.
func (s *Search) runHybridWithCursors(session *engine.Session, c *command.Ctx, ix *registry.Index, h *hybrid) {
	both, err := s.openHybridCursors(ix, h)
	if err != nil {
		c.Error(err.Error())
		return
	}
	reply := s.instrument(h.gen, func(v *document.Viewer, to *resp.Writer) {
		texts, vectors, err := h.runSubqueries(v)
		if err != nil {
			s.cursors.closeBoth(both)
			to.Error(err.Error())
			return
		}
		for i, hits := range h.withScores(texts, vectors) {
			both[i].retainLocal(hits)
			both[i].rows = both[i].plan.Rows(hits, both[i].aggregation)
		}
		s.cursors.replyBoth(both, h, to)
	})
	s.dispatch(session, c, h.gen, func(v *document.Viewer, to *resp.Writer) {
		s.cursors.closeBothOnPanic(both, func() { reply(v, to) })
	})
}

// replyCursors completes FT.HYBRID ... WITHCURSOR on the coordinator.
func (q *clusterHybrid) replyCursors(texts, vectors []exec.Hit, docs aggregate.Documents, to *resp.Writer) {
	var both hybridCursors
	var err error = query.Error(registry.ErrNoIndex(q.ix.Name))
	q.s.peers.WithGate(func() {
		if !q.gen.Dropped() {
			both, err = q.s.openHybridCursors(q.ix, q.hybrid)
		}
	})
	if err != nil {
		to.Error(err.Error())
		return
	}
	q.s.cursors.closeBothOnPanic(both, func() {
		for i, hits := range q.withScores(texts, vectors) {
			both[i].retain(hits)
			both[i].rows = both[i].plan.Rows(hits, docs)
		}
		q.s.cursors.replyBoth(both, q.hybrid, to)
	})
}

// withScores returns the hits of both subqueries, with each score attached under its YIELD_SCORE_AS name.
func (h *hybrid) withScores(texts, vectors []exec.Hit) [2][]exec.Hit {
	for i := range texts {
		texts[i].Distances = []exec.Distance{{Name: h.textAlias, Value: texts[i].Score}}
	}
	vectors = slices.Clone(vectors) // so that the cursor does not retain the hits outside the window
	for i := range vectors {
		distance, _ := distanceOf(&vectors[i], distanceName)
		vectors[i].Distances = []exec.Distance{{Name: h.vectorAlias, Value: similarity(h.metric, distance)}}
	}
	return [2][]exec.Hit{textSubquery: texts, vectorSubquery: vectors}
}

// replyBoth parks two busy cursors and replies with their IDs.
func (cs *cursors) replyBoth(both hybridCursors, h *hybrid, to *resp.Writer) {
	if !cs.park(both[textSubquery]) || !cs.park(both[vectorSubquery]) {
		cs.closeBoth(both)
		to.Error(errCursorMemory)
		return
	}
	to.Map(len(both) + 1)
	for i, c := range both {
		to.Status(subqueryNames[i])
		to.Int(c.id)
	}
	h.writeWarnings(to)
}

func (cs *cursors) closeBoth(both hybridCursors) {
	for _, c := range both {
		cs.close(c)
	}
}

// closeBothOnPanic is like closeOnPanic for two cursors.
func (cs *cursors) closeBothOnPanic(both hybridCursors, use func()) {
	cs.closeOnPanic(both[textSubquery], func() { cs.closeOnPanic(both[vectorSubquery], use) })
}
