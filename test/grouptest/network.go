package grouptest

import (
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/net/relay"
)

// A network partitions the bus without privileges. Each node's bus address leads to a relay, which identifies the
// sender by its source address. Clients are not affected.
type network struct {
	mu      sync.Mutex
	blocked map[link]chan struct{} // each channel is closed when the network heals
	closed  atomic.Bool            // new connections are refused
	created int                    // number of relays so far

	holdsReplies bool // a blocked connection is blocked in both directions, because the polls of shards are answered

	delay atomic.Int64 // see Throttle
}

// A link is one direction between two nodes, which are given by their source addresses.
type link struct{ from, to string }

// Block delays all messages from one node to another until Heal, as TCP does while a network drops its packets. The
// other direction is not affected. Block requires Options.Relayed.
func (g *Group) Block(from, to *Node) {
	if !g.options.Relayed {
		panic("grouptest: Block requires Options.Relayed")
	}
	nw := g.network
	nw.mu.Lock()
	defer nw.mu.Unlock()
	if nw.blocked == nil {
		nw.blocked = map[link]chan struct{}{}
	}
	l := link{from.source, to.source}
	if nw.blocked[l] == nil {
		nw.blocked[l] = make(chan struct{})
	}
}

// Isolate blocks all messages from and to a node.
func (g *Group) Isolate(n *Node) {
	for _, other := range g.Others(n) {
		g.Block(n, other)
		g.Block(other, n)
	}
}

// RefuseNewConnections makes all new connections between the nodes fail until Heal, as after a change of a firewall.
// Existing ones are not affected. It requires Options.Relayed.
func (g *Group) RefuseNewConnections() {
	g.network.closed.Store(true)
}

// Throttle limits the bandwidth of each bus connection to 32 KiB per delay. It requires Options.Relayed.
func (g *Group) Throttle(delay time.Duration) { g.network.delay.Store(int64(delay)) }

// Heal ends all partitions, and delivers the delayed messages.
func (g *Group) Heal() {
	nw := g.network
	nw.mu.Lock()
	defer nw.mu.Unlock()
	for _, healed := range nw.blocked {
		close(healed)
	}
	nw.blocked = nil
	nw.closed.Store(false)
}

// awaitOpen waits until a link is not blocked.
func (nw *network) awaitOpen(l link) {
	nw.mu.Lock()
	healed := nw.blocked[l]
	nw.mu.Unlock()
	if healed != nil {
		<-healed
	}
}

// openRelay gives the node a source address, and starts the relay in front of its bus port.
func (n *Node) openRelay() (err error) {
	nw := n.group.network
	const hostsPerSubnet = 250
	n.source = fmt.Sprintf("127.0.%d.%d", 1+nw.created/hostsPerSubnet, 1+nw.created%hostsPerSubnet)
	nw.created++
	n.busPort, err = freePort()
	if err != nil {
		return err
	}
	relayPort, err := freePort()
	if err != nil {
		return err
	}
	n.Entry += "@" + relayPort
	n.relay, err = net.Listen("tcp", "127.0.0.1:"+relayPort)
	if err != nil {
		return err
	}
	hold := func(from netip.Addr, toServer bool) {
		if toServer || nw.holdsReplies { // only the side that has dialed sends Raft messages
			nw.awaitOpen(link{from.String(), n.source})
			time.Sleep(time.Duration(nw.delay.Load()))
		}
	}
	dial := func(from netip.Addr) (net.Conn, error) {
		hold(from, true)
		if nw.closed.Load() {
			return nil, net.ErrClosed
		}
		return net.Dial("tcp", "127.0.0.1:"+n.busPort)
	}
	go relay.Relay{Dial: dial, Hold: hold}.Serve(n.relay)
	return nil
}

func (n *Node) closeRelay() {
	if n.relay != nil {
		n.relay.Close()
	}
}
