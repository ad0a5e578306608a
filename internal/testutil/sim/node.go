package sim

import "time"

// Node is one simulated process on its own machine. It provides a clock, timers and messaging. The state of the
// protocol under test is not part of the Node; the test stores it.
type Node struct {
	ID      int           // counted from 0
	Latency time.Duration // added to the delay of each message from or to this node

	w           *World
	up          bool
	incarnation int           // incremented on each start and crash
	frozenUntil time.Duration // events are delayed until this time
	skew        time.Duration // clock skew
	arrival     map[*Node]time.Duration
}

// AddNode adds a running node.
func (w *World) AddNode() *Node {
	n := &Node{ID: len(w.nodes), w: w, up: true, arrival: make(map[*Node]time.Duration)}
	w.nodes = append(w.nodes, n)
	return n
}

// Up reports whether the node is running.
func (n *Node) Up() bool { return n.up }

// Now returns the time on the node's own clock.
func (n *Node) Now() time.Time { return start.Add(n.w.now + n.skew) }

// Jump moves the node's clock forward or backward. Timers are not affected.
func (n *Node) Jump(d time.Duration) { n.skew += d }

// After calls fn after d, unless the node crashes first.
func (n *Node) After(d time.Duration, fn func()) { n.w.schedule(n.w.now+d, n, fn) }

// Every calls fn at intervals of d until the node crashes.
func (n *Node) Every(d time.Duration, fn func()) {
	n.After(d, func() {
		fn()
		n.Every(d, fn)
	})
}

// Send simulates a message to another node, and calls deliver when it arrives. Messages between two nodes arrive in
// order, as over TCP. A message is lost if the link is cut at the time of sending or of arrival, or if either node
// crashes before it arrives. Any message is also dropped with probability World.Loss.
func (n *Node) Send(to *Node, deliver func()) {
	w := n.w
	delay := w.MinDelay + n.Latency + to.Latency
	if jitter := w.MaxDelay - w.MinDelay; jitter > 0 {
		delay += time.Duration(w.Rand.Int64N(int64(jitter)))
	}
	if !n.up || !to.up || w.cut[pair(n, to)] || (w.Loss > 0 && w.Rand.Float64() < w.Loss) {
		return
	}
	at := max(w.now+delay, n.arrival[to])
	n.arrival[to] = at
	incarnation := n.incarnation
	w.schedule(at, to, func() {
		if n.incarnation == incarnation && !w.cut[pair(n, to)] {
			deliver()
		}
	})
}

// Freeze pauses the node for d, like a process stall. Its timers and messages are delayed.
func (n *Node) Freeze(d time.Duration) { n.frozenUntil = max(n.frozenUntil, n.w.now+d) }

// Crash stops the node and discards its timers and all messages in flight to or from it.
func (n *Node) Crash() { n.setUp(false) }

// Start restarts a crashed node. The test must restore the state that a real node would load from disk.
func (n *Node) Start() { n.setUp(true) }

func (n *Node) setUp(up bool) {
	n.up = up
	n.incarnation++
	n.frozenUntil = 0
}
