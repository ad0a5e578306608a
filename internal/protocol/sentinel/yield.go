package sentinel

import "vermilion/internal/base/logfile"

// A Vermilion master that has restarted with less data than a replica answers PING with an error, so that it is
// replaced. Other Sentinels wait for down-after-milliseconds, as for any error. This one need not, because the master
// itself has said that it has failed.

// yieldCode is the code of that error.
const yieldCode = "ROLLBACK"

// noteYielding records whether the master's reply to PING says that it yields.
func (s *Sentinel) noteYielding(m *master, yielding bool) {
	if !yielding {
		// A master that has given up waiting is about to accept writes, which a promotion would discard.
		state := m.failover.state
		if m.yieldingSince != 0 && state != noFailover && state <= sendPromotion && !m.failover.forced {
			s.abortWithoutDelay(m, "-failover-abort-master-resumed")
		}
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

// awaitsFinalOffset reports whether the master yields, and a replica is about to say how much of its data it has.
func (s *Sentinel) awaitsFinalOffset(r *instance) bool {
	since := r.master.yieldingSince
	return since != 0 && r.infoAt < since && !r.link.broken && s.now-since <= 2*s.timing[pingPeriod]
}
