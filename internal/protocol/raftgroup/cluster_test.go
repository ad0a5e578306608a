package raftgroup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"vermilion/internal/testutil/sim"
)

const (
	electionTimeout = 200 * time.Millisecond
	minPromise      = electionTimeout / 5
	machineCount    = 5
)

// fault is a defect that a test plants, to show that the simulation would find it.
type fault string

const (
	noLease              fault = "no lease"
	noHoldForReads       fault = "no hold for reads"
	voteAfterRestart     fault = "a vote right after a restart"
	electAtOnce          fault = "an election as soon as a connection ends"
	snapshotBeforeCommit fault = "a snapshot named before its commit"
	noFsync              fault = "no fsync"

	recoverInElection fault = "a standby that is recovered during an election"
	votesForLostSite  fault = "a recovery that leaves the lost site its votes"
	foundWithoutSite  fault = "a group that is founded without its standbys"
	demoteOnTimer     fault = "voters that are demoted on a timer"
)

// links is indexed by sender and receiver.
type links [MaxNodes][MaxNodes]bool

// cluster is a simulated group, its clients, and the checks of its guarantees.
type cluster struct {
	*sim.World
	t        *testing.T
	verbose  bool
	planted  fault
	machines []*machine
	blocked  links

	siteDelay time.Duration // added to each message between two sites

	unreliable bool // disks and datasets are sometimes slow, and connections end for no reason
	idle       bool // the clients have stopped
	poisoned   int  // the number of the write that no machine can apply, or 0
	damaged    func(m *machine, err error)

	writeTime time.Duration // the work that each write counts for
	growth    int64         // the bytes that each write adds to the dataset
	// fixed has the voters whose recorded address is right, and must stay as it is until their disks move.
	fixed map[uint64]string

	history      map[int]uint64 // the hash of the committed data, by its number of writes
	lastHistory  string         // of the group that has been founded or recovered last
	acknowledged int            // the largest number of writes that a reply has revealed
	latestTerm   uint64         // the highest term in which a machine has served clients
	violation    string         // the first violation of a guarantee
	stalled      bool           // it is one of liveness, not of safety

	failovers, replies, loads, tornWrites, wipes, changes int
	defects, forcedRepairs, staleNames, moves, rewinds    int
}

// newCluster returns five stopped machines, whose configuration names the first three.
func newCluster(t *testing.T, seed uint64) *cluster {
	c := newMachines(t, seed, machineCount)
	for _, m := range c.machines[3:] {
		m.addresses = append(m.addresses, m.address)
	}
	return c
}

func newMachines(t *testing.T, seed uint64, count int) *cluster {
	cryptotest.SetGlobalRandom(t, seed) // the source of Raft's election timeouts
	c := &cluster{World: sim.New(seed), t: t, history: map[int]uint64{}}
	c.damaged = func(m *machine, err error) { c.violate("%s is damaged: %v", m.address, err) }
	for i := range count {
		m := &machine{
			Node: c.AddNode(), c: c, address: string(rune('a' + i)), rate: 0.89 + 0.22*c.Rand.Float64(),
			mayFound: true, addresses: []string{"a", "b", "c"}, minFormat: previousFormat, maxFormat: Format,
		}
		m.wipe()
		m.Crash()
		c.machines = append(c.machines, m)
	}
	c.AddNode().Every(electionTimeout/8, c.sendRequests)
	return c
}

// foundedCluster returns a cluster in which all machines run, and the first three have founded a group.
func foundedCluster(t *testing.T, seed uint64) *cluster {
	c := newCluster(t, seed)
	c.restore()
	c.settle()
	return c
}

// at returns the machine at an address, or nil. An address in upper case is an alias.
func (c *cluster) at(address string) *machine {
	address = strings.ToLower(address)
	if i := slices.IndexFunc(c.machines, func(m *machine) bool { return m.address == address }); i >= 0 {
		return c.machines[i]
	}
	return nil
}

func (c *cluster) newHistory() string {
	c.lastHistory = fmt.Sprint(c.Rand.Uint64())
	return c.lastHistory
}

func (c *cluster) upTo(limit time.Duration) time.Duration {
	return time.Duration(c.Rand.Int64N(int64(limit)))
}

// sendRequests sends a read or a write to every machine that believes that it leads, including a paused one.
func (c *cluster) sendRequests() {
	for _, m := range c.machines {
		if m.leading && !c.idle {
			writes := max(0, c.Rand.IntN(7)-3)
			m.After(c.upTo(electionTimeout/8), func() { m.request(writes) })
		}
	}
}

// stall records that the group makes no progress although it should.
func (c *cluster) stall(what string) {
	c.stalled = c.stalled || c.violation == ""
	c.violate("%s\n%s", what, c.describe())
}

func (c *cluster) violate(format string, args ...any) {
	if c.violation == "" {
		c.violation = fmt.Sprintf("at %v: ", c.Elapsed()) + fmt.Sprintf(format, args...)
	}
}

// verify fails the test if a guarantee has been violated.
func (c *cluster) verify() {
	c.t.Helper()
	if c.violation != "" {
		c.t.Fatal(c.violation)
	}
}

// checkCommitted checks data that a machine treats as committed: there must be only one history.
func (c *cluster) checkCommitted(m *machine, d data, offset int64) {
	if m.hasForked || m.isObsolete {
		return
	}
	if hash, known := c.history[d.writes]; (known && hash != d.hash) || d.offset() != offset {
		c.violate("%s has data of another history after %d writes, at offset %d", m.address, d.writes, offset)
	}
	c.history[d.writes] = d.hash
}

// checkServable checks data that a machine shows to clients.
func (c *cluster) checkServable(m *machine, d data) {
	if d.wrong {
		c.violate("%s serves data that is known to have diverged", m.address)
	}
}

// checkReply checks that a reply is linearizable.
func (c *cluster) checkReply(m *machine, r reply) {
	if m.hasHeardSuccessor {
		c.violate("%s replies after it has heard from the group that has replaced its own", m.address)
	}
	if m.isObsolete {
		return
	}
	c.replies++
	c.checkServable(m, r.reveals)
	c.checkCommitted(m, r.reveals, r.reveals.offset())
	if r.reveals.writes < r.required {
		c.violate("%s has served a stale read: %d of %d writes", m.address, r.reveals.writes, r.required)
	}
	c.acknowledged = max(c.acknowledged, r.reveals.writes)
}

// checkNewLeader checks that a new leader has all acknowledged writes, and that no earlier leader still has a lease.
func (c *cluster) checkNewLeader(m *machine) {
	if m.node.tenure == nil || m.node.tenure.term != m.term || m.isObsolete {
		return // it has been deposed already, and will never get a lease
	}
	c.failovers++
	if m.term < c.latestTerm {
		return // it has been replaced without knowing it, and checkReply would notice if it served
	}
	c.latestTerm = m.term
	c.checkCommitted(m, m.data, m.data.offset())
	if m.data.writes < c.acknowledged {
		c.violate("the new leader %s has only %d of %d acknowledged writes", m.address, m.data.writes, c.acknowledged)
	}
	for _, other := range c.machines {
		if other.term < m.term && other.Now() < other.confirmed.Lease && !other.isObsolete {
			c.violate("%s leads while the lease of %s is running", m.address, other.address)
		}
	}
}

// checkLease checks that a majority of the voters takes no part in elections until a leader's lease has ended, in real
// time. That finds a wrong lease even if no election happens to fall into it.
func (c *cluster) checkLease(leader *machine) {
	if c.planted != "" || leader.Now() >= leader.confirmed.Lease { // a planted fault must be found by its effects
		return
	}
	end := leader.realTime(leader.confirmed.Lease)
	voters := leader.node.membership.confState().GetVoters()
	free := 0
	for _, m := range c.machines {
		if m != leader && m.Up() && slices.Contains(voters, m.id) && m.realTime(m.node.noVoteBefore) < end {
			free++
		}
	}
	if len(voters)-free <= len(voters)/2 {
		c.violate("%d of %d voters are free before the lease of %s ends", free, len(voters), leader.address)
	}
}

// leader returns the machine that serves clients in the latest term, or nil.
func (c *cluster) leader() (leader *machine) {
	for _, m := range c.machines {
		if m.leading && !m.confirmed.Ended && !m.isObsolete && (leader == nil || m.term > leader.term) {
			leader = m
		}
	}
	return leader
}

// runUntil runs the simulation until done returns true, and reports whether it did within some election timeouts.
func (c *cluster) runUntil(timeouts int, done func() bool) bool {
	for range timeouts * 10 {
		if c.violation != "" || done() {
			return true
		}
		c.Run(electionTimeout / 10)
	}
	return false
}

// restore ends all faults, and starts the machines that are down.
func (c *cluster) restore() {
	c.blocked, c.Loss = links{}, 0
	for _, m := range c.machines {
		m.disk.SetCapacity(-1)
		m.impediment = Impediment{}
		m.Latency = 0
		if !m.Up() {
			m.start()
		}
	}
}

// isComplete reports whether the group has a leader, and at each address one intact member with the disk that is there.
func (c *cluster) isComplete() bool {
	leader := c.leader()
	if leader == nil || leader.node.tenure == nil || !leader.node.mayChange() {
		return false
	}
	group := &leader.node.membership
	all := slices.Concat(group.Addresses, group.Standbys)
	return len(group.Members) == len(all) && !slices.ContainsFunc(all, func(a string) bool {
		m := c.at(a)
		return m == nil || group.member(m.id) != Member{ID: m.id, Address: a, Voter: group.hasAddress(a)} ||
			!m.Up() || !m.hasStored(group) || !m.isIntact()
	})
}

// hasStored reports whether the machine would restart with the given membership.
func (m *machine) hasStored(group *Membership) bool {
	return slices.Equal(m.node.membership.Members, group.Members) && m.node.disk.idle()
}

// settle checks that the group becomes complete, acknowledges more writes, and ends up with the same data everywhere.
func (c *cluster) settle() {
	c.unreliable, c.idle = false, false
	before := c.acknowledged
	if !c.runUntil(100, func() bool { return c.acknowledged > before }) {
		c.stall("the group does not recover")
	}
	c.idle = true
	converged := c.runUntil(50+unexpectedTimeouts, func() bool {
		return c.isComplete() && !slices.ContainsFunc(c.leader().node.membership.Members, func(m Member) bool {
			return c.at(m.Address).data != c.leader().data
		})
	})
	if !converged {
		c.stall("the datasets do not converge")
	}
	c.idle = false
	if converged && !c.runUntil(10, c.directsClients) {
		c.stall("the nodes give clients wrong addresses")
	}
}

func (c *cluster) describe() (text string) {
	for _, m := range c.machines {
		if m.Up() {
			text += fmt.Sprintf("%s: %v %+v\n", m.address, m.data, m.node.Status())
		}
	}
	return text
}
