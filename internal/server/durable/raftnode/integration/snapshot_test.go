package integration_test

import (
	"strings"
	"testing"

	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// Slow writes lead to a snapshot long before their size would, on the leader and on the followers.
func TestSnapshotsFollowWork(t *testing.T) {
	testclock.Real(t) // computing must take time
	g := startGroup(t, func(_ int, srv *server.Server) { srv.Cfg.RaftSnapshotLogSize = 2 << 20 })
	snapshotIndex := func(node *servertest.Server) string {
		_, rest, _ := strings.Cut(try(node, "info raft"), "raft_snapshot_index:")
		return strings.Fields(rest)[0]
	}
	var founded []string
	for _, node := range g {
		founded = append(founded, snapshotIndex(node))
	}
	writes := 0
	for i, node := range g {
		for ; snapshotIndex(node) == founded[i]; writes++ {
			if writes == 3000 { // far less than a megabyte of log
				t.Fatalf("%s has taken no snapshot", address(node))
			}
			try(g.leader(), "setbit source 8000000 1", "bitop not result source")
		}
	}
}

// SORT and GEORADIUS are write commands, but a restart does not replay the calls that have stored nothing.
func TestCommandsThatChangeNothingAreNoWork(t *testing.T) {
	testclock.Real(t) // computing must take time
	g := startGroup(t, func(int, *server.Server) {})
	wantPrefix(t, g.onLeader(t, "del l", "rpush l 3 1 2", "llen l"), ":3")
	leader := g.leader()
	work := leader.WriteTime
	c := leader.Dial()
	c.Do("sort", "l")
	before := work()
	c.Do("sort", "l")
	if added := work() - before; added != 0 {
		t.Errorf("SORT without STORE counts as %v of work", added)
	}
	c.Do("sort", "l", "store", "sorted")
	if work() == before {
		t.Error("SORT with STORE counts as no work")
	}
}
