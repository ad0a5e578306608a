package gossip

// A Voter is a master with slots, as this node sees it.
type Voter struct {
	ID         string
	Unanswered int64 // for how many ms it has sent nothing although a ping is outstanding
}

// Voters returns the masters that decide whether this one is replaced, including itself, or nil if it cannot be
// replaced. If ask is true, it pings those that have not been heard for a second.
func (s *State) Voters(ask bool) []Voter {
	const askAfter = 1000
	me := s.Self
	if !me.Is(Master) || me.NumSlots == 0 || s.numVotingMasters < 2 || me.workingReplicas(Fail|NoFailover) == 0 {
		return nil
	}
	voters := []Voter{{ID: me.ID}}
	for _, n := range s.nodes {
		if !s.isVoter(n) {
			continue
		}
		if ask && n.PingSent == 0 && s.Now-n.dataReceived >= askAfter {
			if l := n.link; l != nil && l.up {
				s.sendPing(l, Ping)
			}
			n.PingSent = s.Now // a link that is not up counts as an unanswered ping
		}
		v := Voter{ID: n.ID}
		if n.PingSent != 0 {
			v.Unanswered = s.Now - max(n.PingSent, n.dataReceived)
		}
		voters = append(voters, v)
	}
	return voters
}
