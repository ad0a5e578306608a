package rollback

import (
	"fmt"
	"os"
	"strconv"
	"testing"

	"vermilion/test/deploytest"
	"vermilion/test/oracle"
)

// wantCopies expects a number of kept copies on disk and in INFO, and returns their paths, oldest first.
func wantCopies(t *testing.T, n *deploytest.Node, count int) []string {
	t.Helper()
	copies := files(t, n, "dump.rdb.kept-*")
	if len(copies) != count {
		t.Fatalf("%s keeps %q, want %d copies", n.Addr, copies, count)
	}
	awaitInfo(t, n, "repl_kept_copies", strconv.Itoa(count))
	return copies
}

// recoverKeys follows "Recovering keys from a kept copy" in docs/replication.md.
func recoverKeys(t *testing.T, file, pattern string, target *deploytest.Node) {
	t.Helper()
	cmd := oracle.ToolCommand(t, "redis-migrate", "--once", "--replace", "--match", pattern, file, target.Addr)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, output)
	}
}

func TestEveryLoadingPathKeepsACopy(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ master, load, dualChannel string }{
		{"ours", "disabled", "no"}, {"ours", "on-empty-db", "yes"}, {"ours", "swapdb", "no"},
		{"ours", "flushdb", "yes"}, {"real", "flushdb", "no"},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			t.Parallel()
			master := deploytest.StartNode(t, oracle.Named(t, c.master))
			replica := deploytest.StartNode(t, oracle.Ours(t), "replicaof 127.0.0.1 "+master.Port,
				"repl-diskless-load "+c.load, "repl-rdb-channel "+c.dualChannel)
			deploytest.Shard{master, replica}.AwaitMaster(t)
			write(t, master, "old", 1)
			wantReply(t, master, "SAVE", "OK")
			write(t, master, "new", 1)
			master.Kill(t)
			master.Start(t)
			write(t, master, "later", 1)
			file := wantCopies(t, replica, 1)[0]
			recoverKeys(t, file, "new", master)
			wantReply(t, master, "EXISTS old new later", "3")
			check(t, os.Remove(file))
			wantCopies(t, replica, 0)
		})
	}
}

func TestCopiesAreBounded(t *testing.T) {
	t.Parallel()
	shard := deploytest.StartShard(t, 1, "repl-kept-copies 2")
	master := shard[0]
	for _, key := range []string{"first", "second", "third"} {
		write(t, master, key, 1)
		master.Kill(t)
		master.Start(t, "--repl-rollback-protection", "no")
		awaitInfo(t, master, "sync_full", "1")
		shard.AwaitMaster(t)
	}
	for _, file := range wantCopies(t, shard[1], 2) {
		recoverKeys(t, file, "*", master)
	}
	wantReply(t, master, "EXISTS first third", "2")
}

func TestReplicaWithoutDataIsNoCandidate(t *testing.T) {
	t.Parallel()
	master := deploytest.StartNode(t, oracle.Ours(t), "repl-diskless-sync-delay 1000")
	replica := deploytest.StartNode(t, oracle.Ours(t), "replicaof 127.0.0.1 "+master.Port)
	wantInfo(t, replica, "slave_priority", "0")
	wantInfo(t, replica, "replica_promotion_obstacle", "no-data")
	wantReply(t, master, "CONFIG SET repl-diskless-sync-delay 0", "OK")
	awaitInfo(t, replica, "slave_priority", "100")
}

func TestRestartedReplica(t *testing.T) {
	t.Parallel()
	for _, config := range []string{"appendonly no", "appendonly yes"} {
		t.Run(config, func(t *testing.T) {
			t.Parallel()
			shard := deploytest.StartShard(t, 1, config, "appendfsync always", "repl-rollback-timeout 1000")
			master, replica := shard[0], shard[1]
			awaitAOF(t, replica)
			write(t, master, "k", 1)
			wantReply(t, replica, "SAVE", "OK")
			replica.Kill(t)
			master.Kill(t)
			replica.Start(t)
			wantInfo(t, replica, "slave_priority", "0")
			if age := replica.Client(t).InfoInt(t, "master_link_down_since_seconds"); age < 0 {
				t.Error("the replica has forgotten the age of its data")
			}

			// If the master stays away, the age decides.
			wantReply(t, replica, "CONFIG SET repl-rollback-timeout 1", "OK")
			awaitInfo(t, replica, "slave_priority", "100")
			wantReply(t, replica, "CONFIG SET repl-rollback-timeout 1000", "OK")

			// If it returns without its data, the replica has the best copy.
			imitateSentinel(t, replica)
			remove(t, master, "*")
			master.Start(t)
			awaitInfo(t, master, "repl_rollback_state", "yielding")
			awaitInfo(t, replica, "slave_priority", "100")
			wantReply(t, replica, "EXISTS k", "1")
		})
	}
}

func TestOutdatedReplicaDoesNotDeposeMaster(t *testing.T) {
	t.Parallel()
	shard := deploytest.StartShard(t, 1, "appendonly yes", "appendfsync always", "repl-rollback-timeout 1000")
	master, replica := shard[0], shard[1]
	imitateSentinel(t, replica)
	write(t, master, "old", 1)
	wantReply(t, replica, "CONFIG SET masterauth wrong", "OK")
	for i := range 3 {
		master.Kill(t)
		remove(t, master, "*.replicas") // to save the time of waiting for the replica
		master.Start(t)
		write(t, master, fmt.Sprint("new", i), 0)
	}
	replica.Client(t).Must(t, "CONFIG", "SET", "masterauth", "")
	write(t, master, "last", 1)
	wantReply(t, replica, "DBSIZE", "5")
	wantCopies(t, replica, 0)
}
