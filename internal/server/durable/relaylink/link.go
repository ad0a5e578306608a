package relaylink

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"sync/atomic"
	"time"

	"vermilion/internal/acl"
	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/protocol/relay"
	"vermilion/internal/server/engine"
)

// maxBacklog is the unsent output of a link at which the sessions keep theirs.
const maxBacklog = 1 << 20

// phase is how far a link has got.
type phase uint8

const (
	awaitingHello phase = iota
	settling
	resuming // the sessions of the previous link are arriving
	serving
	ending // only the sessions that wait for a result remain
	closed
)

// link implements engine.LinkHandler. Unless noted otherwise, it belongs to its loop.
type link struct {
	server *Server
	id     uint64
	ctx    context.Context
	user   *acl.User // of a relay that has logged in as a client; nil for a node
	isOwn  bool      // it comes from this node's proxy port
	done   chan struct{}

	conn         *netpoll.Conn
	loop         *engine.Loop
	term         uint64
	phase        phase
	ignoreCancel func() bool

	channels map[uint64]*channel
	opened   uint64     // the ID of the last session
	waiting  []*channel // for room in the link

	resumed     []*engine.RelayedClient // until relay.KindResumed
	resumedSize int
	settled     *settlement
	missed      collector // the messages since the barrier; guarded by Server.mu while it collects

	logsReceipts atomic.Bool
	receiptsFrom int64 // the log position after which all writes have receipts
	progress     relay.Progress
	pinger
}

func (s *Server) newLink() *link {
	var random [8]byte
	rand.Read(random[:])
	return &link{
		server: s, id: max(binary.LittleEndian.Uint64(random[:]), 1), ctx: s.ctx, done: make(chan struct{}),
		channels: map[uint64]*channel{}, progress: relay.Progress{Position: relay.NoPosition},
	}
}

// OpenLink implements engine.LinkHandler.
func (l *link) OpenLink(c *netpoll.Conn) {
	l.conn, l.loop = c, l.server.engine.Loops[c.Loop().Index]
	c.NeverHold = true
	l.ignoreCancel = context.AfterFunc(l.ctx, crash.Guarded(func() { l.loop.Post(func() { c.Close(nil) }) }))
	l.startPinging()
	l.term = l.server.add(l)
	if l.term == 0 {
		l.end()
	}
}

// LinkClosed implements engine.LinkHandler.
func (l *link) LinkClosed() {
	l.phase = closed
	l.ignoreCancel()
	for _, ch := range l.channels {
		ch.conn.ReportHangup(netpoll.Abandoned) // no other loop may serve it from now on
		ch.conn.Close(errLinkClosed)
	}
	l.stopPinging()
	if l.user != nil {
		l.server.engine.Ports.Release(&l.conn.Info)
	}
	finish := func() {
		l.server.remove(l)
		close(l.done)
	}
	if !l.loop.Post(finish) { // after the sessions have ended
		finish()
	}
}

var errLinkClosed = errors.New("the link to its relay has ended")

// fail closes the link, and logs the reason.
func (l *link) fail(err error) {
	if !l.conn.Closing() {
		l.server.engine.Log.Warningf("Closing the link from the relay at %s: %v", l.conn.RemoteAddr(), err)
	}
	l.conn.Close(err)
}

// end is Server.End for one link.
func (l *link) end() {
	if l.phase >= ending {
		return
	}
	l.phase = ending
	l.loop.Enter()
	for _, ch := range l.channels {
		s := ch.client.Session
		if s.Blocked == nil || s.LastRow().Flags&cmdtable.OnlyGroup == 0 {
			ch.conn.Close(errLinkClosed)
			delete(l.channels, ch.id)
		}
	}
	l.loop.Leave()
	if len(l.channels) == 0 {
		l.sayGoodbye()
		return
	}
	time.AfterFunc(l.server.timeout, crash.Guarded(func() { l.loop.Post(l.sayGoodbye) }))
}

func (l *link) sayGoodbye() {
	l.send(relay.KindGoodbye, 0)
	l.conn.CloseAfterReply()
}

// send sends a message that consists of numbers.
func (l *link) send(kind relay.Kind, session uint64, numbers ...int64) {
	l.conn.End(relay.AppendNumbers(l.conn.Begin(), kind, session, numbers...))
}

// LinkData implements engine.LinkHandler.
func (l *link) LinkData(in []byte) (consumed int) {
	l.silence = 0
	for !l.conn.Closing() {
		m, size, err := relay.Cut(in[consumed:])
		switch {
		case err != nil:
		case size > relay.MaxRelayMessage:
			err = relay.ErrMalformed
		case size > len(in)-consumed:
			return consumed
		default:
			err = l.receive(m)
		}
		if err != nil {
			l.fail(err)
		}
		consumed += size
	}
	return len(in)
}

func (l *link) receive(m relay.Message) error {
	switch {
	case m.Kind == relay.KindPong:
		return l.receivePong()
	case m.Kind == relay.KindHello && l.phase == awaitingHello:
		return l.receiveHello(m.Body)
	case m.Kind == relay.KindOpen && (l.phase == resuming || l.phase == serving):
		return l.receiveOpen(m)
	case m.Kind == relay.KindResumed && l.phase == resuming:
		l.resume()
		return nil
	case l.phase == ending:
		return nil
	case l.phase != serving || m.Session == 0:
		return relay.ErrMalformed
	}
	if ch := l.channels[m.Session]; ch != nil { // otherwise it has just been closed
		return ch.receive(m)
	}
	return nil
}

// awaitCapacity makes a session offer its output again when the link has sent its own.
func (l *link) awaitCapacity(ch *channel) {
	if ch.awaitsCapacity {
		return
	}
	ch.awaitsCapacity, l.waiting = true, append(l.waiting, ch)
	if len(l.waiting) > 1 {
		return
	}
	l.conn.WhenSent(func() {
		inTurn := append(l.waiting[1:], l.waiting[0]) // the first one may take all the room
		l.waiting = nil
		for _, ch := range inTurn {
			ch.awaitsCapacity = false
			ch.conn.Flush()
		}
	})
}

// checkUser closes the link of a relay whose user has been deleted.
func (l *link) checkUser() {
	if l.user != nil && l.server.engine.Users.Get(l.user.Name) != l.user {
		l.fail(errors.New("its user has been deleted"))
	}
}

// mayAssume implements engine.RelayedClient.MayAssume.
func (l *link) mayAssume(u *acl.User) bool {
	return l.user == nil || u == l.user || (u == l.server.engine.Users.Default() && u.AllowsAnonymous())
}

// reportProgress tells the relay up to which log position it has everything, so that the next leader need not read more
// of the log than follows. The loop is inside the gate.
func (l *link) reportProgress() {
	e, p := l.server.engine, &l.progress
	position := e.Changes.Committed() // first, so that the mailbox has all messages up to it
	if e.Conditions.Any(engine.NotLeader) || !l.hasReceiptsAfter(position) ||
		(position == p.Position && p.Opened == l.opened && len(p.Lagging) == 0) {
		return
	}
	l.loop.DrainMailbox()
	*p = relay.Progress{Opened: l.opened, Position: position, Lagging: map[uint64]int64{}}
	for id, ch := range l.channels {
		if ch.advance(position); ch.position != position {
			p.Lagging[id] = ch.position
		}
	}
	l.conn.End(p.Append(l.conn.Begin()))
}

// hasReceiptsAfter reports whether all writes of the link after a log position have receipts. It begins to log them as
// soon as the group's format allows that. The loop is inside the gate.
func (l *link) hasReceiptsAfter(position int64) bool {
	if !l.logsReceipts.Load() {
		if !l.server.log.HasReceipts() {
			return false
		}
		l.logsReceipts.Store(true)
		l.loop.Worker.CommitAll()
		l.receiptsFrom = l.server.engine.Changes.Offsets().Stream
	}
	return position >= l.receiptsFrom
}
