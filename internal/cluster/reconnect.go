package cluster

// Links to unreachable nodes are dialed with exponential backoff. The first attempt after a link breaks is immediate,
// and its failure starts the node timeout, so the backoff does not delay failure detection. Any message from the node
// ends the backoff.
const (
	// minDialDelay is the delay in ms after the first attempt: one tick.
	minDialDelay = 100
	// dialsPerTimeout is how often a node is dialed within the node timeout once the backoff is at its limit.
	dialsPerTimeout = 8
	// synRetryTime is the time in ms after which TCP repeats a lost SYN for the first time.
	synRetryTime = 1000
)

// reconnect dials the links that are missing and due, and forgets nodes that were to be met and never answered.
func (s *State) reconnect() {
	var expired []*Node
	for _, n := range s.nodes {
		switch {
		case n.Is(Myself | NoAddr):
		case n.Is(Handshake) && s.Now-n.created > max(s.NodeTimeout, 1000):
			expired = append(expired, n)
		case n.link == nil && s.dialIsDue(n):
			s.dial(n)
		}
	}
	for _, n := range expired {
		s.dropNode(n)
	}
}

// dialIsDue reports whether the backoff of a node is over.
func (s *State) dialIsDue(n *Node) bool {
	delay := n.dialDelay
	if n.PingSent != 0 && !n.Is(PFail|Fail) {
		// Attempts become frequent again towards the timeout, so that a shorter outage does not count as a failure.
		delay = min(delay, n.PingSent+s.NodeTimeout-s.Now)
	}
	since := s.Now - n.dialedAt
	return since >= delay || since < 0 // a clock may be set back
}

func (s *State) dial(n *Node) {
	n.link = &Link{Node: n, Created: s.Now}
	s.work.Dial = append(s.work.Dial, n.link)
	n.dialedAt = s.Now
	if !n.Is(Handshake) { // an operator waits for it, and it is soon given up
		n.dialDelay = min(max(2*n.dialDelay, minDialDelay), s.NodeTimeout/dialsPerTimeout)
	}
}

// awaitsRedial reports whether a node is in a long backoff, and nothing else about it needs frequent ticks: neither its
// timeout, nor an election to replace it.
func (s *State) awaitsRedial(n *Node) bool {
	const calmTick = 500 // ms
	switch {
	case n.dialDelay < calmTick || n.Is(PFail):
		return false
	case n.Is(Fail):
		return n != s.Self.Master
	}
	return n.PingSent != 0 && s.Now-n.PingSent < s.NodeTimeout-2*calmTick
}

// resetBackoff makes the next tick dial a node that has no link.
func (n *Node) resetBackoff() { n.dialDelay = 0 }

// abandonStalledDial is called when a node has connected to this one. A dial in the other direction that has lost its
// first SYN would wait for TCP's own backoff, which takes seconds, so it makes way for a new one.
func (s *State) abandonStalledDial(n *Node) {
	if l := n.link; l != nil && !l.up && s.Now-l.Created > synRetryTime {
		s.closeLink(l)
	}
}

// Unreachable tells that a connection could not even be tried, which counts like a ping without an answer.
func (s *State) Unreachable(l *Link) {
	if n := l.Node; !l.closed && n.PingSent == 0 {
		n.PingSent = s.Now
	}
	s.Disconnected(l)
}
