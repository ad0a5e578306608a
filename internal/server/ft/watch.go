package ft

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"vermilion/internal/base/crash"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/search"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/channels"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/pubsub"
)

// FT.WATCH tells a client when a document begins or ceases to match a query:
//
//	FT.WATCH ──> the watch is there, and notes the keys that change
//	        └──> a search finds the keys that match already, beside the event loops
//	reply    ──> the client subscribes to the watch; from now on every change is told
//	HSET     ──> under the lock of the key: that document alone is compared with each watched query
//
// Clients with the same query share a watch. The cron removes those that nobody hears any more. In a cluster a client
// hears of the documents of all masters: see relay.

// watches are those of all indexes; each index has a list of its own.
type watches struct {
	mu     sync.Mutex // of the lists, and of who subscribes; no lock of a shard is taken under it
	number int        // of the last one
}

// watch is a query with the keys that match it.
type watch struct {
	name    string   // for clients
	args    [][]byte // by which it was asked for, from the query on
	dialect int
	root    query.Node
	options search.Options
	over    bool   // its index is no more; written with the gate closed
	relay   *relay // it is of the documents of all masters; nil: of those of this node

	tooCostly atomic.Bool // see endCostly; written under watches.mu

	mu      sync.Mutex      // of all that follows
	keys    keySet          // those that match
	touched map[string]bool // keys that have changed since it is there, and whether they match; nil: it has begun
}

// keySet is some keys.
type keySet struct {
	names map[string]struct{}
	bytes int64 // that they take
}

// watchedKeyBytes is what a key takes in a watch, beside its name.
const watchedKeyBytes = 48

// set notes whether a key is one of them, and says whether that is new.
func (k *keySet) set(key string, is bool) (changed bool) {
	if _, did := k.names[key]; did == is {
		return false
	}
	size := int64(len(key) + watchedKeyBytes)
	if is {
		if k.names == nil {
			k.names = map[string]struct{}{}
		}
		k.names[key] = struct{}{}
		k.bytes += size
	} else {
		delete(k.names, key)
		k.bytes -= size
	}
	return true
}

// watched are the watches of an index.
func (ix *index) watched() []*watch {
	if all := ix.watches.Load(); all != nil {
		return *all
	}
	return nil
}

// watch is FT.WATCH index query [PARAMS n name value ...] [DIALECT n].
func (s *Search) watch(session *engine.Session, c *command.Ctx) {
	if len(c.Args) < 3 {
		wrongArity(c)
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	e := ix.answering()
	q, err := s.understandWatch(e, c.Args[2:])
	if err != nil {
		c.Error(err.Error())
		return
	}
	everywhere := s.Slots != nil && !session.Colleague
	if everywhere && !mayWait(c) {
		return
	}
	ix.used(s.Space.Now())
	if w := s.join(session, ix, q, everywhere); w != nil {
		w.confirm(session, &c.Writer)
		return
	}
	if everywhere {
		q.relay = s.newRelay(q, c.Args)
	}
	s.addWatch(ix, q)
	limits := s.searchLimits()
	find := func() error { return s.surely(ix, func() error { return q.find(e.core, limits) }) }
	switch {
	case q.relay != nil:
		find = q.relay.begin
	case !c.MayBlock() || e.core.NumDocs() <= quick && isQuick(c.Args):
		s.begin(session, ix, q, find(), &c.Writer)
		return
	}
	e.hold()
	answer := session.AwaitAnswer(c)
	go func() {
		defer crash.GuardIndex(ix.name)
		defer e.release()
		if q.relay == nil { // or else no reader may be kept: see masters.go
			w := <-s.readers
			defer func() { s.readers <- w }()
		}
		err := find()
		answer(func() []byte {
			to := resp.Writer{}
			s.begin(session, ix, q, err, &to)
			return to.Buf
		})
		session.Post(func() { s.forgetUnbegun(ix, q) })
	}()
}

// confirm replies the name of the watch, and to another node also the keys that match.
func (w *watch) confirm(session *engine.Session, to *resp.Writer) {
	if !session.Colleague {
		to.BulkString(w.name)
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	to.Array(1 + len(w.keys.names))
	to.BulkString(w.name)
	for key := range w.keys.names {
		to.BulkString(key)
	}
}

// understandWatch reads a query with the options that a watch may have.
func (s *Search) understandWatch(e *edition, argv [][]byte) (*watch, error) {
	args := make([][]byte, len(argv)) // the client's buffer has them only for now
	for i, a := range argv {
		args[i] = bytes.Clone(a)
	}
	r := newRequest(args[0], e.schema, s.Cfg)
	for options := readFrom(args, 1); options.Remaining() != 0; {
		var err error
		switch word := options.Next(); strings.ToUpper(string(word)) {
		case "PARAMS":
			err = r.readParams(options)
		case "DIALECT":
			r.Dialect, err = readDialect(options)
		default:
			err = query.Error(fmt.Sprintf("SEARCH_ARG_UNRECOGNIZED Unknown argument `%s`: a watch has PARAMS and "+
				"DIALECT", word))
		}
		if err != nil {
			return nil, err
		}
	}
	f, err := s.newFind(e, r)
	if err != nil {
		return nil, err
	}
	if query.HasKNN(f.root) {
		return nil, query.Error("SEARCH_VECTOR_NOT_ALLOWED KNN can't be watched: any document may change who is " +
			"nearest. Use VECTOR_RANGE")
	}
	return &watch{
		args: args, dialect: r.Dialect, root: f.root, touched: map[string]bool{},
		options: search.Options{SortBy: search.ByDocID, MinPrefix: r.leastPrefix, MaxExpansions: r.mostExpansions},
	}, nil
}

// join has a session hear of a watch with the same query that has begun, and returns it, or nil if there is none.
func (s *Search) join(session *engine.Session, ix *index, q *watch, everywhere bool) *watch {
	s.watches.mu.Lock()
	defer s.watches.mu.Unlock()
	for _, w := range ix.watched() {
		if w.dialect == q.dialect && slices.EqualFunc(w.args, q.args, bytes.Equal) && w.hasBegun() &&
			(w.relay != nil) == everywhere && !w.tooCostly.Load() {
			s.broker.Watch(session, w.name)
			return w
		}
	}
	return nil
}

func (w *watch) hasBegun() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.touched == nil
}

// addWatch has a watch hear of changes.
func (s *Search) addWatch(ix *index, w *watch) {
	s.active.add(ix)
	s.watches.mu.Lock()
	defer s.watches.mu.Unlock()
	s.watches.number++
	w.name = ix.name + ":" + strconv.Itoa(s.watches.number)
	ix.setWatches(append(slices.Clone(ix.watched()), w))
}

// setWatches replaces the list, which is read without a lock.
func (ix *index) setWatches(all []*watch) {
	if len(all) == 0 {
		ix.watches.Store(nil)
		return
	}
	ix.watches.Store(&all)
}

// forgetWatches removes some. watches.mu must be locked.
func (ix *index) forgetWatches(which func(w *watch) bool) {
	ix.setWatches(slices.DeleteFunc(slices.Clone(ix.watched()), func(w *watch) bool {
		gone := which(w)
		if gone && w.relay != nil {
			w.relay.end()
		}
		return gone
	}))
}

// find finds the keys that match already.
func (w *watch) find(core *search.Index, limits *searchLimits) error {
	o := w.options
	o.Limit, o.Deadline, o.Budget = config.MostRows, limits.deadline, &limits.budget
	found, err := core.Search(w.root, &o)
	if err == nil && found.TimedOut {
		return errTimeout
	}
	for i := range found.Hits {
		w.mu.Lock()
		w.keys.set(string(found.Hits[i].Key), true)
		w.mu.Unlock()
	}
	return err
}

// begin has a session hear of a new watch from now on, on its loop inside the gate, and replies. err is why the search
// before has failed; then, and if the index has gone meanwhile, there is no watch.
func (s *Search) begin(session *engine.Session, ix *index, w *watch, err error, to *resp.Writer) {
	if w.over {
		err = query.Error(noIndex(ix.name))
	} else if !s.mayWatch(session.User, w.name) { // the rules may have changed during the search
		err = query.Error(errNoPermission)
	}
	if err != nil {
		s.forgetUnbegun(ix, w)
		to.Error(err.Error())
		return
	}
	s.watches.mu.Lock()
	defer s.watches.mu.Unlock()
	if w.tooCostly.Load() {
		ix.forgetWatches(func(other *watch) bool { return other == w })
		to.Error(errTooCostly)
		return
	}
	s.broker.Watch(session, w.name)
	w.mu.Lock()
	for key, matches := range w.touched { // what the search has found of them may be older
		w.keys.set(key, matches)
	}
	w.touched = nil
	w.mu.Unlock()
	w.confirm(session, to)
}

// forgetUnbegun removes a watch that has not begun, such as one whose client has gone before.
func (s *Search) forgetUnbegun(ix *index, w *watch) {
	s.watches.mu.Lock()
	defer s.watches.mu.Unlock()
	if !w.hasBegun() {
		ix.forgetWatches(func(other *watch) bool { return other == w })
	}
}

// forgetUnheard removes the watches that have no subscriber any more. Inside the gate.
func (s *Search) forgetUnheard(indexes []*index) {
	for _, ix := range indexes {
		if ix.watches.Load() == nil {
			continue
		}
		s.watches.mu.Lock()
		ix.forgetWatches(func(w *watch) bool {
			return w.hasBegun() && s.broker.Pubsub.Subscribers(channels.Query, []byte(w.name)) == 0
		})
		s.watches.mu.Unlock()
	}
}

// endWatches tells all who watch the index that nothing more will come; the gate must be closed.
func (s *Search) endWatches(ix *index, reason string) {
	s.watches.mu.Lock()
	defer s.watches.mu.Unlock()
	ix.forgetWatches(func(w *watch) bool {
		w.over = true
		s.broker.Tell(nil, w.name, pubsub.Unwatch, []byte(reason))
		return true
	})
}

// tell compares a key that has changed with the watched queries of an index, under the lock of its shard, so that each
// client hears of the changes of a document in their order.
func (s *Search) tell(ix *index, w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) {
	e := ix.answering()
	if !e.covers(k.Name) {
		return
	}
	e.compare(w, db, k, func(m *search.Matcher) {
		for _, of := range ix.watched() {
			if of.relay != nil || of.tooCostly.Load() {
				continue
			}
			matches, exceeded := false, error(nil)
			if m != nil {
				_ = s.surely(ix, func() error { // after a defect, which the log has, it does not
					matches, exceeded = m.MatchesWithinLimits(of.root, &of.options)
					return nil
				})
			}
			if exceeded != nil {
				s.endCostly(of)
				continue
			}
			if event, told := of.note(k.Name, matches); told {
				s.broker.Tell(s.LoopOf(w), of.name, event, k.Name)
			}
		}
	})
}

// compare gives a function a matcher for the document of a key, whose shard must be locked; nil if the index can't have
// the key.
func (e *edition) compare(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key, with func(m *search.Matcher)) {
	d := documents.Get().(*document)
	defer documents.Put(d)
	m, loaded := e.matchers.take(e.schema), false
	p := crash.Catch(func() {
		has, err := e.reader.read(w, db, k, d)
		loaded = has && err == nil && m.Load(&d.Document) == nil
	})
	if p != nil {
		e.panics.document(k.Name, p)
		m.Close() // it may be inconsistent
		with(nil)
		return
	}
	defer e.matchers.put(m)
	if !loaded {
		with(nil)
		return
	}
	with(m)
}

// surely calls a function whose defects must not cost everybody the server. After a panic the log has the reason.
func (s *Search) surely(ix *index, f func() error) (err error) {
	defer func() {
		if reason := recover(); reason != nil {
			s.report(ix.name, reason)
			err = query.Error(errDefect)
		}
	}()
	return f()
}

// size is the memory of what it knows.
func (w *watch) size() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	sum := w.keys.bytes
	if w.relay != nil {
		for _, keys := range w.relay.keys {
			sum += keys.bytes
		}
	}
	return sum
}

// note notes whether a key matches now, and says what there is to tell.
func (w *watch) note(key []byte, matches bool) (event pubsub.Event, told bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.touched != nil {
		w.touched[string(key)] = matches
		return 0, false
	}
	return w.event(string(key), matches)
}

// event notes whether a key matches, and says what there is to tell; w.mu must be locked.
func (w *watch) event(key string, matches bool) (event pubsub.Event, told bool) {
	if matches {
		return pubsub.Match, w.keys.set(key, true)
	}
	return pubsub.Unmatch, w.keys.set(key, false)
}

// unwatch is FT.UNWATCH [watch ...]: without names it ends all that the client has.
func (s *Search) unwatch(session *engine.Session, c *command.Ctx) {
	c.Int(int64(s.broker.Unwatch(session, c.Args[1:])))
}

// matchers are those of an edition that nobody uses just now.
type matchers struct {
	mu   sync.Mutex
	free []*search.Matcher
}

func (ms *matchers) take(of *schema.Schema) *search.Matcher {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if last := len(ms.free) - 1; last >= 0 {
		m := ms.free[last]
		ms.free = ms.free[:last]
		return m
	}
	return search.NewMatcher(of)
}

func (ms *matchers) put(m *search.Matcher) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.free = append(ms.free, m)
}

// close frees them all. Nobody must use one.
func (ms *matchers) close() {
	for _, m := range ms.free {
		m.Close()
	}
	ms.free = nil
}
