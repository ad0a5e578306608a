package raftgroup

import (
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
)

// throttle stalls the machines that are chosen for 95 % of some election timeouts. No stall causes an election.
func (c *cluster) throttle(timeouts time.Duration, chosen func(m *machine) bool) {
	for end := c.Elapsed() + timeouts*electionTimeout; c.Elapsed() < end; {
		for _, m := range c.machines {
			if chosen(m) {
				m.Freeze(electionTimeout * 60 / 100)
			}
		}
		c.Run(electionTimeout * 63 / 100)
	}
	c.verify()
}

// steadyCluster returns a group that has run for so long that all nodes are steady.
func steadyCluster(t *testing.T, seed uint64) *cluster {
	c := foundedCluster(t, seed)
	c.Run((steadyTimeouts + 1) * electionTimeout)
	return c
}

func TestStalledLeaderHandsOver(t *testing.T) {
	for seed := range campaign.Seeds(t, 30) {
		c := steadyCluster(t, seed)
		slow, follower := c.leader(), c.followers()[0]
		isSlow := func(m *machine) bool { return m == slow || (m == follower && seed%2 == 0) }
		c.throttle(15, isSlow)
		next, failovers := c.leader(), c.failovers
		if next == nil || isSlow(next) {
			t.Fatalf("no other node has taken over\n%s", c.describe())
		}
		for range 30 {
			c.throttle(1, isSlow)
			if c.failovers != failovers || next.node.Transfer(slow.address) == nil {
				t.Fatal("the leadership does not stay away from the stalled node")
			}
		}
		c.Run((stalledTimeouts + 3) * electionTimeout)
		if err := next.node.Transfer(slow.address); err != nil {
			t.Fatalf("after the stalls: %v", err)
		}
	}
}

func TestStalledLeaderChoosesSteadyVoter(t *testing.T) {
	for seed := range campaign.Seeds(t, 10) {
		c := steadyCluster(t, seed)
		slow, unsteady, steady := c.leader(), c.followers()[0], c.followers()[1]
		for range 5 {
			c.throttle(1, func(m *machine) bool { return m == slow || m == unsteady })
			c.throttle(2, func(m *machine) bool { return m == slow })
		}
		if c.leader() != steady || unsteady.node.ledUntil != 0 {
			t.Fatalf("%s has not taken over\n%s", steady.address, c.describe())
		}
	}
}

func TestLeaderStaysInSpiteOfStalls(t *testing.T) {
	for name, disturb := range map[string]func(c *cluster, leader *machine){
		"occasional stalls": func(c *cluster, leader *machine) {
			for range 10 {
				c.throttle(1, func(m *machine) bool { return m == leader })
				c.Run(2 * electionTimeout)
			}
		},
		"all nodes stall": func(c *cluster, leader *machine) {
			c.throttle(30, func(*machine) bool { return true })
			if got := leader.node.impediment(); got == stalledProcess {
				c.violate("the leader %s", got.Reason)
			}
		},
		"the leader is paused": func(c *cluster, leader *machine) {
			leader.impediment = pausedHost
			c.throttle(15, func(m *machine) bool { return m == leader })
		},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range campaign.Seeds(t, 10) {
				c := steadyCluster(t, seed)
				leader, failovers := c.leader(), c.failovers
				disturb(c, leader)
				c.Run(5 * electionTimeout)
				c.verify()
				if c.leader() != leader || c.failovers != failovers {
					t.Fatal("the leader has changed")
				}
			}
		})
	}
}

func TestStallsThatFollowTheLeadership(t *testing.T) {
	for seed := range campaign.Seeds(t, 10) {
		c := steadyCluster(t, seed)
		before := c.failovers
		c.throttle(100, func(m *machine) bool { return m.leading })
		if n := c.failovers - before; n > 2 {
			t.Fatalf("%d changes of the leader among three nodes", n)
		}
	}
}
