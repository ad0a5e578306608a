package rollback

// The tests in this file need processes: for Redis, for redis-migrate, or to try each fault of TestRandomRestarts once
// on a real disk.

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/deploytest"
	"vermilion/test/oracle"
)

func awaitInfo(t *testing.T, n *deploytest.Node, field, value string) {
	t.Helper()
	oracle.Eventually(t, fmt.Sprintf("%s reports %s:%s", n.Addr, field, value), func() bool {
		return n.Info(field) == value
	})
}

// files returns the paths of the node's files that match a pattern.
func files(t *testing.T, n *deploytest.Node, pattern string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(n.Dir, pattern))
	check(t, err)
	return paths
}

// awaitFile waits until a file of the node contains a text.
func awaitFile(t *testing.T, n *deploytest.Node, name, text string) {
	t.Helper()
	oracle.Eventually(t, name+" contains "+text, func() bool {
		contents, _ := os.ReadFile(filepath.Join(n.Dir, name))
		return strings.Contains(string(contents), text)
	})
}

// crashProcess is like crash.
func crashProcess(t *testing.T, master *deploytest.Node) {
	t.Helper()
	oracle.Want(t, master, "OK", "CONFIG", "SET", "journal", "no") // see rareSaves
	write(t, master, "old", 1)
	oracle.Want(t, master, "OK", "SAVE")
	write(t, master, "new", 1)
	awaitFile(t, master, "dump.rdb.state", master.Info("master_replid")) // it is recorded with the replicas
	master.Kill(t)
}

// An intact RDB file lacks writes, unlike an AOF.
func TestRestartOfAProcess(t *testing.T) {
	t.Parallel()
	lostFiles := map[string]string{"without data": "dump.rdb", "empty": "*"}
	for _, disk := range diskStates {
		t.Run(disk, func(t *testing.T) {
			t.Parallel()
			shard := deploytest.StartShard(t, 1)
			master := shard[0]
			shard.StartSentinels(t, oracle.Ours(t))
			crashProcess(t, master)
			if pattern, isLost := lostFiles[disk]; isLost {
				for _, file := range files(t, master, pattern) {
					check(t, os.Remove(file))
				}
			}
			master.Start(t, "--repl-rollback-protection", "strict") // no time limit applies on a busy machine
			shard.AwaitMaster(t)
			for _, n := range shard {
				oracle.Eventually(t, n.Addr+" has all writes", func() bool {
					reply, _ := n.Do("EXISTS", "old", "new") // Sentinel closes connections when a role changes
					return reply.String() == ":2"
				})
			}
		})
	}
}

// The other Sentinels wait for down-after-milliseconds, which is short here.
func TestOtherSentinelsReplaceAYieldingMaster(t *testing.T) {
	t.Parallel()
	for _, vendor := range []string{oracletest.Redis7, oracletest.Redis88, oracletest.Valkey9} {
		t.Run(vendor, func(t *testing.T) {
			t.Parallel()
			shard := deploytest.StartShard(t, 1)
			master, replica := shard[0], shard[1]
			shard.StartSentinels(t, oracle.Named(t, vendor))
			crashProcess(t, master)
			master.Start(t, "--repl-rollback-protection", "strict")
			oracle.Eventually(t, "the master becomes a replica", func() bool { return master.Follows(replica) })
			oracle.Want(t, master, "2", "EXISTS", "old", "new")
		})
	}
}

// wantCopiesOfProcess is like wantCopies, and returns paths.
func wantCopiesOfProcess(t *testing.T, n *deploytest.Node, count int) []string {
	t.Helper()
	copies := files(t, n, "dump.rdb.kept-*")
	if len(copies) != count {
		t.Fatalf("%s keeps %q, want %d copies", n.Addr, copies, count)
	}
	awaitInfo(t, n, "repl_kept_copies", fmt.Sprint(count))
	return copies
}

// This follows "Recovering keys from a kept copy" in docs/operations/replication.md.
func TestRecoveryAfterRedisRollsBack(t *testing.T) {
	t.Parallel()
	master := deploytest.StartNode(t, oracle.Real(t))
	replica := deploytest.StartNode(t, oracle.Ours(t), "replicaof 127.0.0.1 "+master.Port,
		"repl-diskless-load flushdb", "repl-rdb-channel no")
	deploytest.Shard{master, replica}.AwaitMaster(t)
	write(t, master, "old", 1)
	oracle.Want(t, master, "OK", "SAVE")
	write(t, master, "new", 1)
	master.Kill(t)
	master.Start(t)
	write(t, master, "later", 1)
	file := wantCopiesOfProcess(t, replica, 1)[0]
	cmd := oracle.ToolCommand(t, "redis-migrate", "--once", "--replace", "--match", "new", file, master.Addr)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, output)
	}
	oracle.Want(t, master, "3", "EXISTS", "old", "new", "later")
	check(t, os.Remove(file))
	wantCopiesOfProcess(t, replica, 0)
}
