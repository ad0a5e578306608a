package clusternode

import (
	"time"

	"vermilion/internal/protocol/succession"
)

// answerTime is how long a master may take to answer a ping before it counts as silent.
const answerTime = 500 * time.Millisecond

// voters implements writehold.Hold.ClusterVoters. Each master counts as a machine of its own, because one without a
// majority stops serving anyway.
func (m *Node) voters(now time.Duration, ask bool) (peers []succession.Peer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.joined || m.left {
		return nil
	}
	m.refreshInputs()
	for _, v := range m.state.Voters(ask) {
		silence := time.Duration(v.Unanswered)*time.Millisecond + succession.SilentAfter - answerTime
		peers = append(peers, succession.Peer{Machine: v.ID, Heard: now - silence})
	}
	m.published.Store(nil)
	if !m.state.Changed() { // otherwise the bus goroutine is about to apply the change, and then does the work
		m.performWork()
	}
	return peers
}
