package sentinel

import (
	"slices"

	"vermilion/internal/base/logfile"
)

// A Vermilion master that has restarted with less data than a replica answers PING with an error, so that it is
// replaced. Other Sentinels wait for down-after-milliseconds, as for any error. This one need not, because the master
// itself has said that it has failed. The master yields only for a limited time, so no attempt may be wasted.

// yieldCode is the code of that error.
const yieldCode = "ROLLBACK"

// noteYielding records whether the master's reply to PING says that it yields.
func (s *Sentinel) noteYielding(m *master, yielding bool) {
	if !yielding {
		m.yieldingSince = 0
		return
	}
	if m.yieldingSince != 0 {
		return
	}
	m.yieldingSince = s.now
	s.instanceEvent(logfile.Warning, "+yielding", &m.instance)
	for _, r := range m.replicas {
		if !r.link.broken {
			s.requestInfo(r)
		}
	}
}

// awaitsCandidate reports whether the failover of a master that yields has to wait, because a replica has not reported
// its final offset yet, or none may be promoted.
func (s *Sentinel) awaitsCandidate(m *master) bool {
	isPending := func(r *instance) bool { return !r.down && !r.link.broken && r.infoAt < m.yieldingSince }
	return m.yieldingSince != 0 && (slices.ContainsFunc(m.replicas, isPending) || s.bestReplica(m) == nil)
}

// retryDelay returns the least time in ms between the starts of two failovers.
func (s *Sentinel) retryDelay(m *master) int64 {
	promoted := slices.ContainsFunc(m.replicas, func(r *instance) bool { return r.role == masterKind && !r.down })
	if m.yieldingSince != 0 && !promoted { // otherwise, another Sentinel's attempt is making progress
		return 2 * min(s.timing[electionTimeout], m.failoverTimeout)
	}
	return 2 * m.failoverTimeout
}
