package raftgroup

import (
	"math"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// grow adds machines to the group.
func (c *cluster) grow(addresses ...string) {
	c.t.Helper()
	for _, address := range addresses {
		if err := c.leader().node.Add(address); err != nil {
			c.t.Fatal(err)
		}
		c.Run(electionTimeout)
		c.settle()
	}
}

// followers returns the machines of the group other than its leader.
func (c *cluster) followers() (list []*machine) {
	for _, address := range c.leader().node.membership.Addresses {
		if c.at(address) != c.leader() {
			list = append(list, c.at(address))
		}
	}
	return list
}

func TestRemovalsInQuickSuccessionLeaveTwoVoters(t *testing.T) {
	c := foundedCluster(t, 1)
	leader, followers := c.leader(), c.followers()
	if err := leader.node.Remove(followers[0].address); err != nil {
		t.Fatal(err)
	}
	for range 100 {
		if leader.node.Remove(followers[1].address) == nil {
			t.Fatal("one voter would remain")
		}
		c.Run(electionTimeout / 100)
	}
	c.Run(3 * electionTimeout)
	if state := followers[0].state; state.Role != Removed || state.Leader != "" {
		t.Errorf("the removed node's state is %+v", state)
	}
}

func TestRemovalKeepsAMajority(t *testing.T) {
	c := foundedCluster(t, 1)
	leader, followers := c.leader(), c.followers()
	followers[0].stop(false)
	c.Run(2 * electionTimeout)
	if err := leader.node.Remove(followers[1].address); err == nil {
		t.Error("the only reachable follower was removed")
	}
	if err := leader.node.Remove(followers[0].address); err != nil {
		t.Error(err)
	}
	c.settle()
	c.verify()
}

func TestLeaderRemovesItself(t *testing.T) {
	c := foundedCluster(t, 1)
	old := c.leader()
	c.Run(electionTimeout)
	if err := old.node.Remove(old.address); err != nil {
		t.Fatal(err)
	}
	c.settle()
	c.Run(3 * electionTimeout)
	c.verify()
	if old.state.Role != Removed || old.state.Readable {
		t.Errorf("the removed node's state is %+v", old.state)
	}
}

func TestTransferNeedsNoReload(t *testing.T) {
	c := foundedCluster(t, 1)
	loads := c.loads
	for range 20 {
		c.Run(electionTimeout)
		old := c.leader()
		if err := old.node.Transfer(""); err != nil {
			t.Fatal(err)
		}
		if !c.runUntil(1, func() bool { return c.leader() != nil && c.leader() != old }) {
			t.Fatalf("the transfer takes longer than an election timeout\n%s", c.describe())
		}
	}
	c.verify()
	if c.loads != loads {
		t.Errorf("%d snapshots were loaded", c.loads-loads)
	}
}

func TestAliasOfAMemberChangesNothing(t *testing.T) {
	c := foundedCluster(t, 1)
	leader := c.leader()
	members := leader.node.membership.Members
	if err := leader.node.Add(strings.ToUpper(leader.address)); err != nil {
		t.Fatal(err)
	}
	for range 100 {
		c.Run(electionTimeout / 10)
		if !slices.Equal(leader.node.membership.Members, members) {
			t.Fatalf("the members have changed\n%s", c.describe())
		}
	}
}

func TestStuckDatasetDoesNotKeepTheLeadership(t *testing.T) {
	c := foundedCluster(t, 1)
	old := c.leader()
	old.stuck, c.idle = true, true
	if !c.runUntil(40, func() bool { return c.leader() != nil && c.leader() != old }) {
		t.Fatalf("the leader has not stepped down\n%s", c.describe())
	}
	c.Run(electionTimeout)
	if err := c.leader().node.Transfer(old.address); err == nil {
		t.Error("the leadership is transferred to a node whose dataset is stuck")
	}
	c.verify()
}

func TestFalseHeartbeatsDoNoHarm(t *testing.T) {
	c := foundedCluster(t, 1)
	for _, m := range c.machines[:3] {
		for _, term := range []uint64{m.node.term(), math.MaxUint64} {
			_ = m.node.Receive(Message{From: 5, History: m.node.membership.History, Raft: &pb.Message{
				Type: pb.MsgHeartbeat.Enum(), From: new(uint64(5)), To: &m.id, Term: &term, Commit: new(uint64(1e6)),
				Context: promise{length: math.MaxInt64}.encode(),
			}})
		}
	}
	c.settle()
	c.verify()
}

// A follower that is behind must not put off its snapshot, or slow down for it, until it has caught up.
func TestLaggingFollowerTakesSnapshots(t *testing.T) {
	c := foundedCluster(t, 1)
	follower := c.followers()[0]
	follower.stuck = true
	c.Run(3 * electionTimeout) // much later, it would skip ahead
	follower.stuck = false
	follower.node.Snapshot()
	follower.node.TaskDone(follower.perform(follower.node.dataset.task))
	if kind := follower.node.dataset.task.Kind; kind != TaskSnapshot {
		t.Errorf("the next task is of kind %d", kind)
	}
	c.settle()
	c.verify()
}

// previousFormat stands for the format of an older release, which the simulated nodes support too.
const previousFormat = Format - 1

func TestFormatRisesOnceAllNodesSupportIt(t *testing.T) {
	c := newCluster(t, 1)
	c.at("b").maxFormat, c.at("c").maxFormat = previousFormat, previousFormat
	c.restore()
	c.settle()
	wantFormat := func(want int) {
		t.Helper()
		c.Run(10 * electionTimeout)
		if got := c.leader().state.Format; got != want {
			t.Fatalf("the format is %d, want %d", got, want)
		}
	}
	for _, m := range []*machine{c.at("b"), c.at("c")} {
		wantFormat(previousFormat)
		m.stop(false)
		wantFormat(previousFormat)
		m.maxFormat = Format
		m.start()
	}
	wantFormat(Format)

	c.at("d").stop(false)
	c.at("d").maxFormat = previousFormat
	c.at("d").start()
	c.Run(electionTimeout)
	if err := c.leader().node.Add("d"); err != nil {
		t.Fatal(err)
	}
	wantFormat(Format)
	if s := c.leader().node.Status(); !strings.Contains(s.Problem, "log format") {
		t.Errorf("an older node is not reported: %+v", s)
	}
	c.verify()
}

// The leader does not wait for a node that is down, or for one that would rather keep the old format.
func TestLeaderLeavesAnOldFormatBeforeItsFirstWrite(t *testing.T) {
	c := newCluster(t, 1)
	for _, m := range c.machines {
		m.maxFormat = previousFormat
	}
	c.restore()
	c.settle()
	old := c.leader()
	voters := except([]*machine{c.at("a"), c.at("b"), c.at("c")}, old)
	upgraded := voters[0]
	upgraded.stop(false)
	upgraded.minFormat = Format
	upgraded.start()
	c.settle()
	c.Run(electionTimeout)
	if s := upgraded.node.Status(); s.Format != previousFormat || !strings.Contains(s.Problem, "log format") {
		t.Fatalf("want a follower that reports the older nodes: %+v", s)
	}

	voters[1].stop(false)
	c.idle = false
	c.must(old.node.Transfer(upgraded.address))
	if !c.runUntil(10, func() bool { return c.leader() == upgraded }) {
		c.stall("the upgraded node does not lead")
	}
	if term := upgraded.node.tenure; term.changeIndex != term.firstIndex+1 {
		t.Errorf("the tenure begins at entry %d, and switches the format at %d", term.firstIndex, term.changeIndex)
	}
	c.restore()
	c.settle()
	for _, m := range append(voters, old) {
		if m.state.Format != Format {
			t.Errorf("%s has format %d", m.address, m.state.Format)
		}
	}
	c.verify()
}

func TestFollowerIsNotCaughtUpWhileItApplies(t *testing.T) {
	c := foundedCluster(t, 1)
	c.idle = true
	follower := c.followers()[0]
	c.Run(electionTimeout)
	follower.stuck = true
	c.leader().request(1)
	c.Run(5 * electionTimeout)
	if follower.node.Status().CaughtUp {
		t.Error("the follower counts as caught up although its task has not ended")
	}
}
