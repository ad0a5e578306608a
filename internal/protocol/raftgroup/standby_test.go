package raftgroup

import (
	"errors"
	"strings"
	"testing"
)

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("%v\n%s", err, c.describe())
	}
}

func TestStandbyIsAddedAndRemoved(t *testing.T) {
	c := foundedCluster(t, 1)
	standby := c.at("d")
	c.must(c.leader().node.AddStandby("d"))
	c.Run(electionTimeout)
	c.settle()
	c.Run(electionTimeout)
	if s := c.leader().node.Status(); standby.state.Role != Standby || !standby.state.Readable || s.Problem != "" {
		t.Fatalf("want a readable standby\n%s", c.describe())
	}
	wantError(t, c.leader().node.Add("d"), "belongs to the group already")
	wantError(t, c.leader().node.Transfer("d"), "RAFT SWITCH")
	wantError(t, c.leader().node.Switch("d"), "only one standby")
	wantError(t, c.leader().node.Switch("e"), "does not belong")
	c.must(c.leader().node.Remove("d"))
	c.Run(4 * electionTimeout)
	if standby.state.Role != Removed {
		t.Errorf("the removed standby's state is %+v", standby.state)
	}
	c.verify()
}

func TestFoundingWaitsForTheStandbys(t *testing.T) {
	c := newCluster(t, 1)
	for _, m := range c.machines {
		m.addresses, m.standbys = []string{"a", "b", "c"}, []string{"d"}
	}
	for _, m := range c.machines[:3] {
		m.start()
	}
	c.expectProblem("a", "waiting for d")
	c.at("d").initial = data{}.with(1)
	c.at("d").start()
	c.expectProblem("a", "the standby d has an RDB file")
}

func TestSwitchNeedsEveryStandby(t *testing.T) {
	for reason, harm := range map[string]func(*machine){
		"is not reachable":     func(m *machine) { m.stop(false) },
		"has a broken dataset": func(m *machine) { m.node.EnableRepairs(false); m.node.MarkDiverged("planted") },
		"slow command":         func(m *machine) { m.stuck = true },
		"has a wrong clock":    func(m *machine) { m.clockError = 2 * maxClockSkew },
	} {
		t.Run(reason, func(t *testing.T) {
			s := foundedSites(t, 1, "")
			harm(s.at("f"))
			s.Run(4 * electionTimeout)
			wantError(t, s.leader().node.Switch("d"), reason)
		})
	}
}

// The answers of a distant node take several ticks, in which the commit index moves on.
func TestDistantStandbysAreAlwaysReady(t *testing.T) {
	s := foundedSites(t, 1, "")
	s.calm()
	for range 200 {
		s.Run(electionTimeout / TicksPerElection)
		if !s.leader().node.isReady(s.at("d").id) {
			t.Fatal("d is not ready")
		}
	}
}

func TestSwitchWaitsForAStandbyThatFails(t *testing.T) {
	s := foundedSites(t, 1, "")
	s.calm()
	s.must(s.leader().node.Switch("d"))
	s.at("f").stop(false)
	s.Run(20 * electionTimeout)
	status := s.leader().node.Status()
	if s.leader().site != 0 || !strings.Contains(status.Problem, "a switch to d, e, f is in progress") {
		t.Fatalf("the switch has gone on without f\n%s", s.describe())
	}
	s.must(s.leader().node.Remove("f"))
	s.Run(electionTimeout / 2)
	s.voting = 1
	s.checkVotingSite()
	s.verify()
}

func TestVoterThatMissesItsDemotionUnsettlesNoLeader(t *testing.T) {
	s := foundedSites(t, 1, "")
	s.calm()
	absent := s.followers()[0]
	s.isolate(absent, true, true)
	s.must(s.leader().node.Switch("d"))
	s.Run(20 * electionTimeout)
	leader := s.leader()
	term := leader.term
	if leader.site != 1 || leader.node.membership.isSwitching() || absent.state.Role != Candidate {
		t.Fatalf("the switch has not ended without %s\n%s", absent.address, s.describe())
	}
	s.calm()
	s.verify()
	if s.leader() != leader || leader.term != term || absent.state.Role != Standby {
		t.Errorf("the leader has changed\n%s", s.describe())
	}
}

func TestStandbyLagOutlastsAFailover(t *testing.T) {
	s := foundedSites(t, 1, "")
	s.calm()
	if lag := s.leader().node.Status().StandbyLag; lag < 0 || lag > 2*electionTimeout {
		t.Fatalf("healthy standbys lag by %v", lag)
	}
	s.cutLink()
	s.Run(10 * electionTimeout)
	s.leader().stop(false)
	s.Run(10 * electionTimeout)
	status := s.leader().node.Status()
	if status.StandbyLag < 17*electionTimeout || !strings.Contains(status.Problem, "standbys are missing: d, e, f") {
		t.Errorf("the new leader has the status %+v", status)
	}
}

func TestSlowLinkIsReported(t *testing.T) {
	s := foundedSites(t, 1, "")
	s.calm()
	for _, m := range s.voters() {
		m.uploadTime = 40 * electionTimeout
	}
	s.at("d").stop(false)
	s.Run(40 * electionTimeout)
	s.at("d").start()
	isReported := func() bool { return strings.Contains(s.leader().node.Status().Problem, "d gets one snapshot after") }
	if !s.runUntil(200, isReported) {
		t.Fatalf("the link is not reported\n%s", s.describe())
	}
	for _, m := range s.voters() {
		m.uploadTime = 0
	}
	s.Run(50 * electionTimeout)
	s.calm()
	s.verify()
	if isReported() {
		t.Error("the link is still reported")
	}
}

func TestMistakenRecoveryIsUndone(t *testing.T) {
	s := foundedSites(t, 1, "")
	s.calm()
	s.cutLink()
	s.voting = 1
	s.recoverStandby(0)
	s.returnWithData(s.standbys())
	wantError(t, s.at("a").node.Recover(), "If the recovery was a mistake")
	for _, m := range s.voters() {
		m.stop(false)
	}
	s.Run(2 * electionTimeout)
	s.voting, s.history, s.acknowledged, s.latestTerm = 0, map[int]uint64{}, 0, 0
	for _, m := range s.voters() { // one at a time
		m.stop(false)
		m.isObsolete = false
		m.start()
		s.Run(2 * electionTimeout)
	}
	for _, m := range s.standbys() {
		s.startEmpty(m, true)
	}
	s.checkVotingSite()
	s.verify()
}

func TestReplacedStandbySaysWhetherItHasMore(t *testing.T) {
	s := foundedSites(t, 1, "")
	s.calm()
	s.isolate(s.at("d"), true, true)
	s.isolate(s.at("e"), true, true)
	s.at("e").stop(false)
	s.Run(5 * electionTimeout)
	s.must(s.at("d").node.Recover())
	hasMore := map[string]bool{}
	s.damaged = func(m *machine, err error) { hasMore[m.address] = errors.Is(err, ErrForked) }
	s.Run(electionTimeout)
	s.restore()
	s.Run(2 * electionTimeout)
	if len(hasMore) != 2 || hasMore["e"] || !hasMore["f"] {
		t.Errorf("got %v\n%s", hasMore, s.describe())
	}
}

func TestRemovedStandbyReplacesNothing(t *testing.T) {
	s := foundedSites(t, 1, "")
	s.calm()
	removed := s.at("f")
	s.must(s.leader().node.Remove("f"))
	s.Run(2 * electionTimeout)
	s.isolate(removed, true, true)
	s.Run(4 * electionTimeout)
	removed.isObsolete = true
	s.must(removed.node.Recover())
	s.Run(2 * electionTimeout)
	s.calm()
	s.verify()
}

// An alert watches the count on all nodes, and a link between sites breaks more often than one within a site.
func TestBrokenLinkIsNoChangeOfLeader(t *testing.T) {
	s := foundedSites(t, 1, "")
	s.calm()
	standby := s.at("d")
	before := standby.node.Status().LeaderChanges
	s.isolate(standby, true, true)
	s.Run(4 * electionTimeout)
	s.calm()
	if status := standby.node.Status(); status.Leader == "" || status.LeaderChanges != before {
		t.Errorf("the standby has counted %d changes, want %d\n%s", status.LeaderChanges, before, s.describe())
	}
}

func TestSecondRecoveryIsRefused(t *testing.T) {
	s := foundedSites(t, 1, "")
	s.calm()
	s.cutLink()
	s.idle = true
	s.Run(5 * electionTimeout)
	first, second := s.at("d"), s.at("e")
	first.snapshotTime = 10 * electionTimeout
	s.must(first.node.Recover())
	s.Run(electionTimeout / 10)
	wantError(t, second.node.Recover(), "d is being recovered")
	if problem := first.node.Status().Problem; problem != "RAFT RECOVER is in progress" {
		t.Errorf("the problem is %q", problem)
	}
}

func TestRivalRecoveriesBothStop(t *testing.T) {
	s := foundedSites(t, 1, "")
	s.calm()
	s.cutLink()
	for _, m := range s.machines {
		m.hasForked = true
	}
	s.idle, s.acknowledged = true, 0
	s.at("b").stop(false)
	s.at("c").stop(false)
	s.Run(5 * electionTimeout)
	s.must(s.at("a").node.Recover())
	s.must(s.at("d").node.Recover())
	s.Run(10 * electionTimeout)
	s.blocked = links{}
	s.Run(2 * electionTimeout)
	for _, address := range []string{"a", "d", "e", "f"} {
		if s.at(address).state.Role != Removed {
			t.Fatalf("%s goes on\n%s", address, s.describe())
		}
	}
}

func TestSiteIsLostDuringASwitch(t *testing.T) {
	s := foundedSites(t, 1, "")
	s.calm()
	s.must(s.leader().node.Switch("d"))
	for len(s.at("e").node.membership.confState().GetVoters()) < 5 {
		s.Run(electionTimeout / 100)
	}
	lost := s.voters()
	for _, m := range lost {
		m.stop(true)
	}
	s.voting = 1
	s.recoverStandby(0)
	s.verify()
}
