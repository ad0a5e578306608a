package sentinel

import (
	"vermilion/internal/base/logfile"
	"vermilion/internal/net/resp"
)

// A master that cannot hand over by FAILOVER does so by SLAVEOF, which every Sentinel may send. It becomes the
// replica of a port at which nothing can listen. It then refuses writes, but goes on sending the earlier ones. Once the
// selected replica has them all, it is promoted as in any failover.
//
// If this Sentinel fails in between, the others see a master that reports itself as a replica, and replace it.

// demote stops the master's writes. reason says, for the log, what the master has done.
func (s *Sentinel) demote(m *master, reason string) {
	s.env.Log(logfile.Warning, "The master '"+m.name+"' "+reason+", so it hands over by SLAVEOF, and its clients "+
		"get READONLY meanwhile.")
	m.failover.demoted = true
	s.send(&m.instance, m.link.commands, func(v resp.Value) {
		if v.IsError() && m.awaitingSwitchover() {
			m.failover.demoted = false
			s.refuseSwitchover(m, v.Str)
		}
	}, "SLAVEOF", m.failover.promoted.addr.IP, "0")
	// The other Sentinels reconnect, and so learn the new role without waiting for their next INFO.
	s.send(&m.instance, m.link.commands, nil, "CLIENT", "KILL", "TYPE", "normal")
}

// awaitCatchUp goes on with the promotion once the replica has all writes of the demoted master.
func (s *Sentinel) awaitCatchUp(m *master) {
	f := &m.failover
	p := f.promoted
	_, isOnline := s.onlineHost(p)
	hasStopped := m.role == replicaKind && p.infoAt >= m.roleSince
	switch {
	case hasStopped && p.report.priority == 0:
		s.refuseSwitchover(m, p.name+" can no longer be promoted")
	case hasStopped && p.report.offset >= m.report.streamOffset:
		f.coordinated = false
		s.setFailoverState(m, sendPromotion)
	case hasStopped && !isOnline:
		s.refuseSwitchover(m, p.name+" has lost its link")
	case s.now-f.since > m.switchoverTime():
		s.abortWithoutDelay(m, "-failover-abort-slave-timeout")
	}
}

// endDemotion makes a master that this Sentinel has demoted a master again.
func (s *Sentinel) endDemotion(m *master) {
	if m.failover.demoted && m.link.commands != nil {
		s.sendReplicaof(&m.instance, Addr{})
	}
	m.failover.demoted = false
}
