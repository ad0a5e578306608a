package cluster

// yieldInterval is the time in ms between two announcements of a master that yields. They are repeated, because links
// come up one by one after a restart, and because other nodes clear the FAIL flag of a node that answers.
const yieldInterval = 250

// yield makes a replica take over from a master that has lost writes in a restart. The master declares itself failed,
// which Redis and Valkey nodes accept too. Its replicas then hold an ordinary election, which favors the one with the
// most data.
func (s *State) yield() {
	me := s.Self
	if !s.Yielding || me.NumSlots == 0 || s.Now-s.yieldedAt < yieldInterval {
		return
	}
	// A failed master may take the whole cluster down, which is pointless if there is no candidate.
	if me.workingReplicas(Fail|PFail|NoFailover) == 0 {
		return
	}
	s.yieldedAt = s.Now
	m := s.header(FailMessage)
	m.About = me.ID
	s.broadcast(m)
}

// hasFailed reports whether n is marked FAIL, or is this node and has declared itself failed.
func (s *State) hasFailed(n *Node) bool { return n.Is(Fail) || (n == s.Self && s.Yielding) }
