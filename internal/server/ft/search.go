package ft

import (
	"math"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/exec"
	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// search handles FT.SEARCH index query [options].
func (s *Search) search(session *engine.Session, c *command.Ctx) {
	if len(c.Args) < 3 {
		wrongArity(c)
		return
	}
	if s.routeInCluster(session, c, s.searchCluster, s.searchPartial) {
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	f, err := s.parseSearch(ix, c.Args[2:])
	if err == nil {
		err = f.checkFormat(c.Proto)
	}
	if err != nil {
		c.Error(err.Error())
		return
	}
	s.countQuery(ix, f.Dialect)
	v := s.newViewer(c.W)
	if f.startInline(session, c, v) {
		s.instrument(f.gen, f.reply)(v, &c.Writer)
		return
	}
	if f.started != nil && canRunInBackground(c) { // it used up its time slice, even if the index is small
		s.runInBackground(session, c, f.gen, s.instrument(f.gen, f.reply))
		return
	}
	s.runQuery(session, c, f.gen, f.reply)
}

// FT.SEARCH starts on the event loop, because a round trip to another thread takes up to 0.3 ms. It moves to the
// background once it has used up one of these time slices.
const (
	inlineTimeContended = 40 * time.Microsecond
	inlineTimeIdle      = time.Millisecond // if no other client is likely to be waiting, or the index is small
)

// startInline runs the search on the event loop for one time slice, and reports whether it has finished. It does not
// start a search whose reply is expensive.
func (f *searchQuery) startInline(session *engine.Session, c *command.Ctx, v *document.Viewer) (done bool) {
	if i := f.order.field; i >= 0 && !f.schemaField(i).Sortable || f.limit > 100 || f.highlights.enabled() ||
		f.onOOM != config.OnOOMIgnore || f.gen.Core.HasExpired(c.W.ElementExpiryTime()) {
		return false
	}
	timeSlice, began, o := inlineTimeIdle, time.Now(), f.hitOptions()
	if session.WouldDelayOthers() && f.gen.Core.NumDocs() > smallIndexDocs {
		timeSlice = inlineTimeContended
	}
	o.Snapshot = f.gen.Snapshot(v, o.Keys)
	defer func() {
		if f.started == nil { // after a panic
			o.Snapshot.Release()
		}
	}()
	running := exec.Begin(f.gen.Core, f.root)
	done = running.RunWithin(timeSlice, &o)
	f.started, f.startedOn = running, o.Snapshot
	f.counters.queryTime.Add(int64(time.Since(began)))
	return done
}

// searchQuery is a parsed query with its execution state.
type searchQuery struct {
	*request
	gen      *registry.Generation
	counters *counters
	root     query.Node
	order    sortOrder
	// unranked is set if the hits need neither ranking nor counting. The search then returns the oldest documents and
	// stops at the limit.
	unranked  bool
	client    *searchQuery    // for a partial result: the query with the client's options
	keyFilter *exec.KeyFilter // for a partial result: the keys to include, or nil for all
	// onOOM is the search-on-oom policy if memory use exceeded maxmemory when the query was parsed, and OnOOMIgnore
	// otherwise.
	onOOM config.OnOOM
	// incomplete reports that the index lacks documents, because its backfill ran out of memory.
	incomplete bool

	started   *exec.Execution // started by startInline and continued by runSearch, or nil
	startedOn *index.Snapshot // the snapshot that started reads

	keysNeeded bool // result of readsKeys

	digits [24]byte // scratch space for formatting a distance

	timedOut   bool          // the timeout expired before the search finished
	truncated  bool          // see search.Result
	searchTime time.Duration // time spent in the index, for FT.PROFILE
}

// parseSearch parses a query and its options. Errors are texts for clients.
//
// A query that is invalid for the current generation is parsed again for the newest visible one. So while FT.ALTER
// backfills, a query on a new field sees the documents indexed so far.
func (s *Search) parseSearch(ix *registry.Index, args [][]byte) (*searchQuery, error) {
	f, err := s.parseSearchFor(ix.Current(), args)
	if newer := ix.NewestVisible(); err != nil && newer != ix.Current() {
		return s.parseSearchFor(newer, args)
	}
	return f, err
}

// parseSearchFor is like parseSearch for one generation.
func (s *Search) parseSearchFor(g *registry.Generation, args [][]byte) (*searchQuery, error) {
	r, err := parseRequest(args, g.Schema, s.Cfg)
	if err != nil {
		return nil, err
	}
	f, err := s.newSearchQuery(g, r)
	if err == nil {
		err = f.resolveOrder()
	}
	if err != nil {
		return nil, err
	}
	f.keysNeeded = f.readsKeys()
	return f, nil
}

// newSearchQuery parses the query text of a request.
func (s *Search) newSearchQuery(g *registry.Generation, r *request) (f *searchQuery, err error) {
	f = &searchQuery{request: r, gen: g, order: sortOrder{field: -1}, counters: &s.counters}
	f.incomplete = g.Partial()
	if !r.budget.Parse(len(r.text)) {
		return nil, r.budget.Err()
	}
	if f.root, err = query.Parse(r.text, r.Options); err != nil {
		return nil, err
	}
	if f.root, err = r.applyFilters(f.root); err != nil {
		return nil, err
	}
	if !r.countSet {
		r.withCount = r.Dialect < 4
	}
	f.unranked = !r.withCount && r.sortBy == "" && !query.HasTextTerms(f.root) && len(query.DistanceFields(f.root)) == 0
	if s.Cfg.Maxmemory > 0 && s.Cfg.SearchOnOom != config.OnOOMIgnore && s.MemoryOverLimit() >= 0 {
		f.onOOM = s.Cfg.SearchOnOom
		if r.inCluster { // an empty partial result would silently make the merged result incomplete
			f.onOOM = config.OnOOMFail
		}
	}
	return f, nil
}

// maxAttempts limits how often a search runs if its hits change before they are read.
const maxAttempts = 3

// The last attempt locks all keys, so that no hit can change, if its estimated cost is at most maxLockedTime.
const (
	maxLockedTime = 5 * time.Millisecond
	costPerKey    = time.Microsecond
	costPerByte   = time.Nanosecond // per byte of the reply
)

// reply runs the search and writes its reply, and retries if a hit changes in between.
func (f *searchQuery) reply(v *document.Viewer, to *resp.Writer) {
	var cost time.Duration
	for range maxAttempts - 1 {
		var done bool
		cost, done = f.attempt(v, to, false)
		if done {
			return
		}
	}
	if cost > maxLockedTime || f.highlights.enabled() {
		f.attempt(v, to, true)
		return
	}
	v.WithGate(func() {
		v.WithAllKeys(func() { f.attempt(v, to, true) })
	})
}

// attempt runs the search once and writes the reply. If a hit has changed before its key is read and this is not the
// last attempt, it discards the reply and returns the estimated cost of another attempt.
func (f *searchQuery) attempt(v *document.Viewer, to *resp.Writer, last bool) (cost time.Duration, done bool) {
	began := time.Now()
	found, err := f.findHits(v)
	if err != nil {
		to.Error(err.Error())
		return 0, true
	}
	f.timedOut, f.truncated, f.searchTime = found.TimedOut, found.Truncated, time.Since(began)
	from := to.Mark()
	if f.write(v, to, &found, last) {
		return 0, true
	}
	keys := len(found.Hits)
	if f.sortsAfterSearch() {
		keys += found.Total
	}
	cost = found.Cost + time.Duration(keys)*costPerKey + time.Duration(len(to.Buf)-from)*costPerByte
	to.Buf = to.Buf[:from]
	return cost, false
}

// stillMatches reports whether a document that has changed since the search still matches the query. The key must be
// locked. For a KNN query only the filter is checked, because the ranking depends on all other documents.
func (f *searchQuery) stillMatches(v *document.Viewer, k keyspace.Key) (matches bool) {
	root := f.root
	if knn, ok := root.(*query.KNN); ok {
		root = knn.Child
	}
	f.gen.WithMatcher(v.Worker, v.DB(), k, func(m *exec.Matcher) {
		o := f.options()
		matches = m != nil && (root == nil || m.Matches(root, &o))
	})
	return matches
}

// options returns the search options that all commands share. The timeout starts at the call.
func (f *searchQuery) options() exec.Options {
	o := exec.Options{
		SortBy: exec.ByScore, Descending: f.descending, Scorer: f.scorer, Language: f.language, Payload: f.payload,
		Explain: f.explain, WithTerms: f.highlights.enabled(), Keys: f.inKeys, MinPrefix: f.minPrefix,
		MaxExpansions: f.maxExpansions, TanhFactor: float64(f.tanhFactor), Budget: &f.budget,
	}
	o.Filter = f.keyFilter
	if f.timeout != 0 {
		o.Deadline = time.Now().Add(time.Duration(f.timeout) * time.Millisecond)
	}
	return o
}

const (
	errTimeout = query.Error("SEARCH_TIMEOUT " + timeoutWarning)
	errMemory  = query.Error("SEARCH_OOM Not enough memory available to execute the query")
)

// runSearch runs a search on the index, or finishes the one that startInline began. It applies the policies for
// timeouts and memory shortage.
func (f *searchQuery) runSearch(root query.Node, o *exec.Options) (exec.Result, error) {
	switch f.onOOM {
	case config.OnOOMFail:
		f.counters.oomErrors.Add(1)
		return exec.Result{}, errMemory
	case config.OnOOMReturn:
		f.counters.oomWarnings.Add(1)
		return exec.Result{}, nil
	}
	running := f.started
	f.started = nil
	if running == nil {
		running = exec.Begin(f.gen.Core, root)
	}
	found, err := running.Finish(o)
	if found.Truncated {
		f.counters.expansionWarnings.Add(1)
	}
	switch {
	case err != nil || !found.TimedOut:
		return found, err
	case f.failOnTimeout:
		f.counters.timeoutErrors.Add(1)
		return found, errTimeout
	}
	f.counters.timeoutWarnings.Add(1)
	return found, nil
}

// hitOptions returns the search options for the page of hits that FT.SEARCH requests.
func (f *searchQuery) hitOptions() exec.Options {
	o := f.options()
	o.Offset, o.Limit = f.offset, f.limit
	switch {
	case f.unranked:
		o.SortBy = exec.ByDocID
	case f.sortsAfterSearch():
		o.Offset, o.Limit, o.Descending = 0, math.MaxInt32, false
	case f.sortBy != "" && f.limit != 0:
		o.SortBy = f.order.field
	}
	return o
}

// findHits returns the requested page of hits, in the order of the reply.
func (f *searchQuery) findHits(v *document.Viewer) (exec.Result, error) {
	o := f.hitOptions()
	o.Pause, o.Snapshot = v.Yield, f.startedOn
	f.startedOn = nil
	if o.Snapshot == nil {
		o.Snapshot = f.gen.Snapshot(v, o.Keys)
	}
	defer o.Snapshot.Release()
	found, err := f.runSearch(f.root, &o)
	if f.unranked {
		found.Total = len(found.Hits)
	}
	if err != nil || !f.sortsAfterSearch() {
		return found, err
	}
	f.sort(v, found.Hits)
	from := min(f.offset, len(found.Hits))
	found.Hits = found.Hits[from:min(from+f.limit, len(found.Hits))]
	return found, nil
}

func (f *searchQuery) schemaField(i int) *schema.Field { return &f.gen.Schema.Fields[i] }
