package sentinel

import (
	"fmt"
	"strconv"

	"vermilion/internal/base/logfile"
	"vermilion/internal/net/resp"
)

// checkObjectivelyDown updates whether a quorum of Sentinels considers the master down. The Sentinels' reports need not
// be simultaneous.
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
		s.event(logfile.Warning, "+odown", &m.instance,
			fmt.Sprintf("%s #quorum %d/%d", s.describe(&m.instance), agree, m.quorum))
		m.objectivelyDown, m.odownSince = true, s.now
	case !down && m.objectivelyDown:
		s.instanceEvent(logfile.Warning, "-odown", &m.instance)
		m.objectivelyDown = false
	}
}

// queryOtherSentinels sends IS-MASTER-DOWN-BY-ADDR to the other Sentinels while the master is down or a failover with
// the option COORDINATED is in progress. During a failover the command also requests their votes. The command is sent
// at most once per askPeriod, unless force is true.
func (s *Sentinel) queryOtherSentinels(m *master, force bool) {
	for _, o := range m.sentinels {
		if s.now-o.masterDownAt > 5*s.timing[askPeriod] { // the last answer has expired
			o.masterDown, o.vote.leader = false, ""
		}
		matters := m.down || (m.failover.coordinated && !m.failover.forced)
		if !matters || o.link.broken || (!force && s.now-o.masterDownAt < s.timing[askPeriod]) {
			continue
		}
		candidate := "*"
		if m.failover.state != noFailover && !m.voteUnsaved {
			candidate = s.ID
		}
		s.send(o, o.link.commands, func(v resp.Value) { s.receiveMasterDownReply(o, v) },
			"SENTINEL", "is-master-down-by-addr", s.announcedHost(m.addr), strconv.Itoa(m.addr.Port),
			strconv.FormatUint(s.saving.epoch, 10), candidate)
	}
}

// receiveMasterDownReply records another Sentinel's answer. The reply has three elements: 1 if the master is down, the
// leader that the other Sentinel voted for or "*", and the epoch of that vote.
func (s *Sentinel) receiveMasterDownReply(o *instance, v resp.Value) {
	e := v.Elems
	if len(e) != 3 || e[0].Type != resp.TypeInt || e[1].Type != resp.TypeBulk || e[2].Type != resp.TypeInt {
		return
	}
	o.masterDownAt, o.masterDown = s.now, e[0].Int == 1
	if e[1].Str == "*" {
		return
	}
	cast := vote{e[1].Str, uint64(e[2].Int)}
	if cast.epoch != o.vote.epoch {
		s.env.Log(logfile.Notice, fmt.Sprintf("%s voted for %s %d", o.name, cast.leader, cast.epoch))
	}
	o.vote = cast
}

// voteFor votes for the candidate, unless this Sentinel has already voted in that epoch or a later one. It returns the
// latest vote.
func (s *Sentinel) voteFor(m *master, candidate string, epoch uint64) vote {
	s.observeEpoch(epoch, m)
	if m.vote.epoch < epoch && s.epoch <= epoch {
		m.vote = vote{candidate, s.epoch}
		s.persistVote(m)
		s.event(logfile.Warning, "+vote-for-leader", &m.instance, fmt.Sprintf("%s %d", candidate, m.vote.epoch))
		if !s.isMe(candidate) {
			m.failover.startedAt = s.now + s.jitter() // postpone this Sentinel's own failover attempt
		}
	}
	return m.vote
}

// persistVote saves a new vote. If this Sentinel is a candidate, it requests the other Sentinels' votes once its own
// vote is on disk.
func (s *Sentinel) persistVote(m *master) {
	cast := m.vote
	m.voteUnsaved = true
	s.save()
	s.WhenSaved(func(bool) {
		if m.removed || m.vote != cast {
			return
		}
		m.voteUnsaved = false
		if m.failover.state == waitStart && !s.tilt {
			s.advanceFailover(m)
			s.queryOtherSentinels(m, true)
		}
	})
}

// leader returns the ID of the Sentinel that has won the election of an epoch, or "" if there is no winner yet. If this
// Sentinel has not voted, it votes now.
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
	if epoch == s.epoch { // votes of other Sentinels count only in the current epoch
		for _, o := range m.sentinels {
			count(o.vote)
		}
	}
	candidate := winner
	if candidate == "" {
		candidate = s.ID
	}
	count(s.voteFor(m, candidate, epoch))
	majority := m.majority()
	if votes[winner] < max(majority, m.quorum) {
		return ""
	}
	return winner
}
