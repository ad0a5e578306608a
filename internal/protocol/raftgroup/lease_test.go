package raftgroup

import (
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"vermilion/internal/testutil/campaign"
)

// setRoundTrip gives all links a round trip, with a jitter of a tenth.
func (c *cluster) setRoundTrip(d time.Duration) { c.MinDelay, c.MaxDelay = d/2*9/10, d/2 }

// wantLease fails the test if a machine is without a lease at any moment in the next election timeout.
func (c *cluster) wantLease(leader *machine) {
	c.t.Helper()
	for range 100 {
		c.Run(electionTimeout / 100)
		if leader.Now() >= leader.confirmed.Lease {
			c.t.Fatalf("the lease has lapsed at %v", c.Elapsed())
		}
	}
	c.verify()
}

func TestLeaseFollowsTheRoundTrip(t *testing.T) {
	for seed := range campaign.Seeds(t, 50) {
		c := foundedCluster(t, seed)
		leader := c.leader()
		for _, roundTrip := range []time.Duration{electionTimeout / 20, electionTimeout / 2, electionTimeout / 1000} {
			c.setRoundTrip(roundTrip)
			c.Run(5 * electionTimeout)
			c.wantLease(leader)
		}
		if left := leader.confirmed.Lease - leader.Now(); left > minPromise {
			t.Fatalf("on a fast network, the lease has %v left", left)
		}
	}
}

// The leader must not rely on more than a follower has granted, which is no more than a restart would cover.
func TestPromiseIsLimitedByTheFollower(t *testing.T) {
	c := foundedCluster(t, 1)
	c.setRoundTrip(electionTimeout / 1000)
	leader := c.leader()
	for _, m := range c.followers() {
		m.node.cfg.ElectionTimeout = minPromise / 2
	}
	c.Run(2 * electionTimeout)
	c.wantLease(leader)
	if left := leader.confirmed.Lease - leader.Now(); left > minPromise/2 {
		t.Errorf("the lease has %v left", left)
	}
}

// The lease ends at the moment at which the only follower that backs it ceases to be a voter.
func TestLeaseRestsOnCurrentVoters(t *testing.T) {
	for seed := range campaign.Seeds(t, 50) {
		c := foundedCluster(t, seed)
		c.setRoundTrip(electionTimeout / 1000)
		c.Run(3 * electionTimeout)
		leader, backer, absent := c.leader(), c.followers()[0], c.followers()[1]
		c.blocked[leader.ID][absent.ID] = true
		c.Run(2 * minPromise)
		if err := leader.node.Remove(backer.address); err != nil {
			t.Fatal(err)
		}
		for end := c.Elapsed() + electionTimeout; leader.node.membership.indexOf(backer.id) >= 0; {
			c.Run(electionTimeout / 10000)
			if c.Elapsed() > end {
				t.Fatalf("the voter is not removed\n%s", c.describe())
			}
		}
		if leader.Now() < leader.confirmed.Lease {
			t.Fatal("the leader has kept its lease")
		}
	}
}

// Pre-votes that were granted long ago must not make a node vote for itself while it is bound by a promise.
func TestLatePreVotes(t *testing.T) {
	c := foundedCluster(t, 1)
	node, other := c.followers()[0].node, c.followers()[1]
	term := node.term()
	_ = node.raft.Campaign()
	grant := &pb.Message{Type: pb.MsgPreVoteResp.Enum(), From: &other.id, To: &node.cfg.ID, Term: new(term + 1)}
	if err := node.Receive(Message{From: other.id, Raft: grant}); err != nil {
		t.Fatal(err)
	}
	c.Run(electionTimeout)
	if node.term() != term {
		t.Error("the node has called an election")
	}
}

// fastCluster returns a group of three or five voters on a fast network, in which all promises are short.
func fastCluster(t *testing.T, seed uint64) *cluster {
	c := foundedCluster(t, seed)
	if seed%2 == 0 {
		for _, address := range []string{"d", "e"} {
			if err := c.leader().node.Add(address); err != nil {
				t.Fatal(err)
			}
			c.settle()
		}
	}
	c.setRoundTrip(electionTimeout / 1000)
	c.Run(3*electionTimeout + c.upTo(electionTimeout))
	return c
}

func TestCrashedLeaderIsReplacedSoon(t *testing.T) {
	var crashes, slow int
	for seed := range campaign.Seeds(t, 500) {
		c := fastCluster(t, seed)
		c.leader().stop(false)
		c.Run(electionTimeout / 2)
		c.verify()
		crashes++
		if c.leader() == nil { // after a split vote
			slow++
			c.settle()
		}
	}
	t.Logf("%d of %d failovers took more than half an election timeout", slow, crashes)
	if campaign.Representative(t) && slow*20 > crashes {
		t.Error("that is too many")
	}
}

func TestLeaderSurvivesFalseSuspicions(t *testing.T) {
	for name, disturb := range map[string]func(c *cluster, leader *machine){
		"all connections are reset": func(_ *cluster, leader *machine) { leader.closeConnections() },
		"one follower is cut off": func(c *cluster, leader *machine) {
			c.blocked[leader.ID][c.followers()[0].ID] = true
			leader.closeConnections()
		},
		"the leader stalls after a reset": func(c *cluster, leader *machine) {
			leader.closeConnections()
			c.Run(minPromise / 2)
			leader.Freeze(electionTimeout / 2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range campaign.Seeds(t, 50) {
				c := fastCluster(t, seed)
				leader := c.leader()
				term := leader.node.term()
				disturb(c, leader)
				c.Run(3 * electionTimeout)
				if leader.node.term() != term {
					t.Fatal("there has been an election")
				}
				c.wantLease(leader)
			}
		})
	}
}
