package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// A replica that has yet to reach its new master holds another shard's data, so its higher offset must not count.
func TestMovedReplicaIsNotElected(t *testing.T) {
	t.Parallel()
	ours := oracle.Ours(t)
	failing, busy, third := start(t, ours), start(t, ours), start(t, ours)
	replica, moved := start(t, ours), start(t, ours)
	join(t, []*node{failing, busy, third}, []*node{replica, moved})
	awaitReplica(t, failing)
	awaitReplica(t, busy)
	failing.run(t, "SET b kept|WAIT 1 0")
	for range 1000 {
		busy.run(t, "INCR c")
	}
	busy.run(t, "WAIT 1 0")
	moved.run(t, "CONFIG SET cluster-allow-replica-migration no")

	failing.kill(t)
	moved.run(t, "CLUSTER REPLICATE "+failing.id)
	oracle.Eventually(t, "a replica is elected", func() bool { return replica.electionsWon()+moved.electionsWon() > 0 })
	if moved.electionsWon() > 0 {
		t.Fatal("the replica with another shard's data was elected")
	}
}

// The replica recognizes its former shard's data when it loads it from a file.
func TestMovedReplicaRestarts(t *testing.T) {
	t.Parallel()
	ours := oracle.Ours(t)
	former, second, unreachable, moved := start(t, ours), start(t, ours), start(t, ours), start(t, ours)
	join(t, []*node{former, second, unreachable}, []*node{moved})
	awaitReplica(t, former)
	former.run(t, "SET b 1|WAIT 1 0")
	moved.run(t, "CONFIG SET appendonly no repl-diskless-load swapdb cluster-allow-replica-migration no|SAVE")
	moved.run(t, "CLUSTER REPLICATE "+second.id) // leaves the file as it is
	second.run(t, "SET c 1|WAIT 1 0")
	moved.args = append(moved.args, "--appendonly", "no")
	unreachable.kill(t)
	moved.run(t, "CLUSTER REPLICATE "+unreachable.id)
	moved.kill(t)
	moved.launch(t, ours)
	if got := moved.c.Info(t, "replica_promotion_obstacle"); got != "outdated" {
		t.Errorf("the obstacle to a promotion is %q", got)
	}

	moved.run(t, "CLUSTER REPLICATE "+former.id)
	oracle.Eventually(t, "nodes.conf no longer marks the data", func() bool {
		file, err := os.ReadFile(filepath.Join(moved.dir, "nodes.conf"))
		return err == nil && !strings.Contains(string(file), former.c.Info(t, "master_replid"))
	})
}
