package search

import (
	"errors"
	"hash/fnv"
	"slices"
	"strconv"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/resp"
	"vermilion/internal/server/engine"
)

// A command that needs the documents of all masters goes to each of them as it is, with two words behind it: the
// protocol of the client, and a checksum of the index's definition. Each replies its part, and the node that was asked
// puts the parts together:
//
//	client ── FT.SEARCH ──> node ──┬── FT.SEARCH ... 3 checksum ──> master ── hits, each as the client gets it ──┐
//	       <── the best ──────┐    └── FT.SEARCH ... 3 checksum ──> master ──────────────────────────────────────┤
//	                          └──────────────────────────────────────────────────────────────────────────────────┘
//
// A master with another definition refuses: then both are brought in line first. So what the user may read was decided
// by the definition that all of them use.

// question is a command that was understood at the node that a client has asked.
type question interface {
	// more are words that the other nodes need behind the command, for what their own configuration must not decide.
	more() [][]byte
	// answer replies what follows from the parts, one of each master.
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
func (s *Search) gather(
	session *engine.Session, c *command.Ctx, missing func(name string) string, read reading,
) {
	if !mayWait(c) {
		return
	}
	argv, to := keep(c.Row.FullName(), c.Args), resp.Writer{Proto: c.Proto}
	asker := &command.Ctx{Row: c.Row, Args: argv, User: c.User, DB: c.DB} // for the ACL check, when c is reused
	session.ReplyLater(c, func() []byte {
		s.writeGathered(&to, argv, asker, missing, read)
		return to.Buf
	})
}

// writeGathered asks until all masters know the index in the same way, and replies.
func (s *Search) writeGathered(
	to *resp.Writer, argv [][]byte, asker *command.Ctx, missing func(name string) string, read reading,
) {
	defer s.survive(to, 0, string(argv[1]))
	for try := 1; ; try++ {
		err := s.gatherOnce(argv, asker, missing, read, to)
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

// inside calls a function inside the gate, for goroutines that are no event loops.
func (s *Search) inside(f func()) {
	w := <-s.readers
	w.Enter()
	defer func() {
		w.Leave()
		s.readers <- w
	}()
	f()
}

// gatherOnce is one try. After an error nothing is written.
func (s *Search) gatherOnce(
	argv [][]byte, asker *command.Ctx, missing func(name string) string, read reading, to *resp.Writer,
) error {
	var q question
	var sum []byte
	var err error = unsettled{missing(string(argv[1])), 1}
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
		return err
	}
	parts, err := s.parts(slices.Concat(argv, q.more(), [][]byte{strconv.AppendInt(nil, int64(to.Proto), 10), sum}))
	if err == nil {
		q.answer(parts, to)
	}
	return err
}

// motion says whether documents move to or from a node.
type motion int

const (
	resting motion = iota
	arriving
	leaving
)

// motion is that of this node. Inside the gate.
func (s *Search) motion() (m motion) {
	for _, move := range s.Slots.Moves {
		if move.To != nil {
			return leaving
		}
		m = arriving
	}
	return m
}

// parts asks all masters. While documents move, those that may get some are asked once more when the others have
// answered: so each document is in one part at least.
func (s *Search) parts(argv [][]byte) ([]resp.Value, error) {
	all, err := s.masters()
	if err != nil {
		return nil, err
	}
	parts, moves, err := s.partsOf(all, argv)
	if err != nil || slices.Max(moves) == resting {
		return parts, err
	}
	var again []master
	var at []int
	for i := range all {
		if moves[i] != leaving {
			again, at = append(again, all[i]), append(at, i)
		}
	}
	newer, _, err := s.partsOf(again, argv)
	for i := range newer {
		parts[at[i]] = newer[i]
	}
	return parts, err
}

func (s *Search) partsOf(of []master, argv [][]byte) (parts []resp.Value, moves []motion, err error) {
	replies, err := s.askAll(of, argv, false)
	if err != nil {
		return nil, nil, err
	}
	for i, reply := range replies {
		if len(reply.Elems) == 2 && reply.Elems[1].IsError() {
			reply = reply.Elems[1]
		}
		switch {
		case reply.IsError() && reply.Str == errOtherDefinition:
			return nil, nil, unsettled{reply.Str, 20}
		case reply.IsError():
			return nil, nil, errors.New(reply.Str)
		case len(reply.Elems) != 2:
			return nil, nil, errors.New("ERR The node " + of[i].id + " of the cluster does not share its documents")
		}
		parts, moves = append(parts, reply.Elems[1]), append(moves, motion(reply.Elems[0].Int))
	}
	return parts, moves, nil
}

// asked reads what stands behind a command of another node, and leaves the command as the client has sent it to that.
// If this one knows the index in another way, that is the reply and ix is nil.
func (s *Search) asked(c *command.Ctx) (ix *index, proto int) {
	last := len(c.Args) - 1
	if last < 3 {
		c.Error(command.ErrSyntax)
		return nil, 0
	}
	sum := string(c.Args[last])
	proto, _ = strconv.Atoi(string(c.Args[last-1]))
	c.Args = c.Args[:last-1]
	if ix = s.lookup(c.Args[1]); ix == nil || string(ix.checksum()) != sum {
		if ix != nil && ix.waiting() != nil { // the other node may have found that all are ready
			s.turnOverSoon()
		}
		c.Error(errOtherDefinition)
		return nil, 0
	}
	if !mayRead(c, ix) {
		c.Error(errNoPermission)
		return nil, 0
	}
	ix.used(s.Space.Now())
	s.expire(ix, c.W)
	return ix, proto
}

// checksum is that of what defines the index, and the one that answers in its place. Inside the gate.
func (ix *index) checksum() []byte {
	sum := fnv.New64a()
	for _, argv := range slices.Concat(ix.before, ix.definition) {
		for _, arg := range argv {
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
	ix, proto := s.asked(c)
	if ix == nil {
		return
	}
	f, part, err := read(ix, c.Args[2:])
	if err != nil {
		c.Error(err.Error())
		return
	}
	s.answerPart(session, c, f.edition, proto, part)
}

// beginPart begins a reply to another node, whose second half the caller writes.
func (s *Search) beginPart(c *command.Ctx) {
	c.Array(2)
	c.Int(int64(s.motion()))
}

// answerPart is answer for another node, whose client speaks a version of the protocol.
func (s *Search) answerPart(
	session *engine.Session, c *command.Ctx, e *edition, proto int, reply func(v *visitor, to *resp.Writer),
) {
	moves := s.motion()
	s.answer(session, c, e, func(v *visitor, to *resp.Writer) {
		to.Array(2)
		to.Int(int64(moves))
		own := to.Proto
		to.Proto = proto
		reply(v, to)
		to.Proto = own
	})
}
