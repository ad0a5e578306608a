package sim

import "time"

// Node is one process on a machine of its own. A test keeps the process's state beside it.
type Node struct {
	ID int // counted from 0

	w       *World
	up      bool
	life    int           // grows with each start and crash
	frozen  time.Duration // until then nothing happens here
	jumped  time.Duration // how far its clock is off
	arrival map[*Node]time.Duration
}

// AddNode makes a node, which runs.
func (w *World) AddNode() *Node {
	n := &Node{ID: len(w.nodes), w: w, up: true, arrival: make(map[*Node]time.Duration)}
	w.nodes = append(w.nodes, n)
	return n
}

// Up reports whether the node runs.
func (n *Node) Up() bool { return n.up }

// Now is the time on the node's own clock.
func (n *Node) Now() time.Time { return start.Add(n.w.now + n.jumped) }

// Jump moves the node's clock, forwards or back. Timers don't mind.
func (n *Node) Jump(d time.Duration) { n.jumped += d }

// After calls do once d has passed, unless the node crashes before.
func (n *Node) After(d time.Duration, do func()) { n.w.plan(n.w.now+d, n, do) }

// Every calls do again and again, d apart, until the node crashes.
func (n *Node) Every(d time.Duration, do func()) {
	n.After(d, func() {
		do()
		n.Every(d, do)
	})
}

// Send calls deliver when a message that is sent now arrives at another node. Messages from one node to another arrive
// in the order in which they were sent, as on a connection. One is lost if the network is cut when it is sent or
// arrives, if either end crashes before, or by chance.
func (n *Node) Send(to *Node, deliver func()) {
	w := n.w
	delay := w.MinDelay
	if spread := w.MaxDelay - w.MinDelay; spread > 0 {
		delay += time.Duration(w.Rand.Int64N(int64(spread)))
	}
	if !n.up || !to.up || w.cut[pair(n, to)] || w.Loss > 0 && w.Rand.Float64() < w.Loss {
		return
	}
	at := max(w.now+delay, n.arrival[to])
	n.arrival[to] = at
	life := n.life
	w.plan(at, to, func() {
		if n.life == life && !w.cut[pair(n, to)] {
			deliver()
		}
	})
}

// Freeze stops the node for d, as a stopped process or a machine without a free core: timers and messages wait.
func (n *Node) Freeze(d time.Duration) { n.frozen = max(n.frozen, n.w.now+d) }

// Crash ends the node. Its timers, and messages under way to it or from it, are gone.
func (n *Node) Crash() { n.live(false) }

// Start runs a node that has crashed. The test gives it the state that a real one would find on its disk.
func (n *Node) Start() { n.live(true) }

func (n *Node) live(up bool) {
	n.up = up
	n.life++
	n.frozen = 0
}
