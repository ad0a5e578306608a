package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/protocol/relay"
)

const (
	tickPeriod = 50 * time.Millisecond
	// shortSilence is the silence after which a link is left if another node leads. A leader that is alive ends the
	// link by itself.
	shortSilence = 3 * relay.PingInterval
	// idleTimeout is how long a link without clients is kept.
	idleTimeout = 10 * time.Second
	// stallTimeout is how long a client whose session has ended may refuse to read its last replies.
	stallTimeout = time.Minute

	// The numbers of election timeouts for which a new client waits for a leader, and one that has a session. An
	// election usually ends within two.
	newClientTimeouts = 4
	sessionTimeouts   = 10
)

type drainPhase uint8

const (
	notDraining drainPhase = iota
	draining
	cuttingOff // no further input is passed on
)

// loop is the relay's state for one event loop.
type loop struct {
	relay   *Relay
	net     *netpoll.Loop
	timeout time.Duration // raft-election-timeout
	drain   drainPhase

	// clock counts the time in which the loop has been running, in ticks.
	clock, tickedAt time.Duration

	clients  map[*client]struct{}
	sessions map[uint64]*client // by their IDs on link or, until that has been welcomed, on previous
	waiting  []*client          // they have never had a session; oldest first
	leaving  []*client          // they have output left after the end of their session
	memory   int64

	link      *link         // nil if there is none
	previous  *link         // the one to settle, or nil
	lostAt    time.Duration // when the loop began to lack a link, as the result of now
	neededAt  time.Duration // the last time on clock at which the loop had clients
	isDialing bool

	retryAt, retryDelay time.Duration // of the next dial
	dialError           error
	quietUntil          time.Duration // on clock; no expiry is logged before it
}

func (l *loop) now() time.Duration { return time.Since(l.relay.began) }

// isLinked reports whether sessions can run.
func (l *loop) isLinked() bool { return l.link != nil && l.link.welcome != nil }

func (l *loop) tick() (mayRest bool) {
	now := l.now()
	l.clock, l.tickedAt = l.clock+min(now-l.tickedAt, 2*tickPeriod), now
	if len(l.sessions)+len(l.waiting) != 0 {
		l.neededAt = l.clock
	}
	if l.link != nil && l.clock-l.neededAt > idleTimeout {
		l.link.conn.Close(nil)
	}
	l.review()
	l.expire()
	l.leaving = slices.DeleteFunc(l.leaving, (*client).hasLeft)
	return len(l.clients) == 0 && l.link == nil
}

// longSilence returns the silence after which a link is left although no other node is known to lead. It outlasts the
// time after which a group replaces a leader that is stuck in a command.
func (l *loop) longSilence() time.Duration { return max(6*l.timeout, 3*time.Second) }

var errSilent = errors.New("it is silent")

// review leaves a link that has failed, and opens one that is needed.
func (l *loop) review() {
	route := l.relay.currentRoute()
	if k := l.link; k != nil {
		silence := l.clock - k.heardAt
		if silence < shortSilence {
			return
		}
		if silence >= l.longSilence() || (route.leader != "" && route.leader != k.leader) {
			k.conn.Close(errSilent)
		}
	} else if len(l.sessions)+len(l.waiting) == 0 {
		return
	} else if !l.isDialing && route.leader != "" && route.ctx.Err() == nil && l.now() >= l.retryAt {
		l.dial(route)
	}
	if search := l.relay.cfg.Search; search != nil {
		search()
	}
}

func (l *loop) dial(route route) {
	l.isDialing = true
	nl := l.net
	l.relay.dialing.Go(crash.Guarded(func() {
		conn, err := l.relay.cfg.Dial(route.ctx, route.leader)
		if err == nil {
			_ = nl.Adopt(conn, &link{loop: l, leader: route.leader}) // fails only if the relay has been closed
			return
		}
		nl.Post(func() {
			l.isDialing = false
			if route.ctx.Err() == nil {
				l.retryLater(route.leader, err)
			}
			l.review()
		})
	}))
}

// retryLater delays the next dial, so that a leader that refuses links is not flooded with handshakes.
func (l *loop) retryLater(leader string, cause error) {
	const firstDelay = 5 * time.Millisecond
	l.dialError = fmt.Errorf("%s: %w", leader, cause)
	l.retryDelay = min(max(2*l.retryDelay, firstDelay), l.timeout/4)
	l.retryAt = l.now() + l.retryDelay
	at := l.relay.began.Add(l.retryAt)
	l.net.SetAlarm(at, at, l.review)
}

// noLeaderReply tells nothing about the group, because the client has not authenticated.
const noLeaderReply = "-MASTERDOWN The Raft group has no leader that this node can reach. No command was executed.\r\n"

// expire disconnects the clients that have waited too long for a leader.
func (l *loop) expire() {
	expired := 0
	for len(l.waiting) != 0 && l.clock-l.waiting[0].arrivedAt >= newClientTimeouts*l.timeout {
		c := l.waiting[0]
		l.waiting = l.waiting[1:]
		if !c.hasEnded && l.drain == notDraining {
			c.conn.Write([]byte(noLeaderReply))
			expired++
		}
		c.end()
	}
	patience := max(sessionTimeouts*l.timeout, l.longSilence()+2*l.timeout)
	if l.previous != nil && l.clock-l.previous.heardAt >= patience {
		for _, c := range l.sessions {
			l.relay.Stats.Lost.Add(1)
			expired++
			c.end()
		}
	}
	if expired != 0 && l.clock >= l.quietUntil {
		l.quietUntil = l.clock + time.Second
		l.relay.cfg.Logf("Disconnected %d clients that had waited for a leader: %v", expired,
			cmp.Or(l.dialError, errors.New("none is known")))
	}
}

// limitMemory disconnects the largest clients while all together have too much.
func (l *loop) limitMemory() {
	limit := l.relay.cfg.MaxMemory / int64(len(l.relay.loops))
	if l.memory <= limit {
		return
	}
	for c := range l.clients { // they may have read some of their output
		c.countMemory()
	}
	bySize := func(a, b *client) int { return cmp.Compare(b.memory, a.memory) }
	for _, c := range slices.SortedFunc(maps.Keys(l.clients), bySize) {
		if l.memory <= limit*7/8 { // or each message would cause another count
			return
		}
		l.relay.cfg.Logf("Disconnected the client %s, which had %d bytes, because the relay has too little memory",
			c.conn.RemoteAddr(), c.memory)
		l.relay.Stats.Evicted.Add(1)
		c.abort()
	}
}
