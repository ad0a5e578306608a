package raftgroup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
)

// checkAddresses checks that a leader has not taken the address of a voter from a stale name.
func (c *cluster) checkAddresses(m *machine) {
	if m.node == nil || !m.node.established() {
		return
	}
	for _, member := range m.node.membership.Members {
		if want, found := c.fixed[member.ID]; found && member.Voter && member.Address != want {
			c.violate("%s has recorded the node of %s at %s", m.address, want, member.Address)
		}
	}
}

// directsClients reports whether every node of a complete group knows its own address and that of the leader.
func (c *cluster) directsClients() bool {
	return c.isComplete() && !slices.ContainsFunc(c.leader().node.membership.Addresses, func(a string) bool {
		s := c.at(a).node.Status()
		return s.Address != a || c.at(s.Leader) != c.leader() || s.Moving
	})
}

// group returns the machines of a complete group.
func (c *cluster) group() []*machine { return append(c.followers(), c.leader()) }

// confuseDNS makes the addresses of a complete group lead to each other's machines or nowhere, for most machines and
// for a limited time. It returns when that time is over.
func (c *cluster) confuseDNS(limit time.Duration) {
	c.staleNames++
	group := c.group()
	c.fixed = map[uint64]string{}
	stale := map[string]*machine{}
	for i, j := range c.Rand.Perm(len(group)) {
		c.fixed[group[i].id] = group[i].address
		stale[group[i].address] = group[j]
		if c.Rand.IntN(8) == 0 {
			stale[group[i].address] = nil
		}
	}
	for address, m := range stale {
		// A configuration that has this address instead of the node's own is how an operator announces a move.
		if m != nil && slices.Contains(m.addresses, address) && !slices.Contains(m.addresses, m.address) {
			c.fixed = nil
		}
	}
	for _, m := range c.machines {
		m.staleDNS, m.staleUntil = stale, c.Elapsed()+limit
		if c.Rand.IntN(4) == 0 {
			m.staleUntil -= c.upTo(limit + 1)
		}
	}
	if c.Rand.IntN(2) == 0 {
		c.cutPower()
	}
	c.Run(limit)
}

// move stops some machines, and starts them at other addresses, which become the configuration of each.
func (c *cluster) move(machines []*machine, addresses []string, lost ...*machine) {
	c.moves++
	c.fixed = nil
	for i, m := range machines {
		if m.Up() {
			m.stop(true)
		}
		m.address, m.addresses, m.mayMove = addresses[i], addresses, true
		if slices.Contains(lost, m) {
			m.wipe()
		}
	}
	for _, m := range machines {
		c.Run(c.upTo(electionTimeout))
		m.start()
	}
}

// moveAtRandom gives the machines of a complete group each other's addresses, new ones, or both. A disk may be lost.
func (c *cluster) moveAtRandom() {
	if c.Rand.IntN(3) != 0 || !c.awaitComplete() { // rarely, because the group takes long to record a move
		return
	}
	group := c.group()
	var addresses []string
	fresh := c.Rand.IntN(len(group) + 1)
	for i, j := range c.Rand.Perm(len(group)) {
		addresses = append(addresses, group[j].address)
		if i < fresh {
			addresses[i] = fmt.Sprint("n", c.moves, "-", i)
		}
	}
	var lost []*machine
	if fresh != 1 && c.Rand.IntN(2) == 0 { // a new address for a new disk alone is a case for Remove and Add
		lost = group[:1]
	}
	c.move(group, addresses, lost...)
}

func TestGroupComesBackAtOtherAddresses(t *testing.T) {
	for _, test := range []struct {
		addresses string
		loseLast  bool
	}{
		{"x y z", false}, {"x y z", true}, {"x y c", false}, {"a b z", false}, {"a y z", true}, {"b c a", false},
		{"b c a", true}, {"b a c", false}, {"b c z", false}, {"b c z", true}, {"z a b", true},
	} {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			for seed := range campaign.Seeds(t, 20) {
				c := foundedCluster(t, seed)
				c.Run(c.upTo(electionTimeout))
				var lost []*machine
				if test.loseLast {
					lost = c.machines[2:3]
				}
				addresses := strings.Fields(test.addresses)
				c.move(c.machines[:3], addresses, lost...)
				before := c.acknowledged
				if !c.runUntil(15, func() bool { return c.acknowledged > before }) {
					c.stall("the group does not serve until it has recorded the move")
				}
				c.settle()
				c.verify()
				slices.Sort(addresses)
				if got := c.leader().node.membership.Addresses; !slices.Equal(got, addresses) {
					t.Fatalf("the addresses are %q", got)
				}
			}
		})
	}
}

func TestOneNodeMovesWhileTheOthersRun(t *testing.T) {
	c := foundedCluster(t, 1)
	m := c.followers()[0]
	id := m.id
	m.stop(false)
	m.addresses = slices.Clone(m.addresses)
	m.addresses[slices.Index(m.addresses, m.address)] = "x"
	m.address = "x"
	m.start()
	c.Run(2 * unexpectedTimeouts * electionTimeout)
	if c.leader().node.answers(id) || !strings.Contains(m.node.Status().Problem, "but is reached at x") {
		t.Fatalf("the node has moved without a confirmation\n%s", c.describe())
	}
	m.stop(false)
	m.mayMove = true
	m.start()
	c.settle()
	c.verify()
	if c.leader().node.membership.voterAt("x") != id {
		t.Fatalf("the node has lost its vote\n%s", c.describe())
	}
}

func TestStaleDNSChangesNoAddress(t *testing.T) {
	for seed := range campaign.Seeds(t, 100) {
		c := foundedCluster(t, seed)
		c.confuseDNS(30 * electionTimeout)
		if !c.runUntil(15, c.directsClients) {
			c.stall("the group does not follow DNS")
		}
		c.settle()
		c.verify()
	}
}

func TestGroupRecoversFromLastingStaleDNS(t *testing.T) {
	c := foundedCluster(t, 1)
	for _, m := range c.machines {
		m.staleDNS = map[string]*machine{"a": c.at("b"), "b": c.at("c"), "c": c.at("a")}
		m.staleUntil = c.Elapsed() + 2*unexpectedTimeouts*electionTimeout
	}
	c.Run(10 * electionTimeout)
	if err := c.leader().node.Remove("a"); err == nil {
		t.Error("a node is removed by an address that leads to another")
	}
	c.Run(2 * unexpectedTimeouts * electionTimeout)
	c.settle()
	c.verify()
}

func TestNewNodeDoesNotReplaceAVoterThatAnswers(t *testing.T) {
	c := foundedCluster(t, 1)
	leader, voter := c.leader(), c.followers()[0]
	newcomer := c.at("d")
	leader.staleDNS, leader.staleUntil = map[string]*machine{voter.address: newcomer}, time.Hour
	for range 200 {
		c.Run(electionTimeout / 10)
		if !leader.node.membership.member(voter.id).Voter {
			t.Fatalf("the voter has been removed\n%s", c.describe())
		}
	}
	leader.staleDNS = nil
	c.settle()
	c.verify()
}

func TestRecoveryAtAnotherAddress(t *testing.T) {
	c := foundedCluster(t, 1)
	group := c.group()
	survivor := c.leader()
	survivor.stop(false)
	c.move(group, []string{"x", "y", "z"}, group[:2]...)
	c.expectProblem("z", "no majority")
	if err := survivor.node.Recover(); err != nil {
		t.Fatal(err)
	}
	c.settle()
	c.verify()
}

func TestNodeReportsThatNoAddressLeadsToIt(t *testing.T) {
	c := foundedCluster(t, 1)
	for _, m := range c.group() {
		m.stop(false)
		m.address += "2"
		m.start()
	}
	c.expectProblem("a2", noOwnAddress)
}
