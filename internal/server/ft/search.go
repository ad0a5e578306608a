package ft

import (
	"context"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"vermilion/internal/base/cores"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/search"
	"vermilion/internal/search/catalog"
	"vermilion/internal/search/query"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/listen"
	"vermilion/internal/server/pubsub"
)

// Search is the part of the server that has the indexes of FT.CREATE. Its fields are read inside the gate and written
// with the gate closed.
type Search struct {
	*engine.Engine

	indexes []*index          // in the order in which they were made
	byName  map[string]*index // by their names, and by their aliases

	prefixes prefixTree // the indexes by the prefixes of their keys

	dictionaries    dictionaries
	dictionaryBytes int64
	saved           map[string][][]byte // lists and links in a file that is being loaded: see ExpectLinks

	threads  *cores.Pool           // on which the readers search
	readers  chan *keyspace.Worker // of searches beside the loops
	scanner  chan *keyspace.Worker // of the scan that fills indexes: one at a time
	next     *scan                 // the one that waits for its turn, or nil
	expiry   expiry                // of temporary indexes
	active   activeSet
	measured atomic.Int64 // the share of the dictionaries and the catalog in memory
	cursors  cursors
	counters counters
	watches  watches
	broker   *pubsub.Broker // brings what watches tell to clients
	memory   atomic.Int64   // bytes of definitions, dictionaries and watches, as the cron has found them
	account  search.Account // the memory of what the indexes contain, which is always up to date

	// In a cluster:
	ctx          context.Context // of connections that last
	quit         context.CancelFunc
	links        listen.Links
	lanes        lanes
	ownership    *ownership            // nil until the slots change for the first time
	coordinators chan *keyspace.Worker // see inside

	catalog  catalog.Catalog          // the versions of the definitions: see versions.go
	touched  map[catalog.Key]struct{} // definitions that have changed and have no version yet
	definers command.Handlers         // definitionHandlers, without what gives their changes a version
	check    catalogCheck
	detached bool       // the node has left its cluster, and logDetached has yet to run
	ordering sync.Mutex // see broadcast
	agreeing sync.Mutex // see reconcile
	checking sync.Mutex // see checkCatalogs
	expiring sync.Mutex // see broadcastExpiry
	turning  sync.Mutex // see turnOverSoon
}

// New makes the part for an engine, and binds its commands.
func New(e *engine.Engine, broker *pubsub.Broker) *Search {
	s := &Search{
		Engine: e, broker: broker, byName: map[string]*index{}, dictionaries: dictionaries{},
		threads: cores.NewPool(engine.MostReaders),
		readers: make(chan *keyspace.Worker, engine.MostReaders), scanner: make(chan *keyspace.Worker, 1),
	}
	s.touched = map[catalog.Key]struct{}{}
	s.ctx, s.quit = context.WithCancel(context.Background())
	broker.MayWatch, e.Parts.AwaitsIndex = s.mayWatch, s.awaitsIndex
	if e.Cfg.Sentinel { // which has no data
		return s
	}
	for range engine.MostReaders {
		s.readers <- e.Space.NewWorker()
	}
	s.scanner <- e.Space.NewWorker()
	if e.Cfg.ClusterEnabled {
		e.Parts.Slots = append(e.Parts.Slots, s.slotsChanged)
	}
	s.coordinators = make(chan *keyspace.Worker, coordinatorWorkers)
	for range coordinatorWorkers {
		s.coordinators <- e.Space.NewWorker()
	}
	e.Parts.Memory = append(e.Parts.Memory, s.memory.Load, s.account.Bytes, s.cursors.bytes.Load)
	e.Parts.Reclaimable = s.account.Reclaimable
	s.followMemoryLimit()
	e.Parts.Periodic = append(e.Parts.Periodic, s.tick)
	e.Parts.DefineEverywhere = s.defineEverywhere
	s.bindDefinitions()
	handlers := s.handlers()
	for name, h := range handlers {
		handlers[name] = s.guarded(h)
	}
	e.Bind(handlers)
	return s
}

// guarded is a handler whose defects cost its client the answer, and not everybody the server: whoever only reads has
// left nothing half done. Nor does it answer from an index that is incomplete.
func (s *Search) guarded(h engine.Handler) engine.Handler {
	return func(session *engine.Session, c *command.Ctx) {
		defer s.survive(&c.Writer, c.Mark(), s.indexNamedBy(c.Args))
		if s.incomplete(c.Row, c.Args) != nil {
			c.Error(engine.ErrLoading)
			return
		}
		h(session, c)
	}
}

// indexNamedBy returns the name of the index that the first argument of a command refers to, or "". Inside the gate.
func (s *Search) indexNamedBy(argv [][]byte) string {
	if len(argv) < 2 {
		return ""
	}
	if ix := s.lookup(argv[1]); ix != nil {
		return ix.name
	}
	return ""
}

// survive is deferred around what writes a reply, which began at from. After a panic the reply is an error, and the log
// has the rest, with the name of the index unless that is "".
func (s *Search) survive(to *resp.Writer, from int, index string) {
	if reason := recover(); reason != nil {
		if _, fatal := reason.(keyspace.ScopeViolation); fatal { // tests must not mistake it for an error reply
			panic(reason)
		}
		s.report(index, reason)
		to.Buf = to.Buf[:from]
		to.Error(errDefect)
	}
}

const errDefect = "ERR The search has failed because of a defect of the server. See its log"

// report writes the reason of a panic into the log.
func (s *Search) report(index string, reason any) {
	s.Log.Warningf("Search: please report this defect: %v (index %q)\n%s", reason, index, debug.Stack())
}

// handlers are those of the commands that read indexes.
func (s *Search) handlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"ft._list":       s.list,
		"_ft.catalog":    s.readCatalog,
		"ft.aliaslist":   s.aliasList,
		"ft.aggregate":   s.countingRefusals(s.unlessFailed(s.aggregate)),
		"ft.cursor|del":  s.cursor,
		"ft.cursor|gc":   s.cursor,
		"ft.cursor|read": s.cursor,
		"_ft.config":     s.config,
		"_ft.debug":      s.debug,
		"ft.config":      s.config,
		"ft.dictdump":    s.dictDump,
		"ft.explain":     s.explain,
		"ft.explaincli":  s.explain,
		"ft.hybrid":      s.countingRefusals(s.unlessFailed(s.hybrid)),
		"ft.get":         s.unlessFailed(s.get),
		"ft.info":        s.info,
		"ft.mget":        s.unlessFailed(s.getMany),
		"ft.profile":     s.countingRefusals(s.unlessFailed(s.profile)),
		"ft.search":      s.countingRefusals(s.unlessFailed(s.search)),
		"ft.spellcheck":  s.unlessFailed(s.spellcheck),
		"ft.syndump":     s.dumpSynonyms,
		"ft.tagvals":     s.unlessFailed(s.tagvals),
		"ft.unwatch":     s.unwatch,
		"ft.watch":       s.unlessFailed(s.watch),
	}
}

// lookup is the index with a name or an alias, or nil.
func (s *Search) lookup(name []byte) *index { return s.byName[string(name)] }

// open is the index that argument i of a command names, for reading. If there is none, or the client may not read the
// keys that it covers, the error is the reply and the result nil.
func (s *Search) open(c *command.Ctx, i int) *index {
	ix := s.inspect(c, i)
	if ix != nil {
		ix.keepAlive(s.Space.Now())
	}
	return ix
}

// inspect is open without restarting the idle time of a temporary index.
func (s *Search) inspect(c *command.Ctx, i int) *index {
	ix := s.lookup(c.Args[i])
	switch {
	case ix == nil:
		c.Error(noIndex(string(c.Args[i])))
		return nil
	case !mayRead(c, ix):
		c.Error(errNoPermission)
		return nil
	}
	if c.Row.Lock == cmdtable.LockSelf { // the others are about keys that are locked
		s.expire(ix, c.W)
	}
	return ix
}

// noIndex returns the error for a name that is neither an index nor an alias.
func noIndex(name string) string { return "SEARCH_INDEX_NOT_FOUND Index not found: " + name }

// list is FT._LIST.
func (s *Search) list(_ *engine.Session, c *command.Ctx) {
	c.Set(len(s.indexes))
	for _, ix := range s.indexes {
		c.Status(oneLine(ix.name))
	}
}

// tagvals is FT.TAGVALS index field.
func (s *Search) tagvals(session *engine.Session, c *command.Ctx) {
	if len(c.Args) != 3 && !session.Colleague { // another node puts words of its own behind the command
		wrongArity(c)
		return
	}
	if s.spread(session, c, s.tagvalsAll, s.tagvalsPart) {
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	e := ix.answering()
	field, err := e.tagField(c.Args[2])
	if err != nil {
		c.Error(err.Error())
		return
	}
	b := s.Cfg.NewBudget()
	s.answer(session, c, e, func(v *visitor, to *resp.Writer) { replySet(&b, to, e.tags(v, field)) })
}

// tagField returns the number of a TAG field. Errors are texts for clients.
func (e *edition) tagField(name []byte) (int, error) {
	field := e.schema.Lookup(string(name))
	switch {
	case field < 0:
		return 0, query.Error("SEARCH_ATTR_BAD No such field")
	case e.schema.Fields[field].Kind != tagField:
		return 0, query.Error("SEARCH_ATTR_BAD Not a tag field")
	}
	return field, nil
}

// wrongArity replies that a command has too few arguments, or too many. The table of commands demands none, as that of
// Redis.
func wrongArity(c *command.Ctx) {
	c.Error("ERR wrong number of arguments for '" + c.Row.FullName() + "' command")
}

// wrongInnerArity is the same where Redis runs another command inside that finds it out.
func wrongInnerArity(c *command.Ctx) {
	c.Error("ERR wrong number of arguments for '_" + c.Row.FullName() + "' command")
}
