package sentinel

import (
	"fmt"

	"vermilion/internal/net/resp"
)

// link holds the connections to an instance and the times of its last activity. If another Sentinel monitors several of
// the same masters, it is represented by one instance per master, and those instances share one link.
type link struct {
	refCount int   // number of instances that share the link
	commands *Conn // nil if closed
	hellos   *Conn // subscribed to the hello channel; masters and replicas only
	broken   bool  // a required connection is missing
	refused  bool  // an attempt to connect was refused, and nothing has arrived since

	commandsSince, hellosSince int64 // when each connection was dialed

	unansweredSince    int64 // when the oldest unanswered PING was sent; 0 if there is none
	lastPing           int64
	lastPong           int64 // last reply of any kind to PING
	lastAvailable      int64 // last reply to PING that indicates a healthy instance
	lastPubSubActivity int64 // last activity on the pub/sub connection
	lastReconnect      int64
}

// Conn is the Sentinel's handle for a connection that Env manages.
type Conn struct {
	Socket any // for use by Env

	link           *link                // nil after the connection is closed
	replyCallbacks []func(v resp.Value) // reply callbacks in command order; a nil entry ignores its reply
}

// maxPendingCommands limits the unanswered commands per instance. At the limit, the periodic PING, INFO and hello are
// skipped.
const maxPendingCommands = 100

const helloChannel = "__sentinel__:hello"

// newLink returns an unconnected link. The link starts as if a PING had just been sent, so that an instance that can
// never be reached is eventually marked down.
func (s *Sentinel) newLink() *link {
	return &link{refCount: 1, broken: true, unansweredSince: s.now, lastPong: s.now, lastAvailable: s.now}
}

// pendingCommands returns the number of unanswered commands.
func (l *link) pendingCommands() int {
	if l.commands == nil {
		return 0
	}
	return len(l.commands.replyCallbacks)
}

func (s *Sentinel) releaseLink(l *link) {
	l.refCount--
	if l.refCount == 0 {
		s.disconnect(l)
	}
}

// shareLink avoids duplicate connections to another Sentinel, o. If that Sentinel is already known for a different
// master, o shares the existing link to it.
func (s *Sentinel) shareLink(o *instance) {
	for _, m := range s.masters {
		if m == o.master {
			continue
		}
		if known := findByName(m.sentinels, o.name); known != nil {
			s.releaseLink(o.link)
			o.link = known.link
			o.link.refCount++
			return
		}
	}
}

// disconnect closes both connections of a link.
func (s *Sentinel) disconnect(l *link) {
	s.disconnectCommands(l)
	s.disconnectHellos(l)
}

func (s *Sentinel) disconnectCommands(l *link) {
	if c := l.commands; c != nil {
		l.commands = nil
		l.broken = true
		c.link = nil
		s.env.Disconnect(c)
	}
}

func (s *Sentinel) disconnectHellos(l *link) {
	if c := l.hellos; c != nil {
		l.hellos = nil
		l.broken = true
		c.link = nil
		s.env.Disconnect(c)
	}
}

// Closed must be called when a connection has ended or could not be established.
func (s *Sentinel) Closed(now int64, c *Conn) {
	s.setTime(now)
	l := c.link
	if l == nil {
		return
	}
	if l.commands == c {
		l.commands = nil
	} else {
		l.hellos = nil
	}
	c.link, l.broken = nil, true
}

// Refused must be called instead of Closed if nothing listens at the connection's address.
func (s *Sentinel) Refused(now int64, c *Conn) {
	if c.link != nil {
		c.link.refused = true
	}
	s.Closed(now, c)
}

// Reply must be called with each reply or pub/sub message that arrives on a connection.
func (s *Sentinel) Reply(now int64, c *Conn, v resp.Value) {
	s.setTime(now)
	if c.link == nil {
		return
	}
	c.link.refused = false
	if len(c.replyCallbacks) == 0 {
		s.receivePubSub(c.link, v)
		return
	}
	onReply := c.replyCallbacks[0]
	c.replyCallbacks = c.replyCallbacks[1:]
	if onReply != nil {
		onReply(v)
	}
}

// send sends a command to an instance, applying any rename-command setting. onReply is called with the reply, unless
// the instance has been removed by then.
func (s *Sentinel) send(i *instance, c *Conn, onReply func(v resp.Value), name string, args ...string) {
	if onReply != nil {
		callback := onReply
		onReply = func(v resp.Value) {
			if !i.removed {
				callback(v)
			}
		}
	}
	c.replyCallbacks = append(c.replyCallbacks, onReply)
	s.env.Send(c, append([]string{i.command(name)}, args...))
}

// reconnect dials the instance's missing connections, at most once per pingPeriod.
func (s *Sentinel) reconnect(i *instance) {
	l := i.link
	// The old address may belong to another server by now, which answers as if nothing had happened.
	if s.settings.resolveHostnames && l.commands != nil {
		if ip, ok := s.resolve(i.addr.Host); ok && ip != i.addr.IP {
			i.addr.IP = ip
			s.disconnect(l)
		}
	}
	if !l.broken || i.addr.Port == 0 || s.now-l.lastReconnect < s.timing[pingPeriod] {
		return
	}
	l.lastReconnect = s.now
	if l.commands == nil {
		if s.settings.resolveHostnames { // the name may resolve to another address by now
			if a, err := s.address(i.addr.Host, i.addr.Port, false); err == nil {
				i.addr = a
			}
		}
		if i.addr.IP == "" { // dialing an empty address would connect to the local machine
			return
		}
		l.commands, l.commandsSince = s.dial(i, "cmd"), s.now
		if i.kind == masterKind && i.infoAt != 0 { // the last INFO may be that of another process; see evidence.go
			s.requestInfo(i)
		}
		s.ping(i)
	}
	if i.kind != sentinelKind && l.hellos == nil {
		l.hellos, l.hellosSince = s.dial(i, "pubsub"), s.now
		s.env.Send(l.hellos, []string{i.command("SUBSCRIBE"), helloChannel})
	}
	l.broken = false
}

// dial opens a connection, authenticates, and sets a client name that identifies this Sentinel in CLIENT LIST.
func (s *Sentinel) dial(i *instance, purpose string) *Conn {
	c := &Conn{link: i.link}
	s.env.Dial(c, i.addr.IP, i.addr.Port)
	user, password := i.master.user, i.master.password.Value
	if i.kind == sentinelKind {
		user, password = s.peerLogin()
	}
	switch {
	case password == "":
	case user == "":
		s.send(i, c, nil, "AUTH", password)
	default:
		s.send(i, c, nil, "AUTH", user, password)
	}
	s.send(i, c, nil, "CLIENT", "SETNAME", fmt.Sprintf("sentinel-%.8s-%s", s.ID, purpose))
	return c
}
