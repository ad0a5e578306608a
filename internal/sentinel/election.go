package sentinel

import (
	"fmt"
	"strconv"

	"vermilion/internal/base/logfile"
	"vermilion/internal/net/resp"
)

// checkObjectivelyDown decides whether enough Sentinels see a master as down. They need not have said so at the same
// moment.
func (s *Sentinel) checkObjectivelyDown(m *master) {
	agree := 0
	if m.down {
		agree = 1
		for _, o := range m.sentinels {
			if o.masterDown {
				agree++
			}
		}
	}
	switch down := m.down && agree >= m.quorum; {
	case down && !m.objectivelyDown:
		s.event(logfile.Warning, "+odown", &m.instance, fmt.Sprintf("%s #quorum %d/%d", s.describe(&m.instance), agree, m.quorum))
		m.objectivelyDown, m.odownSince = true, s.now
	case !down && m.objectivelyDown:
		s.happened(logfile.Warning, "-odown", &m.instance)
		m.objectivelyDown = false
	}
}

// askOthers asks the other Sentinels whether a master that is down is so for them, too, and during a failover for their
// votes. It does so once in a while, or at once. A coordinated failover needs votes while the master is well.
func (s *Sentinel) askOthers(m *master, atOnce bool) {
	for _, o := range m.sentinels {
		if s.now-o.masterDownAt > 5*s.timing[askPeriod] { // what it said is too old
			o.masterDown, o.vote.leader = false, ""
		}
		matters := m.down || m.failover.coordinated
		if !matters || o.link.broken || !atOnce && s.now-o.masterDownAt < s.timing[askPeriod] {
			continue
		}
		candidate := "*"
		if m.failover.state != noFailover && !m.pledged {
			candidate = s.ID
		}
		s.send(o, o.link.commands, func(v resp.Value) { s.takeOpinion(o, v) },
			"SENTINEL", "is-master-down-by-addr", s.shown(m.addr), strconv.Itoa(m.addr.Port), strconv.FormatUint(s.saving.epoch, 10), candidate)
	}
}

// takeOpinion takes another Sentinel's answer: 1 if the master is down, its vote or "*", and the epoch of that.
func (s *Sentinel) takeOpinion(o *instance, v resp.Value) {
	e := v.Elems
	if len(e) != 3 || e[0].Type != resp.TypeInt || e[1].Type != resp.TypeBulk || e[2].Type != resp.TypeInt {
		return
	}
	o.masterDownAt, o.masterDown = s.now, e[0].Int == 1
	if e[1].Str == "*" {
		return
	}
	given := vote{e[1].Str, uint64(e[2].Int)}
	if given.epoch != o.vote.epoch {
		s.env.Log(logfile.Notice, fmt.Sprintf("%s voted for %s %d", o.name, given.leader, given.epoch))
	}
	o.vote = given
}

// voteFor gives this Sentinel's vote in an epoch, unless it was given in that or a later one, and returns the last
// vote.
func (s *Sentinel) voteFor(m *master, candidate string, epoch uint64) vote {
	s.heardOfEpoch(epoch, m)
	if m.vote.epoch < epoch && s.epoch <= epoch {
		m.vote = vote{candidate, s.epoch}
		s.pledge(m)
		s.event(logfile.Warning, "+vote-for-leader", &m.instance, fmt.Sprintf("%s %d", candidate, m.vote.epoch))
		if !s.isMe(candidate) {
			m.failover.startedAt = s.now + s.desync() // its own attempt can wait
		}
	}
	return m.vote
}

// pledge saves a vote that was just given. When that is done a candidate asks the others.
func (s *Sentinel) pledge(m *master) {
	given := m.vote
	m.pledged = true
	s.save()
	s.WhenSaved(func(bool) {
		if m.gone || m.vote != given {
			return
		}
		m.pledged = false
		if m.failover.state == waitStart && !s.tilt {
			s.goOnWithFailover(m)
			s.askOthers(m, true)
		}
	})
}

// leader returns the ID of the Sentinel that was elected for a failover in an epoch, "" if there is none yet. If this
// Sentinel has not voted it does so now.
func (s *Sentinel) leader(m *master, epoch uint64) string {
	votes := map[string]int{}
	winner := ""
	count := func(v vote) {
		if v.leader == "" || v.epoch != epoch {
			return
		}
		votes[v.leader]++
		if votes[v.leader] > votes[winner] {
			winner = v.leader
		}
	}
	if epoch == s.epoch { // else it is too late for votes of others
		for _, o := range m.sentinels {
			count(o.vote)
		}
	}
	candidate := winner
	if candidate == "" {
		candidate = s.ID
	}
	count(s.voteFor(m, candidate, epoch))
	majority := (len(m.sentinels)+1)/2 + 1
	if votes[winner] < max(majority, m.quorum) {
		return ""
	}
	return winner
}
