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
	"vermilion/internal/search/exec"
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

// distributedQuery is a command that was understood at the node that a client has asked.
type distributedQuery interface {
	// extraArgs are words that the other nodes need behind the command, for what their own configuration must not
	// decide.
	extraArgs() [][]byte
	// merge replies what follows from the partial results. Ties keep the order of these.
	merge(partials []resp.Value, to *resp.Writer)
}

// queryParser makes a question of a command line behind the name of its index. It is called inside the gate. Errors are
// texts for clients, who speak a version of the protocol.
type queryParser func(ix *registry.Index, args [][]byte, proto int) (distributedQuery, error)

// routeInCluster has other nodes take part in a command, and says whether it did: all runs it for a client that needs
// their documents, part for one of them that has asked for those of this node.
func (s *Search) routeInCluster(session *engine.Session, c *command.Ctx, coordinate, serve engine.Handler) (done bool) {
	switch {
	case session.Auth.Peer:
		serve(session, c)
	case s.Slots != nil && s.Slots.Sharded:
		coordinate(session, c)
	default:
		return false
	}
	return true
}

// retryableError is an error that may be over when the nodes have agreed.
type retryableError struct {
	text       string
	maxRetries int // after which it is the reply
}

func (u retryableError) Error() string { return u.text }

// gather replies to a command on an index with the help of all masters.
func (s *Search) gather(session *engine.Session, c *command.Ctx, parse queryParser) {
	if !scatter.MayWait(c) {
		return
	}
	argv, to := registry.CloneCommand(c.Row.FullName(), c.Args), resp.Writer{Proto: c.Proto}
	client := &command.Ctx{Row: c.Row, Args: argv, User: c.User, DB: c.DB} // for the ACL check, when c is reused
	ctx, cancel := context.WithCancel(s.peers.Context())
	session.ReplyLater(c, func() []byte {
		defer cancel()
		s.writeGathered(ctx, &to, argv, client, parse)
		return to.Buf
	})
	session.Blocked.OnEnd = cancel // a client that has left does not keep its place in the queue for a connection
}

// writeGathered asks until all masters know the index in the same way, and replies.
func (s *Search) writeGathered(
	ctx context.Context, to *resp.Writer, argv [][]byte, client *command.Ctx, parse queryParser,
) {
	defer s.Indexes.RecoverReply(to, 0, string(argv[1]))
	for try := 1; ; try++ {
		err := s.gatherOnce(ctx, argv, client, parse, to)
		if u, ok := err.(retryableError); ok && try <= u.maxRetries {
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

// gatherOnce is one try. After an error nothing is written.
func (s *Search) gatherOnce(
	ctx context.Context, argv [][]byte, client *command.Ctx, parse queryParser, to *resp.Writer,
) error {
	var q distributedQuery
	var sum []byte
	var err error = retryableError{registry.ErrNoIndex(string(argv[1])), 1}
	s.peers.WithGate(func() {
		if ix := s.Indexes.Lookup(argv[1]); ix != nil && !registry.MayRead(client, ix) {
			err = errors.New(registry.ErrNoPermission)
		} else if ix != nil {
			ix.NoteUse(s.Space.Now())
			sum = ix.Checksum()
			q, err = parse(ix, argv[2:], to.Proto)
		}
	})
	if err != nil {
		s.counters.countError(err.Error())
		return err
	}
	trailer := [][]byte{strconv.AppendInt(nil, int64(to.Proto), 10), sum}
	partials, err := s.peers.Gather(ctx, scatter.Request{
		Command: slices.Concat(argv, q.extraArgs()), Trailer: trailer, Conflict: coordinator.ErrDefinitionMismatch,
	})
	switch err {
	case nil:
		q.merge(partials, to)
	case scatter.ErrConflict:
		return retryableError{coordinator.ErrDefinitionMismatch, 20}
	}
	return err
}

// peerRequest is what a coordinator sends after the command of its client.
type peerRequest struct {
	scope *scatter.Scope
	proto int // of the client
}

// parsePeerRequest reads what stands behind a command of another node, and leaves the command as the client has sent it
// to that. If this one knows the index in another way, that is the reply and ix is nil.
func (s *Search) parsePeerRequest(c *command.Ctx) (ix *registry.Index, req peerRequest) {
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

// partialParser understands a command of another node behind the name of its index, and returns what writes the part.
type partialParser func(ix *registry.Index, args [][]byte) (f *searchQuery, partial replyFunc, err error)

// replyPartial replies to another node that needs documents.
func (s *Search) replyPartial(session *engine.Session, c *command.Ctx, parse partialParser) {
	ix, req := s.parsePeerRequest(c)
	if ix == nil {
		return
	}
	f, partial, err := parse(ix, c.Args[2:])
	if err != nil {
		c.Error(err.Error())
		return
	}
	s.runPartialQuery(session, c, f.gen, req, f, partial)
}

// runPartialQuery is answer for another node. See writePartialResult for f.
func (s *Search) runPartialQuery(
	session *engine.Session, c *command.Ctx, g *registry.Generation, req peerRequest, f *searchQuery, reply replyFunc,
) {
	write := func(v *document.Viewer, to *resp.Writer) {
		s.peers.WritePartial(v, to, req.scope, f == nil, func(filter *scatter.KeyFilter) {
			if filter != nil {
				f.keyFilter = &exec.KeyFilter{Allows: filter.Allows, Selective: filter.Selective}
			}
			own := to.Proto
			to.Proto = req.proto
			reply(v, to)
			to.Proto = own
		})
	}
	if req.scope.MayWait() && canRunInBackground(c) { // it may have to wait for MIGRATE
		s.runInBackground(session, c, g, s.instrument(g, write))
		return
	}
	s.runQuery(session, c, g, write)
}

// applyShardRatio lowers the K of a KNN query to this node's share, if SHARD_K_RATIO asks for that. All masters
// together still return at least K documents if each has enough. Inside the gate.
func (s *Search) applyShardRatio(root query.Node) {
	knn, ok := root.(*query.KNN)
	if !ok || knn.ShardRatio == 0 {
		return
	}
	shards := max(s.peers.NumShards(), 1)
	share := int(math.Ceil(float64(knn.K) * knn.ShardRatio))
	knn.K = min(knn.K, max(share, (knn.K+shards-1)/shards))
}

// mergeFunc is one behind which the other nodes need nothing more.
type mergeFunc func(partials []resp.Value, to *resp.Writer)

func (mergeFunc) extraArgs() [][]byte { return nil }

func (f mergeFunc) merge(partials []resp.Value, to *resp.Writer) { f(partials, to) }
