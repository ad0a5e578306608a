package relaylink

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"vermilion/internal/base/simtime"
	"vermilion/internal/keyspace"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/changelog"
	"vermilion/internal/server/pubsub"
)

// Log is the Raft log of the node.
type Log interface {
	// HasReceipts reports whether the group's format allows receipts. Any goroutine may call it.
	HasReceipts() bool
	// AddBarrier is called on the leader, with the gate held exclusively. The result waits until a majority has
	// confirmed the leadership since, and all earlier writes have committed. It reports whether that has happened.
	AddBarrier() (wait func() bool)
	// Span is raftgroup.Node.SpanAfter, but waits until the result reaches the committed offset to.
	Span(from, to int64) (span raftgroup.Span, ok bool)
}

// A Server serves the links of a node while it leads.
type Server struct {
	ctx     context.Context
	engine  *engine.Engine
	broker  *pubsub.Broker
	log     Log
	timeout time.Duration // raft-election-timeout

	settling simtime.Mutex // guards worker
	worker   *keyspace.Worker

	mu    sync.Mutex       // leaf lock
	term  uint64           // 0 unless the node leads
	links map[uint64]*link // by ID
	// collectors has a link's collector from its barrier until its sessions have been resumed.
	collectors map[*collector]struct{}
}

// New returns a Server that runs until ctx is canceled.
func New(ctx context.Context, e *engine.Engine, broker *pubsub.Broker, log Log) *Server {
	return &Server{
		ctx: ctx, engine: e, broker: broker, log: log, worker: e.Space.NewWorker(),
		timeout: time.Duration(e.Cfg.RaftElectionTimeout) * time.Millisecond,
		links:   map[uint64]*link{}, collectors: map[*collector]struct{}{},
	}
}

// Begin makes the server accept links, when the node begins to execute commands in a term.
func (s *Server) Begin(term uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.term = term
}

// End ends all links, after the node has stopped executing commands. Their sessions are left to the next leader, except
// that those which wait for the result of a command such as RAFT TRANSFER get it first. The caller must be outside the
// gate.
func (s *Server) End() {
	s.Begin(0)
	s.engine.OnEachLoop(func(loop *engine.Loop) {
		for _, l := range s.linksOf(loop) {
			l.end()
		}
	})
}

func (s *Server) linksOf(loop *engine.Loop) (links []*link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.links {
		if l.loop == loop {
			links = append(links, l)
		}
	}
	return links
}

// ErrNotLeading is the error for a link to a node that does not lead.
var ErrNotLeading = errors.New("it does not serve as the leader")

// Term returns the term in which the server accepts links, or 0 if it does not.
func (s *Server) Term() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.term
}

// ServeNode serves a link from a node of the group, and becomes the owner of conn. isOwn is set for this node's own
// proxy port. The link ends when ctx is canceled, and then, or when it ends by itself, done is closed.
func (s *Server) ServeNode(ctx context.Context, conn net.Conn, isOwn bool) (done <-chan struct{}) {
	l := s.newLink()
	l.isOwn, l.ctx = isOwn, ctx
	if s.engine.Poll.NextLoop().Adopt(conn, l) != nil {
		close(l.done)
	}
	return l.done
}

// ServeClient turns the connection of a session into a link, and replies OK.
func (s *Server) ServeClient(session *engine.Session) {
	l := s.newLink()
	l.user = session.User
	session.BecomeLink(l)
}

// add registers a link, and returns the term, or 0 if the node does not lead.
func (s *Server) add(l *link) (term uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.term != 0 {
		s.links[l.id] = l
		s.engine.Changes.OnMessage.Store(new(s.onMessage))
	}
	return s.term
}

func (s *Server) remove(l *link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.links, l.id)
	delete(s.collectors, &l.missed)
	if len(s.links) == 0 {
		s.engine.Changes.OnMessage.Store(nil)
	}
}

func (s *Server) find(id uint64) *link {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.links[id]
}

// Links returns the number of links. Any goroutine may call it.
func (s *Server) Links() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.links)
}

// onMessage implements changelog.Log.OnMessage. A subscription that is restored meanwhile is found by the broker,
// unless the message has been collected for it.
func (s *Server) onMessage(m changelog.Message) {
	s.mu.Lock()
	for c := range s.collectors {
		c.add(m)
	}
	s.mu.Unlock()
	s.broker.MailLogged(m)
}
