package exec

import (
	"time"

	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/segment"
)

// Search runs a query on a snapshot of ix. The message of any returned error is suitable for sending to clients.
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
// In either case, Finish returns the result. RunWithin may be called at most once.
func (e *Execution) RunWithin(budget time.Duration, o *Options) (done bool) {
	resumable := false
	defer func() {
		if !resumable { // also runs after a panic, because resumable is then still false
			e.close()
			e.searcher = nil
		}
	}()
	e.start(budget, o)
	if e.isOverBudget() { // the budget ran out during planning, so Finish starts over
		return false
	}
	done = e.run()
	resumable = !e.stopped // an aborted step cannot be resumed, so Finish starts over
	return done && resumable
}

// Finish completes the search and returns its result. If RunWithin was called, o must equal the options given to it,
// except for Options.Pause. The message of any returned error is suitable for sending to clients.
func (e *Execution) Finish(o *Options) (Result, error) {
	defer func() { e.close() }()
	if e.searcher == nil {
		e.start(0, o)
	}
	e.options = o
	e.collector.options = o
	e.budget = 0
	e.run()
	if e.ix.Failure() != nil {
		return Result{}, index.ErrFailed
	}
	if e.root == nil || e.err != nil {
		return Result{TimedOut: e.timedOut, Truncated: e.truncated}, e.err
	}
	result := e.collector.result()
	result.TimedOut = e.timedOut
	result.Truncated = e.truncated
	result.Matches = e.matches
	result.Cost = e.spent
	return result, nil
}

// start takes the snapshot and plans the query.
func (e *Execution) start(budget time.Duration, o *Options) {
	e.searcher = newSearcher(e.ix, o)
	e.budget, e.nextView = budget, 0
	e.spend(len(o.Keys), costLookup)
	e.root = e.plan(e.query)
	if o.Keys != nil {
		e.root = e.restrictToKeys(e.root)
	}
	if e.err != nil || e.timedOut || e.root == nil {
		e.root = nil
		return
	}
	e.collector = collector{searcher: e.searcher, schema: e.ix.Schema(), options: o, scorer: e.newScorer()}
	e.found, e.bulkScoring = e.scratchBitset(), canBulkScore(e.root, o)
	if o.Unscored {
		e.matches = new(Matches)
	}
}

// run searches the remaining segments. It returns false if the time budget ran out and the search was suspended.
func (e *Execution) run() (done bool) {
	for ; e.root != nil && e.nextView < len(e.Views); e.nextView++ {
		e.timedOut = e.timedOut || e.options.isPastDeadline()
		if e.timedOut {
			break
		}
		view := &e.Views[e.nextView]
		docs := e.found.Prefix(view.MaxDoc)
		clear(docs)
		e.root.findDocs(e.nextView, docs)
		docs.AndNot(view.Deleted)
		e.applyKeyFilter(e.nextView, docs)
		n := docs.Count()
		affordable := e.spend(n, e.collector.docCost(view, e.bulkScoring))
		if e.stopped {
			break
		}
		if !affordable {
			e.timedOut = false // only the time budget ran out, not the deadline; Finish resumes at this segment
			return false
		}
		e.collector.total += n
		switch {
		case n == 0:
		case e.matches != nil:
			e.matches.add(view, docs)
		case e.bulkScoring:
			e.spent += time.Duration(e.collector.collectBulk(view, docs, e.root.(bulkScorer))) * costScore
		default:
			e.collector.collect(view, docs, e.root)
		}
		e.timedOut = e.collector.timedOut || e.stopped
		e.options.pause()
	}
	return true
}
