// Package simnet is a TCP/IP network in memory, for tests that run on the simulated clock of testing/synctest.
//
// A [Network] connects hosts, each with one IPv4 address and any number of names. A [Process] on a [Host] implements
// network.Network, and owns the sockets that it opens.
//
//	Process ── Host ──── link, one for each direction: delay, bandwidth, blocked ────> Host ── Process
//
// # Model
//
// A connection is a reliable, ordered stream in each direction, with a send window. Each write arrives after the link's
// delay and a random jitter. A blocked link loses nothing: as with TCP's retransmissions, the data arrives when the
// link is restored. Connecting needs both directions. An established connection needs only the direction of its data,
// although real acknowledgments would be blocked too; a one-way partition is thus harder to detect than in reality.
//
// When a process ends, its peers see the end of the stream. When a host loses power, they see nothing. They get a reset
// only if they send data or a keepalive probe that reaches the host after it has started again. Timeouts for
// retransmissions and for probes, IPv6 and Unix sockets are not modeled.
package simnet

import (
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"
)

// DefaultDelay is the one-way delay of a link, as inside a data center. The jitter adds up to as much again.
const DefaultDelay = 100 * time.Microsecond

// A Network is a set of hosts and the links between them. Any goroutine may use it and its parts.
type Network struct {
	mu    sync.Mutex // guards everything in the network; never held while waiting
	rng   *rand.Rand // for the jitter; nil in a network from NewOrdered
	hosts map[netip.Addr]*Host
	names map[string]*Host
	links map[route]Link // only those that differ from the default
	conns map[*conn]struct{}
	last  netip.Addr // the address that was assigned last

	// Without jitter: the stream of the latest write, and when that write arrives.
	lastStream *stream
	lastDue    time.Time
}

// A route is one direction between two hosts.
type route struct{ from, to *Host }

// A Link describes one direction between two hosts. The zero value is a healthy link.
type Link struct {
	// Blocked holds back all data, and keeps new connections in either direction from being established.
	Blocked bool
	// Filtered holds back the connections that are opened in this direction, both new and established ones, like a
	// firewall that drops their packets. Those that are opened in the other direction still work.
	Filtered bool
	// Refused makes new connections in this direction fail at once, like a firewall that lets established ones pass.
	Refused bool
	// Delay is added to DefaultDelay.
	Delay time.Duration
	// Bandwidth limits each connection, in bytes per second. 0 means no limit.
	Bandwidth int
}

// New returns a network without hosts. Its jitter derives from seed.
func New(seed uint64) *Network {
	n := NewOrdered()
	n.rng = rand.New(rand.NewPCG(seed, 0))
	return n
}

// NewOrdered returns a network without hosts or jitter, on which writes arrive in their order even across connections,
// as inside one machine. They arrive at different instants, so a server has dealt with one before it sees the next.
// Only consecutive writes to one connection may arrive together.
func NewOrdered() *Network {
	return &Network{
		last:  netip.AddrFrom4([4]byte{10, 0, 0, 0}),
		hosts: map[netip.Addr]*Host{}, names: map[string]*Host{}, links: map[route]Link{}, conns: map[*conn]struct{}{},
	}
}

// ChangeLink edits the link from one host to another. Data that is on its way is held back if the link is then blocked,
// and is otherwise not affected.
func (n *Network) ChangeLink(from, to *Host, edit func(*Link)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	link := n.links[route{from, to}]
	edit(&link)
	n.links[route{from, to}] = link
	n.reschedule()
}

// Heal restores all links.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.links)
	n.reschedule()
}

// Reset aborts all connections between two hosts, as a middlebox does that has lost its state. Both ends get
// ECONNRESET, and data that has not been read is lost.
func (n *Network) Reset(a, b *Host) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.out.route == (route{a, b}) || c.out.route == (route{b, a}) {
			c.abort()
		}
	}
}

// SetName makes a name resolve to a host, or to nothing if h is nil.
func (n *Network) SetName(name string, h *Host) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.names[name] = h
}

// reschedule applies a change of the links or hosts to the data that is on its way.
func (n *Network) reschedule() {
	for c := range n.conns {
		c.in.reschedule()
		c.resetIfForgotten()
	}
}

// isOpen reports whether data can travel on a route.
func (n *Network) isOpen(r route) bool { return !n.links[r].Blocked && !r.to.off }

// delay returns the time that the next packet takes on a route.
func (n *Network) delay(r route) time.Duration {
	delay := n.links[r].Delay + DefaultDelay
	if n.rng != nil {
		delay += time.Duration(n.rng.Int64N(int64(DefaultDelay)))
	}
	return delay
}

// arrival returns when a packet arrives that is sent on a stream now.
func (n *Network) arrival(s *stream) time.Time {
	due := time.Now().Add(n.delay(s.route))
	if n.rng != nil {
		return due
	}
	if s != n.lastStream {
		n.lastStream, n.lastDue = s, n.lastDue.Add(time.Nanosecond)
	}
	if due.After(n.lastDue) {
		n.lastDue = due
	}
	return n.lastDue
}

// A Host is a machine.
type Host struct {
	network   *Network
	addr      netip.Addr
	off       bool
	listeners map[uint16]*listener
	lastPort  uint16 // the ephemeral port that was assigned last
}

// NewHost adds a host with the next free address, starting at 10.0.0.1, and gives it a name.
func (n *Network) NewHost(name string) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.last = n.last.Next()
	h := &Host{network: n, addr: n.last, listeners: map[uint16]*listener{}}
	n.hosts[h.addr], n.names[name] = h, h
	return h
}

// Addr returns the host's address.
func (h *Host) Addr() netip.Addr {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	return h.addr
}

// ChangeAddr gives the host a new address, to which its names then resolve. Nothing answers at the old one. The host
// must have no running process.
func (h *Host) ChangeAddr() {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.hosts, h.addr)
	n.last = n.last.Next()
	h.addr = n.last
	n.hosts[h.addr] = h
}

// PowerOff makes the host forget its connections and its unsent data, without telling any peer. The host is silent
// until the next NewProcess. The caller must also end the host's processes.
func (h *Host) PowerOff() {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	h.off = true
	for c := range n.conns {
		if c.process.host == h {
			c.vanish()
		}
	}
	n.reschedule()
}

func (h *Host) ephemeralPort() uint16 {
	const first, count = 32768, 28000
	h.lastPort = (h.lastPort + 1) % count
	return first + h.lastPort
}

// A signal wakes the goroutines that wait for a change in the network. It is guarded by Network.mu.
type signal struct{ changed chan struct{} }

func (s *signal) broadcast() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// wait unlocks mu until the next broadcast, or until the given time unless that is zero.
func (s *signal) wait(mu *sync.Mutex, until time.Time) {
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	changed := s.changed
	mu.Unlock()
	defer mu.Lock()
	if until.IsZero() {
		<-changed
		return
	}
	timer := time.NewTimer(time.Until(until))
	defer timer.Stop()
	select {
	case <-changed:
	case <-timer.C:
	}
}
