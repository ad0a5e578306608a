package sentinel

import (
	"slices"
	"strings"

	"vermilion/internal/base/logfile"
	"vermilion/internal/net/resp"
)

// sendPeriodic sends the instance a PING, an INFO and a hello, each only if it is due.
func (s *Sentinel) sendPeriodic(i *instance) {
	l := i.link
	if l.broken || l.pendingCommands() >= maxPendingCommands*l.refCount {
		return
	}
	if i.kind != sentinelKind && (i.infoAt == 0 || s.now-i.infoAt > s.infoPeriodOf(i)) {
		s.requestInfo(i)
	}
	period := min(i.downAfter, s.timing[pingPeriod])
	if s.now-l.lastPong > period && s.now-l.lastPing > period/2 {
		s.ping(i)
	}
	// Skip the hello while the server pauses writes for a coordinated failover. PUBLISH would block, and so would all
	// later commands.
	delayed := i.report.inSwitchover() || (i.kind == masterKind && i.master.isCoordinating())
	if s.now-i.helloSentAt > s.timing[helloPeriod] && !delayed {
		s.sendHello(i)
	}
}

// infoPeriodOf returns the interval between INFO commands for an instance, in ms. The interval is shorter for the
// replicas of a failing master, because choosing a replica to promote needs recent data. For the two servers in a
// coordinated failover the interval is 0, which means every tick.
func (s *Sentinel) infoPeriodOf(i *instance) int64 {
	m := i.master
	// clients are paused until the failover ends, so its end must be detected quickly
	if m.isCoordinating() && (i.kind == masterKind || i.promoted) {
		return 0
	}
	if m.role == replicaKind { // see hasSteppedDown
		return min(1000, s.timing[infoPeriod])
	}
	if i.kind == replicaKind && (m.objectivelyDown || m.failover.state != noFailover || i.report.linkDownMs != 0) {
		return 1000
	}
	return s.timing[infoPeriod]
}

func (s *Sentinel) requestInfo(i *instance) {
	s.send(i, i.link.commands, func(v resp.Value) {
		if v.Type == resp.TypeBulk && !v.Null {
			s.applyInfo(i, v.Str)
		}
	}, "INFO")
}

func (s *Sentinel) ping(i *instance) {
	l := i.link
	s.send(i, l.commands, func(v resp.Value) { s.handlePingReply(i, v) }, "PING")
	l.lastPing = s.now
	if l.unansweredSince == 0 {
		l.unansweredSince = s.now
	}
}

// handlePingReply handles the reply to a PING. Of the error replies, only LOADING and MASTERDOWN count as healthy.
func (s *Sentinel) handlePingReply(i *instance, v resp.Value) {
	l := i.link
	l.lastPong = s.now
	if v.Type != resp.TypeStatus && v.Type != resp.TypeError {
		return
	}
	if i.kind == masterKind {
		s.noteYielding(i.master, strings.HasPrefix(v.Str, yieldCode))
	}
	switch text := v.Str; {
	case strings.HasPrefix(text, "PONG"):
		if i.kind == masterKind {
			i.master.rebootedSince = 0
		}
		fallthrough
	case strings.HasPrefix(text, "LOADING"), strings.HasPrefix(text, "MASTERDOWN"):
		l.lastAvailable, l.unansweredSince = s.now, 0
	case strings.HasPrefix(text, "BUSY") && i.down && !i.scriptKillSent && l.commands != nil:
		s.send(i, l.commands, nil, "SCRIPT", "KILL")
		i.scriptKillSent = true
	}
}

// checkDown updates whether the instance is subjectively down.
func (s *Sentinel) checkDown(i *instance) {
	l := i.link
	silent := int64(0)
	if l.unansweredSince != 0 {
		silent = s.now - l.unansweredSince
	} else if l.broken {
		silent = s.now - l.lastAvailable
	}
	s.dropStale(i)

	down := silent > i.downAfter
	if i.kind == masterKind {
		m := i.master
		rebootTimedOut := m.rebootedSince != 0 && s.now-m.rebootedSince > m.rebootDownAfter
		down = down || s.hasSteppedDown(m) || rebootTimedOut || m.yieldingSince != 0
	}
	switch {
	case down && !i.down:
		s.instanceEvent(logfile.Warning, "+sdown", i)
		i.down, i.downSince = true, s.now
	case !down && i.down:
		s.instanceEvent(logfile.Warning, "-sdown", i)
		i.down, i.scriptKillSent = false, false
	}
}

// hasSteppedDown reports whether a master counts as down because it is a replica, as after a switchover whose Sentinel
// has failed. If it has a successor already, there is nothing to wait for, unless this Sentinel is about to name that.
func (s *Sentinel) hasSteppedDown(m *master) bool {
	if slices.ContainsFunc(m.replicas, s.isSuccessor) && (m.down || m.failover.state == noFailover) {
		return true
	}
	return m.role == replicaKind && m.infoAt-m.roleSince > m.downAfter
}

// dropStale closes connections that are open but have been silent for too long, so that they are dialed again.
func (s *Sentinel) dropStale(i *instance) {
	l, half := i.link, i.downAfter/2
	if l.commands != nil && s.now-l.commandsSince > s.timing[minReconnect] && l.unansweredSince != 0 &&
		s.now-l.unansweredSince > half && s.now-l.lastPong > half {
		s.disconnectCommands(l)
	}
	if l.hellos != nil && s.now-l.hellosSince > s.timing[minReconnect] &&
		s.now-l.lastPubSubActivity > 3*s.timing[helloPeriod] {
		s.disconnectHellos(l)
	}
}
