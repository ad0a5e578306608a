package exec

import (
	"time"

	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/segment"
)

// Search runs a query on a snapshot of ix. The text of the error is meant for clients.
func Search(ix *index.Index, q query.Node, o *Options) (Result, error) { return Begin(ix, q).Finish(o) }

// Execution is a resumable search. One goroutine may start it with RunWithin, and another may complete it with Finish.
type Execution struct {
	ix    *index.Index
	query query.Node

	*searcher   // nil until the search has started
	root        operator
	collector   collector
	found       segment.Bitset
	bulkScoring bool
	matches     *Matches
	nextView    int // index of the next segment to search
}

// Begin returns an Execution of a query on ix. The caller must always call Finish.
func Begin(ix *index.Index, q query.Node) *Execution { return &Execution{ix: ix, query: q} }

// RunWithin runs the search until its estimated cost would exceed budget, and reports whether the search is complete.
// It may be called at most once.
func (r *Execution) RunWithin(budget time.Duration, o *Options) (done bool) {
	keep := false
	defer func() {
		if !keep { // also runs after a panic
			r.close()
			r.searcher = nil
		}
	}()
	r.start(budget, o)
	if r.isOverBudget() { // the plan is incomplete
		return false
	}
	done = r.run()
	keep = !r.stopped // an aborted step cannot be resumed, so Finish starts over
	return done && keep
}

// Finish completes the search and returns its result. The options must equal those given to RunWithin, except for
// Pause. The text of the error is meant for clients.
func (r *Execution) Finish(o *Options) (Result, error) {
	defer func() { r.close() }()
	if r.searcher == nil {
		r.start(0, o)
	}
	r.options, r.collector.options, r.budget = o, o, 0
	r.run()
	if r.ix.Failure() != nil {
		return Result{}, index.ErrFailed
	}
	if r.root == nil || r.err != nil {
		return Result{TimedOut: r.timedOut, Truncated: r.truncated}, r.err
	}
	result := r.collector.result()
	result.TimedOut, result.Truncated, result.Matches, result.Cost = r.timedOut, r.truncated, r.matches, r.spent
	return result, nil
}

// start takes the snapshot and plans the query.
func (r *Execution) start(budget time.Duration, o *Options) {
	r.searcher = newSearcher(r.ix, o)
	r.budget, r.nextView = budget, 0
	r.spend(len(o.Keys), costLookup)
	r.root = r.plan(r.query)
	if o.Keys != nil {
		r.root = r.restrictToKeys(r.root)
	}
	if r.err != nil || r.timedOut || r.root == nil {
		r.root = nil
		return
	}
	r.collector = collector{searcher: r.searcher, schema: r.ix.Schema(), options: o, scorer: r.newScorer()}
	r.found, r.bulkScoring = r.scratchBitset(), canBulkScore(r.root, o)
	if o.Unscored {
		r.matches = new(Matches)
	}
}

// run searches the remaining segments. It returns false if it was suspended because of the budget.
func (r *Execution) run() (done bool) {
	for ; r.root != nil && r.nextView < len(r.Views); r.nextView++ {
		r.timedOut = r.timedOut || r.options.isPastDeadline()
		if r.timedOut {
			break
		}
		view := &r.Views[r.nextView]
		docs := r.found.Prefix(view.MaxDoc)
		clear(docs)
		r.root.findDocs(r.nextView, docs)
		docs.AndNot(view.Deleted)
		r.applyKeyFilter(r.nextView, docs)
		n := docs.Count()
		affordable := r.spend(n, r.collector.docCost(view, r.bulkScoring))
		if r.stopped {
			break
		}
		if !affordable {
			r.timedOut = false // not a timeout: Finish resumes at this segment
			return false
		}
		r.collector.total += n
		switch {
		case n == 0:
		case r.matches != nil:
			r.matches.add(view, docs)
		case r.bulkScoring:
			r.spent += time.Duration(r.collector.collectBulk(view, docs, r.root.(bulkScorer))) * costScore
		default:
			r.collector.collect(view, docs, r.root)
		}
		r.timedOut = r.collector.timedOut || r.stopped
		r.options.pause()
	}
	return true
}
