package raftgroup

import (
	"strings"
	"testing"
	"time"
)

// flood runs the simulation for some election timeouts, with a client that writes once per tick. It returns the number
// of acknowledged writes.
func (c *cluster) flood(timeouts int) int {
	before := c.acknowledged
	for range timeouts * TicksPerElection {
		c.leader().request(1)
		c.Run(electionTimeout / TicksPerElection)
	}
	return c.acknowledged - before
}

func TestSnapshotsFollowWork(t *testing.T) {
	c := foundedCluster(t, 1)
	c.idle, c.writeTime = true, time.Second
	for range 3 {
		c.leader().request(1)
		c.Run(electionTimeout)
		for _, m := range append(c.followers(), c.leader()) {
			if stored := m.node.snapshots.stored.Offset; stored != m.data.offset() {
				t.Fatalf("%s would replay a slow write: its snapshot is at %d of %d", m.address, stored, m.data.offset())
			}
		}
	}
	c.verify()
}

// forEachRole runs a test on a group without clients, once for its leader and once for a follower.
func forEachRole(t *testing.T, test func(t *testing.T, c *cluster, m *machine)) {
	for i, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			c := foundedCluster(t, 1)
			c.idle = true
			m := []*machine{c.leader(), c.followers()[0]}[i]
			test(t, c, m)
			c.verify()
		})
	}
}

func wantProblem(t *testing.T, m *machine, want string) {
	t.Helper()
	if got := m.node.Status().Problem; !strings.Contains(got, want) || (want == "" && got != "") {
		t.Errorf("the problem is %q, want %q", got, want)
	}
}

func TestSlowSnapshotSlowsWritersForAWhile(t *testing.T) {
	forEachRole(t, func(t *testing.T, c *cluster, m *machine) {
		normal := c.flood(10)
		m.snapshotTime = 60 * electionTimeout
		c.flood(15)
		if slowed := c.flood(10); slowed == 0 || slowed > normal/10 {
			t.Errorf("%d writes behind a slow snapshot, and %d normally", slowed, normal)
		}
		wantProblem(t, m, "writes are slowed down")
		c.flood(15)
		if resumed := c.flood(10); resumed < normal*9/10 {
			t.Errorf("%d writes behind a snapshot that hangs, and %d normally", resumed, normal)
		}
		wantProblem(t, m, "keeps growing")
		m.snapshotTime = 0
		c.flood(20)
		wantProblem(t, m, "")
	})
}

func TestFailingSnapshotsDoNotSlowWriters(t *testing.T) {
	forEachRole(t, func(t *testing.T, c *cluster, m *machine) {
		normal := c.flood(20)
		m.snapshotsFail = true
		if got := c.flood(20); got < normal*9/10 {
			t.Errorf("%d writes while snapshots fail, and %d normally", got, normal)
		}
		wantProblem(t, m, "keeps growing")
		m.snapshotsFail = false
		c.flood(10)
		wantProblem(t, m, "")
	})
}

func TestFollowerThatAppliesSlowlySlowsWriters(t *testing.T) {
	c := foundedCluster(t, 1)
	c.idle = true
	normal := c.flood(10)
	c.followers()[0].stuck = true
	c.flood(15)
	if slowed := c.flood(10); slowed == 0 || slowed > normal/10 {
		t.Errorf("%d writes while a follower applies none, and %d normally", slowed, normal)
	}
	c.verify()
}

// On a slow link, a write does not wait for the commit of earlier ones before it is sent.
func TestWritesCommitInOneRoundTrip(t *testing.T) {
	const oneWay = electionTimeout / 4
	c := foundedCluster(t, 1)
	c.idle, c.MinDelay, c.MaxDelay = true, oneWay, oneWay
	c.Run(electionTimeout)
	leader := c.leader()
	for range 10 {
		leader.request(1)
		c.Run(oneWay / 10)
	}
	c.Run(2*oneWay + oneWay/4)
	if len(leader.held) != 0 {
		t.Errorf("%d of 10 writes need a second round trip", len(leader.held))
	}
	c.verify()
}
