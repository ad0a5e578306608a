package sentinel

import (
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/logfile"
	"vermilion/internal/net/resp"
)

// In a coordinated failover (a switchover), the master is healthy and takes part. Instead of sending SLAVEOF NO ONE to
// the replica, the Sentinel sends this transaction to the master:
//
//	MULTI, CLIENT PAUSE <ms> WRITE, FAILOVER TO <replica> TIMEOUT <ms>, EXEC
//
// The master pauses writes, waits until the replica has caught up, and swaps roles with it. The Sentinel then
// disconnects the clients, which discover the new master. No client loses a write or gets an error reply.
//
// A master that lacks these commands, denies them to the Sentinel's user or aborts FAILOVER is demoted instead; see
// demotion.go. If this Sentinel fails, the others finish the failover; see hasSteppedDown.
//
// A silent master may only be stalled, and would acknowledge writes again after it has been replaced. So the failover
// waits until it answers, has exited or is down.

// cancelTime is how long the two servers may take to report their roles after FAILOVER ABORT, in ms.
const cancelTime = 1000

// switchoverTime returns how long a master may hold back writes for its replica, in ms. The other Sentinels count that
// time toward down-after-milliseconds, and would then promote the replica without the writes that it lacks.
func (m *master) switchoverTime() int64 { return max(1, min(m.failoverTimeout, m.downAfter/2)) }

// isCoordinating reports whether a coordinated failover has begun, and the replica is not a master yet.
func (m *master) isCoordinating() bool {
	return m.failover.coordinated && m.failover.state <= waitPromotion
}

// beginCoordinating makes the failover that has just started a coordinated one.
func (s *Sentinel) beginCoordinating(m *master) {
	m.failover.coordinated = true
	s.env.Log(logfile.Notice, "Waiting until the master '"+m.name+"' hands over, or has not answered for "+
		"down-after-milliseconds.")
	if m.link.pendingCommands() != 0 { // a hello that waits for the end of CLIENT PAUSE holds up all that follows
		s.disconnectCommands(m.link)
	}
}

// awaitingMaster reports whether a coordinated failover has yet to ask the master to hand over.
func (m *master) awaitingMaster() bool {
	return m.failover.coordinated && m.failover.state == sendPromotion
}

// awaitingSwitchover reports whether the master has been asked to hand over, and the replica is not a master yet.
func (m *master) awaitingSwitchover() bool {
	return m.failover.coordinated && m.failover.state == waitPromotion
}

// requestSwitchover sends the FAILOVER transaction to the master. It first waits for a new INFO, because a master that
// hangs would execute the transaction when it has long been replaced.
func (s *Sentinel) requestSwitchover(m *master) {
	if s.now-m.failover.since > m.downAfter+m.failoverTimeout {
		s.abortWithoutDelay(m, "-failover-abort-master-timeout")
		return
	}
	if m.link.broken || m.infoAt < m.failover.since {
		return
	}
	if m.role != masterKind {
		s.refuseSwitchover(m, "it reports itself as a replica")
		return
	}
	i := &m.instance
	c := m.link.commands
	p := m.failover.promoted
	host, isOnline := s.onlineHost(p)
	if !isOnline {
		// A master that aborts FAILOVER may disconnect its replicas, which then need a moment to return.
		if !m.failover.masterAborted || s.now-m.failover.since > s.maxSilence() {
			s.refuseSwitchover(m, p.name+" is not one of its synchronized replicas")
		}
		return
	}
	if m.failover.masterAborted {
		s.setFailoverState(m, waitPromotion)
		s.demote(m, "has aborted FAILOVER (its replica lags, or it lacks masterauth)")
		return
	}
	pause := m.switchoverTime()
	if !m.failover.forced { // their votes hold the other Sentinels back
		pause = m.failoverTimeout
	}
	ms := strconv.FormatInt(pause, 10)
	s.send(i, c, nil, "MULTI")
	s.send(i, c, nil, "CLIENT", "PAUSE", ms, "WRITE")
	s.send(i, c, nil, "FAILOVER", "TO", host, strconv.Itoa(p.addr.Port), "TIMEOUT", ms)
	s.send(i, c, func(v resp.Value) { s.handleSwitchoverReply(m, v) }, "EXEC")
	s.instanceEvent(logfile.Notice, "+failover-state-wait-promotion", p)
	s.setFailoverState(m, waitPromotion)
}

// onlineHost returns the name by which the master knows a replica. ok is false unless the replica gets its stream.
func (s *Sentinel) onlineHost(r *instance) (host string, ok bool) {
	list := r.master.report.replicas
	i := slices.IndexFunc(list, func(l listedReplica) bool { return l.online && s.matchesAddr(r.addr, l.host, l.port) })
	if i < 0 {
		return "", false
	}
	return list[i].host, true
}

// handleSwitchoverReply handles the master's reply to the FAILOVER transaction.
func (s *Sentinel) handleSwitchoverReply(m *master, v resp.Value) {
	if !m.awaitingSwitchover() {
		return
	}
	if v.IsError() && strings.HasPrefix(v.Str, "EXECABORT") {
		s.demote(m, "refuses FAILOVER or CLIENT PAUSE (allow +failover +client|pause +client|unpause)")
		return
	}
	for _, e := range append(v.Elems, v) {
		if e.IsError() {
			s.send(&m.instance, m.link.commands, nil, "CLIENT", "UNPAUSE")
			s.refuseSwitchover(m, e.Str)
			return
		}
	}
	m.failover.accepted = true
}

// checkSwitchover acts if the master's INFO shows that it has aborted FAILOVER. Unless the replica has failed or the
// time is up, the master is then demoted, for which it need not log in at the replica.
func (s *Sentinel) checkSwitchover(m *master) {
	f := &m.failover
	if !m.awaitingSwitchover() || !f.accepted || m.role != masterKind || m.report.failover != noSwitchover {
		return
	}
	s.send(&m.instance, m.link.commands, nil, "CLIENT", "UNPAUSE")
	if f.abortSent || s.refusal(f.promoted) != "" {
		s.refuseSwitchover(m, "it has aborted FAILOVER")
		return
	}
	f.accepted, f.masterAborted = false, true
	s.setFailoverState(m, sendPromotion)
}

// refuseSwitchover ends a coordinated failover that has left the roles as they were. A new failover may start without
// the usual delay.
func (s *Sentinel) refuseSwitchover(m *master, reason string) {
	s.env.Log(logfile.Warning, "The master '"+m.name+"' cannot hand over: "+reason+". SENTINEL FAILOVER "+m.name+
		" FORCE replaces it regardless, and loses writes.")
	s.abortWithoutDelay(m, "-failover-abort-master-refused")
}

// cancelSwitchover sends FAILOVER ABORT to a master that has not switched roles in time. The switch may still happen
// before the command arrives, so cancelSwitchover does not end the failover. It requests INFO from the master and the
// selected replica, and abortIfLate ends the failover once both have had time to report their roles.
func (s *Sentinel) cancelSwitchover(m *master) {
	m.failover.abortSent = true
	if c := m.link.commands; c != nil {
		s.send(&m.instance, c, nil, "FAILOVER", "ABORT")
	}
	for _, i := range [...]*instance{&m.instance, m.failover.promoted} {
		if i.link.commands != nil {
			s.requestInfo(i)
		}
	}
}

// fallBackFromCoordinated turns a coordinated failover into an ordinary one once the master is down or has exited. If
// the other Sentinels have noticed that first, it gives way to their failover.
func (s *Sentinel) fallBackFromCoordinated(m *master) {
	f := &m.failover
	isDown := m.objectivelyDown || (f.forced && m.down) // in a forced failover, no other Sentinel has to agree
	if (!m.awaitingMaster() && !m.awaitingSwitchover()) || (!isDown && !s.hasExited(m)) {
		return
	}
	if m.vote.epoch > f.epoch {
		s.abort(m, "-failover-abort-not-elected")
		return
	}
	s.env.Log(logfile.Warning, "The master '"+m.name+"' is down, and is replaced without its help.")
	f.coordinated, f.accepted = false, false
	if f.state == waitPromotion { // the selected replica may be taking over already
		s.setFailoverState(m, sendPromotion)
	} else {
		s.selectAgain(m)
	}
}

// hasExited reports whether the master's process is gone, so that it acknowledges nothing. A firewall can refuse
// connections too, so the replicas must also have lost their links. Their offsets are then final.
func (s *Sentinel) hasExited(m *master) bool {
	return m.link.refused && !slices.ContainsFunc(m.replicas, func(r *instance) bool {
		return r.role == replicaKind && r.report.linkUp && s.whyUnavailable(r) == ""
	})
}

// disconnectClients is called for a server whose role has changed. It tells the server to rewrite its configuration
// file, disconnect its clients and end its client pause.
func (s *Sentinel) disconnectClients(i *instance) {
	c := i.link.commands
	if c == nil {
		return
	}
	s.send(i, c, nil, "MULTI")
	s.send(i, c, nil, "CONFIG", "REWRITE")
	s.send(i, c, nil, "CLIENT", "KILL", "TYPE", "normal")
	s.send(i, c, nil, "CLIENT", "KILL", "TYPE", "pubsub")
	s.send(i, c, nil, "CLIENT", "UNPAUSE")
	s.send(i, c, nil, "EXEC")
}
