package proxy

import (
	"encoding/json"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"vermilion/internal/net/netpoll"
	"vermilion/internal/protocol/relay"
)

// maxLag is how far, in bytes of the log, a session may be behind the others and still be settled. A client that does
// not read would otherwise make all wait while the leader reads its whole log.
const maxLag = 64 << 20

// link is the relay's end of a link.
type link struct {
	loop   *loop
	leader string
	conn   *netpoll.Conn

	welcome     *relay.Welcome // nil until it has arrived
	progress    relay.Progress
	lastID      uint64
	unacked     []*client // they may have an acknowledgment for the next pong
	saidGoodbye bool
	wasSilent   bool // the relay has left it for that

	heardAt time.Duration // on loop.clock
	pingDue time.Duration // as the result of loop.now
	lastGap netpoll.Stall // the last long delay of a ping
}

func (k *link) open(c *netpoll.Conn) {
	l := k.loop
	k.conn, k.heardAt, k.pingDue = c, l.clock, l.now()+relay.PingInterval
	l.link, l.isDialing, l.neededAt = k, false, l.clock
	hello := relay.Hello{Version: relay.Version, From: math.MaxInt64}
	if old := l.previous; old != nil {
		hello.Link, hello.History = old.welcome.Link, old.welcome.History
		for _, c := range l.sessions {
			if position, lacks := c.session.Needs(); lacks && position != relay.NoPosition {
				hello.From = min(hello.From, max(position, old.progress.Position-maxLag))
			}
			hello.HasSubscribers = hello.HasSubscribers || c.session.Flags()&relay.Subscribed != 0
		}
	}
	c.End(relay.AppendJSON(c.Begin(), relay.KindHello, hello))
}

func (k *link) closed(err error) {
	l := k.loop
	l.link = nil
	if k.welcome == nil {
		l.retryLater(k.leader, err)
		return
	}
	l.relay.Stats.Links.Add(-1)
	l.lostAt, k.unacked, k.wasSilent = l.now(), nil, errors.Is(err, errSilent)
	if len(l.sessions) != 0 {
		l.previous = k
	}
	for id, c := range l.sessions {
		c.session.Detach(id, &k.progress)
		c.isUnacked, c.sentEOF = false, false
		c.reviewDetached()
	}
	l.review()
}

func (k *link) data(in []byte) (consumed int) {
	l := k.loop
	k.heardAt = l.clock
	defer l.limitMemory()
	for !k.conn.Closing() {
		m, size, err := relay.Cut(in[consumed:])
		if err == nil && size > len(in)-consumed {
			return consumed
		}
		if err == nil {
			err = k.receive(m)
		}
		if err != nil {
			l.relay.cfg.Logf("Closing the link to %s: %v", k.leader, err)
			k.conn.Close(err)
		}
		consumed += size
	}
	return len(in)
}

func (k *link) receive(m relay.Message) (err error) {
	isReceipt := m.Kind == relay.KindReceipt || m.Kind == relay.KindUnknownReply
	switch {
	case m.Kind == relay.KindPing:
		k.answerPing()
	case m.Kind == relay.KindGoodbye:
		k.saidGoodbye = true
		k.conn.Close(nil)
	case m.Kind == relay.KindWelcome && k.welcome == nil:
		var welcome relay.Welcome
		if json.Unmarshal(m.Body, &welcome) != nil || welcome.ElectionTimeout <= 0 {
			return relay.ErrMalformed
		}
		k.resume(&welcome)
	case isReceipt != (k.welcome == nil):
		return relay.ErrMalformed
	case m.Kind == relay.KindProgress:
		var progress relay.Progress
		if progress, err = relay.ParseProgress(m.Body); err == nil {
			k.progress = progress
		}
	default:
		if c := k.loop.sessions[m.Session]; c != nil {
			return c.receive(m)
		}
	}
	return err
}

// resume settles the sessions of the previous link, and opens them and the waiting clients on this one.
func (k *link) resume(welcome *relay.Welcome) {
	l := k.loop
	old, sessions := l.previous, l.sessions
	var resumed []*client
	var lost int
	var cause error
	for _, id := range slices.Sorted(maps.Keys(sessions)) {
		c := sessions[id]
		hasFailed := old.wasSilent || (!old.saidGoodbye && old.welcome.Term != welcome.Term)
		if err := c.session.Settle(welcome.Known, hasFailed); err != nil {
			lost, cause = lost+1, err
			c.end()
		} else if c.mayGoOn() {
			resumed = append(resumed, c)
		}
	}
	waiting := slices.DeleteFunc(l.waiting, func(c *client) bool { return !c.mayGoOn() })
	k.welcome, k.progress.Position = welcome, welcome.Position
	l.previous, l.sessions, l.waiting = nil, map[uint64]*client{}, nil
	l.timeout, l.retryDelay, l.dialError = welcome.ElectionTimeout, 0, nil
	l.relay.Stats.Links.Add(1)
	l.relay.Stats.Resumed.Add(int64(len(resumed)))
	l.relay.Stats.Lost.Add(int64(lost))
	if lost != 0 {
		l.relay.cfg.Logf("Disconnected %d clients that can't be resumed on %s. For the last of them, %v.",
			lost, k.leader, cause)
	}
	all := slices.Concat(resumed, waiting)
	for _, c := range all {
		k.add(c)
	}
	k.send(relay.KindResumed, 0)
	for _, c := range all {
		c.sendHangup()
		c.forward()
	}
}

// add opens a client's session.
func (k *link) add(c *client) {
	k.lastID++
	c.id, k.loop.sessions[k.lastID] = k.lastID, c
	k.conn.End(c.session.AppendOpen(k.conn.Begin(), c.id, c.origin(), k.progress.Position))
}

// send sends a message that consists of numbers.
func (k *link) send(kind relay.Kind, session uint64, numbers ...int64) {
	k.conn.End(relay.AppendNumbers(k.conn.Begin(), kind, session, numbers...))
}

func (k *link) answerPing() {
	now := k.loop.now()
	delay := now - k.pingDue
	k.pingDue = now + relay.PingInterval
	if delay >= netpoll.LongStall {
		k.lastGap = netpoll.Stall{Length: delay, End: now}
	}
	if k.welcome != nil && delay >= netpoll.ShortestTimeout/2 { // if this process has stalled, its events may be old
		for _, c := range k.loop.sessions {
			if c.session.Unanswered() != 0 {
				c.checkHangup()
			}
		}
	}
	for _, c := range k.unacked {
		c.isUnacked = false
		c.sendAck()
	}
	clear(k.unacked)
	k.unacked = k.unacked[:0]
	k.send(relay.KindPong, 0)
}

// hasStalled reports whether clients are being held up for long, or have just been.
func (l *loop) hasStalled(now time.Duration) bool {
	if !l.isLinked() {
		return now-l.lostAt >= netpoll.LongStall
	}
	return max(now-l.link.pingDue, l.link.lastGap.Recent(now)) >= netpoll.LongStall
}
