package raftgroup

import (
	"errors"
	"testing"
	"time"
)

// deposeLeader makes the leader lose some writes, and returns it once it has begun to rewind.
func deposeLeader(t *testing.T, c *cluster, prepare func(old *machine)) *machine {
	t.Helper()
	old := c.leader()
	c.isolate(old, true, true)
	old.request(3)
	prepare(old)
	if !c.runUntil(20, func() bool { return c.leader() != nil && c.leader() != old }) {
		t.Fatal("no other node leads")
	}
	c.restore()
	if !c.runUntil(20, func() bool { return old.doubtful }) {
		t.Fatal("the old leader does not rewind")
	}
	return old
}

func TestRewindOutcomes(t *testing.T) {
	const never = 1000 * time.Hour
	for name, test := range map[string]struct {
		duration   time.Duration
		outcome    error
		meanwhile  func(c *cluster, old *machine)
		wantReload bool
	}{
		"success": {},
		"a snapshot is requested": {
			duration: 3 * electionTimeout, meanwhile: func(_ *cluster, m *machine) { m.node.Snapshot() },
		},
		"failure": {outcome: errors.New("planted"), wantReload: true},
		"a write fails": {
			duration: never, meanwhile: func(_ *cluster, m *machine) { m.failsNext = true }, wantReload: true,
		},
		"the leader is lost": {
			duration: never, meanwhile: func(c *cluster, _ *machine) { c.leader().stop(false) }, wantReload: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := foundedCluster(t, 1)
			loads := c.loads
			old := deposeLeader(t, c, func(m *machine) {
				m.rewindTime, m.rewindError = test.duration+electionTimeout, test.outcome
			})
			if test.meanwhile != nil {
				test.meanwhile(c, old)
			}
			if !c.runUntil(8, func() bool { return !old.doubtful }) {
				t.Fatal("the data stays doubtful")
			}
			s := old.node.Status()
			if (c.loads != loads) != test.wantReload || (s.FailedRewinds == 1) != test.wantReload || s.Defects != 0 {
				t.Errorf("%d loads; %+v", c.loads-loads, s)
			}
			c.restore()
			c.settle()
			c.verify()
		})
	}
}

// The log reaches the offset of the snapshot with the writes of the next leader.
func TestRewindAbandonsSnapshotOfLostWrites(t *testing.T) {
	for seed := range uint64(20) {
		c := foundedCluster(t, seed)
		old := deposeLeader(t, c, func(m *machine) {
			m.node.Snapshot()
			m.rewindTime = electionTimeout
		})
		c.settle()
		old.stop(false)
		c.restore()
		c.settle()
		c.verify()
	}
}
