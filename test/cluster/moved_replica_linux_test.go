package cluster

import (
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
