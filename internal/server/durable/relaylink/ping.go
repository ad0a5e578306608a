package relaylink

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/protocol/relay"
)

const (
	// maxLag is the lag up to which input runs without waiting for a ping. No client can have sent a command and given
	// up within it. The regular pings keep a healthy link current, so that its blocked clients are not passed over.
	maxLag = netpoll.ShortestTimeout * 3 / 4
	// maxRoundTrip is the longest round trip that is put down to distance instead of lag.
	maxRoundTrip = 100 * time.Millisecond
	// ticksPerProgress is the number of ping intervals between two reports of the progress.
	ticksPerProgress = 5
)

// pinger is the part of a link that finds out whether the relay is up to date.
type pinger struct {
	began time.Time
	timer *time.Timer
	ticks int
	// silence is the time since the last input. It is counted in ticks, so that a stall of this process does not count.
	silence time.Duration

	// One ping is in flight at most. After a stall, the link is thus current only when a later ping has been answered.
	isPinging         bool
	sentAt            time.Duration // since began
	latest, roundTrip time.Duration // the last round trip, and the shortest
	covered           []func()      // to call when the ping has been answered

	// confirmed is when the last answered ping was sent, plus two round trips of an idle link.
	confirmed atomic.Int64
	isWanted  atomic.Bool // a call of ping has been posted

	mu        sync.Mutex // leaf lock
	uncovered []func()   // they need a later ping
	hasEnded  bool
}

func (l *link) startPinging() {
	l.began, l.roundTrip = time.Now(), maxRoundTrip
	l.confirmed.Store(-int64(maxLag))
	tick := l.tick
	l.timer = time.AfterFunc(relay.PingInterval, crash.Guarded(func() { l.loop.Post(tick) }))
}

// stopPinging releases all that wait for a ping.
func (l *link) stopPinging() {
	l.timer.Stop()
	l.mu.Lock()
	l.hasEnded = true
	l.mu.Unlock()
	l.cover()
	l.release()
}

func (l *link) tick() {
	if l.phase == closed {
		return
	}
	l.timer.Reset(relay.PingInterval)
	l.ticks++
	l.silence += relay.PingInterval
	switch {
	case l.silence > max(2*l.server.timeout, time.Second):
		l.fail(errors.New("it has stopped answering"))
	case l.conn.Unsent() > 2*maxSettled:
		l.fail(errors.New("it does not read"))
	case l.ticks%ticksPerProgress == 0 && l.phase == serving:
		l.loop.Enter()
		l.checkUser()
		l.reportProgress()
		l.loop.EnforceClientLimits()
		l.loop.Leave()
	}
	l.ping()
}

func (l *link) ping() {
	l.isWanted.Store(false)
	if !l.isPinging && l.phase != awaitingHello && l.phase != closed { // the relay speaks first
		l.cover()
		l.isPinging, l.sentAt = true, time.Since(l.began)
		l.send(relay.KindPing, 0)
	}
}

// cover makes the next ping the one that releases all that wait by now, and reports whether there are any.
func (l *link) cover() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.covered, l.uncovered = append(l.covered, l.uncovered...), nil
	return len(l.covered) != 0
}

func (l *link) release() {
	covered := l.covered
	l.covered = nil
	for _, f := range covered {
		f()
	}
}

func (l *link) receivePong() error {
	if !l.isPinging {
		return relay.ErrMalformed
	}
	previous := l.latest
	l.isPinging, l.latest = false, time.Since(l.began)-l.sentAt
	l.roundTrip = min(l.roundTrip, l.latest)
	l.confirmed.Store(int64(l.sentAt + 2*l.roundTrip))
	// A client may have given up while the pong was held up, and that report is still behind it. Comparing with the
	// previous round trip lets a link that is always slow make progress.
	hasStalled := l.latest-previous >= maxLag
	if !hasStalled {
		l.release()
	}
	if l.cover() || hasStalled {
		l.ping()
	}
	return nil
}

// wantPing asks for a ping. Any goroutine may call it.
func (l *link) wantPing() {
	if !l.isWanted.Load() && !l.isWanted.Swap(true) {
		l.loop.Post(l.ping)
	}
}

// IsCurrent implements netpoll.Carrier. It asks for a ping early, so that a busy link stays current.
func (ch *channel) IsCurrent() bool {
	l := ch.link
	lag := time.Since(l.began) - time.Duration(l.confirmed.Load())
	if lag > maxLag*3/4 {
		l.wantPing()
	}
	return lag < maxLag
}

// WhenCurrent implements netpoll.Carrier.
func (ch *channel) WhenCurrent(f func()) {
	l := ch.link
	l.mu.Lock()
	hasEnded := l.hasEnded
	if !hasEnded {
		l.uncovered = append(l.uncovered, f)
	}
	l.mu.Unlock()
	if hasEnded {
		f()
	} else {
		l.wantPing()
	}
}
