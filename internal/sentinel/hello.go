package sentinel

import (
	"bufio"
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"vermilion/internal/base/logfile"
	"vermilion/internal/base/num"
	"vermilion/internal/net/resp"
)

// hello is what Sentinels tell each other every two seconds, by a channel of each master and replica, and directly:
//
//	127.0.0.1,26379,<ID>,7,    mymaster,127.0.0.1,6379,5
//	the sender, its epoch      the master as it knows it, and the epoch of that configuration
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
	return fmt.Sprintf("%s,%d,%s,%d,%s,%s,%d,%d", h.host, h.port, h.id, h.epoch, h.master, h.masterHost, h.masterPort, h.configEpoch)
}

// maxHello is how long a hello may be in bytes. Redis sends at most 1070.
const maxHello = 1200

// parseHello refuses what no Sentinel says: any client may publish on the channel, and the content gets into the log
// and the configuration file.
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
	odd := strings.ContainsFunc(h.host+h.id+h.masterHost, func(r rune) bool { return r <= ' ' || r == '"' || !unicode.IsPrint(r) })
	return h, errs == [4]error{} && len(h.id) == idLength && !odd
}

// sendHello tells an instance, and with it all Sentinels that listen there, of this one and of the master's
// configuration.
func (s *Sentinel) sendHello(i *instance) {
	m := i.master
	a := m.current()
	h := hello{
		host: s.settings.announceIP, port: s.settings.announcePort, id: s.ID, epoch: s.saving.epoch,
		master: m.name, masterHost: s.shown(a), masterPort: a.Port, configEpoch: m.configEpoch,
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
		if !v.IsError() { // or it is tried again at the next tick
			i.lastHello = s.now
		}
	}, "PUBLISH", helloChannel, h.String())
}

// hurryHellos has the news of a master's configuration sent to all its replicas and Sentinels at the next tick.
func (s *Sentinel) hurryHellos(m *master) {
	m.lastHello = 0
	for _, r := range m.replicas {
		r.lastHello = 0
	}
	for _, o := range m.sentinels {
		o.lastHello = 0
	}
}

// hearHello takes what a subscription brings: its confirmation or refusal, and messages.
func (s *Sentinel) hearHello(l *link, v resp.Value) {
	if v.IsError() {
		s.hangupHellos(l)
		return
	}
	l.lastHeard = s.now
	if len(v.Elems) == 3 && v.Elems[0].Str == "message" {
		text := v.Elems[2].Str
		if strings.Contains(text, s.ID) { // its own, as most are where many masters are one server
			return
		}
		if h, ok := parseHello(text); ok {
			s.noteRepeat(text, s.heed(h))
		}
	}
}

// maxRepeats is how many hellos are remembered, which is more than real Sentinels send.
const maxRepeats = 5000

// noteRepeat remembers a hello that would change nothing if the same came again, until an instance is forgotten or has
// moved. With host names nothing is remembered: their addresses may change at any time.
func (s *Sentinel) noteRepeat(text string, speaker *instance) {
	if speaker == nil || s.settings.resolveHostnames {
		return
	}
	if s.repeats == nil || len(s.repeats) == maxRepeats {
		s.repeats = map[string]*instance{}
	}
	s.repeats[text] = speaker
}

// messageHead is how a message of the hello channel begins, up to the length of the hello.
const messageHead = "*3\r\n$7\r\nmessage\r\n$18\r\n" + helloChannel + "\r\n$"

// OldNews looks whether a connection goes on with a hello that says nothing new, and reads over it: one of this
// Sentinel that a server has sent back, or one that was heard before. It is to be asked before each reply. Where one
// server has many names nearly all that comes are such hellos, as many as the square of the names.
func (s *Sentinel) OldNews(now int64, c *Conn, r *bufio.Reader) bool {
	const room = len("1200\r\n") // for the length
	b, _ := r.Peek(min(r.Buffered(), len(messageHead)+room))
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
		speaker := s.repeats[string(text)]
		if speaker == nil {
			return false
		}
		speaker.heard = now
	}
	_, _ = r.Discard(len(b)) // it is there
	c.link.lastHeard = now
	return true
}

var lineEnd = []byte("\r\n")

// isFromMe looks at the third word of a hello.
func (s *Sentinel) isFromMe(text []byte) bool {
	for range 2 {
		text = text[bytes.IndexByte(text, ',')+1:]
	}
	return len(text) > idLength && string(text[:idLength]) == s.ID
}

// heed learns from a hello of another Sentinel: that it is there, the epoch, and a newer configuration. If there was
// nothing to learn it returns the sender.
func (s *Sentinel) heed(h hello) (repeats *instance) {
	m := s.masterNamed(h.master)
	if m == nil {
		return nil
	}
	o := s.speaker(m, h)
	s.heardOfEpoch(h.epoch, m)
	if o == nil {
		return nil
	}
	o.heard = s.now
	if h.configEpoch <= m.configEpoch {
		return o
	}
	// After our own promotion of a replica, m.addr is the old master. If a newer failover has made that the master
	// again, ours must be dropped: it would end by announcing its replica under the newer epoch.
	promoted := m.failover.state >= reconfReplicas
	if s.is(m.addr, h.masterHost, h.masterPort) && !promoted {
		m.configEpoch = h.configEpoch
		return nil
	}
	a, err := s.address(h.masterHost, h.masterPort, false)
	if err != nil { // the next hello says it again
		return nil
	}
	m.configEpoch = h.configEpoch
	s.happened(logfile.Warning, "+config-update-from", o)
	s.event(logfile.Warning, "+switch-master", &m.instance,
		fmt.Sprintf("%s %s %d %s %d", m.name, s.shown(m.addr), m.addr.Port, h.masterHost, h.masterPort))
	old := m.addr
	s.moveMaster(m, a)
	s.runReconfigScript(m, "observer", old, m.addr)
	return nil
}

// maxSentinels is how many other Sentinels a master may have. A malicious client can publish hellos of any number of
// them.
const maxSentinels = 200

// speaker is the Sentinel that sent a hello, which may be new or have moved. It is nil if its address cannot be used.
func (s *Sentinel) speaker(m *master, h hello) *instance {
	a, err := s.address(h.host, h.port, true)
	if err != nil {
		return nil
	}
	if o := named(m.sentinels, h.id); o != nil && o.addr.same(a) {
		return o
	}
	moved := s.forgetSentinel(m, h.id)
	if moved {
		s.event(logfile.Notice, "+sentinel-address-switch", &m.instance,
			fmt.Sprintf("%s ip %s port %d for %s", s.describe(&m.instance), h.host, h.port, h.id))
	} else if other := at(m.sentinels, a); other != nil { // that address has a new owner
		s.happened(logfile.Notice, "+sentinel-invalid-addr", other)
		for _, m := range s.masters {
			s.forgetSentinel(m, other.name)
		}
	}
	if len(m.sentinels) == maxSentinels {
		return nil
	}
	if s.isMe(h.id) { // this one has that address now: as another Sentinel its vote would count twice
		return nil
	}
	o, err := s.addSentinel(m, h.id, h.host, h.port)
	if err != nil {
		return nil
	}
	if moved {
		s.moveSentinel(o)
	} else {
		s.happened(logfile.Notice, "+sentinel", o)
	}
	s.save()
	return o
}

// moveSentinel gives a Sentinel its new address as an instance of other masters, too.
func (s *Sentinel) moveSentinel(o *instance) {
	updated := 0
	for _, m := range s.masters {
		known := named(m.sentinels, o.name)
		if known == nil {
			continue
		}
		s.hangup(known.link)
		if known != o {
			known.addr = o.addr
			updated++
		}
	}
	if updated != 0 {
		s.event(logfile.Notice, "+sentinel-address-update", o, fmt.Sprintf("%s %d additional matching instances", s.describe(o), updated))
	}
}
