package sentinel

import (
	"strings"

	"vermilion/internal/base/logfile"
	"vermilion/internal/net/resp"
)

// sendPeriodic sends the PING, INFO and hello that are due.
func (s *Sentinel) sendPeriodic(i *instance) {
	l := i.link
	if l.broken || l.waiting() >= maxWaiting*l.users {
		return
	}
	if i.kind != sentinelKind && (i.infoAt == 0 || s.now-i.infoAt > s.infoPeriodOf(i)) {
		s.askInfo(i)
	}
	period := min(i.downAfter, s.timing[pingPeriod])
	if s.now-l.lastPong > period && s.now-l.lastPing > period/2 {
		s.ping(i)
	}
	delayed := i.report.handingOver() || i.kind == masterKind && i.master.handingOver() // and so would be what follows
	if s.now-i.lastHello > s.timing[helloPeriod] && !delayed {
		s.sendHello(i)
	}
}

// infoPeriodOf is shorter for replicas whose master is in trouble: one of them may become the master any moment, and
// the choice among them needs fresh figures. It is that of Tick for those between which the role is changing hands.
func (s *Sentinel) infoPeriodOf(i *instance) int64 {
	m := i.master
	if m.handingOver() && (i.kind == masterKind || i.promoted) { // clients wait for the end
		return 0
	}
	if i.kind == replicaKind && (m.objectivelyDown || m.failover.state != noFailover || i.report.linkDownMs != 0) {
		return 1000
	}
	return s.timing[infoPeriod]
}

func (s *Sentinel) askInfo(i *instance) {
	s.send(i, i.link.commands, func(v resp.Value) {
		if v.Type == resp.TypeBulk && !v.Null {
			s.learn(i, v.Str)
		}
	}, "INFO")
}

func (s *Sentinel) ping(i *instance) {
	l := i.link
	s.send(i, l.commands, func(v resp.Value) { s.pong(i, v) }, "PING")
	l.lastPing = s.now
	if l.pinged == 0 {
		l.pinged = s.now
	}
}

// pong takes the answer to a PING. Errors are answers, but few of them mean that the instance is well.
func (s *Sentinel) pong(i *instance, v resp.Value) {
	l := i.link
	l.lastPong = s.now
	if v.Type != resp.TypeStatus && v.Type != resp.TypeError {
		return
	}
	switch text := v.Str; {
	case strings.HasPrefix(text, "PONG"):
		if i.kind == masterKind {
			i.master.rebootedSince = 0
		}
		fallthrough
	case strings.HasPrefix(text, "LOADING"), strings.HasPrefix(text, "MASTERDOWN"):
		l.lastAvailable, l.pinged = s.now, 0
	case strings.HasPrefix(text, "BUSY") && i.down && !i.scriptKillSent && l.commands != nil:
		s.send(i, l.commands, nil, "SCRIPT", "KILL")
		i.scriptKillSent = true
	}
}

// checkDown decides whether an instance is down as this Sentinel sees it.
func (s *Sentinel) checkDown(i *instance) {
	l := i.link
	silent := int64(0)
	if l.pinged != 0 {
		silent = s.now - l.pinged
	} else if l.broken {
		silent = s.now - l.lastAvailable
	}
	s.dropStale(i)

	down := silent > i.downAfter
	if i.kind == masterKind {
		// A master that has said for long enough that it is a replica counts as down.
		astray := i.role == replicaKind && s.now-i.roleSince > i.downAfter+2*s.timing[infoPeriod]
		m := i.master
		lost := m.rebootedSince != 0 && s.now-m.rebootedSince > m.rebootDownAfter
		down = down || astray || lost
	}
	switch {
	case down && !i.down:
		s.happened(logfile.Warning, "+sdown", i)
		i.down, i.downSince = true, s.now
	case !down && i.down:
		s.happened(logfile.Warning, "-sdown", i)
		i.down, i.scriptKillSent = false, false
	}
}

// dropStale closes connections that look alive and bring nothing, to try new ones.
func (s *Sentinel) dropStale(i *instance) {
	l, half := i.link, i.downAfter/2
	if l.commands != nil && s.now-l.commandsSince > s.timing[minReconnect] && l.pinged != 0 &&
		s.now-l.pinged > half && s.now-l.lastPong > half {
		s.hangupCommands(l)
	}
	if l.hellos != nil && s.now-l.hellosSince > s.timing[minReconnect] && s.now-l.lastHeard > 3*s.timing[helloPeriod] {
		s.hangupHellos(l)
	}
}
