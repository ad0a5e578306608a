package ft

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/invariants"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/search"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// search is FT.SEARCH index query [options].
func (s *Search) search(session *engine.Session, c *command.Ctx) {
	if len(c.Args) < 3 {
		wrongArity(c)
		return
	}
	if s.spread(session, c, s.searchAll, s.searchPart) {
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	f, err := s.understand(ix, c.Args[2:])
	if err == nil {
		err = f.checkFormat(c.Proto)
	}
	if err != nil {
		c.Error(err.Error())
		return
	}
	s.noted(ix, f.Dialect)
	v := s.visitorOf(c.W)
	if f.beginHere(session, c, v) {
		s.framed(f.edition, f.reply)(v, &c.Writer)
		return
	}
	if f.begun != nil && canLeaveLoop(c) { // however few documents there are
		s.answerBeside(session, c, f.edition, s.framed(f.edition, f.reply))
		return
	}
	s.answer(session, c, f.edition, f.reply)
}

// Commands about indexes with few documents run on the event loop itself. Others, and long queries, run beside it, and
// their clients alone wait.
const (
	quick      = 1000 // documents
	quickQuery = 1000 // bytes
)

// FT.SEARCH begins on the event loop in any case, because the way to another thread and back takes up to 0.3 ms. It
// leaves when it has had so much time.
const (
	besideOthers = 40 * time.Microsecond
	whileAlone   = time.Millisecond // no other client is likely to wait, or the index is small
)

// isQuick says whether no argument is long that may be the query of a command.
func isQuick(args [][]byte) bool {
	return !slices.ContainsFunc(args[:min(5, len(args))], func(a []byte) bool { return len(a) > quickQuery })
}

// beginHere begins the search on the event loop, and says whether no more than the reply is left to be done.
func (f *find) beginHere(session *engine.Session, c *command.Ctx, v *document.Viewer) (done bool) {
	if i := f.order.field; i >= 0 && !f.schemaField(i).Sortable || f.limit > 100 || f.excerpts.wanted() ||
		f.onOOM != config.OnOOMIgnore || f.edition.Core.HasExpired(c.W.ElementExpiryTime()) {
		return false
	}
	budget, began, o := whileAlone, time.Now(), f.wanted()
	if session.WouldDelayOthers() && f.edition.Core.NumDocs() > quick {
		budget = besideOthers
	}
	o.Snapshot = f.edition.Snapshot(v, o.Keys)
	defer func() {
		if f.begun == nil { // after a panic
			o.Snapshot.Release()
		}
	}()
	running := f.edition.Core.Begin(f.root)
	done = running.RunWithin(budget, &o)
	f.begun, f.begunOn = running, o.Snapshot
	f.counters.spent.Add(int64(time.Since(began)))
	return done
}

// answer has the client hear what a function replies. Only where a client can't wait, as in transactions and scripts,
// all others do.
func (s *Search) answer(session *engine.Session, c *command.Ctx, g *registry.Generation, reply func(v *document.Viewer, to *resp.Writer)) {
	s.answerFramed(session, c, g, s.framed(g, reply))
}

// answerFramed is answer for a reply that is framed.
func (s *Search) answerFramed(session *engine.Session, c *command.Ctx, g *registry.Generation, reply func(*document.Viewer, *resp.Writer)) {
	if !canLeaveLoop(c) || g.Core.NumDocs() <= quick && isQuick(c.Args) {
		reply(s.visitorOf(c.W), &c.Writer)
		return
	}
	s.answerBeside(session, c, g, reply)
}

func canLeaveLoop(c *command.Ctx) bool { return c.MayBlock() && !c.InScript && !c.W.GateClosed() }

// answerBeside is answer on another thread, for a reply that is framed.
func (s *Search) answerBeside(session *engine.Session, c *command.Ctx, g *registry.Generation, reply func(*document.Viewer, *resp.Writer)) {
	proto, scope := c.Proto, c.W.Scope().Clone()
	var keysLeft func() bool
	if !session.Auth.Peer { // a partial result has its own check
		keysLeft = s.peers.TrackDepartures()
	}
	g.Retain()
	answer := session.AwaitReply(c)
	s.threads.Go(func() {
		defer crash.Guard()
		defer g.Release()
		w := <-s.readers
		defer func() { s.readers <- w }()
		if invariants.Enabled {
			defer w.SetScope(scope)()
		}
		to := resp.Writer{Proto: proto}
		func() {
			defer s.Indexes.RecoverReply(&to, 0, g.IndexName())
			reply(document.NewBackgroundViewer(w, s.Space.DB(0), s.Slots, s.scriptSuspended), &to)
		}()
		if keysLeft != nil && keysLeft() {
			to.Buf = to.Buf[:0]
			to.Error(errKeysLeft)
		}
		answer(to.Buf)
	})
}

// framed returns reply with what comes before and behind every reply: the edition forgets what has expired, and INFO
// knows that a reply is being made and how long that took.
func (s *Search) framed(g *registry.Generation, reply func(v *document.Viewer, to *resp.Writer)) func(v *document.Viewer, to *resp.Writer) {
	return func(v *document.Viewer, to *resp.Writer) {
		began := time.Now()
		g.BeginQuery()
		defer func() {
			g.EndQuery()
			s.counters.spent.Add(int64(time.Since(began)))
		}()
		g.RemoveAllExpired(v)
		reply(v, to)
	}
}

// find is a search that was understood.
type find struct {
	*request
	edition  *registry.Generation
	counters *counters
	root     query.Node
	order    order
	// unranked says that no hit is better than another one: then the oldest come first, and nobody counts the others.
	unranked  bool
	whole     *find             // in place of a find for another node: what its client has asked for
	keyFilter *search.KeyFilter // of a search for another node: the documents that it covers; nil: all
	// onOOM is what becomes of the search because memory is short now: it is ignored if it is not.
	onOOM config.OnOOM
	// incomplete reports that the index lacks documents, because its backfill ran out of memory.
	incomplete bool

	begun   *search.Execution // on the event loop, for the first call of ask; or nil
	begunOn *search.Snapshot  // what begun searches

	keysNeeded bool // see readsKeys

	digits [24]byte // scratch for a distance

	late bool          // the time was over before all documents were found
	cut  bool          // see search.Result
	took time.Duration // until the index had answered, for FT.PROFILE
}

// order is that of the hits.
type order struct {
	field    int    // of the schema, or -1
	distance string // the name of a distance; "": none
}

// understand reads a query with its options. Errors are texts for clients. While FT.ALTER fills an index anew, queries
// about new fields get what there is of these yet.
func (s *Search) understand(ix *registry.Index, args [][]byte) (*find, error) {
	f, err := s.understandBy(ix.Current(), args)
	if newer := ix.NewestVisible(); err != nil && newer != ix.Current() {
		return s.understandBy(newer, args)
	}
	return f, err
}

func (s *Search) understandBy(g *registry.Generation, args [][]byte) (*find, error) {
	r, err := parseRequest(args, g.Schema, s.Cfg)
	if err != nil {
		return nil, err
	}
	f, err := s.newFind(g, r)
	if err == nil {
		err = f.resolveOrder()
	}
	if err != nil {
		return nil, err
	}
	f.keysNeeded = f.readsKeys()
	return f, nil
}

// resolveOrder finds out what SORTBY names.
func (f *find) resolveOrder() error {
	g, r := f.edition, f.request
	if r.sortBy == "" || r.limit == 0 { // who only counts does not sort
		return nil
	}
	f.order.field = g.Schema.Lookup(r.sortBy)
	if f.order.field < 0 {
		if !slices.Contains(query.DistanceFields(f.root), r.sortBy) {
			return query.Error("SEARCH_PROP_NOT_FOUND Property `" + r.sortBy + "` not loaded nor in schema")
		}
		f.order.distance = r.sortBy
	}
	return nil
}

func (s *Search) newFind(g *registry.Generation, r *request) (f *find, err error) {
	f = &find{request: r, edition: g, order: order{field: -1}, counters: &s.counters}
	f.incomplete = g.Partial()
	if !r.budget.Parse(len(r.text)) {
		return nil, r.budget.Err()
	}
	if f.root, err = query.Parse(r.text, r.Options); err != nil {
		return nil, err
	}
	if f.root, err = r.filtered(f.root); err != nil {
		return nil, err
	}
	if !r.countSet {
		r.counted = r.Dialect < 4
	}
	f.unranked = !r.counted && r.sortBy == "" && !query.HasTextTerms(f.root) && len(query.DistanceFields(f.root)) == 0
	if s.Cfg.Maxmemory > 0 && s.Cfg.SearchOnOom != config.OnOOMIgnore && s.MemoryOverLimit() >= 0 {
		f.onOOM = s.Cfg.SearchOnOom
		if r.isPart { // the node that was asked would not hear that something is missing
			f.onOOM = config.OnOOMFail
		}
	}
	return f, nil
}

// patience is how often a search is made because documents have changed before they were read.
const patience = 3

// The last try locks all keys, so that nothing can change, if its estimated cost is at most maxLocked.
const (
	maxLocked   = 5 * time.Millisecond
	costPerKey  = time.Microsecond
	costPerByte = time.Nanosecond // of the reply
)

// reply finds, and replies.
func (f *find) reply(v *document.Viewer, to *resp.Writer) {
	var cost time.Duration
	for range patience - 1 {
		var done bool
		cost, done = f.try(v, to, false)
		if done {
			return
		}
	}
	if cost > maxLocked || f.excerpts.wanted() {
		f.try(v, to, true)
		return
	}
	v.WithGate(func() {
		v.WithAllKeys(func() { f.try(v, to, true) })
	})
}

// try searches once and replies. Unless it is the last try, it replies nothing if a hit has changed before its key was
// read; then it returns an estimate of what another try will cost.
func (f *find) try(v *document.Viewer, to *resp.Writer, last bool) (cost time.Duration, done bool) {
	began := time.Now()
	found, err := f.hits(v)
	if err != nil {
		to.Error(err.Error())
		return 0, true
	}
	f.late, f.cut, f.took = found.TimedOut, found.Truncated, time.Since(began)
	from := to.Mark()
	if f.write(v, to, &found, last) {
		return 0, true
	}
	keys := len(found.Hits)
	if f.sortsItself() {
		keys += found.Total
	}
	cost = found.Cost + time.Duration(keys)*costPerKey + time.Duration(len(to.Buf)-from)*costPerByte
	to.Buf = to.Buf[:from]
	return cost, false
}

// stillMatches says whether a document that has changed since it was found would be found again; its key must be
// locked. For the nearest of some documents all others would have to be asked: it only has to pass their filter.
func (f *find) stillMatches(v *document.Viewer, k keyspace.Key) (matches bool) {
	root := f.root
	if near, ok := root.(*query.KNN); ok {
		root = near.Child
	}
	f.edition.WithMatcher(v.Worker, v.DB(), k, func(m *search.Matcher) {
		o := f.options()
		matches = m != nil && (root == nil || m.Matches(root, &o))
	})
	return matches
}

// options are those for the index.
func (f *find) options() search.Options {
	o := search.Options{
		SortBy: search.ByScore, Descending: f.descending, Scorer: f.scorer, Language: f.language, Payload: f.payload,
		Explain: f.explain, WithTerms: f.excerpts.wanted(), Keys: f.inKeys, MinPrefix: f.leastPrefix,
		MaxExpansions: f.mostExpansions, TanhFactor: float64(f.tanhFactor), Budget: &f.budget,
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

// ask asks the index.
func (f *find) ask(root query.Node, o *search.Options) (search.Result, error) {
	switch f.onOOM {
	case config.OnOOMFail:
		f.counters.refused.Add(1)
		return search.Result{}, errMemory
	case config.OnOOMReturn:
		f.counters.skipped.Add(1)
		return search.Result{}, nil
	}
	running := f.begun
	f.begun = nil
	if running == nil {
		running = f.edition.Core.Begin(root)
	}
	found, err := running.Finish(o)
	if found.Truncated {
		f.counters.truncated.Add(1)
	}
	switch {
	case err != nil || !found.TimedOut:
		return found, err
	case f.strict:
		f.counters.late.Add(1)
		return found, errTimeout
	}
	f.counters.shortened.Add(1)
	return found, nil
}

// sortsItself says that the index can't bring the hits into the order that the reply shall have.
func (f *find) sortsItself() bool {
	i := f.order.field
	return f.sortBy != "" && f.limit != 0 && (i < 0 || !f.schemaField(i).Sortable)
}

// wanted are the options with which the index finds the hits of the reply.
func (f *find) wanted() search.Options {
	o := f.options()
	o.Offset, o.Limit = f.offset, f.limit
	switch {
	case f.unranked:
		o.SortBy = search.ByDocID
	case f.sortsItself():
		o.Offset, o.Limit, o.Descending = 0, math.MaxInt32, false
	case f.sortBy != "" && f.limit != 0:
		o.SortBy = f.order.field
	}
	return o
}

// hits are those hits that the reply shall have.
func (f *find) hits(v *document.Viewer) (search.Result, error) {
	o := f.wanted()
	o.Pause, o.Snapshot = v.Yield, f.begunOn
	f.begunOn = nil
	if o.Snapshot == nil {
		o.Snapshot = f.edition.Snapshot(v, o.Keys)
	}
	defer o.Snapshot.Release()
	found, err := f.ask(f.root, &o)
	if f.unranked {
		found.Total = len(found.Hits)
	}
	if err != nil || !f.sortsItself() {
		return found, err
	}
	f.sort(v, found.Hits)
	from := min(f.offset, len(found.Hits))
	found.Hits = found.Hits[from:min(from+f.limit, len(found.Hits))]
	return found, nil
}

func (f *find) schemaField(i int) *schema.Field { return &f.edition.Schema.Fields[i] }

// sort sorts hits by a distance, or by a field that is not sortable. One without doc values is read of each key.
func (f *find) sort(v *document.Viewer, hits []search.Hit) {
	keys := make([]sortKey, len(hits))
	for i := range hits {
		keys[i].hit = hits[i]
		switch field := f.order.field; {
		case field < 0:
			keys[i].number, keys[i].has = distanceOf(&hits[i], f.order.distance)
		case f.schemaField(field).HasDocValues():
			d := f.edition.Reader.OpenDocValues(&hits[i], 1)
			readSortKey(&d, field, &keys[i])
		default:
			k := v.Space().Key(hits[i].Key)
			v.WithKeys([]keyspace.Key{k}, func() {
				d := f.edition.Reader.Open(v, k, 1)
				readSortKey(&d, field, &keys[i])
			})
		}
	}
	slices.SortStableFunc(keys, func(a, b sortKey) int { return a.compare(&b, f.descending) })
	for i := range keys {
		hits[i] = keys[i].hit
	}
}

func distanceOf(h *search.Hit, as string) (float64, bool) {
	for _, d := range h.Distances {
		if d.Name == as {
			return d.Value, true
		}
	}
	return 0, false
}

// sortKey is a hit with what it is sorted by.
type sortKey struct {
	hit    search.Hit
	has    bool
	number float64 // of numbers
	text   []byte  // of all else
}

// compare orders two hits. Those without a value come last, and of equal ones the older document comes first, or last
// if the order is descending.
func (k *sortKey) compare(other *sortKey, descending bool) int {
	if k.has != other.has {
		if k.has {
			return -1
		}
		return 1
	}
	n := cmp.Or(cmp.Compare(k.number, other.number), bytes.Compare(k.text, other.text),
		cmp.Compare(k.hit.ID, other.hit.ID))
	if descending {
		return -n
	}
	return n
}

// visitorOf returns the visitor for a worker that is inside the gate.
func (s *Search) visitorOf(w *keyspace.Worker) *document.Viewer {
	return document.NewViewer(w, s.Space.DB(0), s.Slots)
}

// scriptSuspended reports whether a slow script is half done, unless the server is shutting down. Inside the gate.
func (s *Search) scriptSuspended() bool {
	return s.Conditions.Any(engine.ScriptBusy) && s.peers.Context().Err() == nil
}

// A node that has all slots of its cluster answers from its own index. It cannot fetch documents that leave while it
// does so, when a second master gets its first slots.
const errKeysLeft = "TRYAGAIN Documents have moved to another node during the query"
