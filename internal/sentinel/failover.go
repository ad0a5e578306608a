package sentinel

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/logfile"
)

// failover is the attempt to replace a master.
type failover struct {
	state     failoverState
	since     int64     // of the state
	startedAt int64     // of the last attempt, also of another Sentinel's that this one has voted for
	epoch     uint64    // in which it was begun
	forced    bool      // SENTINEL FAILOVER: without votes
	promoted  *instance // the replica that is to be the master, or nil

	coordinated bool // SENTINEL FAILOVER ... COORDINATED, see coordinated.go
	calledBack  bool // the master was told to keep its role
	accepted    bool // the master has begun to hand over

	delayLogged int64 // startedAt of the attempt after which the log was told to wait
}

// turnLength is longer than a tick and the way to another Sentinel with its disk.
const turnLength = 150

// failoverState is what a failover waits for.
type failoverState int

const (
	noFailover failoverState = iota
	waitStart                // for votes
	selectReplica
	sendPromotion  // for a connection to the selected replica
	waitPromotion  // for its INFO to call it a master
	reconfReplicas // for the others to follow it
	updateConfig   // for the end of the tick, when it takes the master's place
)

var failoverStateNames = [...]string{
	"none", "wait_start", "select_slave", "send_slaveof_noone", "wait_promotion", "reconf_slaves", "update_config",
}

func (s *Sentinel) setFailoverState(m *master, state failoverState) {
	m.failover.state, m.failover.since = state, s.now
}

// startFailoverIfNeeded begins a failover of a master that is down for the quorum, unless there was one lately.
func (s *Sentinel) startFailoverIfNeeded(m *master) {
	f := &m.failover
	if !m.objectivelyDown || f.state != noFailover {
		return
	}
	if next := f.startedAt + 2*m.failoverTimeout; s.now < next {
		if f.delayLogged != f.startedAt {
			f.delayLogged = f.startedAt
			when := time.UnixMilli(s.clockAt + next - s.now).Format(time.ANSIC)
			s.env.Log(logfile.Notice, "Next failover delay: I will not start a failover before "+when)
		}
		return
	}
	if s.now-m.odownSince < s.turn(m) {
		return
	}
	s.startFailover(m)
}

// turn is how long this Sentinel lets others begin before it does, in ms. If two began at once, each would vote for
// itself, perhaps neither would get a majority, and the next attempt is far away.
func (s *Sentinel) turn(m *master) int64 {
	n := int64(0)
	for _, o := range m.sentinels {
		if !o.down && o.name < s.ID {
			n++
		}
	}
	return n * turnLength
}

func (s *Sentinel) startFailover(m *master) {
	s.epoch++
	m.failover.epoch = s.epoch
	s.setFailoverState(m, waitStart)
	s.event(logfile.Warning, "+new-epoch", &m.instance, fmt.Sprint(s.epoch))
	s.happened(logfile.Warning, "+try-failover", &m.instance)
	m.failover.startedAt = s.now + s.desync()
}

// abort ends a failover before its replica has become a master.
func (s *Sentinel) abort(m *master, event string) {
	s.happened(logfile.Warning, event, &m.instance)
	if p := m.failover.promoted; p != nil {
		p.promoted, m.failover.promoted = false, nil
	}
	m.failover.forced, m.failover.coordinated, m.failover.accepted, m.failover.calledBack = false, false, false, false
	s.setFailoverState(m, noFailover)
}

// goOnWithFailover takes the next step if it can be taken.
func (s *Sentinel) goOnWithFailover(m *master) {
	s.replaceCoordinated(m)
	switch m.failover.state {
	case waitStart:
		s.awaitElection(m)
	case selectReplica:
		s.selectPromoted(m)
	case sendPromotion:
		if m.failover.coordinated {
			s.askToHandOver(m)
		} else {
			s.promote(m)
		}
	case waitPromotion: // learn goes on when the replica says that it is a master
		s.abortIfLate(m)
	case reconfReplicas:
		s.reconfigure(m)
	}
}

func (s *Sentinel) awaitElection(m *master) {
	if leader := s.leader(m, m.failover.epoch); m.pledged || !s.isMe(leader) && !m.failover.forced {
		if s.now-m.failover.startedAt > min(s.timing[electionTimeout], m.failoverTimeout) {
			s.abort(m, "-failover-abort-not-elected")
		}
		return
	}
	s.happened(logfile.Warning, "+elected-leader", &m.instance)
	s.crashAt(crashAfterElection)
	s.setFailoverState(m, selectReplica)
	s.happened(logfile.Warning, "+failover-state-select-slave", &m.instance)
}

func (s *Sentinel) selectPromoted(m *master) {
	r := s.bestReplica(m)
	if r == nil {
		s.abort(m, "-failover-abort-no-good-slave")
		return
	}
	s.happened(logfile.Warning, "+selected-slave", r)
	r.promoted, m.failover.promoted = true, r
	s.setFailoverState(m, sendPromotion)
	s.happened(logfile.Notice, "+failover-state-send-slaveof-noone", r)
}

// bestReplica is the one to promote: among the replicas that are fit, the one with the lowest priority, then with the
// most data, then with the smallest run ID. It is nil if none is fit.
func (s *Sentinel) bestReplica(m *master) (best *instance) {
	for _, r := range m.replicas {
		if s.fit(m, r) && (best == nil || better(r, best)) {
			best = r
		}
	}
	return best
}

// fit says whether a replica may be promoted: it answers, its figures are fresh, and it has lost the master not long
// before this Sentinel has.
func (s *Sentinel) fit(m *master, r *instance) bool {
	infoAge, linkDown := 3*s.timing[infoPeriod], 10*m.downAfter
	if m.down {
		infoAge = 5 * s.timing[pingPeriod]
		linkDown += s.now - m.downSince
	}
	return !r.down && !r.link.broken && s.now-r.link.lastAvailable <= 5*s.timing[pingPeriod] &&
		r.report.priority != 0 && s.now-r.infoAt <= infoAge && r.report.linkDownMs <= linkDown
}

func better(a, b *instance) bool {
	order := cmp.Or(cmp.Compare(a.report.priority, b.report.priority), cmp.Compare(b.report.offset, a.report.offset))
	if order == 0 && a.runID != "" && b.runID != "" {
		return strings.ToLower(a.runID) < strings.ToLower(b.runID)
	}
	return order < 0 || order == 0 && a.runID != ""
}

// promote tells the selected replica to be a master.
func (s *Sentinel) promote(m *master) {
	p := m.failover.promoted
	if p.link.broken {
		s.abortIfLate(m)
		return
	}
	s.sendReplicaof(p, Addr{})
	s.askInfo(p) // and so learns of it at once
	s.happened(logfile.Notice, "+failover-state-wait-promotion", p)
	s.setFailoverState(m, waitPromotion)
}

func (s *Sentinel) abortIfLate(m *master) {
	late := s.now - m.failover.since - m.failoverTimeout
	if m.handingOver() && late > 0 && !m.failover.calledBack {
		s.callBack(m)
		return
	}
	if late > 0 && (!m.handingOver() || late > leastHandover) {
		s.abort(m, "-failover-abort-slave-timeout")
	}
}

// promotionDone goes on when the selected replica is a master. From here on the failover cannot be taken back: its
// epoch becomes that of the configuration, which the other Sentinels take over.
func (s *Sentinel) promotionDone(p *instance) {
	m := p.master
	m.configEpoch = m.failover.epoch
	s.setFailoverState(m, reconfReplicas)
	s.save()
	s.happened(logfile.Warning, "+promoted-slave", p)
	s.WhenSaved(func(bool) { s.crashAt(crashAfterPromotion) })
	if m.failover.coordinated {
		s.sendClientsAway(&m.instance)
		s.sendClientsAway(p)
	}
	s.happened(logfile.Warning, "+failover-state-reconf-slaves", &m.instance)
	s.runReconfigScript(m, "leader", m.addr, p.addr)
	s.hurryHellos(m)
}

// reconfigure has the other replicas follow the promoted one, parallel-syncs at a time, and ends the failover when all
// do that can be reached.
func (s *Sentinel) reconfigure(m *master) {
	busy := 0
	for _, r := range m.replicas {
		if r.reconf == reconfSent && s.now-r.reconfAt > s.timing[reconfTimeout] { // it will be corrected later
			s.happened(logfile.Notice, "-slave-reconf-sent-timeout", r)
			r.reconf = reconfDone
		}
		if r.reconf == reconfSent || r.reconf == reconfInProgress {
			busy++
		}
	}
	for _, r := range m.replicas {
		if busy < m.parallelSyncs && !r.promoted && r.reconf == reconfNone && !r.link.broken {
			s.sendReconf(r, "+slave-reconf-sent")
			busy++
		}
	}
	s.endFailoverIfDone(m)
}

func (s *Sentinel) sendReconf(r *instance, event string) {
	s.sendReplicaof(r, r.master.failover.promoted.addr)
	r.reconf, r.reconfAt = reconfSent, s.now
	s.happened(logfile.Notice, event, r)
}

func (s *Sentinel) endFailoverIfDone(m *master) {
	lost := m.failover.promoted.down // it has to be replaced itself, and that begins with its taking the master's place
	late, missing := lost || s.now-m.failover.since > m.failoverTimeout, false
	for _, r := range m.replicas {
		missing = missing || !r.promoted && r.reconf != reconfDone && !r.down
	}
	if !late && missing {
		return
	}
	if late && !lost {
		s.happened(logfile.Warning, "+failover-end-for-timeout", &m.instance)
	}
	s.happened(logfile.Warning, "+failover-end", &m.instance)
	s.setFailoverState(m, updateConfig)
	if !late {
		return
	}
	for _, r := range m.replicas { // the rest gets it without being waited for
		if !r.promoted && r.reconf != reconfDone && r.reconf != reconfSent && !r.link.broken {
			s.sendReconf(r, "+slave-reconf-sent-be")
		}
	}
}

// switchToPromoted ends a failover: the replica takes the master's place, here and then by hellos everywhere.
func (s *Sentinel) switchToPromoted(m *master) {
	a := m.failover.promoted.addr
	s.event(logfile.Warning, "+switch-master", &m.instance,
		fmt.Sprintf("%s %s %d %s %d", m.name, s.shown(m.addr), m.addr.Port, s.shown(a), a.Port))
	s.moveMaster(m, a)
}

// sendReplicaof makes a server follow another one, or a master if the address is empty. It does so in a transaction
// that also writes the server's configuration file and closes its clients' connections, so that they ask for the master
// anew.
func (s *Sentinel) sendReplicaof(i *instance, master Addr) {
	host, port := "NO", "ONE"
	if master != (Addr{}) {
		host, port = s.shown(master), strconv.Itoa(master.Port)
	}
	c := i.link.commands
	s.send(i, c, nil, "MULTI")
	if i.report.handingOver() {
		s.send(i, c, nil, "FAILOVER", "ABORT")
	}
	s.send(i, c, nil, "SLAVEOF", host, port)
	s.send(i, c, nil, "CONFIG", "REWRITE")
	s.send(i, c, nil, "CLIENT", "KILL", "TYPE", "normal")
	s.send(i, c, nil, "CLIENT", "KILL", "TYPE", "pubsub")
	s.send(i, c, nil, "EXEC")
}

func (s *Sentinel) crashAt(p crashPoint) {
	if s.crash&p != 0 {
		s.env.Log(logfile.Warning, "Sentinel CRASH because of SENTINEL simulate-failure")
		s.env.Crash()
	}
}
