package search

import (
	"time"

	"vermilion/internal/search/query"
)

// Search finds documents as they are at one moment. The error is the text that clients get.
func (ix *Index) Search(q query.Node, o *Options) (Result, error) { return ix.Begin(q).Finish(o) }

// Execution is a search that one goroutine may begin and another one finish.
type Execution struct {
	ix    *Index
	query query.Node

	*search // nil: nothing was done yet
	root    part
	best    best
	found   set
	summing bool
	matches *Matches
	next    int // view
}

// Begin returns a search for a query. Finish must be called in any case.
func (ix *Index) Begin(q query.Node) *Execution { return &Execution{ix: ix, query: q} }

// RunWithin searches as long as that takes about a budget of time, and says whether all is done. It may be called once.
func (r *Execution) RunWithin(budget time.Duration, o *Options) (done bool) {
	keep := false
	defer func() {
		if !keep { // also after a panic
			r.end()
			r.search = nil
		}
	}()
	r.plan(budget, o)
	if r.isOverBudget() { // a part of the query is missing
		return false
	}
	done = r.run()
	keep = !r.stopped // a step that is half done can't be resumed, so Finish begins anew
	return done && keep
}

// Finish returns what the search finds. The options are those that Within has had, but for Pause.
func (r *Execution) Finish(o *Options) (Result, error) {
	defer func() { r.end() }()
	if r.search == nil {
		r.plan(0, o)
	}
	r.options, r.best.options, r.budget = o, o, 0
	r.run()
	if r.ix.Failure() != nil {
		return Result{}, ErrFailed
	}
	if r.root == nil || r.err != nil {
		return Result{TimedOut: r.late, Truncated: r.cut}, r.err
	}
	result := r.best.result()
	result.TimedOut, result.Truncated, result.Matches, result.Cost = r.late, r.cut, r.matches, r.spent
	return result, nil
}

// plan makes the parts of the query.
func (r *Execution) plan(budget time.Duration, o *Options) {
	r.search = r.ix.begin(o)
	r.budget, r.next = budget, 0
	r.spend(len(o.Keys), perLookup)
	r.root = r.part(r.query)
	if o.Keys != nil {
		r.root = r.among(r.root)
	}
	if r.err != nil || r.late || r.root == nil {
		r.root = nil
		return
	}
	r.best = best{search: r.search, schema: r.ix.schema, options: o, scorer: r.scorer()}
	r.found, r.summing = r.scratch(), canSum(r.root, o)
	if o.Unscored {
		r.matches = new(Matches)
	}
}

// run goes through the views that are left, and says whether it has come to an end.
func (r *Execution) run() (done bool) {
	for ; r.root != nil && r.next < len(r.views); r.next++ {
		r.late = r.late || r.options.isOver()
		if r.late {
			break
		}
		of := &r.views[r.next]
		docs := r.found.first(of.n)
		clear(docs)
		r.root.find(r.next, docs)
		docs.without(of.dead)
		r.filter(r.next, docs)
		n := docs.len()
		affordable := r.spend(n, r.best.price(of, r.summing))
		if r.stopped {
			break
		}
		if !affordable {
			r.late = false // it will go on
			return false
		}
		r.best.total += n
		switch {
		case n == 0:
		case r.matches != nil:
			r.matches.add(of, docs)
		case r.summing:
			r.spent += time.Duration(r.best.takeSummed(of, docs, r.root.(summed))) * perScore
		default:
			r.best.take(of, docs, r.root)
		}
		r.late = r.best.late || r.stopped
		r.options.pause()
	}
	return true
}
