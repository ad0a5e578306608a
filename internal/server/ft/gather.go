package ft

import (
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/search"
	"vermilion/internal/search/query"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/coordinator"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
	"vermilion/internal/server/scatter"
)

// Scatter-gather: a command that needs the documents of all masters goes to each of them as it is, with three more
// arguments: a scope (shard.go), the protocol of the client, and a checksum of the index's definition. Each replies a
// partial result, and the node that was asked, the coordinator, merges them:
//
//	client ── FT.SEARCH ──> node ──┬── FT.SEARCH ... "" 3 checksum ──> master ── its slots, and its hits ──┐
//	       <── the best ──────┐    └── FT.SEARCH ... "" 3 checksum ──> master ─────────────────────────────┤
//	                          └────────────────────────────────────────────────────────────────────────────┘
//
// coverage.go sees to it that each document is in exactly one of the partial results.
//
// A master with another definition refuses: then both are brought in line first. So what the user may read was decided
// by the definition that all of them use.

// question is a command that was understood at the node that a client has asked.
type question interface {
	// more are words that the other nodes need behind the command, for what their own configuration must not decide.
	more() [][]byte
	// answer replies what follows from the partial results. Ties keep the order of these.
	answer(parts []resp.Value, to *resp.Writer)
}

// reading makes a question of a command line behind the name of its index. It is called inside the gate. Errors are
// texts for clients, who speak a version of the protocol.
type reading func(ix *registry.Index, args [][]byte, proto int) (question, error)

// spread has other nodes take part in a command, and says whether it did: all runs it for a client that needs their
// documents, part for one of them that has asked for those of this node.
func (s *Search) spread(session *engine.Session, c *command.Ctx, all, part engine.Handler) (done bool) {
	switch {
	case session.Auth.Peer:
		part(session, c)
	case s.Slots != nil && s.Slots.Sharded:
		all(session, c)
	default:
		return false
	}
	return true
}

// unsettled is an error that may be over when the nodes have agreed.
type unsettled struct {
	text  string
	tries int // after which it is the reply
}

func (u unsettled) Error() string { return u.text }

// gather replies to a command on an index with the help of all masters.
func (s *Search) gather(session *engine.Session, c *command.Ctx, read reading) {
	if !scatter.MayWait(c) {
		return
	}
	argv, to := registry.CloneCommand(c.Row.FullName(), c.Args), resp.Writer{Proto: c.Proto}
	asker := &command.Ctx{Row: c.Row, Args: argv, User: c.User, DB: c.DB} // for the ACL check, when c is reused
	ctx, cancel := context.WithCancel(s.peers.Context())
	session.ReplyLater(c, func() []byte {
		defer cancel()
		s.writeGathered(ctx, &to, argv, asker, read)
		return to.Buf
	})
	session.Blocked.OnEnd = cancel // a client that has left does not keep its place in the queue for a connection
}

// writeGathered asks until all masters know the index in the same way, and replies.
func (s *Search) writeGathered(
	ctx context.Context, to *resp.Writer, argv [][]byte, asker *command.Ctx, read reading,
) {
	defer s.Indexes.RecoverReply(to, 0, string(argv[1]))
	for try := 1; ; try++ {
		err := s.gatherOnce(ctx, argv, asker, read, to)
		if u, ok := err.(unsettled); ok && try <= u.tries {
			time.Sleep(time.Duration(try-1) * 10 * time.Millisecond)
			s.coordinator.StartCutover()
			if err = s.coordinator.Reconcile(); err == nil {
				continue
			}
		}
		if err != nil {
			to.Error(err.Error())
		}
		return
	}
}

// coordinatorWorkers is how many goroutines can be in a call of inside.
const coordinatorWorkers = 2

// gatherOnce is one try. After an error nothing is written.
func (s *Search) gatherOnce(
	ctx context.Context, argv [][]byte, asker *command.Ctx, read reading, to *resp.Writer,
) error {
	var q question
	var sum []byte
	var err error = unsettled{registry.ErrNoIndex(string(argv[1])), 1}
	s.peers.WithGate(func() {
		if ix := s.Indexes.Lookup(argv[1]); ix != nil && !registry.MayRead(asker, ix) {
			err = errors.New(registry.ErrNoPermission)
		} else if ix != nil {
			ix.NoteUse(s.Space.Now())
			sum = ix.Checksum()
			q, err = read(ix, argv[2:], to.Proto)
		}
	})
	if err != nil {
		s.counters.noteRefusal(err.Error())
		return err
	}
	trailer := [][]byte{strconv.AppendInt(nil, int64(to.Proto), 10), sum}
	parts, err := s.peers.Gather(ctx, scatter.Request{
		Command: slices.Concat(argv, q.more()), Trailer: trailer, Conflict: coordinator.ErrDefinitionMismatch,
	})
	switch err {
	case nil:
		q.answer(parts, to)
	case scatter.ErrConflict:
		return unsettled{coordinator.ErrDefinitionMismatch, 20}
	}
	return err
}

// partRequest is what a coordinator sends after the command of its client.
type partRequest struct {
	scope *scatter.Scope
	proto int // of the client
}

// asked reads what stands behind a command of another node, and leaves the command as the client has sent it to that.
// If this one knows the index in another way, that is the reply and ix is nil.
func (s *Search) asked(c *command.Ctx) (ix *registry.Index, req partRequest) {
	last := len(c.Args) - 1
	if last < 4 {
		c.Error(command.ErrSyntax)
		return nil, req
	}
	encodedScope, sum := c.Args[last-2], string(c.Args[last])
	req.proto, _ = strconv.Atoi(string(c.Args[last-1]))
	c.Args = c.Args[:last-2]
	ix = s.Indexes.Lookup(c.Args[1])
	if ix == nil || string(ix.Checksum()) != sum {
		if ix != nil && ix.PendingCutover() != nil { // the other node may have found that all are ready
			s.coordinator.StartCutover()
		}
		c.Error(coordinator.ErrDefinitionMismatch)
		return nil, req
	}
	if !registry.MayRead(c, ix) {
		c.Error(registry.ErrNoPermission)
		return nil, req
	}
	var ok bool
	req.scope, ok = scatter.DecodeScope(encodedScope)
	if !ok {
		c.Error(command.ErrSyntax)
		return nil, req
	}
	ix.NoteUse(s.Space.Now())
	s.Indexes.RemoveExpiredDocuments(ix, c.W)
	return ix, req
}

// partReading understands a command of another node behind the name of its index, and returns what writes the part.
type partReading func(ix *registry.Index, args [][]byte) (f *find, part func(v *document.Viewer, to *resp.Writer), err error)

// replyPart replies to another node that needs documents.
func (s *Search) replyPart(session *engine.Session, c *command.Ctx, read partReading) {
	ix, req := s.asked(c)
	if ix == nil {
		return
	}
	f, part, err := read(ix, c.Args[2:])
	if err != nil {
		c.Error(err.Error())
		return
	}
	s.answerPart(session, c, f.edition, req, f, part)
}

// answerPart is answer for another node. See writePartialResult for f.
func (s *Search) answerPart(
	session *engine.Session, c *command.Ctx, g *registry.Generation, req partRequest, f *find, reply func(*document.Viewer, *resp.Writer),
) {
	write := func(v *document.Viewer, to *resp.Writer) {
		s.peers.WritePartial(v, to, req.scope, f == nil, func(filter *scatter.KeyFilter) {
			if filter != nil {
				f.keyFilter = &search.KeyFilter{Allows: filter.Allows, Selective: filter.Selective}
			}
			own := to.Proto
			to.Proto = req.proto
			reply(v, to)
			to.Proto = own
		})
	}
	if req.scope.MayWait() && canLeaveLoop(c) { // it may have to wait for MIGRATE
		s.answerBeside(session, c, g, s.framed(g, write))
		return
	}
	s.answer(session, c, g, write)
}

// applyShardRatio lowers the K of a KNN query to this node's share, if SHARD_K_RATIO asks for that. All masters
// together still return at least K documents if each has enough. Inside the gate.
func (s *Search) applyShardRatio(root query.Node) {
	near, ok := root.(*query.KNN)
	if !ok || near.ShardRatio == 0 {
		return
	}
	shards := max(s.peers.NumShards(), 1)
	share := int(math.Ceil(float64(near.K) * near.ShardRatio))
	near.K = min(near.K, max(share, (near.K+shards-1)/shards))
}
