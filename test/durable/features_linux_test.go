package durable

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// The server itself logs DEL, MULTI and SELECT, and a node may be restarted with other names.
func TestRenamedCommands(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{
		Args: []string{"--rename-command", "del", "erase", "--rename-command", "rpush", "enqueue"},
	})
	g.Must(t, "SET", "brief", "1", "PX", "1")
	g.Must(t, "ENQUEUE", "list", "a")
	g.Must(t, "ERASE", "list")
	oracle.Eventually(t, "the key expires", func() bool { return g.Must(t, "GET", "brief").Null })
	restart(t, g.Nodes[0], "--rename-command", "erase", "", "--rename-command", "enqueue", "")
	g.AwaitSameDigest(t)
}

func TestSnapshotDisconnectsAClientThatWatches(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{Relayed: true, Args: []string{"--raft-snapshot-log-size", "1mb"}})
	follower := g.Others(g.AwaitLeader(t))[0]
	watcher := follower.Client(t)
	watcher.Must(t, "WATCH", "k")
	g.Isolate(follower)
	g.Must(t, "SET", "k", "v")
	// The log is dropped in whole segments, and must no longer reach back to the follower.
	filler := strings.Repeat("x", 1<<20)
	firstSegment := filepath.Join("raft", "wal", "0000000000000001.wal")
	for _, n := range g.Others(follower) {
		oracle.Eventually(t, "the log is compacted", func() bool {
			g.Must(t, "SET", "filler", filler)
			_, err := os.Stat(filepath.Join(n.Dir, firstSegment))
			return err != nil
		})
	}
	g.Heal()
	g.AwaitSameDigest(t)
	if reply, err := watcher.Do("PING"); err == nil {
		t.Errorf("the client has missed a change of its key, but gets %s", reply)
	}
}

func TestReadsDoNotChangeAFollower(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{})
	g.Must(t, "PFADD", "visitors", "a", "b")
	c := g.Others(g.AwaitHealthy(t))[0].Client(t)
	c.Must(t, "READONLY")
	c.Do("PFCOUNT", "visitors")
	g.AwaitSameDigest(t)
}

func TestScriptCannotPublishOnAFollower(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{ElectionTimeout: time.Second})
	c := g.Others(g.AwaitHealthy(t))[0].Client(t)
	c.Must(t, "READONLY")
	if reply, err := c.Do("EVAL", "return redis.call('PUBLISH', 'news', 'x')", "0"); err != nil || !reply.IsError() {
		t.Errorf("got %s, %v, want an error", reply, err)
	}
}

func TestPausedFollowerKeepsApplying(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{ElectionTimeout: time.Second})
	g.Others(g.AwaitLeader(t))[0].Client(t).Must(t, "CLIENT", "PAUSE", "3600000", "WRITE")
	g.Must(t, "SET", "k", "v")
	g.AwaitSameDigest(t)
}

func TestWriteThatSpansManyEntries(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{ElectionTimeout: time.Second})
	const size = 40 << 20 // also more than may be uncommitted
	g.Must(t, "SET", "large", strings.Repeat("x", size))
	g.Must(t, "SET", "next", "1")
	g.AwaitLeader(t).Kill(t)
	if got, _ := g.Must(t, "STRLEN", "large").Int(); got != size {
		t.Errorf("the value has %d bytes", got)
	}
}

func TestDeletedFiles(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{})
	g.Must(t, "SET", "k", "v")
	n := g.Nodes[0]
	id := status(t, n).ID
	n.Kill(t)
	segments, _ := filepath.Glob(filepath.Join(n.Dir, "raft", "wal", "*.wal"))
	for _, path := range segments {
		os.Remove(path)
	}
	n.Start(t)
	g.AwaitSameDigest(t)
	if status(t, n).ID == id {
		t.Error("a node without its log has kept its ID")
	}

	os.RemoveAll(filepath.Join(n.Dir, "raft"))
	awaitProblem(t, n, "has been deleted")
}

func TestNodesCannotShareADirectory(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{})
	owner, intruder := g.Nodes[0], g.Nodes[1]
	intruder.Kill(t)
	out, err := exec.Command(owner.Process.Binary.Path, "--port", intruder.Port, "--dir", owner.Dir,
		"--raft-group", grouptest.Name, "--raft-nodes", g.NodeList()).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "each node needs its own dir") {
		t.Errorf("%v\n%s", err, out)
	}
}

// limitFileSize makes a node's writes beyond a file offset fail, as on a full disk.
func limitFileSize(t *testing.T, n *grouptest.Node, limit uint64) {
	t.Helper()
	err := unix.Prlimit(n.Process.PID(), unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: limit, Max: unix.RLIM_INFINITY}, nil)
	if err != nil {
		t.Fatal(err)
	}
}

func TestFullDisks(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{})
	g.Must(t, "SET", "k", "acknowledged")
	leader := g.AwaitHealthy(t)
	for _, n := range g.Nodes {
		limitFileSize(t, n, 0)
	}
	if reply, err := leader.Do("SET", "other", "1"); err == nil && !grouptest.IsRefusal(reply) {
		t.Fatalf("a write that no node can store gets the reply %s", reply)
	}
	awaitProblem(t, leader, "cannot write its log")
	for _, n := range g.Nodes {
		limitFileSize(t, n, unix.RLIM_INFINITY)
	}
	wantValue(t, g, "k", "acknowledged")
	g.AwaitSameDigest(t)
}

func TestEndlessScriptOnFollowerIsKilled(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{Args: []string{"--busy-reply-threshold", "50"}})
	follower := g.Others(g.AwaitHealthy(t))[0]
	c := follower.Client(t)
	c.Must(t, "READONLY")
	c.Send("EVAL_RO", "while true do end", "0")
	awaitLog(t, follower, "Slow script detected")
	g.Must(t, "SET", "k", "v")
	g.AwaitSameDigest(t)
}

func TestEndlessScriptCostsTheLeadership(t *testing.T) {
	t.Parallel()
	for _, threshold := range []string{"50", "0"} {
		t.Run("busy-reply-threshold "+threshold, func(t *testing.T) {
			t.Parallel()
			g := grouptest.Start(t, grouptest.Options{Args: []string{"--busy-reply-threshold", threshold}})
			old := g.AwaitLeader(t)
			old.Client(t).Send("EVAL", "redis.call('SET', 'k', 'partial') while true do end", "0")
			awaitStepDown(t, old)
			g.AwaitSameDigest(t)
			if reply := g.Must(t, "GET", "k"); !reply.Null {
				t.Errorf("half of a script has committed: %s", reply)
			}
		})
	}
}
