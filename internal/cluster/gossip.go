package cluster

import (
	"slices"
	"strings"
)

const (
	// collectorsPerSuspect is the number of masters that are notified at once of a new suspicion. One is enough to
	// reach the quorum; the others cover for collectors that fail together with the suspect.
	collectorsPerSuspect = 5
	// minSuspectsPerPing is how many suspects a ping may name even if its random sample is smaller.
	minSuspectsPerPing = 50
)

// sampleGossip returns the nodes that a ping describes: a random sample plus the suspects. Including the suspects lets
// failure reports spread before they expire.
func (s *State) sampleGossip() []*Node {
	fresh := len(s.nodes) - 2 // neither this node nor the receiver
	wanted := min(max(len(s.nodes)*s.GossipPercent/100, 3), fresh)
	sample := make([]*Node, 0, max(wanted, 0))
	s.samples++
	for tries := wanted * 3; fresh > 0 && len(sample) < wanted && tries > 0; tries-- {
		n := s.nodes[s.rand.IntN(len(s.nodes))]
		if n == s.Self || n.Is(PFail) || n.lastSample == s.samples {
			continue
		}
		fresh--
		// Failed nodes have no link, but they are included because a node that missed the FAIL message needs the
		// reports.
		if n.Is(Handshake|NoAddr) || n.link == nil && n.NumSlots == 0 && !n.Is(Fail) {
			continue
		}
		n.lastSample = s.samples
		sample = append(sample, n)
	}
	return s.appendSuspects(sample, max(wanted, minSuspectsPerPing))
}

// appendSuspects appends up to limit nodes that are marked PFAIL. The minority side of a partition suspects most of the
// cluster, so without a limit its pings would grow several times larger. Successive calls rotate through the suspects.
func (s *State) appendSuspects(list []*Node, limit int) []*Node {
	for range min(limit, len(s.suspects)) {
		s.nextSuspect = (s.nextSuspect + 1) % len(s.suspects)
		n := s.suspects[s.nextSuspect]
		if n.Is(PFail) && !n.Is(Handshake|NoAddr) {
			list = append(list, n)
		}
	}
	return list
}

// reportSuspects sends new suspicions to the few nodes that collect the reports about each suspect: its replicas, and
// the masters that follow it in ID order. All masters choose nearly the same collectors, so the collectors reach the
// quorum without waiting for gossip, and broadcast FAIL. Notifying every node would take a number of messages that is
// quadratic in the size of the cluster.
func (s *State) reportSuspects(suspects []*Node) {
	if len(suspects) == 0 || !s.Self.Is(Master) { // the reports of replicas don't count
		return
	}
	var ring []*Node
	for _, n := range s.nodes {
		if n == s.Self || s.isVoter(n) && !n.Is(PFail|Fail) && n.link != nil && n.link.up {
			ring = append(ring, n)
		}
	}
	slices.SortFunc(ring, compareIDs)

	reports := map[*Node][]*Node{} // by receiver
	for _, suspect := range suspects {
		receivers := append([]*Node{suspect}, suspect.Replicas...) // the suspect may only be stalled; see noteSuspected
		first, _ := slices.BinarySearchFunc(ring, suspect, compareIDs)
		for i := range min(collectorsPerSuspect, len(ring)) {
			receivers = append(receivers, ring[(first+i)%len(ring)])
		}
		for _, n := range receivers {
			reports[n] = append(reports[n], suspect)
		}
	}
	for _, n := range s.nodes { // avoid map order, so that simulations are reproducible
		if about := reports[n]; about != nil && n.link != nil {
			s.sendGossip(n.link, Pong, about)
		}
	}
}

func compareIDs(a, b *Node) int { return strings.Compare(a.ID, b.ID) }
