package sentinel

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"vermilion/internal/base/logfile"
	"vermilion/internal/base/num"
	"vermilion/internal/net/resp"
)

// hello is the message by which Sentinels discover each other and spread configuration changes. Each Sentinel publishes
// it every two seconds on every master and replica, and sends it directly to the other Sentinels:
//
//	127.0.0.1,26379,<ID>,7,    mymaster,127.0.0.1,6379,5
//	the sender and its epoch   the master's name and address, and the epoch of that configuration
type hello struct {
	host  string
	port  int
	id    string
	epoch uint64

	master      string
	masterHost  string
	masterPort  int
	configEpoch uint64
}

func (h hello) String() string {
	return fmt.Sprintf("%s,%d,%s,%d,%s,%s,%d,%d", h.host, h.port, h.id, h.epoch, h.master, h.masterHost, h.masterPort,
		h.configEpoch)
}

// maxHello is the maximum length of a hello in bytes. Redis sends at most 1070.
const maxHello = 1200

// parseHello parses and validates a hello. It is strict because any client may publish on the channel, and the content
// ends up in the log and the configuration file.
func parseHello(text string) (h hello, ok bool) {
	w := strings.Split(text, ",")
	if len(w) != 8 || len(text) > maxHello {
		return h, false
	}
	h = hello{host: w[0], id: w[2], master: w[4], masterHost: w[5]}
	var errs [4]error
	h.port, errs[0] = strconv.Atoi(w[1])
	h.epoch, errs[1] = strconv.ParseUint(w[3], 10, 64)
	h.masterPort, errs[2] = strconv.Atoi(w[6])
	h.configEpoch, errs[3] = strconv.ParseUint(w[7], 10, 64)
	hasInvalidChar := strings.ContainsFunc(h.host+h.id+h.masterHost, func(r rune) bool {
		return r <= ' ' || r == '"' || !unicode.IsPrint(r)
	})
	return h, errs == [4]error{} && len(h.id) == idLength && !hasInvalidChar
}

// An Announcement is what a monitored server can learn from a hello.
type Announcement struct {
	ID, Sender   string // the Sentinel, and its host:port
	Name, Master string // the master's name, and its host:port
	Epoch        uint64 // of that configuration
}

// ParseAnnouncement parses a hello.
func ParseAnnouncement(text string) (a Announcement, ok bool) {
	h, ok := parseHello(text)
	return Announcement{
		ID: h.id, Sender: net.JoinHostPort(h.host, strconv.Itoa(h.port)),
		Name: h.master, Master: net.JoinHostPort(h.masterHost, strconv.Itoa(h.masterPort)), Epoch: h.configEpoch,
	}, ok
}

// sendHello publishes a hello on an instance.
func (s *Sentinel) sendHello(i *instance) {
	m := i.master
	a := m.currentAddr()
	h := hello{
		host: s.settings.announceIP, port: s.settings.announcePort, id: s.ID, epoch: s.saving.epoch,
		master: m.name, masterHost: s.announcedHost(a), masterPort: a.Port, configEpoch: m.configEpoch,
	}
	if h.host == "" {
		h.host = s.env.LocalIP(i.link.commands)
		if h.host == "" {
			return
		}
	}
	if h.port == 0 {
		h.port = s.Port
	}
	s.send(i, i.link.commands, func(v resp.Value) {
		if !v.IsError() { // after an error, the next tick sends it again
			i.helloSentAt = s.now
		}
	}, "PUBLISH", helloChannel, h.String())
}

// forceHellos makes the next tick send a hello to the master and to all its replicas and Sentinels.
func (s *Sentinel) forceHellos(m *master) {
	m.helloSentAt = 0
	for _, r := range m.replicas {
		r.helloSentAt = 0
	}
	for _, o := range m.sentinels {
		o.helloSentAt = 0
	}
}

// receivePubSub handles a reply on the pub/sub connection: the result of SUBSCRIBE, or a message.
func (s *Sentinel) receivePubSub(l *link, v resp.Value) {
	if v.IsError() {
		s.disconnectHellos(l)
		return
	}
	l.lastPubSubActivity = s.now
	if len(v.Elems) == 3 && v.Elems[0].Str == "message" {
		text := v.Elems[2].Str
		if strings.Contains(text, s.ID) { // this Sentinel's own hello
			return
		}
		h, ok := parseHello(text)
		if !ok {
			return
		}
		apply := s.applyUntrustedHello // a stranger may have added this server, under another name
		if m := s.masterNamed(h.master); m != nil && m.hasServerLink(l) {
			apply = s.applyHello
		}
		s.cacheHello(text, apply(h))
	}
}

// hasServerLink reports whether l is the link to the master or one of its replicas.
func (m *master) hasServerLink(l *link) bool {
	return m.link == l || slices.ContainsFunc(m.replicas, func(r *instance) bool { return r.link == l })
}

// maxCachedHellos is the capacity of the hello cache. Real Sentinels send far fewer distinct hellos, so the limit
// matters only if a client publishes forged ones.
const maxCachedHellos = 5000

// cacheHello caches a hello that would change nothing if it arrived again, so that SkipKnownHello can skip its
// repetitions. The cache is cleared when an instance is removed or changes its address. Caching is off when
// resolve-hostnames is enabled, because DNS results can change.
func (s *Sentinel) cacheHello(text string, sender *instance) {
	if sender == nil || s.settings.resolveHostnames {
		return
	}
	if s.helloCache == nil || len(s.helloCache) == maxCachedHellos {
		s.helloCache = map[string]*instance{}
	}
	s.helloCache[text] = sender
}

// messageHead is the RESP prefix of a message on the hello channel, up to the length of the payload.
const messageHead = "*3\r\n$7\r\nmessage\r\n$18\r\n" + helloChannel + "\r\n$"

// SkipKnownHello consumes the next reply of a connection without parsing it, if the reply is this Sentinel's own hello
// or a cached hello. It reports whether it consumed a reply. Call it before reading each reply.
//
// This is an optimization for a server that is monitored under many master names. Each name has its own subscription,
// and each subscription receives the hellos for all names. The number of hellos is then quadratic in the number of
// names, and they make up nearly all of the traffic.
func (s *Sentinel) SkipKnownHello(now int64, c *Conn, r *bufio.Reader) bool {
	const maxLengthField = len("1200\r\n") // the longest length field
	b, _ := r.Peek(min(r.Buffered(), len(messageHead)+maxLengthField))
	if c.link == nil || len(b) < len(messageHead) || string(b[:len(messageHead)]) != messageHead {
		return false
	}
	digits, _, complete := bytes.Cut(b[len(messageHead):], lineEnd)
	length, isNumber := num.ParseInt(digits)
	if !complete || !isNumber || length < 0 || length > maxHello {
		return false
	}
	head := len(messageHead) + len(digits) + len(lineEnd)
	b, err := r.Peek(head + int(length) + len(lineEnd))
	if err != nil {
		return false
	}
	if text := b[head : len(b)-len(lineEnd)]; !s.isFromMe(text) {
		sender := s.helloCache[string(text)]
		if sender == nil {
			return false
		}
		sender.helloReceivedAt = now
	}
	_, _ = r.Discard(len(b)) // cannot fail after Peek
	c.link.lastPubSubActivity = now
	return true
}

var lineEnd = []byte("\r\n")

// isFromMe reports whether the third field of a hello is this Sentinel's ID.
func (s *Sentinel) isFromMe(text []byte) bool {
	for range 2 {
		text = text[bytes.IndexByte(text, ',')+1:]
	}
	return len(text) > idLength && string(text[:idLength]) == s.ID
}

// applyHello processes another Sentinel's hello: it records the sender, its epoch, and a newer configuration. If the
// hello has no newer configuration, applyHello returns the sender so that the hello can be cached.
func (s *Sentinel) applyHello(h hello) (sender *instance) {
	m := s.masterNamed(h.master)
	if m == nil {
		return nil
	}
	o := s.helloSender(m, h)
	s.observeEpoch(h.epoch, m)
	if o == nil {
		return nil
	}
	o.helloReceivedAt = s.now
	if h.configEpoch <= m.configEpoch {
		return o
	}
	// After this Sentinel has promoted a replica, m.addr is still the old master's address. Another Sentinel's newer
	// failover may have made that old server the master again. The hello then matches m.addr, but this Sentinel must
	// still drop its own failover. Otherwise it would later announce its promoted replica as the master, under the
	// newer epoch.
	promoted := m.failover.state >= reconfReplicas
	if s.matchesAddr(m.addr, h.masterHost, h.masterPort) && !promoted {
		m.configEpoch = h.configEpoch
		return nil
	}
	a, err := s.address(h.masterHost, h.masterPort, false)
	if err != nil { // ignore this hello; the next one repeats the new address
		return nil
	}
	m.configEpoch = h.configEpoch
	s.instanceEvent(logfile.Warning, "+config-update-from", o)
	s.event(logfile.Warning, "+switch-master", &m.instance,
		fmt.Sprintf("%s %s %d %s %d", m.name, s.announcedHost(m.addr), m.addr.Port, h.masterHost, h.masterPort))
	old := m.addr
	s.moveMaster(m, a)
	s.runReconfigScript(m, "observer", old, m.addr)
	return nil
}

// maxSentinels is the maximum number of other Sentinels per master. The limit is needed because a client can forge
// hellos from any number of fake Sentinels.
const maxSentinels = 200

// helloSender returns the Sentinel that sent a hello. If the sender is new or has changed its address, helloSender adds
// it to the master's list. It returns nil if the sender cannot be added.
func (s *Sentinel) helloSender(m *master, h hello) *instance {
	a, err := s.address(h.host, h.port, true)
	if err != nil {
		return nil
	}
	if o := findByName(m.sentinels, h.id); o != nil && o.addr.same(a) {
		return o
	}
	moved := s.forgetSentinel(m, h.id)
	if moved {
		s.event(logfile.Notice, "+sentinel-address-switch", &m.instance,
			fmt.Sprintf("%s ip %s port %d for %s", s.describe(&m.instance), h.host, h.port, h.id))
	} else if other := findByAddr(m.sentinels, a); other != nil { // the address now belongs to another Sentinel
		s.instanceEvent(logfile.Notice, "+sentinel-invalid-addr", other)
		for _, m := range s.masters {
			s.forgetSentinel(m, other.name)
		}
	}
	if len(m.sentinels) == maxSentinels {
		return nil
	}
	if s.isMe(h.id) { // adding this Sentinel as its own peer would count its vote twice
		return nil
	}
	o, err := s.addSentinel(m, h.id, h.host, h.port)
	if err != nil {
		return nil
	}
	if moved {
		s.moveSentinel(o)
	} else {
		s.instanceEvent(logfile.Notice, "+sentinel", o)
	}
	s.save()
	return o
}

// moveSentinel updates a Sentinel's address for all other masters that it monitors.
func (s *Sentinel) moveSentinel(o *instance) {
	updated := 0
	for _, m := range s.masters {
		known := findByName(m.sentinels, o.name)
		if known == nil {
			continue
		}
		s.disconnect(known.link)
		if known != o {
			known.addr = o.addr
			updated++
		}
	}
	if updated != 0 {
		s.event(logfile.Notice, "+sentinel-address-update", o,
			fmt.Sprintf("%s %d additional matching instances", s.describe(o), updated))
	}
}
