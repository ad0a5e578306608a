package ft

import (
	"slices"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/invariants"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// A replyFunc executes a parsed query and writes its reply. It may run in the background, so it accesses keys only
// through the Viewer.
type replyFunc func(v *document.Viewer, to *resp.Writer)

// Commands about indexes with few documents run on the event loop itself. Others, and long queries, run beside it, and
// their clients alone wait.
const (
	smallIndexDocs  = 1000 // documents
	shortQueryBytes = 1000 // bytes
)

// hasShortQuery says whether no argument is long that may be the query of a command.
func hasShortQuery(args [][]byte) bool {
	return !slices.ContainsFunc(args[:min(5, len(args))], func(a []byte) bool { return len(a) > shortQueryBytes })
}

// runQuery has the client hear what a function replies. Only where a client can't wait, as in transactions and scripts,
// all others do.
func (s *Search) runQuery(session *engine.Session, c *command.Ctx, g *registry.Generation, reply replyFunc) {
	s.dispatch(session, c, g, s.instrument(g, reply))
}

// dispatch is answer for a reply that is framed.
func (s *Search) dispatch(session *engine.Session, c *command.Ctx, g *registry.Generation, reply replyFunc) {
	if !canRunInBackground(c) || g.Core.NumDocs() <= smallIndexDocs && hasShortQuery(c.Args) {
		reply(s.newViewer(c.W), &c.Writer)
		return
	}
	s.runInBackground(session, c, g, reply)
}

func canRunInBackground(c *command.Ctx) bool { return c.MayBlock() && !c.InScript && !c.W.GateClosed() }

// runInBackground is answer on another thread, for a reply that is framed.
func (s *Search) runInBackground(session *engine.Session, c *command.Ctx, g *registry.Generation, reply replyFunc) {
	proto, scope := c.Proto, c.W.Scope().Clone()
	var keysDeparted func() bool
	if !session.Auth.Peer { // a partial result has its own check
		keysDeparted = s.peers.TrackDepartures()
	}
	g.Retain()
	answer := session.AwaitReply(c)
	s.threads.Go(func() {
		defer crash.Guard()
		defer g.Release()
		w := <-s.queryWorkers
		defer func() { s.queryWorkers <- w }()
		if invariants.Enabled {
			defer w.SetScope(scope)()
		}
		to := resp.Writer{Proto: proto}
		func() {
			defer s.Indexes.RecoverReply(&to, 0, g.IndexName())
			reply(document.NewBackgroundViewer(w, s.Space.DB(0), s.Slots, s.scriptSuspended), &to)
		}()
		if keysDeparted != nil && keysDeparted() {
			to.Buf = to.Buf[:0]
			to.Error(errKeysDeparted)
		}
		answer(to.Buf)
	})
}

// instrument returns reply with what comes before and behind every reply: the edition forgets what has expired, and
// INFO knows that a reply is being made and how long that took.
func (s *Search) instrument(g *registry.Generation, reply replyFunc) replyFunc {
	return func(v *document.Viewer, to *resp.Writer) {
		began := time.Now()
		g.BeginQuery()
		defer func() {
			g.EndQuery()
			s.counters.queryTime.Add(int64(time.Since(began)))
		}()
		g.RemoveAllExpired(v)
		reply(v, to)
	}
}

// newViewer returns the visitor for a worker that is inside the gate.
func (s *Search) newViewer(w *keyspace.Worker) *document.Viewer {
	return document.NewViewer(w, s.Space.DB(0), s.Slots)
}

// scriptSuspended reports whether a slow script is half done, unless the server is shutting down. Inside the gate.
func (s *Search) scriptSuspended() bool {
	return s.Conditions.Any(engine.ScriptBusy) && s.peers.Context().Err() == nil
}

// A node that has all slots of its cluster answers from its own index. It cannot fetch documents that leave while it
// does so, when a second master gets its first slots.
const errKeysDeparted = "TRYAGAIN Documents have moved to another node during the query"
