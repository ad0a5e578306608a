package writehold

import (
	"maps"
	"net"
	"sync/atomic"
	"time"

	"vermilion/internal/protocol/succession"
	"vermilion/internal/server/engine"
)

const (
	// forgetAfter is how long a peer is remembered after its connection has ended. A Sentinel may yet name a
	// replica that has left.
	forgetAfter = time.Hour
	maxLinks    = 256 // of each kind
)

// A Link is the latest connection of a replica or a Sentinel.
type Link struct {
	hold    *Hold
	session *engine.Session
	peer    succession.Peer // without Heard

	// For a replica.
	addresses    []string
	heard, acked atomic.Int64
}

// newLink identifies the peer's machine by the address of the connection, or else by the announced one: a connection
// from this machine may come out of a tunnel.
func (h *Hold) newLink(s *engine.Session, announced string) *Link {
	own, machine := s.Conn.Local.Addr().Unmap().String(), s.Conn.Remote.Addr().Unmap().String()
	if machine == own {
		machine, _, _ = net.SplitHostPort(announced) // an error leaves it empty
	}
	if machine == own {
		machine = ""
	}
	return &Link{hold: h, session: s, peer: succession.Peer{Machine: machine}}
}

// Acknowledge records an acknowledgment of a replica. Any goroutine may call it.
func (l *Link) Acknowledge(offset int64) {
	l.acked.Store(offset)
	l.heard.Store(int64(l.hold.now()))
	if e := l.hold.engine; e.Conditions.Any(engine.MayBeReplaced) {
		e.Cron.Wake()
	}
}

type links map[string]*Link

// put adds or replaces a link. If there are too many, it first forgets those that have ended.
func (all links) put(key string, l *Link) {
	if len(all) == maxLinks {
		maps.DeleteFunc(all, func(_ string, l *Link) bool { return l.session.IsClosed() })
	}
	if len(all) < maxLinks || all[key] != nil {
		all[key] = l
	}
}

// poll records which connections have ended.
func (all links) poll(now time.Duration, mayForget bool) {
	for key, l := range all {
		switch p := &l.peer; {
		case p.Ended == 0 && l.session.IsClosed():
			p.Ended, p.HungUp = now, l.session.HasHungUp()
		case p.Ended != 0 && mayForget && now-p.Ended > forgetAfter:
			delete(all, key)
		}
	}
}
