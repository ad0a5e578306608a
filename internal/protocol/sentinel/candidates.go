package sentinel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"vermilion/internal/base/logfile"
)

// bestReplica returns the replica to promote, or nil if none is eligible. forced is true for SENTINEL FAILOVER.
func (s *Sentinel) bestReplica(m *master, forced bool) *instance {
	if r := m.bestOf(func(r *instance) bool { return s.isSuccessor(r) && s.refusal(r) == "" }); r != nil {
		return r
	}
	best := m.bestOf(func(r *instance) bool { return s.refusal(r) == "" })
	if best == nil && forced && m.down { // the operator has decided that poor data is better than none
		return m.bestOf(func(r *instance) bool { return s.whyUnavailable(r) == "" })
	}
	return best
}

// isSuccessor reports whether a listed replica has swapped roles with its master.
func (s *Sentinel) isSuccessor(r *instance) bool {
	m := r.master
	return m.role == replicaKind && r.role == masterKind && r.infoAt >= m.roleSince &&
		s.matchesAddr(r.addr, m.report.masterHost, m.report.masterPort)
}

// bestOf returns the best of the eligible replicas, or nil.
func (m *master) bestOf(isEligible func(*instance) bool) (best *instance) {
	for _, r := range m.replicas {
		if isEligible(r) && (best == nil || m.prefers(r, best)) {
			best = r
		}
	}
	return best
}

// prefers reports whether replica a is a better candidate than replica b: by the lowest priority value, then the
// highest replication offset, then the smallest run ID. A master yields to save writes, so the offset then comes first.
func (m *master) prefers(a, b *instance) bool {
	if a.report.isFormerMaster() != b.report.isFormerMaster() {
		return b.report.isFormerMaster()
	}
	if m.failover.coordinated && a.report.linkUp != b.report.linkUp { // only a connected replica can catch up
		return a.report.linkUp
	}
	byPriority := cmp.Compare(uint(a.report.priority-1), uint(b.report.priority-1)) // 0 comes last
	byOffset := cmp.Compare(b.report.offset, a.report.offset)
	order := cmp.Or(byPriority, byOffset)
	if m.yieldingSince != 0 {
		order = cmp.Or(byOffset, byPriority)
	}
	if order == 0 && a.runID != "" && b.runID != "" {
		return strings.ToLower(a.runID) < strings.ToLower(b.runID)
	}
	return order < 0 || (order == 0 && a.runID != "")
}

// isFormerMaster reports whether a listed replica runs as a master, so that it may lack all of its successor's writes.
// That excludes a process that was a replica before, as when another Sentinel has promoted it and then failed.
func (r *report) isFormerMaster() bool {
	return r.isProtected && r.role != replicaKind && r.replicaRunID != r.runID
}

// refusal returns why a replica may not be promoted, or "".
func (s *Sentinel) refusal(r *instance) string {
	return cmp.Or(s.whyUnavailable(r), s.whyUnfit(r))
}

// maxSilence returns the time in ms after which a failover no longer counts on a server.
func (s *Sentinel) maxSilence() int64 { return 5 * s.timing[pingPeriod] }

// whyUnavailable returns the reason against a replica that holds even in a forced failover, or "".
func (s *Sentinel) whyUnavailable(r *instance) string {
	maxInfoAge := 3 * s.timing[infoPeriod]
	if r.master.down {
		maxInfoAge = 5 * s.timing[pingPeriod]
	}
	switch {
	case r.down || r.link.broken || s.now-r.link.lastAvailable > s.maxSilence():
		return "it does not answer"
	case s.now-r.infoAt > maxInfoAge:
		return "it has not answered INFO recently"
	case r.report.priority == 0 && r.report.obstacle == "":
		return "its replica-priority is 0"
	}
	return ""
}

// whyUnfit returns what speaks against the data of a replica, or "".
func (s *Sentinel) whyUnfit(r *instance) string {
	m, report := r.master, &r.report
	maxLinkDown := 10 * m.downAfter
	if m.down {
		maxLinkDown += s.now - m.downSince
	}
	switch {
	case report.obstacle != "":
		return "it reports replica_promotion_obstacle:" + report.obstacle
	case report.isFormerMaster() && (!m.down || m.yieldingSince != 0):
		return "it is a former master, and has not synchronized with its successor"
	case report.linkDownMs > maxLinkDown:
		return "it lost its link more than ten times down-after-milliseconds before the master failed"
	}
	return ""
}

// awaitsCandidate reports whether a failover has to wait for a replica to promote. Redis starts an attempt regardless,
// and then lets twice failover-timeout pass before the next one.
func (s *Sentinel) awaitsCandidate(m *master) bool {
	if s.bestReplica(m, false) != nil {
		return slices.ContainsFunc(m.replicas, s.awaitsFinalOffset)
	}
	hasFreshInfo := s.now-m.odownSince > s.timing[pingPeriod]
	if refusals := s.refusals(m); hasFreshInfo && refusals != m.failover.refusalsLogged {
		m.failover.refusalsLogged = refusals
		s.instanceEvent(logfile.Warning, "-failover-abort-no-good-slave", &m.instance)
		s.env.Log(logfile.Warning, refusals)
	}
	return true
}

// refusals returns the log message for a master that has no replica to promote.
func (s *Sentinel) refusals(m *master) string {
	text := fmt.Sprintf("Master '%s' has no replica to promote.", m.name)
	for _, r := range m.replicas {
		text += fmt.Sprintf(" Not promoting %s: %s.", r.name, s.refusal(r))
	}
	if s.bestReplica(m, true) != nil {
		text += " SENTINEL FAILOVER promotes the best of them regardless."
	}
	return text
}
