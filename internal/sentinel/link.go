package sentinel

import (
	"fmt"

	"vermilion/internal/net/resp"
)

// link is how an instance is reached, and when it last was. A Sentinel that watches several masters with this one is an
// instance of each, and all of these share one link.
type link struct {
	users    int   // instances that it is the link of
	commands *Conn // nil: closed
	hellos   *Conn // subscribed to the hello channel; of masters and replicas
	broken   bool  // one of them is missing

	commandsSince, hellosSince int64 // connected

	pinged        int64 // the oldest PING without an answer; 0: it has answered
	lastPing      int64
	lastPong      int64 // any answer to PING
	lastAvailable int64 // one that means that it is well
	lastHeard     int64 // on hellos
	lastReconnect int64
}

// Conn is a connection that Env keeps.
type Conn struct {
	Socket any // for Env

	link    *link                // nil: it was hung up
	waiting []func(v resp.Value) // for replies, in the order of the commands; nil: it does not matter
}

// maxWaiting is how many commands without a reply an instance may have before periodic ones are left out.
const maxWaiting = 100

const helloChannel = "__sentinel__:hello"

// newLink is not connected. It counts as pinged: one that can never be connected is down some day, too.
func (s *Sentinel) newLink() *link {
	return &link{users: 1, broken: true, pinged: s.now, lastPong: s.now, lastAvailable: s.now}
}

// waiting is how many commands have no reply yet.
func (l *link) waiting() int {
	if l.commands == nil {
		return 0
	}
	return len(l.commands.waiting)
}

func (s *Sentinel) leaveLink(l *link) {
	l.users--
	if l.users == 0 {
		s.hangup(l)
	}
}

// shareLink gives a Sentinel the link that it has as an instance of another master.
func (s *Sentinel) shareLink(o *instance) {
	for _, m := range s.masters {
		if m == o.master {
			continue
		}
		if known := named(m.sentinels, o.name); known != nil {
			s.leaveLink(o.link)
			o.link = known.link
			o.link.users++
			return
		}
	}
}

// hangup closes both connections.
func (s *Sentinel) hangup(l *link) {
	s.hangupCommands(l)
	s.hangupHellos(l)
}

func (s *Sentinel) hangupCommands(l *link) {
	if c := l.commands; c != nil {
		l.commands, l.broken, c.link = nil, true, nil
		s.env.Hangup(c)
	}
}

func (s *Sentinel) hangupHellos(l *link) {
	if c := l.hellos; c != nil {
		l.hellos, l.broken, c.link = nil, true, nil
		s.env.Hangup(c)
	}
}

// Closed tells that a connection could not be made or has ended.
func (s *Sentinel) Closed(now int64, c *Conn) {
	s.notice(now)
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

// Reply gives a reply, or a message of the hello channel.
func (s *Sentinel) Reply(now int64, c *Conn, v resp.Value) {
	s.notice(now)
	if c.link == nil {
		return
	}
	if len(c.waiting) == 0 {
		s.hearHello(c.link, v)
		return
	}
	answered := c.waiting[0]
	c.waiting = c.waiting[1:]
	if answered != nil {
		answered(v)
	}
}

// send sends a command by the name that the instance knows it by. answered gets the reply, unless the instance was
// forgotten.
func (s *Sentinel) send(i *instance, c *Conn, answered func(v resp.Value), name string, args ...string) {
	if answered != nil {
		then := answered
		answered = func(v resp.Value) {
			if !i.gone {
				then(v)
			}
		}
	}
	c.waiting = append(c.waiting, answered)
	s.env.Send(c, append([]string{i.command(name)}, args...))
}

// reconnect makes the connections that are missing, at most once in a while.
func (s *Sentinel) reconnect(i *instance) {
	l := i.link
	if !l.broken || i.addr.Port == 0 || s.now-l.lastReconnect < s.timing[pingPeriod] {
		return
	}
	l.lastReconnect = s.now
	if l.commands == nil {
		if s.settings.resolveHostnames { // the name may stand for another address by now
			if a, err := s.address(i.addr.Host, i.addr.Port, false); err == nil {
				i.addr = a
			}
		}
		if i.addr.IP == "" { // to connect to that would mean this machine
			return
		}
		l.commands, l.commandsSince = s.dial(i, "cmd"), s.now
		s.ping(i)
	}
	if i.kind != sentinelKind && l.hellos == nil {
		l.hellos, l.hellosSince = s.dial(i, "pubsub"), s.now
		s.env.Send(l.hellos, []string{i.command("SUBSCRIBE"), helloChannel})
	}
	l.broken = false
}

// dial connects, logs in and gives the connection a name, by which CLIENT LIST shows whose it is.
func (s *Sentinel) dial(i *instance, purpose string) *Conn {
	c := &Conn{link: i.link}
	s.env.Dial(c, i.addr.IP, i.addr.Port)
	user, password := i.master.user, i.master.password
	if i.kind == sentinelKind {
		user, password = s.settings.user, s.settings.password
		if password == "" {
			user, password = "", s.Password
		}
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
