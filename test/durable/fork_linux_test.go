package durable

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// If a disk forgets a write, the group can elect a leader without it. The node that still has the write must keep it,
// and report that until an operator has taken the files away.
func TestForkedLogIsReported(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{ElectionTimeout: grouptest.SteadyTimeout})
	n := forkLog(t, g)
	wantReport := func() {
		t.Helper()
		g.AwaitHealthy(t)
		if problem := status(t, n).Problem; !strings.Contains(problem, "lost acknowledged writes") {
			t.Fatalf("the problem is %q, want a warning about lost writes", problem)
		}
		if got := n.Info("raft_forked_logs"); got != "1" {
			t.Fatalf("raft_forked_logs is %q, want 1", got)
		}
	}
	wantReport()
	n.Kill(t)
	n.Start(t)
	wantReport()

	kept, err := filepath.Glob(filepath.Join(n.Dir, "raft", "damaged-fork-*"))
	if err != nil || len(kept) != 1 {
		t.Fatalf("the node keeps %q, %v; want one directory", kept, err)
	}
	if err := os.Rename(kept[0], filepath.Join(n.Dir, "kept")); err != nil {
		t.Fatal(err)
	}
	oracle.Eventually(t, "the report ends", func() bool {
		return status(t, n).Problem == "" && n.Info("raft_forked_logs") == "0"
	})
}

// A node rejoins as a follower after a fork, so asking the leaders is not enough.
func TestClusterCheckFindsForkedLogOfFollower(t *testing.T) {
	t.Parallel()
	c := grouptest.NewCluster(steadyWithPassword)
	g := c.NewGroup(t)
	for _, n := range g.Nodes {
		n.Start(t)
	}
	mustClusterCLI(t, "secret", "create", g.Nodes[0].Addr)
	leader := g.AwaitHealthy(t)
	follower := g.Others(leader)[0]
	awaitCheck(t, "secret", leader)
	if err := os.Mkdir(filepath.Join(follower.Dir, "raft", "damaged-fork-1"), 0o700); err != nil {
		t.Fatal(err)
	}
	oracle.Eventually(t, "the follower reports it", func() bool { return follower.Info("raft_forked_logs") == "1" })
	if out, ok := clusterCLI(t, "secret", "check", leader.Addr); ok || !strings.Contains(out, "lost acknowledged") {
		t.Errorf("the check does not report the forked log:\n%s", out)
	}
}

// forkLog makes a group lose committed writes, and returns the only node that has them, once it has noticed.
func forkLog(t *testing.T, g *grouptest.Group) *grouptest.Node {
	t.Helper()
	intact := g.AwaitHealthy(t)
	forgetful, lagging := g.Others(intact)[0], g.Others(intact)[1]
	files, oldCopy := filepath.Join(forgetful.Dir, "raft"), filepath.Join(forgetful.Dir, "old")
	forgetful.Kill(t)
	if err := os.CopyFS(oldCopy, os.DirFS(files)); err != nil {
		t.Fatal(err)
	}
	forgetful.Start(t)
	g.AwaitHealthy(t)
	lagging.Kill(t)
	g.Must(t, "SET", "payment", "acknowledged")
	g.Must(t, "SET", "another", "write") // its log record also says that the first has committed

	intact.Kill(t)
	forgetful.Kill(t)
	if err := errors.Join(os.RemoveAll(files), os.Rename(oldCopy, files)); err != nil {
		t.Fatal(err)
	}
	forgetful.Start(t)
	lagging.Start(t)
	g.AwaitLeader(t)
	intact.Start(t)
	awaitLog(t, intact, "the log has forked")
	return intact
}
