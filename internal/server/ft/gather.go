package ft

import (
	"context"
	"errors"
	"hash/fnv"
	"slices"
	"strconv"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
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
type reading func(ix *index, args [][]byte, proto int) (question, error)

// spread has other nodes take part in a command, and says whether it did: all runs it for a client that needs their
// documents, part for one of them that has asked for those of this node.
func (s *Search) spread(session *engine.Session, c *command.Ctx, all, part engine.Handler) (done bool) {
	switch {
	case session.Colleague:
		part(session, c)
	case s.Slots != nil && s.Slots.Shared:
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

const errOtherDefinition = "TRYAGAIN The nodes of the cluster know this index in different ways"

// gather replies to a command on an index with the help of all masters.
func (s *Search) gather(session *engine.Session, c *command.Ctx, read reading) {
	if !mayWait(c) {
		return
	}
	argv, to := keep(c.Row.FullName(), c.Args), resp.Writer{Proto: c.Proto}
	asker := &command.Ctx{Row: c.Row, Args: argv, User: c.User, DB: c.DB} // for the ACL check, when c is reused
	ctx, cancel := context.WithCancel(s.ctx)
	session.ReplyLater(c, func() []byte {
		defer cancel()
		s.writeGathered(ctx, &to, argv, asker, read)
		return to.Buf
	})
	session.Blocked.Ended = cancel // a client that has left does not keep its place in the queue for a connection
}

// writeGathered asks until all masters know the index in the same way, and replies.
func (s *Search) writeGathered(
	ctx context.Context, to *resp.Writer, argv [][]byte, asker *command.Ctx, read reading,
) {
	defer s.survive(to, 0, string(argv[1]))
	for try := 1; ; try++ {
		err := s.gatherOnce(ctx, argv, asker, read, to)
		if u, ok := err.(unsettled); ok && try <= u.tries {
			time.Sleep(time.Duration(try-1) * 10 * time.Millisecond)
			s.turnOverSoon()
			if err = s.agree(); err == nil {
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

// inside calls a short function inside the gate, for goroutines that are no event loops. It has workers of its own,
// because long searches may hold all readers.
func (s *Search) inside(f func()) {
	w := <-s.coordinators
	w.Enter()
	defer func() {
		w.Leave()
		s.coordinators <- w
	}()
	f()
}

// gatherOnce is one try. After an error nothing is written.
func (s *Search) gatherOnce(
	ctx context.Context, argv [][]byte, asker *command.Ctx, read reading, to *resp.Writer,
) error {
	var q question
	var sum []byte
	var err error = unsettled{noIndex(string(argv[1])), 1}
	s.inside(func() {
		if ix := s.lookup(argv[1]); ix != nil && !mayRead(asker, ix) {
			err = errors.New(errNoPermission)
		} else if ix != nil {
			ix.used(s.Space.Now())
			sum = ix.checksum()
			q, err = read(ix, argv[2:], to.Proto)
		}
	})
	if err != nil {
		s.counters.noteRefusal(err.Error())
		return err
	}
	trailer := [][]byte{strconv.AppendInt(nil, int64(to.Proto), 10), sum}
	parts, err := s.scatter(ctx, slices.Concat(argv, q.more()), trailer)
	if err == nil {
		q.answer(parts, to)
	}
	return err
}

// partRequest is what a coordinator sends after the command of its client.
type partRequest struct {
	scope *scope
	proto int // of the client
}

// asked reads what stands behind a command of another node, and leaves the command as the client has sent it to that.
// If this one knows the index in another way, that is the reply and ix is nil.
func (s *Search) asked(c *command.Ctx) (ix *index, req partRequest) {
	last := len(c.Args) - 1
	if last < 4 {
		c.Error(command.ErrSyntax)
		return nil, req
	}
	encodedScope, sum := c.Args[last-2], string(c.Args[last])
	req.proto, _ = strconv.Atoi(string(c.Args[last-1]))
	c.Args = c.Args[:last-2]
	ix = s.lookup(c.Args[1])
	if ix == nil || string(ix.checksum()) != sum {
		if ix != nil && ix.waiting() != nil { // the other node may have found that all are ready
			s.turnOverSoon()
		}
		c.Error(errOtherDefinition)
		return nil, req
	}
	if !mayRead(c, ix) {
		c.Error(errNoPermission)
		return nil, req
	}
	var ok bool
	req.scope, ok = decodeScope(encodedScope)
	if !ok {
		c.Error(command.ErrSyntax)
		return nil, req
	}
	ix.used(s.Space.Now())
	s.expire(ix, c.W)
	return ix, req
}

// checksum is that of what defines the index, and the one that answers in its place. Inside the gate.
func (ix *index) checksum() []byte {
	sum := fnv.New64a()
	for _, argv := range slices.Concat(ix.before, ix.definition) {
		for _, arg := range withoutLearned(argv) {
			sum.Write(strconv.AppendInt(nil, int64(len(arg)), 10))
			sum.Write(arg)
		}
	}
	return strconv.AppendUint(nil, sum.Sum64(), 16)
}

// partReading understands a command of another node behind the name of its index, and returns what writes the part.
type partReading func(ix *index, args [][]byte) (f *find, part func(v *visitor, to *resp.Writer), err error)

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

// beginPart begins a reply to another node about the whole index. The caller writes the payload.
func (s *Search) beginPart(c *command.Ctx, req partRequest) {
	r := s.newReport(s.currentOwnership(), req.scope)
	r.flags |= reportWholeNode
	c.Array(2)
	r.write(&c.Writer)
}

// answerPart is answer for another node. See writePartialResult for f.
func (s *Search) answerPart(
	session *engine.Session, c *command.Ctx, e *edition, req partRequest, f *find, reply func(*visitor, *resp.Writer),
) {
	write := func(v *visitor, to *resp.Writer) { s.writePartialResult(v, to, req, f, reply) }
	if req.scope != nil && req.scope.hold && canLeaveLoop(c) { // it may have to wait for MIGRATE
		s.answerBeside(session, c, e, s.framed(e, write))
		return
	}
	s.answer(session, c, e, write)
}
