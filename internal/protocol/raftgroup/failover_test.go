package raftgroup

import (
	"slices"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
)

const failoversPerSeed = 100

// TestFailovers runs 100,000 failovers at its full size. cluster_test.go has the guarantees that it checks.
func TestFailovers(t *testing.T) {
	var total cluster
	// The scale is applied twice, because the full size takes over ten minutes.
	for seed := range campaign.Seeds(t, campaign.Size(t, 100_000/failoversPerSeed)) {
		c := runChaos(t, seed, "")
		c.verify()
		total.failovers += c.failovers
		total.replies += c.replies
		total.loads += c.loads
		total.tornWrites += c.tornWrites
		total.wipes += c.wipes
		total.changes += c.changes
		total.defects += c.defects
		total.forcedRepairs += c.forcedRepairs
		total.staleNames += c.staleNames
		total.moves += c.moves
		total.rewinds += c.rewinds
	}
	t.Logf("%d failovers, %d replies, %d snapshots loaded, %d torn writes, %d wiped disks, %d membership changes",
		total.failovers, total.replies, total.loads, total.tornWrites, total.wipes, total.changes)
	t.Logf("%d broken datasets, %d forced repairs, %d spells of stale DNS, %d moves, %d rewinds",
		total.defects, total.forcedRepairs, total.staleNames, total.moves, total.rewinds)
	rarest := min(total.tornWrites, total.wipes, total.changes, total.forcedRepairs, total.staleNames, total.moves)
	if campaign.Representative(t) && min(rarest, total.rewinds) == 0 {
		t.Error("a kind of fault has never occurred")
	}
}

func TestPlantedFaultsAreFound(t *testing.T) {
	faults := []fault{noLease, noHoldForReads, voteAfterRestart, electAtOnce, snapshotBeforeCommit, noFsync}
	for _, planted := range faults {
		t.Run(string(planted), func(t *testing.T) {
			for seed := range uint64(100) {
				if c := runChaos(t, seed, planted); c.violation != "" && !c.stalled {
					t.Logf("seed %d: %s", seed, c.violation)
					return
				}
			}
			t.Error("the simulation has not found the fault")
		})
	}
}

// runChaos inflicts random faults on a group, and then lets it recover.
func runChaos(t *testing.T, seed uint64, planted fault) *cluster {
	c := newCluster(t, seed)
	c.planted, c.unreliable = planted, true
	c.restore()
	for idleRounds := 0; c.failovers < failoversPerSeed && c.violation == ""; idleRounds++ {
		before := c.failovers
		for range 1 + c.Rand.IntN(2) {
			c.inflictFault()
			c.Run(c.upTo(electionTimeout / 2))
		}
		c.runUntil(1+c.Rand.IntN(4), func() bool { return c.failovers > before })
		c.Run(c.upTo(electionTimeout / 2))
		if c.Rand.IntN(4) != 0 {
			c.restore()
			c.runUntil(5, func() bool { return c.leader() != nil })
		}
		if c.failovers > before {
			idleRounds = 0
		} else if idleRounds > 100 {
			c.stall("the group has stopped electing leaders")
		}
	}
	for _, m := range c.machines {
		m.disk.CrashAt(0)
	}
	c.restore()
	c.settle()
	return c
}

// inflictFault chooses a fault, and usually aims it at the leader.
func (c *cluster) inflictFault() {
	leader, victim := c.leader(), c.machines[c.Rand.IntN(machineCount)]
	if leader != nil && c.Rand.IntN(4) != 0 {
		victim = leader
	}
	if !victim.Up() {
		victim.start()
		return
	}
	switch c.Rand.IntN(21) {
	case 0:
		victim.stop(c.Rand.IntN(2) == 0)
	case 1:
		victim.disk.CrashAt(1 + c.Rand.IntN(3)) // in the middle of a write
	case 2:
		c.cutPower()
	case 3:
		victim.Freeze(c.upTo(4 * electionTimeout))
	case 4:
		c.isolate(victim, true, true)
	case 5:
		outgoing := c.Rand.IntN(2) == 0
		c.isolate(victim, outgoing, !outgoing)
	case 6:
		for range 6 {
			c.blocked[c.Rand.IntN(machineCount)][c.Rand.IntN(machineCount)] = true
		}
		c.Loss = 0.3 * c.Rand.Float64()
	case 7:
		victim.disk.SetCapacity(0)
	case 8:
		c.machines[c.Rand.IntN(machineCount)].impediment.Severity = Severity(c.Rand.IntN(int(Unfit) + 1))
		_ = victim.node.Transfer("") // may be refused
	case 9:
		victim.node.Snapshot()
		c.isolate(victim, true, false)
	case 10:
		c.restartLeaseHolder(leader)
	case 11:
		c.changeAddresses(leader)
	case 12, 13:
		c.breakDatasets()
	case 14:
		c.poisonLog()
	case 15:
		if c.awaitComplete() {
			c.confuseDNS(c.upTo(10 * electionTimeout))
		}
	case 16:
		c.moveAtRandom()
	case 17: // a firewall
		c.isolate(victim, true, true)
		victim.closeConnections()
	case 18: // the promises grow, and shrink again after restore
		victim.Latency = c.upTo(electionTimeout / 8)
	default:
		c.wipeIfSafe(victim)
	}
}

func (c *cluster) cutPower() {
	for _, m := range c.machines {
		if m.Up() {
			m.stop(true)
		}
	}
	for _, m := range c.machines {
		m.start()
	}
}

func (c *cluster) isolate(m *machine, outgoing, incoming bool) {
	for _, other := range c.machines {
		c.blocked[m.ID][other.ID] = c.blocked[m.ID][other.ID] || outgoing
		c.blocked[other.ID][m.ID] = c.blocked[other.ID][m.ID] || incoming
	}
}

// restartLeaseHolder makes one follower run for leader while the others still renew the lease, and then restarts those.
func (c *cluster) restartLeaseHolder(leader *machine) {
	if leader == nil {
		return
	}
	addresses := leader.node.membership.Addresses
	rival := c.at(addresses[c.Rand.IntN(len(addresses))])
	if rival == nil { // the group has not recorded its move yet
		return
	}
	c.idle = true // the rival's log must stay up to date
	c.Run(electionTimeout / 4)
	c.blocked[leader.ID][rival.ID] = true
	leader.closeConnections()
	c.Run(electionTimeout + c.upTo(electionTimeout))
	c.isolate(leader, true, true)
	for _, m := range c.machines {
		if m != leader && m != rival && m.Up() {
			m.stop(false)
			m.start()
		}
	}
	c.idle = false
}

// changeAddresses grows or shrinks the group, between three and five nodes.
func (c *cluster) changeAddresses(leader *machine) {
	if !c.isComplete() {
		return
	}
	addresses, target := leader.node.membership.Addresses, c.machines[c.Rand.IntN(machineCount)].address
	change := leader.node.Add
	if slices.Contains(addresses, target) && len(addresses) > 3 {
		change = leader.node.Remove
	}
	if change(target) == nil {
		c.changes++
	}
}

// awaitComplete gives the group some time to recover from earlier faults, and reports whether it has.
func (c *cluster) awaitComplete() bool {
	if !c.isComplete() {
		c.restore()
		c.runUntil(10, c.isComplete)
	}
	return c.isComplete()
}

// wipeIfSafe gives a machine an empty disk, unless the group is still recovering from an earlier loss.
func (c *cluster) wipeIfSafe(m *machine) {
	if c.awaitComplete() && m.Up() {
		c.wipes++
		m.addresses = c.leader().node.membership.Addresses // the operator keeps the configuration up to date
		// A list without the node's own address would announce a move once the node has been added.
		if !slices.Contains(m.addresses, m.address) {
			m.addresses = append(slices.Clip(m.addresses), m.address)
		}
		m.stop(false)
		m.wipe()
		c.Run(c.upTo(time.Millisecond))
		m.start()
	}
}

// In this run, a leader begins to serve only after its successor has acknowledged writes and crashed.
func TestLeaderThatStartsLate(t *testing.T) { runChaos(t, 520, "").verify() }
