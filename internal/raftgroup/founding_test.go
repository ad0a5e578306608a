package raftgroup

import (
	"math"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"vermilion/internal/testutil/faulty"
)

// expectProblem checks that no machine leads, and that the machine at an address explains why.
func (c *cluster) expectProblem(address, text string) {
	c.t.Helper()
	c.Run(20 * electionTimeout)
	c.verify()
	if problem := c.at(address).node.Status().Problem; c.leader() != nil || !strings.Contains(problem, text) {
		c.t.Fatalf("want no leader, and a problem with %q\n%s", text, c.describe())
	}
}

func TestFoundingWaitsForAllNodes(t *testing.T) {
	c := newCluster(t, 1)
	c.at("a").start()
	c.at("b").start()
	c.expectProblem("a", "waiting for c")
	c.at("c").start()
	c.settle()
	c.verify()
}

func TestGroupIsFoundedWithTheDataOfOneNode(t *testing.T) {
	c := newCluster(t, 1)
	initial := data{}.with(7)
	c.at("c").initial, c.history[1], c.acknowledged = initial, initial.hash, 1
	c.restore()
	c.settle()
	c.verify()
}

func TestFoundingRefusesTwoDatasets(t *testing.T) {
	c := newCluster(t, 1)
	c.at("a").initial, c.at("c").initial = data{}.with(1), data{}.with(2)
	c.restore()
	c.expectProblem("b", "an RDB file or an AOF: a, c")
}

func TestFoundingRefusesDifferentLists(t *testing.T) {
	c := newCluster(t, 1)
	c.at("b").addresses = []string{"a", "b", "d"}
	c.restore()
	c.expectProblem("a", `"a b d" on b`)
}

func TestDamagedNodesDoNotFoundAGroup(t *testing.T) {
	c := newCluster(t, 1)
	c.at("b").mayFound = false
	c.restore()
	c.expectProblem("a", "existing group")
}

func TestNodesInContactWithAGroupDoNotFoundAnother(t *testing.T) {
	c := foundedCluster(t, 1)
	if err := c.leader().node.Add("d"); err != nil {
		t.Fatal(err)
	}
	c.Run(electionTimeout)
	c.settle()
	for _, m := range c.machines[:3] {
		m.stop(false)
		m.wipe()
		m.start()
	}
	c.expectProblem("a", "existing group")
}

func TestRecoveryFromALostMajority(t *testing.T) {
	for seed := range uint64(20) {
		c := foundedCluster(t, seed)
		survivor := c.leader()
		if survivor.node.Recover() == nil {
			t.Fatal("a group with a leader was recovered")
		}
		c.Run(c.upTo(electionTimeout))
		for _, m := range c.machines {
			if m != survivor {
				m.stop(false)
				m.wipe()
				m.start()
			}
		}
		c.expectProblem(survivor.address, "no majority")
		if err := survivor.node.Recover(); err != nil {
			t.Fatal(err)
		}
		c.settle()
		c.verify()
	}
}

func TestNodeNoticesThatItsLogIsIncomplete(t *testing.T) {
	c := foundedCluster(t, 1)
	follower := c.at("a")
	if follower == c.leader() {
		follower = c.at("b")
	}
	var damage error
	c.damaged = func(_ *machine, err error) { damage = err }
	follower.stop(false)
	follower.disk, follower.snapshots = faulty.New(1), map[string]data{} // but the same ID
	follower.start()
	c.Run(electionTimeout)
	if damage == nil {
		t.Fatalf("the node has not noticed\n%s", c.describe())
	}
}

func TestRemovalKeepsAMajority(t *testing.T) {
	c := foundedCluster(t, 1)
	leader := c.leader()
	var followers []*machine
	for _, m := range c.machines[:3] {
		if m != leader {
			followers = append(followers, m)
		}
	}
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
			}})
		}
	}
	c.settle()
	c.verify()
}
