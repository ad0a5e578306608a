package sentinel

import (
	"strconv"

	"vermilion/internal/base/logfile"
	"vermilion/internal/net/resp"
)

// In a coordinated failover the master is well and takes part: instead of SLAVEOF NO ONE for the replica it gets
//
//	MULTI, CLIENT PAUSE <ms> WRITE, FAILOVER TO <replica> TIMEOUT <ms>, EXEC
//
// It delays writes, waits until the replica has all data, hands its role over and follows. Then clients are
// disconnected. They look for the master anew, and none of them has lost a write or has seen an error.

// leastHandover is the time in ms that a master must have left to hand over.
const leastHandover = 1000

// handingOver says whether the master of a coordinated failover was asked to hand over and has not yet done so.
func (m *master) handingOver() bool {
	return m.failover.coordinated && m.failover.state == waitPromotion
}

// askToHandOver sends the master the transaction with FAILOVER.
func (s *Sentinel) askToHandOver(m *master) {
	left := m.failoverTimeout - (s.now - m.failover.since)
	if left < leastHandover {
		s.abort(m, "-failover-abort-master-timeout")
		return
	}
	if m.link.broken {
		return
	}
	i, c, p, ms := &m.instance, m.link.commands, m.failover.promoted, strconv.FormatInt(left, 10)
	s.send(i, c, nil, "MULTI")
	s.send(i, c, nil, "CLIENT", "PAUSE", ms, "WRITE")
	s.send(i, c, nil, "FAILOVER", "TO", s.shown(p.addr), strconv.Itoa(p.addr.Port), "TIMEOUT", ms)
	s.send(i, c, func(v resp.Value) { s.masterAnswered(m, v) }, "EXEC")
	s.happened(logfile.Notice, "+failover-state-wait-promotion", p)
	s.setFailoverState(m, waitPromotion)
}

func (s *Sentinel) masterAnswered(m *master, v resp.Value) {
	if !m.handingOver() {
		return
	}
	for _, e := range append(v.Elems, v) {
		if e.IsError() {
			s.env.Log(logfile.Warning, "The master '"+m.name+"' refuses to hand over: "+e.Str)
			s.endHandover(m)
			return
		}
	}
	m.failover.accepted = true
}

// checkHandover looks at a master's INFO for whether it has given up to hand over.
func (s *Sentinel) checkHandover(m *master) {
	if m.handingOver() && m.failover.accepted && m.role == masterKind && m.report.failover == noHandover {
		s.endHandover(m)
	}
}

// endHandover ends a failover that the master does not carry out. It takes writes again, and if it dies now, it can be
// replaced at once.
func (s *Sentinel) endHandover(m *master) {
	s.send(&m.instance, m.link.commands, nil, "CLIENT", "UNPAUSE")
	s.abort(m, "-failover-abort-master-refused")
	m.failover.startedAt = 0
}

// callBack tells a master that has not handed over in time to keep its role. It may do so just then, because its own
// time ends a little later. So the failover is not given up before the master, or the replica, has had time to say who
// it is.
func (s *Sentinel) callBack(m *master) {
	m.failover.calledBack = true
	if c := m.link.commands; c != nil {
		s.send(&m.instance, c, nil, "FAILOVER", "ABORT")
	}
	for _, i := range [...]*instance{&m.instance, m.failover.promoted} {
		if i.link.commands != nil {
			s.askInfo(i)
		}
	}
}

// replaceCoordinated makes an ordinary failover of a coordinated one whose master has died.
func (s *Sentinel) replaceCoordinated(m *master) {
	if f := &m.failover; f.coordinated && m.objectivelyDown && (f.state == sendPromotion || f.state == waitPromotion) {
		f.coordinated, f.accepted = false, false
		s.setFailoverState(m, sendPromotion)
	}
}

// sendClientsAway has a server that has changed its role write that into its file, disconnect clients, and take writes
// again.
func (s *Sentinel) sendClientsAway(i *instance) {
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
